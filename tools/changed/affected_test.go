package main

import (
	"strings"
	"testing"
)

func TestAffected(t *testing.T) {
	packages := map[string]imports{
		"store":       {},
		"store/fakes": {code: []string{"store"}},
		"api":         {code: []string{"store"}},
		"cmd":         {code: []string{"api"}},
		"client":      {tests: []string{"api"}},
		"example":     {code: []string{"client"}},
	}
	for files, want := range map[string]string{
		"":                             "",
		"README.md docs/usage.md":      "",
		"cmd/main.go":                  "cmd",
		"api/routes.go":                "api client cmd",
		"api/assets/pages/tasks.js":    "api client cmd",
		"api/removed/old.go":           "api client cmd",
		"store/log.go":                 "api client cmd store store/fakes",
		"store/log_test.go":            "store",
		"store/testdata/log.txt":       "store",
		"store/fakes/disk.go":          "store/fakes",
		"client/a.go client/a_test.go": "client example",
		"go.sum":                       "api client cmd example store store/fakes",
	} {
		if got := strings.Join(affected(packages, strings.Split(files, " ")), " "); got != want {
			t.Errorf("%q: got %q, want %q", files, got, want)
		}
	}
}
