package main

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// imports lists what the code of a package imports, and what its tests import.
type imports struct{ code, tests []string }

// affected returns the sorted packages whose tests must run after the files have changed. A file
// belongs to the nearest package above it. A change to a test or its data affects no other package.
func affected(packages map[string]imports, files []string) []string {
	changedCode, result := map[string]bool{}, map[string]bool{}
	for _, file := range files {
		if file == "go.mod" || file == "go.sum" {
			return slices.Sorted(maps.Keys(packages))
		}
		for folder := path.Dir(file); folder != "." && folder != "/"; folder = path.Dir(folder) {
			if _, ok := packages[folder]; ok {
				result[folder] = true
				changedCode[folder] = changedCode[folder] || !strings.HasSuffix(file, "_test.go") && !strings.Contains(file, "/testdata/")
				break
			}
		}
	}
	isChanged := func(folder string) bool { return changedCode[folder] }
	for grew := true; grew; {
		grew = false
		for folder, p := range packages {
			if !changedCode[folder] && slices.ContainsFunc(p.code, isChanged) {
				changedCode[folder], grew = true, true
			}
		}
	}
	for folder, p := range packages {
		if changedCode[folder] || slices.ContainsFunc(p.tests, isChanged) {
			result[folder] = true
		}
	}
	return slices.Sorted(maps.Keys(result))
}
