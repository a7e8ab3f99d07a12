package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence"
)

func TestRestoreAdvice(t *testing.T) {
	const serve = "autoglm serve --data-dir 'my data'"
	for want, info := range map[string]persistence.BackupInfo{
		"with: " + serve + "\n":                     {Access: persistence.AccessOpen, Consistent: true},
		"with: " + serve + " --keys required":       {Access: persistence.AccessKeys, Consistent: true},
		"with: " + serve + " --identity":            {Access: persistence.AccessKeys, Cluster: "c", Consistent: true},
		"of a cluster:   " + serve + " --identity ": {},
	} {
		var out strings.Builder
		writeRestoreAdvice(&out, info, "my data", "")
		for _, text := range []string{want, "autoglm key list", "autoglm sink list", "autoglm source list", "autoglm schedule list"} {
			require.Contains(t, out.String(), text)
		}
		require.Equal(t, !info.Consistent, strings.Contains(out.String(), "different moments"))
	}
}
