package resourceactor_test

import (
	"flag"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/feed/feedactor"
	"github.com/open-autoglm/autoglm/actors/schedule/scheduleactor"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var rewrite = flag.Bool("rewrite", false, "replace the expected output in testdata")

// TestKindsKeepTheirFormats plays the script in testdata for each kind of resource. A line that
// starts with "> " is the name and the JSON of a message, as another node sends it. The lines after
// it are the reply, the new journal rows and the index rows. Released versions read and write the
// same bytes, so a difference breaks stored data or a rolling upgrade.
func TestKindsKeepTheirFormats(t *testing.T) {
	now := func() time.Time { return time.Date(2026, 3, 4, 0, 30, 0, 0, time.UTC) }
	log := slog.New(slog.DiscardHandler)
	var kinds []cluster.Kind
	nodes := clustertest.NewWith(t, 2, 1, func(r *cluster.Router) []cluster.Kind {
		// The drivers are not started, so only the script changes a resource.
		sinks := sinkactor.New(sinkactor.Options{Router: r, Now: now, Log: log})
		sources := feedactor.New(feedactor.Options{Router: r, Now: now, Log: log})
		schedules := scheduleactor.New(scheduleactor.Options{Router: r, Now: now, Log: log})
		t.Cleanup(func() { sinks.Stop(); sources.Stop(); schedules.Stop() })
		kinds = []cluster.Kind{sinks.Kind(), sources.Kind(), schedules.Kind()}
		return kinds
	}, func(o *cluster.Options) { o.Now = now })

	for _, kind := range kinds {
		t.Run(kind.Name(), func(t *testing.T) {
			path := filepath.Join("testdata", kind.Name()+".txt")
			want, err := os.ReadFile(path)
			require.NoError(t, err)
			got := play(t, nodes.Router(1), kind, string(want))
			if *rewrite {
				require.NoError(t, os.WriteFile(path, []byte(got), 0o600))
				return
			}
			require.Equal(t, string(want), got)
		})
	}
}

// play sends the messages of a script to one resource, and returns the script with the output.
func play(t *testing.T, router *cluster.Router, kind cluster.Kind, script string) string {
	key := persistence.Key{Kind: kind.Name(), ID: "/acme/x"}
	types := kind.(interface{ Types() *cluster.Types }).Types()
	var out strings.Builder
	var seq uint64
	for line := range strings.Lines(script) {
		request, ok := strings.CutPrefix(line, "> ")
		if !ok {
			continue
		}
		out.WriteString(line)
		name, body, _ := strings.Cut(request, " ")
		msg, err := types.Decode(name, []byte(body))
		require.NoError(t, err)
		if reply, err := router.Ask(t.Context(), key, msg); err != nil {
			fmt.Fprintf(&out, "error %v: %v\n", fault.KindOf(err), err)
		} else {
			name, body, err := types.Encode(reply)
			require.NoError(t, err)
			fmt.Fprintf(&out, "reply %s %s\n", name, body)
		}

		journal, err := cluster.Reader{Context: t.Context(), Router: router}.Read(key, seq)
		require.NoError(t, err)
		for _, row := range journal.Rows {
			fmt.Fprintf(&out, "row %d %s\n", row.Seq, row.Data)
		}
		seq = journal.Last
		for _, index := range []string{kind.Name() + "s", kind.Name() + "s/acme"} {
			rows, err := router.Newest(t.Context(), index, nil, 10, nil)
			require.NoError(t, err)
			for _, row := range rows {
				fmt.Fprintf(&out, "index %s %s %q\n", index, row.Key, row.Value)
			}
		}
		out.WriteString("\n")
	}
	return out.String()
}
