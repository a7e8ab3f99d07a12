package main

import (
	"fmt"
	"io"
)

// runConvert is the subcommand "glm-worker convert". It returns the exit code.
func runConvert(_ []string, _, stderr io.Writer) int {
	fmt.Fprintln(stderr, "glm-worker: this version cannot convert models")
	return exitRefused
}
