package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// module is a library of a program, and the folder of its source.
type module struct{ name, dir string }

var noticeName = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)([.-].*)?$`)

const noticeHead = `The programs of Open-AutoGLM contain the libraries below, whose licences ask for these texts to come with the programs.

The programs for Linux also contain the GNU C Library (LGPL 2.1 or later), and glm-worker contains libstdc++ and libgcc (GPL 3 with the GCC
Runtime Library Exception), as Debian distributes them. The project's source builds the programs with other versions of them.

autoglm contains PDFium as a WebAssembly module, from github.com/klippa-app/go-pdfium: Copyright 2014 The PDFium Authors, under the BSD
3-Clause and Apache 2.0 licences (https://pdfium.googlesource.com/pdfium/+/main/LICENSE). PDFium contains Abseil, Anti-Grain Geometry,
FreeType, ICU, Little CMS, libjpeg-turbo, OpenJPEG and zlib, whose licences are in its folder third_party. Portions of this software are
copyright The FreeType Project (www.freetype.org). This software is based in part on the work of the Independent JPEG Group.
`

// copyright names the project's own licence.
func (b build) copyright() string {
	own := "The source has no LICENSE file."
	if text, err := os.ReadFile(filepath.Join(b.source, "LICENSE")); err == nil {
		own = string(text)
	}
	return fmt.Sprintf("Open-AutoGLM %s\nSource: %s\n\n%s\n\nTHIRD-PARTY-NOTICES.txt.gz in this folder has the licences of the libraries in the programs.\n", b.version, homepage, own)
}

// collectNotices returns the licences of everything that the compiled programs contain.
func (b build) collectNotices() (string, error) {
	dirs, err := b.moduleDirs()
	if err != nil {
		return "", err
	}
	programs, err := filepath.Glob(filepath.Join(b.bin, "*_*", "*"))
	if err != nil {
		return "", err
	}
	found := map[string]bool{}
	goroot, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOROOT: %w", err)
	}
	modules := []module{{"Go " + runtime.Version(), strings.TrimSpace(string(goroot))}}
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return "", fmt.Errorf("libraries of %s: %w", program, err)
		}
		for _, m := range info.Deps {
			if m.Replace != nil {
				m = m.Replace
			}
			name := m.Path + " " + m.Version
			if found[name] {
				continue
			}
			found[name] = true
			if dirs[name] == "" {
				return "", fmt.Errorf("%s contains %s, which go.mod does not name: run make dist again", program, name)
			}
			modules = append(modules, module{name, dirs[name]})
		}
	}
	texts, err := notices(modules)
	return noticeHead + texts, err
}

// moduleDirs maps "PATH VERSION" of each module of the product to the folder of its source.
func (b build) moduleDirs() (map[string]string, error) {
	cmd := exec.Command("go", "list", "-m", "-f", "{{with or .Replace .}}{{.Path}} {{.Version}}\t{{.Dir}}{{end}}", "all")
	cmd.Dir = b.source
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list -m all: %w", err)
	}
	dirs := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, dir, _ := strings.Cut(strings.TrimSpace(line), "\t")
		dirs[name] = dir
	}
	return dirs, nil
}

// notices returns the licences of modules, each text once, with the names of all modules that have it.
func notices(modules []module) (string, error) {
	owners := map[string][]string{}
	var texts []string
	for _, m := range modules {
		count := 0
		err := filepath.WalkDir(m.dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if d.IsDir() {
				if path != m.dir && (d.Name() == "testdata" || strings.HasPrefix(m.name, "Go ")) {
					return filepath.SkipDir
				}
				return nil
			}
			if !noticeName.MatchString(d.Name()) || strings.HasSuffix(d.Name(), ".go") {
				return nil
			}
			text, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			key := string(bytes.TrimSpace(text))
			if owners[key] == nil {
				texts = append(texts, key)
			}
			if !slices.Contains(owners[key], m.name) {
				owners[key] = append(owners[key], m.name)
			}
			count++
			return nil
		})
		if err != nil {
			return "", err
		}
		if count == 0 {
			return "", fmt.Errorf("%s has no licence in %s", m.name, m.dir)
		}
	}
	var out strings.Builder
	for _, text := range texts {
		fmt.Fprintf(&out, "\n%s\n%s\n\n%s\n", strings.Repeat("-", 80), strings.Join(owners[text], "\n"), text)
	}
	return out.String(), nil
}
