// Command width reports lines of Go, Python and JavaScript that are too long.
//
//	width [-old FOLDER] ROOT EXEMPT
//
// The file EXEMPT has a hash for each long line that is older than this check, so a checkout needs
// no history. With -old, the command rewrites that file: it lists the long lines of ROOT that the
// older checkout in FOLDER also has.
package main

import (
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	old := flag.String("old", "", "rewrite EXEMPT from the checkout in this `folder`")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: width [-old FOLDER] ROOT EXEMPT")
		os.Exit(2)
	}
	var err error
	if *old != "" {
		err = writeExempt(*old, flag.Arg(0), flag.Arg(1))
	} else {
		err = check(flag.Arg(0), flag.Arg(1))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "width:", err)
		os.Exit(1)
	}
}

func check(root, exemptFile string) error {
	list, err := os.ReadFile(exemptFile)
	if err != nil {
		return err
	}
	exempt := map[string]bool{}
	for _, hash := range strings.Fields(string(list)) {
		exempt[hash] = true
	}
	found := 0
	err = eachLine(root, func(path string, number int, line string) {
		if width, limit := measure(path, line); width > limit && !exempt[hashOf(line)] {
			fmt.Printf("%s:%d: the line has %d columns, the limit is %d\n", path, number, width, limit)
			found++
		}
	})
	if err == nil && found > 0 {
		err = fmt.Errorf("%d new or changed lines are too long: wrap them", found)
	}
	return err
}

func writeExempt(oldRoot, root, exemptFile string) error {
	old, exempt := map[string]bool{}, map[string]bool{}
	if err := eachLine(oldRoot, func(_ string, _ int, line string) { old[hashOf(line)] = true }); err != nil {
		return err
	}
	err := eachLine(root, func(path string, _ int, line string) {
		if width, limit := measure(path, line); width > limit && old[hashOf(line)] {
			exempt[hashOf(line)] = true
		}
	})
	if err != nil {
		return err
	}
	return os.WriteFile(exemptFile, []byte(strings.Join(slices.Sorted(maps.Keys(exempt)), "\n")+"\n"), 0o644)
}

// eachLine visits the lines of the source files in the project's own folders below root. It skips
// generated files, installed packages and folders whose names start with a dot.
func eachLine(root string, visit func(path string, number int, line string)) error {
	files := os.DirFS(root)
	return fs.WalkDir(files, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if name := entry.Name(); entry.IsDir() && (path == "bin" || path == "dist" || name == "node_modules" || name[0] == '.') {
			return fs.SkipDir
		}
		if entry.IsDir() || commentStarts[filepath.Ext(path)] == nil {
			return nil
		}
		text, err := fs.ReadFile(files, path)
		if err != nil || generated.Match(text) {
			return err
		}
		for i, line := range strings.Split(string(text), "\n") {
			visit(path, i+1, line)
		}
		return nil
	})
}
