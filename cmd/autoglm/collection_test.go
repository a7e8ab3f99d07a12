package main

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
	"github.com/open-autoglm/autoglm/node"
)

func TestCollectionCommands(t *testing.T) {
	cfg := node.Default()
	cfg.DataDir, cfg.Shards, cfg.HTTP.Listen, cfg.Engines = t.TempDir(), 2, "127.0.0.1:0", []node.EngineConfig{{URL: node.EngineEcho}}
	cfg.HTTP.BodyMax = 20_000
	n, err := node.New(cfg, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	require.NoError(t, n.Start(t.Context()))
	defer func() { require.NoError(t, n.Stop(t.Context())) }()
	dir := t.TempDir()
	t.Chdir(dir)
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	}
	run := func(code int, args ...string) (out, told string) {
		t.Helper()
		out, told, err := runExport(t.Context(), "", append([]string{"collection", "--server", "http://" + n.HTTPAddr()}, args...)...)
		require.Equal(t, code, cli.Code(err), "%v\n%s", err, told)
		return out, told
	}
	for i := range 200 { // Together they exceed http.body_max.
		write(fmt.Sprintf("docs/notes/%d.txt", i), fmt.Sprint("Note ", i))
	}
	write(`docs/a, "b" & 休假.md`, "# 休假\n\n员工每年有二十天年假。")
	write("docs/broken.docx", "PK\x03\x04broken")
	write("docs/huge.txt", strings.Repeat("word ", 10_000))
	write("docs/.git/x.txt", "hidden")
	write("docs/old.doc", "unsupported")

	run(cli.ExitNotFound, "add", "c", "docs", "missing")
	run(cli.ExitUsage, "add", "Bad Name", "docs/notes/1.txt")
	out, told := run(cli.ExitTasks, "add", "c", "docs/")
	require.Contains(t, out, "files: 201 added, 2 failed, 2 skipped")
	require.Regexp(t, `(?s)docs/old.doc.*docs/broken.docx: failed: .*damaged.*docs/huge.txt: failed: .*http.body_max`, told)

	write("docs/notes/7.txt", "A zebra.")
	out, _ = run(cli.ExitOK, "add", "c", filepath.Join(dir, "docs/notes"), "./docs/notes/7.txt")
	require.Contains(t, out, "files: 1 replaced, 199 unchanged")
	out, _ = run(cli.ExitOK, "search", "c", "zebras")
	require.Equal(t, "1. 7 (docs/notes/7.txt)\n   A zebra.\n\n", out)
	out, _ = run(cli.ExitOK, "search", "c", "有几天年假？", "--limit", "1", "-o", "json")
	require.Regexp(t, `^\{"id":"[0-9a-f]{12}-1","title":"休假","text":".*二十天.*","source":"docs/a, .*休假.md","page":0,"score":[0-9.]+\}\n$`,
		out)

	run(cli.ExitNotFound, "remove", "c", "docs/note")
	out, _ = run(cli.ExitOK, "remove", "c", "./docs/notes/")
	require.Equal(t, "200 files removed from collection c\n", out)
	out, _ = run(cli.ExitOK, "list", "c")
	require.Equal(t, 2, strings.Count(out, "\n"), out)
	run(cli.ExitOK, "remove", "c", `docs/a, "b" & 休假.md`)
	out, _ = run(cli.ExitOK, "list")
	require.Regexp(t, `\nc +0 +0 `, out)
	run(cli.ExitOK, "delete", "c")
	run(cli.ExitNotFound, "search", "c", "zebra")
}

func TestPageRanges(t *testing.T) {
	require.Equal(t, "1-3, 5, 7-8", ocr.PageRanges([]int{1, 2, 3, 5, 7, 8}))
	require.Empty(t, ocr.PageRanges(nil))
}
