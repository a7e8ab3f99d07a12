package node

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence"
)

func TestScheduledBackup(t *testing.T) {
	c := testConfig(t)
	c.Backup.URL = filepath.Join(t.TempDir(), "file", "backups")
	require.NoError(t, os.WriteFile(filepath.Dir(c.Backup.URL), nil, 0o600))
	await := func(n *Node, done func(wire.ScheduledBackups) bool) (st wire.ScheduledBackups) {
		require.Eventually(t, func() bool {
			call(t, n, "GET", "/v1/admin/backups", nil, &st)
			return done(st)
		}, time.Minute, 10*time.Millisecond)
		return st
	}
	n := boot(t, c)
	st := await(n, func(st wire.ScheduledBackups) bool { return st.Failure != nil })
	require.Contains(t, st.Failure.Error, "not a directory")
	require.Empty(t, st.Backups)
	require.Equal(t, 201, call(t, n, "POST", "/v1/tasks", map[string]any{"task_id": "kept", "prompt": "p"}, nil).StatusCode)
	halt(t, n)

	require.NoError(t, os.Remove(filepath.Dir(c.Backup.URL)))
	n = boot(t, c)
	location := await(n, func(st wire.ScheduledBackups) bool { return len(st.Backups) > 0 }).Backups[0].Location
	halt(t, n)

	// The restored journal has this backup as begun. The node must count it, and not delete it.
	c.DataDir = t.TempDir()
	require.NoError(t, persistence.Restore(t.Context(), c.DataDir, location, nil))
	n = boot(t, c)
	require.Equal(t, 200, call(t, n, "GET", "/v1/tasks/kept", nil, nil).StatusCode)
	st = await(n, func(st wire.ScheduledBackups) bool { return len(st.Backups) > 0 })
	require.Equal(t, location, st.Backups[len(st.Backups)-1].Location)
	require.FileExists(t, filepath.Join(location, persistence.BackupManifest))
}

func TestDataWithKeysIsNotServedWithoutThem(t *testing.T) {
	key, _, err := apikey.NewRoot()
	require.NoError(t, err)
	open := testConfig(t)
	keyed := open
	keyed.Access = AccessConfig{Keys: KeysRequired, AdminKey: Secret(key)}
	n := boot(t, keyed)
	operator, err := client.New("http://"+n.HTTPAddr(), client.WithAPIKey(key))
	require.NoError(t, err)
	dir := filepath.Join(t.TempDir(), "backup")
	warning, err := operator.Backup(t.Context(), dir)
	require.NoError(t, err)
	require.Empty(t, warning)
	halt(t, n)

	refused := func(c Config) {
		t.Helper()
		n, err := New(c, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		defer halt(t, n)
		require.ErrorContains(t, n.Start(t.Context()), "this data required API keys")
	}
	refused(open)
	open.DataDir = t.TempDir()
	require.NoError(t, persistence.Restore(t.Context(), open.DataDir, dir, nil))
	refused(open)
	require.NoError(t, os.Remove(filepath.Join(open.DataDir, "access"))) // as in data of an older version
	refused(open)

	deliberate := open
	deliberate.Access.Keys = KeysOff
	n = boot(t, deliberate)
	require.Equal(t, 200, call(t, n, "GET", "/v1/tasks", nil, nil).StatusCode)
	halt(t, n)
	refused(open)
}

func TestAccessOfOlderData(t *testing.T) {
	by := func(callers ...string) (entries []audit.Entry) {
		for _, caller := range callers {
			entries = append(entries, audit.Entry{By: caller, Remote: "127.0.0.1"})
		}
		return entries
	}
	for name, c := range map[string]struct {
		entries    []audit.Entry
		keys       []apikey.Key
		wasCluster bool
		want       persistence.Access
	}{
		"new data":                     {want: persistence.AccessOpen},
		"a key created without a key":  {entries: by("anonymous"), keys: []apikey.Key{{}}, want: persistence.AccessOpen},
		"a key created with a key":     {entries: by("anonymous"), keys: []apikey.Key{{CreatedBy: "id"}}, want: persistence.AccessKeys},
		"keys were turned on":          {entries: by("unknown", "id", "anonymous"), want: persistence.AccessKeys},
		"only an invalid key was seen": {entries: by("unknown"), want: persistence.AccessOpen},
		"a cluster":                    {wasCluster: true, want: persistence.AccessKeys},
		"a cluster without keys":       {entries: by("anonymous"), wasCluster: true, want: persistence.AccessOpen},
	} {
		require.Equal(t, c.want, accessOf(c.entries, c.keys, c.wasCluster), name)
	}
}
