package node

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func collectionClient(t testing.TB, n *Node, key string) *client.Client {
	t.Helper()
	c, err := client.New("http://"+n.HTTPAddr(), client.WithAPIKey(key))
	require.NoError(t, err)
	return c
}

// addFiles adds files, given as names and contents.
func addFiles(t testing.TB, c *client.Client, name string, files ...string) {
	t.Helper()
	var uploads []client.CollectionUpload
	for pair := range slices.Chunk(files, 2) {
		uploads = append(uploads, client.CollectionUpload{Source: pair[0], Data: []byte(pair[1])})
	}
	results, err := c.AddToCollection(t.Context(), name, uploads, client.CollectionOptions{})
	require.NoError(t, err)
	for _, f := range results {
		require.Nil(t, f.Error, f.Source)
	}
}

func TestCollectionsOfTenants(t *testing.T) {
	l, ctx := bootLocked(t, nil), t.Context()
	acme, reader, other := l.key("acme", "submit"), l.key("acme", "read"), l.key("other", "submit")
	c := collectionClient(t, l.n, acme)
	addFiles(t, c, "docs", "人事/leave.md", "# Leave\n\nYou have 25 days <a year>.", "parking.txt", "Parking is free.")
	const search = "/v1/collections/docs/search?query=days"
	require.Len(t, l.ask(reader, "GET", search, nil, 200)["passages"], 1)
	l.ask(reader, "POST", "/v1/collections/docs/files", nil, 403)
	l.ask(reader, "DELETE", "/v1/collections/docs", nil, 403)
	l.ask(acme, "POST", "/v1/collections/docs/files", map[string]any{}, 400)
	l.ask(acme, "GET", "/v1/collections/docs/search?query=+", nil, 422)
	l.ask(acme, "GET", search+"&limit=101", nil, 422)
	require.Empty(t, l.ask(acme, "GET", "/v1/files", nil, 200)["data"])
	status, _, _ := l.do(acme, "POST", "/v1/collections/docs/files", "multipart/form-data; boundary=b",
		[]byte("--b\r\nContent-Disposition: form-data; name=file; filename=cut.txt\r\n\r\ndays\r\n--b\r\n"))
	require.Equal(t, 400, status)

	step := func(name string) map[string]any {
		return map[string]any{"task_id": "s", "metadata": map[string]any{"q": "How many days?"},
			"steps": []any{map[string]any{"search": map[string]any{"collection": name, "query": "{{ .metadata.q }}"}}}}
	}
	for _, key := range []string{other, l.root} {
		l.ask(key, "GET", search, nil, 404)
		l.ask(key, "DELETE", "/v1/collections/docs", nil, 404)
		require.Contains(t, l.ask(key, "POST", "/v1/tasks", step("docs"), 422)["detail"], "does not exist")
		l.ask(key, "POST", "/v1/tasks", step("/acme/docs"), 422)
	}
	addFiles(t, collectionClient(t, l.n, other), "docs", "other.txt", "Seven days.")
	for key, source := range map[string]string{acme: "人事/leave.md", other: "other.txt"} {
		l.ask(key, "POST", "/v1/tasks", step("docs"), 201)
		var found collection.Found
		require.NoError(t, json.Unmarshal([]byte(fmt.Sprint(l.ask(key, "GET", "/v1/tasks/s?wait=60s", nil, 200)["answer"])), &found))
		require.Len(t, found.Passages, 1)
		require.Equal(t, source, found.Passages[0].Source)
	}

	l.ask(l.root, "PUT", "/v1/quotas/acme", map[string]any{"hard": map[string]any{"bytes": 20_000}}, 200)
	large := []client.CollectionUpload{{Source: "large.txt", Data: []byte(strings.Repeat("Some words. ", 2000))}}
	require.EventuallyWithT(t, func(t *assert.CollectT) { // The node learns the quota in the background.
		_, err := c.AddToCollection(ctx, "more", large, client.CollectionOptions{})
		_ = c.DeleteCollection(ctx, "more")
		require.Equal(t, fault.TooLarge, fault.KindOf(err), "%v", err)
	}, time.Minute, 50*time.Millisecond)
	l.ask(l.root, "PUT", "/v1/quotas/acme", map[string]any{"hard": map[string]any{"bytes": 1}}, 200)
	removed, err := c.RemoveFromCollection(ctx, "docs", "parking.txt")
	require.NoError(t, err, "a full quota does not prevent a removal")
	require.Equal(t, 1, removed)
}

func TestCollectionsAreEncryptedAndBackedUp(t *testing.T) {
	cfg, ctx := testConfig(t), t.Context()
	cfg.Encryption.KeyFile = keyFile(t)
	n := boot(t, cfg)
	c := collectionClient(t, n, "")
	addFiles(t, c, "docs", secretWord+".md", "# "+secretWord+"\n\nThe word is "+secretWord, "b.txt", "Something else.")
	_, err := c.AddToCollection(ctx, "docs", nil, client.CollectionOptions{EmbeddingModel: "m"})
	require.NoError(t, err)
	require.EventuallyWithT(t, func(t *assert.CollectT) {
		docs, err := c.Collection(ctx, "docs")
		require.NoError(t, err)
		require.Equal(t, 2, docs.Embedded, docs.EmbeddingError)
	}, time.Minute, 10*time.Millisecond)
	finds := func(c *client.Client) {
		t.Helper()
		found, err := c.SearchCollection(ctx, "docs", secretWord, 1)
		require.NoError(t, err)
		require.Len(t, found.Passages, 1)
		require.Equal(t, secretWord+".md", found.Passages[0].Source)
		if !strings.Contains(found.Note, "did not answer within") { // That depends on the load of the machine.
			require.Empty(t, found.Note)
		}
	}
	finds(c)
	var tasks struct{ Tasks []any }
	call(t, n, "GET", "/v1/tasks", nil, &tasks)
	require.Empty(t, tasks.Tasks, "embedding tasks are not listed")
	backup := filepath.Join(t.TempDir(), "backup")
	require.Less(t, call(t, n, "POST", "/v1/admin/backup", map[string]any{"dir": backup}, nil).StatusCode, 300)
	halt(t, n)
	require.Empty(t, inClear(t, cfg.DataDir))
	require.Empty(t, inClear(t, backup))

	cfg.DataDir = t.TempDir()
	require.NoError(t, persistence.Restore(ctx, cfg.DataDir, backup, nil))
	finds(collectionClient(t, boot(t, cfg), ""))
}
