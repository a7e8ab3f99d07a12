package main

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/chaos"
)

func TestTheProductHasNoChaosClock(t *testing.T) {
	const clock = "github.com/open-autoglm/autoglm/cmd/autoglm/internal/clock"
	for tags, want := range map[string]bool{"": false, "bank": false, "chaos": true} {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-tags", tags, ".").Output()
		require.NoError(t, err)
		require.Equal(t, want, strings.Contains(string(out), clock+"\n"), "with the tags %q", tags)
	}
}

func TestTheClockFaultRefusesTheProduct(t *testing.T) {
	_, err := chaos.Run(t.Context(), chaos.Options{Dir: t.TempDir(), Binary: built(t, "autoglm"), Faults: []string{chaos.ClockFault}})
	require.ErrorContains(t, err, "build it with -tags chaos")
}
