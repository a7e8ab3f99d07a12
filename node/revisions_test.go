package node

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/members"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/member"
)

// settingOf returns a setting as the node shows it.
func settingOf(t *testing.T, n *Node, key string) wire.Setting {
	t.Helper()
	var c wire.Config
	require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/config", nil, &c).StatusCode)
	for _, s := range c.Settings {
		if s.Key == key {
			return s
		}
	}
	require.Fail(t, "no such setting", key)
	return wire.Setting{}
}

func TestSettingsChangeAtRunTime(t *testing.T) {
	hooks := make(chan map[string]any, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e map[string]any
		_ = json.NewDecoder(r.Body).Decode(&e)
		e["signed"] = r.Header.Get("Webhook-Signature") != "" && r.Header.Get("Webhook-Id") == e["id"]
		hooks <- e
	}))
	defer receiver.Close()
	cfg := testConfig(t)
	cfg.Webhook.URLs = []string{receiver.URL}
	cfg.Callback.Attempts = 9
	n := boot(t, cfg)
	require.Equal(t, []string{"30s", "default"}, []string{settingOf(t, n, "drain").Value, settingOf(t, n, "drain").Source})
	require.Equal(t, "file", settingOf(t, n, "callback.attempts").Source)

	var r wire.ConfigRevision
	res := call(t, n, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"drain": "7s", "callback.attempts": 3}, "note": "less"}, &r)
	require.Equal(t, []any{http.StatusOK, `"1"`}, []any{res.StatusCode, res.Header.Get("ETag")})
	require.Equal(t, map[string]string{"drain": "7s", "callback.attempts": "3"}, r.Values)
	var c wire.Config
	call(t, n, "GET", "/v1/config?revision=1&wait=20s", nil, &c)
	require.Equal(t, []wire.ConfigNode{{Node: n.id, Revision: 1}}, c.Nodes)
	require.Equal(t, 7*time.Second, n.settings().Drain)
	require.Equal(t, []string{"7s", "cluster"}, []string{settingOf(t, n, "drain").Value, settingOf(t, n, "drain").Source})
	e := <-hooks
	require.Equal(t, []any{"config.changed", true}, []any{e["type"], e["signed"]})

	var p wire.Problem
	res = call(t, n, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"drain": "1s", "callback.attempts": 300, "data_dir": "x", "quotas": 1}}, &p)
	require.Equal(t, http.StatusUnprocessableEntity, res.StatusCode)
	for _, key := range []string{"callback.attempts", "data_dir", "quotas"} {
		require.Contains(t, p.Detail, key, "all that is wrong is named")
	}
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "PATCH", "/v1/config", map[string]any{}, nil).StatusCode)
	require.Equal(t, http.StatusUnprocessableEntity, call(t, n, "PATCH", "/v1/config", map[string]any{"unset": []string{"drian"}}, nil).StatusCode)
	call(t, n, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"quotas.acme": "x"}}, &p)
	require.Contains(t, p.Remedy, "autoglm quota apply")
	require.Equal(t, 7*time.Second, n.settings().Drain)

	req, err := http.NewRequest("PATCH", "http://"+n.HTTPAddr()+"/v1/config", strings.NewReader(`{"unset":["drain"]}`))
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("If-Match", `"7"`)
	res, err = http.DefaultClient.Do(req)
	require.NoError(t, err)
	res.Body.Close()
	require.Equal(t, http.StatusPreconditionFailed, res.StatusCode)

	require.Equal(t, http.StatusOK, call(t, n, "POST", "/v1/config/revert", map[string]any{"revision": 0}, &r).StatusCode)
	require.EqualValues(t, 2, r.Revision)
	call(t, n, "GET", "/v1/config?revision=2&wait=20s", nil, &c)
	require.Equal(t, []any{cfg.Drain, 9}, []any{n.settings().Drain, n.settings().Callback.Attempts})
	require.Equal(t, http.StatusOK, call(t, n, "POST", "/v1/config/revert", map[string]any{"revision": 1}, &r).StatusCode)
	var h wire.ConfigHistory
	call(t, n, "GET", "/v1/config/history", nil, &h)
	require.Equal(t, []uint64{3, 2, 1}, []uint64{h.Revisions[0].Revision, h.Revisions[1].Revision, h.Revisions[2].Revision})
	require.Equal(t, "less", h.Revisions[2].Note)

	call(t, n, "GET", "/v1/config?revision=3&wait=20s", nil, &c)
	halt(t, n)
	saved, err := os.Stat(filepath.Join(cfg.DataDir, revisionFile))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), saved.Mode().Perm(), "headers of engines may be secret")
	n = boot(t, cfg)
	require.Equal(t, 7*time.Second, n.settings().Drain, "a restarted node has it")
}

