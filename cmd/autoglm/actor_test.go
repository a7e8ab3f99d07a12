package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/gate"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/apitest"
	"github.com/open-autoglm/autoglm/node/guide/bank"
	"github.com/open-autoglm/autoglm/persistence"
)

// TestActorCommands: what a person sees of the bank's actors, at a node that does not own them.
func TestActorCommands(t *testing.T) {
	accounts := bank.Accounts()
	accounts.SnapshotEvery, accounts.Truncate = 4, true
	quiet := &entity.Kind[int, int]{Name: "quiet", Apply: func(s, e int) (int, error) { return s + e, nil },
		Behave: func(int) entity.Behavior[int, int] { return func(c *entity.Context[int, int]) { c.Commit(1) } },
		Types:  cluster.NewTypes().Add("Go", bank.Get{}), Open: []string{"Go"}}
	kinds := []cluster.Kind{accounts.Register(), quiet.Register()}
	nodes := clustertest.New(t, 3, 2, func() []cluster.Kind { return kinds })
	g, err := gate.New(nodes.Router(2), kinds...)
	require.NoError(t, err)
	url := apitest.Serve(t, apitest.New(), api.WithActors(g))
	send := func(kind, id, typ string, msg any) {
		body, err := json.Marshal(msg)
		require.NoError(t, err)
		_, err = g.Ask(t.Context(), persistence.Key{Kind: kind, ID: id}, cluster.Command{Type: typ, Body: body})
		require.NoError(t, err)
	}
	for i := range 3 {
		send("account", fmt.Sprint("a", i), "Open", bank.Open{})
	}
	for range 5 {
		send("account", "a0", "Deposit", bank.Deposit{Cents: 7})
	}
	send("quiet", "t", "Go", bank.Get{})

	for _, c := range []struct {
		args, out, told string
		code            int
	}{
		{"list account", "a0\na1\na2\n", "", 0},
		{"list account --limit 2 -o json", "{\"id\":\"a0\"}\n{\"id\":\"a1\"}\n", `--after "a1"`, 0},
		{"list account --after a1", "a2\n", "", 0},
		{"get account a1 -o json", `{"kind":"account","id":"a1","version":1,"state":{"open":true,"cents":0,"free":0}}` + "\n", "", 0},
		{"history account a1", "1        {\"what\":\"opened\"}\n", "", 0},
		{"history account a0 --limit 1 --after 4 -o json", `{"version":5,"event":{"what":"moved","cents":7}}` + "\n", "--after 5", 0},
		{"history account a0 --last 1 -o json", "*", "", 0},
		{"history account a0 -o json", "*", "events of versions 1 to 4 were compacted", 0},
		{"get account nobody", "", "actor does not exist", cli.ExitNotFound},
		{"history account nobody --last 1", "", "actor does not exist", cli.ExitNotFound},
		{"list quiet", "", "set Listed", cli.ExitRefused},
		{"get quiet t", "", "set View", cli.ExitRefused},
		{"history quiet t", "", "set ViewEvent", cli.ExitRefused},
		{"list nothing", "", "no kind with this name", cli.ExitNotFound},
		{"list account --limit -1", "", "--limit is -1", cli.ExitUsage},
	} {
		var out, told bytes.Buffer
		app := cli.New("test")
		app.Out, app.Err = &out, &told
		root := newRoot(app)
		root.SetArgs(append([]string{"actor"}, append(strings.Fields(c.args), "--server", url)...))
		code := app.Report(root.ExecuteContext(t.Context()))
		require.Equal(t, c.code, code, "%s: %s", c.args, &told)
		if c.out != "*" {
			require.Equal(t, c.out, out.String(), c.args)
		}
		require.Contains(t, told.String(), c.told, c.args)
		if c.told == "" {
			require.Empty(t, told.String(), c.args)
		}
	}
}
