// Command changed prints the Go packages whose tests a change can affect, one folder on each line.
//
//	git diff --name-only … | changed ROOT
//
// Standard input has the changed files as paths relative to ROOT, the folder of the module.
package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: changed ROOT <FILES")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "changed:", err)
		os.Exit(1)
	}
}

func run(root string) error {
	files, err := io.ReadAll(os.Stdin)
	if err != nil {
		return err
	}
	packages, err := listPackages(root)
	if err != nil {
		return err
	}
	for _, folder := range affected(packages, strings.Split(string(files), "\n")) {
		fmt.Println("./" + folder)
	}
	return nil
}

// listPackages returns the packages of the module by folder. Their imports are folders too.
func listPackages(root string) (map[string]imports, error) {
	cmd := exec.Command("go", "list", "-e", "-json=ImportPath,Module,Imports,TestImports,XTestImports", "./...")
	cmd.Dir, cmd.Stderr = filepath.Clean(root), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	packages := map[string]imports{}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p struct {
			ImportPath                         string
			Module                             struct{ Path string }
			Imports, TestImports, XTestImports []string
		}
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		folders := func(paths ...string) (own []string) {
			for _, path := range paths {
				if folder, ok := strings.CutPrefix(path, p.Module.Path+"/"); ok {
					own = append(own, folder)
				}
			}
			return own
		}
		for _, folder := range folders(p.ImportPath) {
			packages[folder] = imports{code: folders(p.Imports...), tests: folders(append(p.TestImports, p.XTestImports...)...)}
		}
	}
	return packages, nil
}