func TestEventsOfSettings(t *testing.T) {
	n := boot(t, testConfig(t))
	change := func(drain string) {
		require.Equal(t, http.StatusOK, call(t, n, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"drain": drain}}, nil).StatusCode)
	}
	follow := func(after string) (*bufio.Scanner, io.Closer) {
		req, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+n.HTTPAddr()+"/v1/config/events", nil)
		require.NoError(t, err)
		req.Header.Set("Accept", "text/event-stream")
		req.Header.Set("Last-Event-ID", after)
		res, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.Equal(t, http.StatusOK, res.StatusCode)
		return bufio.NewScanner(res.Body), res.Body
	}
	event := func(s *bufio.Scanner) (id string, r wire.ConfigRevision) {
		for s.Scan() {
			if v, ok := strings.CutPrefix(s.Text(), "id: "); ok {
				id = v
			}
			if v, ok := strings.CutPrefix(s.Text(), "data: "); ok {
				require.NoError(t, json.Unmarshal([]byte(v), &r))
				return id, r
			}
		}
		require.NoError(t, s.Err())
		return "", r
	}
	s, body := follow("0")
	change("7s")
	id, r := event(s)
	require.Equal(t, []any{"1", "7s"}, []any{id, r.Values["drain"]})
	require.Equal(t, 7*time.Second, n.settings().Drain, "the node has applied it before the event")
	body.Close()
	change("8s")
	change("9s")
	s, body = follow(id)
	defer body.Close()
	for _, want := range []string{"2", "3"} {
		id, _ = event(s)
		require.Equal(t, want, id)
	}
	var h wire.ConfigHistory
	call(t, n, "GET", "/v1/config/events?after=1", nil, &h)
	require.Len(t, h.Revisions, 2)
	var p wire.Problem
	call(t, n, "GET", "/v1/config/events?after=x", nil, &p)
	require.Equal(t, 422, p.Status, "%+v", p)
}

func TestSettingsAreTheOperators(t *testing.T) {
	l := bootLocked(t, nil)
	change := map[string]any{"set": map[string]any{"drain": "7s"}}
	for _, key := range []string{l.key("acme", "admin"), l.key("default", "submit")} {
		l.ask(key, "PATCH", "/v1/config", change, 403)
		l.ask(key, "POST", "/v1/config/revert", map[string]any{"revision": 0}, 403)
	}
	l.ask(l.key("acme", "admin"), "GET", "/v1/config", nil, 403)
	old := &members.Member{Name: "old", Version: "v0.9", Knows: member.LevelTables}
	l.n.svc.known = func() []member.Known { return []member.Known{{Member: *old, Alive: true}} }
	require.Contains(t, l.ask(l.root, "PATCH", "/v1/config", change, 409)["detail"], "old (v0.9)")
	old.Knows = member.LevelCurrent
	r := l.ask(l.root, "PATCH", "/v1/config", change, 200)
	require.NotEmpty(t, r["by"])
}

// fixedSource is a configuration centre whose only set of values is what it was made with.
type fixedSource struct {
	values map[string]string
	err    error
}

func (s fixedSource) String() string { return "fixed://settings" }

func (s fixedSource) Watch(ctx context.Context, changed func(map[string]string, string) error) error {
	if s.err != nil {
		return s.err
	}
	if err := changed(s.values, "v1"); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

func TestSettingsOfAnExternalSource(t *testing.T) {
	n := boot(t, testConfig(t), WithSettingsSource(fixedSource{values: map[string]string{"drain": "7s"}}))
	var c wire.Config
	require.Equal(t, http.StatusOK, call(t, n, "GET", "/v1/config?revision=1&wait=20s", nil, &c).StatusCode)
	require.Equal(t, []string{"7s", "external"}, []string{settingOf(t, n, "drain").Value, settingOf(t, n, "drain").Source})
	require.Eventually(t, func() bool {
		call(t, n, "GET", "/v1/config", nil, &c)
		return c.Source != nil && c.Source.Version == "v1" && c.Source.Error == ""
	}, 20*time.Second, time.Millisecond)
	var p wire.Problem
	require.Equal(t, http.StatusConflict, call(t, n, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"drain": "8s"}}, &p).StatusCode)
	require.Contains(t, p.Detail, "fixed://settings")
	var log wire.Audit
	call(t, n, "GET", "/v1/audit", nil, &log)
	require.Len(t, log.Entries, 2, "the change of the source, and the refused one")
	e := log.Entries[1]
	require.Equal(t, []string{"config.source", "fixed://settings", "config.change", "drain, version v1", ""},
		[]string{e.By, e.Remote, e.Act, e.Detail, e.Error})

	n = boot(t, testConfig(t), WithSettingsSource(fixedSource{err: errors.New("no route")}))
	require.Eventually(t, func() bool {
		call(t, n, "GET", "/v1/config", nil, &c)
		return c.Source != nil && strings.Contains(c.Source.Error, "no route")
	}, 20*time.Second, time.Millisecond)
	require.Equal(t, "default", settingOf(t, n, "drain").Source)
}
