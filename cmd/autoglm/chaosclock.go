//go:build chaos

package main

import (
	"fmt"
	"os"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/clock"
	"github.com/open-autoglm/autoglm/node"
)

// With -tags chaos, the chaos tests can set the wall clock of a node through a file. The clock
// follows the file until the process ends.
func init() {
	notSettings = append(notSettings, clock.Env)
	path := os.Getenv(clock.Env)
	if path == "" {
		return
	}
	now, _, err := clock.Follow(path)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	extra = append(extra, node.WithClock(now))
}
