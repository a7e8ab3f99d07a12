// Package testenv decides what a test does about a program that it needs.
//
//	make test-quick ───────────────────────► the test is skipped
//	the program is there ──────────────────► the test runs
//	a system package is missing ───────────► the test is skipped, or fails if CI is set
//	a program of this project is missing ──► the test fails and names the make target
package testenv

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Quick reports whether the tests run without servers, browsers and the programs in bin.
func Quick() bool { return os.Getenv("TEST_QUICK") != "" }

// SkipIfQuick skips a test that needs the named program, if Quick is true.
func SkipIfQuick(t testing.TB, program string) {
	t.Helper()
	if Quick() {
		t.Skipf("needs %s: run make test", program)
	}
}

// Installed returns the path of a program from a Debian package. The program is a name in PATH, or
// a pattern for absolute paths, of which the last match is used.
func Installed(t testing.TB, program, debianPackage string) string {
	t.Helper()
	SkipIfQuick(t, debianPackage)
	if filepath.IsAbs(program) {
		if matches, _ := filepath.Glob(program); len(matches) > 0 {
			program = matches[len(matches)-1]
		}
	}
	path, err := exec.LookPath(program)
	if err == nil {
		return path
	}
	missing := program + " is not installed: apt-get install " + debianPackage
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
	return ""
}

// Built returns the absolute path of a program that make builds in the folder bin of the checkout.
func Built(t testing.TB, name string) string {
	t.Helper()
	SkipIfQuick(t, "bin/"+name)
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err != nil {
			continue
		}
		path := filepath.Join(dir, "bin", name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
		break
	}
	t.Fatalf("bin/%s is missing: run make bin/%[1]s", name)
	return ""
}
