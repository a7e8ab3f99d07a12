package node

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const modulePrefix = "github.com/open-autoglm/autoglm/"

// layers lists the parts of the project from the bottom to the top. A package belongs to the
// longest entry that is a prefix of its path. It can import its own entry and those of lower rows.
var layers = [][]string{
	{"persistence"},
	{"cluster"},
	{"actors/format", "actors/outbound", "actors/tenant", "actors/entity/resource"},
	{"actors/broker", "actors/supervise", "actors/input", "actors/backoff"},
	{"actors/entity", "actors/task", "actors/metrics"},
	{"actors/outbound/fetch", "actors/gate", "actors/file", "actors/admin/apikey", "actors/admin/audit", "actors/admin/session"},
	{"actors/entity/resource/resourceactor"},
	{"actors/sink", "actors/feed", "actors/schedule", "actors/quota", "actors/batch/columns", "actors/usage"},
	{"actors/collection"},
	{"actors/pipeline/taskactor"},
	{"actors/pipeline/queue", "actors/pipeline/callback"},
	{"actors/pipeline/dispatch"},
	{"actors/engine"},
	{"actors/tool"},
	{"actors/report"},
	{"actors/batch", "actors/admin/settings"},
	{"actors/sink/sinkactor", "actors/feed/feedactor", "actors/schedule/scheduleactor", "actors/quota/quotaactor"},
	{"actors/sink/dest", "actors/admin/retention"},
	{"actors/admin/backup"},
	{"actors"},
	{"actors/taskservice"},
	{"node/api/wire", "node/api/limits", "node/registry", "node/hub"},
	{"node/api/status", "node/config"},
	{"node/member", "node/engines"},
	{"node"},
	{"cmd"},
}

// layerOf returns the entry of layers to which a package belongs, and the number of its row. The
// entry is empty for a folder that layers does not list.
func layerOf(pkg string) (entry string, row int) {
	for i, entries := range layers {
		for _, e := range entries {
			if (pkg == e || e != "actors" && strings.HasPrefix(pkg, e+"/")) && len(e) > len(entry) {
				entry, row = e, i
			}
		}
	}
	return entry, row
}

func TestLayers(t *testing.T) {
	var warnings strings.Builder // For example, go list warns about symbolic links in bin.
	list := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, modulePrefix+"...")
	list.Stderr = &warnings
	out, err := list.Output()
	require.NoError(t, err, warnings.String())
	seen := 0
	for line := range strings.Lines(string(out)) {
		paths := strings.Fields(line)
		from := strings.TrimPrefix(paths[0], modulePrefix)
		fromEntry, fromRow := layerOf(from)
		if !assert.NotEmpty(t, fromEntry, "%s is in no layer: add it to the table or move it", from) {
			continue
		}
		for _, path := range paths[1:] {
			if to, ours := strings.CutPrefix(path, modulePrefix); ours {
				entry, row := layerOf(to)
				assert.True(t, entry == fromEntry || row < fromRow, "%s imports %s, which is not below it", from, to)
				seen++
			}
		}
	}
	require.Greater(t, seen, 20, "go list found nothing to check")
}

// TestClientsAreSmall: a program that calls a node links neither the cluster, nor the store, nor the actors. Raise a limit only for a package that a client needs.
func TestClientsAreSmall(t *testing.T) {
	const module = "github.com/open-autoglm/autoglm/"
	for client, limit := range map[string]int{"node/api/client": 53, "node/api/actorclient": 40} {
		out, err := exec.Command("go", "list", "-deps", "-f", `{{if not .Standard}}{{.ImportPath}}{{end}}`, module+client).CombinedOutput()
		require.NoError(t, err, "%s", out)
		deps := strings.Fields(string(out))
		require.Contains(t, deps, module+client)
		require.LessOrEqual(t, len(deps), limit, "packages that %s needs outside the standard library:\n%s", client, out)
		for _, dep := range deps {
			rest, ours := strings.CutPrefix(dep, module)
			require.False(t, ours && (rest == "persistence" || rest == "cluster" || strings.HasPrefix(rest, "cluster/") || rest == "actors/entity"), "%s needs %s", client, dep)
			for _, big := range []string{"github.com/lni/dragonboat", "github.com/dgraph-io/badger", "github.com/asynkron/protoactor-go", "github.com/tetratelabs/wazero", "google.golang.org/grpc"} {
				require.False(t, strings.HasPrefix(dep, big), "%s needs %s", client, dep)
			}
		}
	}
}
