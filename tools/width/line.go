package main

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// The limits are in columns.
const (
	commentMax = 100
	codeMax    = 140
	tabWidth   = 4
)

// commentStarts has, for each file extension that is checked, the beginnings of a comment line.
var commentStarts = map[string][]string{".go": {"//"}, ".js": {"//", "/*", "* "}, ".py": {"#"}}

var (
	generated = regexp.MustCompile(`(?m)^// Code generated .* DO NOT EDIT\.$`)
	structTag = regexp.MustCompile("`\\w+:\".*\"`")
	// packageName matches what changes in a line when a package is moved or renamed.
	packageName = regexp.MustCompile(`\bactors/[a-z/]+|\bnode/guide/bank[a-z/]*|\b[Pp]ackage [a-z]+|\b[a-z]+\.`)
)

// measure returns the width of a line of the file at path, and the limit for that line. A struct
// tag does not count, because Go cannot wrap it. A directive such as //go:generate counts as code.
func measure(path, line string) (width, limit int) {
	text, limit := strings.TrimSpace(line), codeMax
	isComment := slices.ContainsFunc(commentStarts[filepath.Ext(path)], func(s string) bool { return strings.HasPrefix(text, s) })
	if isComment && !strings.HasPrefix(text, "//go:") {
		limit = commentMax
	} else {
		line = structTag.ReplaceAllString(line, "")
	}
	return utf8.RuneCountInString(line) + (tabWidth-1)*strings.Count(line, "\t"), limit
}

// hashOf identifies a line. The hash stays the same if the line is moved, indented or aligned, or
// if a package that it names is moved.
func hashOf(line string) string {
	text := strings.Join(strings.Fields(packageName.ReplaceAllString(line, "")), " ")
	return fmt.Sprintf("%x", sha256.Sum256([]byte(text)))[:10]
}
