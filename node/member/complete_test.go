package member

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/api/status"
)

func TestCompleteness(t *testing.T) {
	const complete, incomplete = `INFO msg="the cluster is complete" nodes=a,b,c`, `WARN msg="the cluster is not complete"`
	type look struct {
		seconds int
		alive   string
		whole   bool
		logs    string
	}
	for name, looks := range map[string][]look{
		"first start":         {{1, "abc", false, ""}, {2, "abc", true, complete}, {3, "abc", false, ""}, {4, "abc", true, ""}},
		"slow copies":         {{299, "abc", false, ""}, {300, "abc", false, incomplete}, {301, "abc", true, complete}},
		"a node never starts": {{29, "ab", false, ""}, {30, "ab", false, incomplete + " nodes=a,b missing=c"}, {999, "ab", false, ""}},
		"restart":             {{1, "abc", true, complete}, {100, "ab", false, ""}, {129, "ab", false, ""}, {135, "abc", true, complete}},
		"a node stays away":   {{1, "abc", true, complete}, {100, "ab", false, ""}, {130, "ab", false, incomplete}},
	} {
		var out bytes.Buffer
		start := time.Unix(0, 0)
		s := completeness{patience: 30 * time.Second, since: start, log: slog.New(slog.NewTextHandler(&out, nil))}
		for _, l := range looks {
			c := status.Cluster{Copies: 3, Shards: make([]status.Shard, 1), Redundancy: status.Redundancy{Whole: l.whole}}
			for _, node := range []string{"a", "b", "c"} {
				c.Members = append(c.Members, status.Member{Member: members.Member{Name: node}, Alive: strings.Contains(l.alive, node)})
				c.Shards[0].Replicas = append(c.Shards[0].Replicas, status.Replica{Node: node})
			}
			out.Reset()
			s.observe(start.Add(time.Duration(l.seconds)*time.Second), &c)
			require.Contains(t, out.String(), l.logs, "%s: %+v", name, l)
			require.Equal(t, l.logs == "", out.Len() == 0, "%s: %+v: %s", name, l, &out)
		}
	}
}
