package node

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestLayers: imports go only to the right: cmd → node → actors → cluster → persistence, and in actors: dispatch → queue → tasks → task, driver.
func TestLayers(t *testing.T) {
	rank := map[string]int{"persistence": 0, "cluster": 1, "actors": 2, "node": 3, "cmd": 4}
	inside := map[string]int{"actors/entity/driver": 1, "actors/task": 1, "actors/pipeline/taskactor": 2, "actors/pipeline/queue": 3, "actors/pipeline/dispatch": 4} // 0: anywhere
	part := func(path string) int {
		p := strings.SplitN(path, "/", 3)
		return inside[strings.Join(p[:min(2, len(p))], "/")]
	}
	const module = "github.com/open-autoglm/autoglm/"
	out, err := exec.Command("go", "list", "-f", `{{.ImportPath}} {{join .Imports " "}}`, module+"...").CombinedOutput()
	require.NoError(t, err, "%s", out)
	seen := 0
	for line := range strings.Lines(string(out)) {
		from, imports, _ := strings.Cut(strings.TrimSpace(line), " ")
		layer, _, _ := strings.Cut(strings.TrimPrefix(from, module), "/")
		for imp := range strings.FieldsSeq(imports) {
			rest, ours := strings.CutPrefix(imp, module)
			if !ours {
				continue
			}
			below, _, _ := strings.Cut(rest, "/")
			_, known := rank[below]
			require.True(t, known, "%s is in no layer: add it to the table or move it", imp)
			require.LessOrEqual(t, rank[below], rank[layer], "%s imports %s, which is above it", from, imp)
			if own := part(strings.TrimPrefix(from, module)); own > 0 {
				require.LessOrEqual(t, part(rest), own, "%s imports %s, which is above it", from, imp)
			}
			seen++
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
