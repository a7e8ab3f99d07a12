package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/extract"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/ocr"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Small files share a request, up to these limits.
const uploadGroupFiles, uploadGroupBytes = 500, 4 << 20

func newCollectionAdd(app *cli.App) *cobra.Command {
	var options client.CollectionOptions
	var ocrModel string
	cmd := &cobra.Command{
		Use: "add NAME PATH...", Short: "Add files and folders to a collection", Args: cobra.MinimumNArgs(1),
		Long: "Reads text, Markdown, HTML, PDF, DOCX, and tables with a text column. Creates the collection if necessary.\n" +
			"A changed file replaces the one with the same path, and an unchanged file is not sent again.\n" +
			"In folders, hidden and unsupported files are skipped. If a file fails, the others are added, and the exit code is 7.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && options.EmbeddingModel == "" {
				return cli.Usage("no files: give at least one file or folder after the name of the collection")
			}
			a := &collectionAdder{app: app, name: args[0], options: options, ocrModel: ocrModel, counts: map[string]int{}}
			return a.run(cmd.Context(), args[1:])
		},
	}
	app.ClientFlags(cmd)
	cmd.Flags().StringVar(&options.TextColumn, "text-column", "", "`column` of tables with the text (default: text, content or body)")
	cmd.Flags().StringVar(&options.TitleColumn, "title-column", "", "`column` of tables with the title (default: title)")
	cmd.Flags().StringVar(&options.EmbeddingModel, "embedding-model", "",
		"`model` for the embeddings of the collection, or none (default: a served embedding model)")
	ocrModelFlag(cmd, &ocrModel)
	return cmd
}

// sourceOf returns the name of a file in a collection: its path, relative to the working directory
// if it is inside it.
func sourceOf(path string) string {
	if dir, err := os.Getwd(); err == nil && filepath.IsAbs(path) {
		if relative, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(relative) {
			path = relative
		}
	}
	return filepath.ToSlash(filepath.Clean(path))
}

// collectionAdder is one run of collection add.
type collectionAdder struct {
	app     *cli.App
	client  *client.Client
	name    string
	options client.CollectionOptions

	ocrModel    string
	failedPages int // whose recognition has failed

	counts      map[string]int // of files, by status
	skipped     int
	convertible []string      // skipped documents, which the user may expect to find
	progress    *cli.Progress // nil for few files
}

func (a *collectionAdder) run(ctx context.Context, args []string) (err error) {
	paths, err := a.find(args)
	if err != nil {
		return err
	}
	if a.client, err = a.app.Client(); err != nil {
		return err
	}
	files, err := a.client.CollectionFiles(ctx, a.name)
	if err != nil && (fault.KindOf(err) != fault.NotFound || len(args) == 0) {
		return err
	}
	stored := map[string]wire.CollectionFile{}
	for _, f := range files {
		stored[f.Source] = f
	}
	if len(paths) > uploadGroupFiles && !a.app.JSON() {
		a.progress = a.app.NewProgress("files", int64(len(paths)))
	}
	err = a.sendAll(ctx, paths, stored)
	if a.progress != nil {
		a.progress.Done()
	}
	if err != nil {
		return err
	}
	return a.summarize(ctx, len(paths))
}

// find returns the files that the arguments name, each once. It follows links to files, but links
// to folders only if an argument names them.
func (a *collectionAdder) find(args []string) (paths []string, err error) {
	seen := map[string]bool{}
	take := func(path string) {
		if source := sourceOf(path); !seen[source] {
			seen[source], paths = true, append(paths, path)
		}
	}
	for _, arg := range args {
		info, err := os.Stat(arg)
		if err != nil {
			return nil, fault.New(fault.NotFound, "collection.add", "", "%w", err).WithRemedy("check the path; nothing was added")
		}
		if !info.IsDir() {
			take(arg)
			continue
		}
		_ = fs.WalkDir(os.DirFS(arg), ".", func(name string, d fs.DirEntry, err error) error {
			path := filepath.Join(arg, name)
			hidden := name != "." && (strings.HasPrefix(d.Name(), ".") || strings.HasPrefix(d.Name(), "~$")) // Office's lock files
			switch {
			case err != nil:
				take(path) // Reading it reports the error.
			case hidden && d.IsDir():
				a.skipped++
				return fs.SkipDir
			case d.IsDir():
			case !hidden && document.Convertible(name):
				a.skipped++
				a.convertible = append(a.convertible, path)
			case hidden || !extract.Supported(name):
				a.skipped++
			default:
				take(path)
			}
			return nil
		})
	}
	if len(a.convertible) > 0 {
		fmt.Fprintf(a.app.Err, "skipped %s that must be converted to PDF or DOCX first: %s\n", countOf(len(a.convertible), "document"),
			cli.Cut(cli.OneLine(strings.Join(a.convertible, ", ")), 300))
	}
	if len(paths) == 0 && len(args) > 0 {
		return nil, cli.Usage("no supported files were found; %d hidden or unsupported ones were skipped", a.skipped)
	}
	return paths, nil
}

// sendAll sends the files that differ from the stored ones.
func (a *collectionAdder) sendAll(ctx context.Context, paths []string, stored map[string]wire.CollectionFile) error {
	var group []client.CollectionUpload
	size := 0
	enqueue := func(upload client.CollectionUpload) (err error) {
		bytes := len(upload.Data)
		for _, text := range upload.Pages {
			bytes += len(text)
		}
		if len(group) == uploadGroupFiles || len(group) > 0 && size+bytes > uploadGroupBytes {
			err, group, size = a.send(ctx, group), nil, 0
		}
		group, size = append(group, upload), size+bytes
		return err
	}
	var documents []string // that may have pages to recognize
	for _, path := range paths {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		upload, err := readUpload(path)
		old := stored[upload.Source]
		switch {
		case err != nil:
			err = a.report(wire.CollectionFile{Source: upload.Source, Status: "failed", Error: wire.ProblemOf(err)})
		case a.ocrModel != "" && document.Supported(path) && (len(old.Unread) > 0 || !a.same(old, upload)):
			documents = append(documents, path)
		case a.same(old, upload):
			old.Status = "unchanged"
			err = a.report(old)
		default:
			err = enqueue(upload)
		}
		if err != nil {
			return err
		}
	}
	if err := a.recognize(ctx, documents, enqueue); err != nil {
		return err
	}
	return a.send(ctx, group) // Without files, the request still sets the embedding model.
}

// recognize has a model read the scanned pages of documents, and passes each document on with them.
// The node reads the document again, and reports it if it cannot be read.
func (a *collectionAdder) recognize(ctx context.Context, paths []string, enqueue func(client.CollectionUpload) error) error {
	cachePDFCode()
	reader := &ocr.Reader{Model: a.ocrModel, Client: a.client, Warn: func(warning string) { printNote(a.app, warning) }}
	return reader.ReadAll(ctx, paths, func(index int, result ocr.Result) error {
		upload, err := readUpload(paths[index])
		if err != nil {
			return a.report(wire.CollectionFile{Source: upload.Source, Status: "failed", Error: wire.ProblemOf(err)})
		}
		if sum := sha256.Sum256(upload.Data); slices.Equal(sum[:], result.SHA256) { // The file may have changed meanwhile.
			upload.Pages = map[int]string{}
			for _, index := range result.Recognized {
				upload.Pages[index+1] = result.Pages[index].Text
			}
		}
		if a.failedPages += len(result.Failed); len(result.Failed) > 0 {
			first := result.Failed[0]
			fmt.Fprintln(a.app.Err, cli.OneLine(fmt.Sprintf("%s: page %d: %s", upload.Source, first+1, result.Pages[first].Unread)))
		}
		return enqueue(upload)
	})
}

func readUpload(path string) (u client.CollectionUpload, err error) {
	u.Source = sourceOf(path)
	if err := collection.CheckSource(u.Source); err != nil {
		return u, err
	}
	invalid := func(err error) error { return fault.New(fault.Invalid, "collection.add", "", "%w", err) }
	switch info, err := os.Stat(path); {
	case err != nil:
		return u, invalid(err)
	case info.Size() > collection.UploadMax:
		return u, fault.New(fault.TooLarge, "collection.add", "", "the file has more than %d MiB, which is the limit",
			collection.UploadMax>>20).WithRemedy("divide it into several files")
	case !info.Mode().IsRegular() && !info.IsDir():
		return u, invalid(errors.New("it is not a regular file"))
	}
	if u.Data, err = os.ReadFile(path); err != nil {
		return u, invalid(err)
	}
	return u, nil
}

func (a *collectionAdder) same(old wire.CollectionFile, u client.CollectionUpload) bool {
	sum := sha256.Sum256(u.Data)
	return old.SHA256 == hex.EncodeToString(sum[:]) &&
		(!extract.IsTable(u.Source) || old.TextColumn == a.options.TextColumn && old.TitleColumn == a.options.TitleColumn)
}

// send sends one request. If the request is too large, it sends halves, down to single files.
func (a *collectionAdder) send(ctx context.Context, group []client.CollectionUpload) error {
	results, err := a.client.AddToCollection(ctx, a.name, group, a.options)
	if p, ok := errors.AsType[*wire.Problem](err); ok && p.Limit == "http.body_max" && len(group) > 0 {
		if len(group) == 1 {
			return a.report(wire.CollectionFile{Source: group[0].Source, Bytes: int64(len(group[0].Data)), Status: "failed", Error: p})
		}
		if err := a.send(ctx, group[:len(group)/2]); err != nil {
			return err
		}
		return a.send(ctx, group[len(group)/2:])
	}
	for i := 0; i < len(results) && err == nil; i++ {
		err = a.report(results[i])
	}
	return err
}

// report counts a file. Without -o json, it prints only what the user should look at.
func (a *collectionAdder) report(f wire.CollectionFile) error {
	if a.counts[f.Status]++; a.progress != nil {
		a.progress.Add(1)
	}
	var warning string
	switch {
	case a.app.JSON():
		return a.app.PrintJSON(f)
	case f.Error != nil:
		warning = strings.TrimSuffix("failed: "+f.Error.Detail+"; "+f.Error.Remedy, "; ")
	case len(f.Unread) > 0:
		warning = "unread pages, which have no text and cannot be searched: " + ocr.PageRanges(f.Unread)
	case f.Passages == 0:
		warning = "has no text"
	default:
		return nil
	}
	_, err := io.WriteString(a.app.Err, cli.OneLine(f.Source+": "+warning)+"\n")
	return err
}

func (a *collectionAdder) summarize(ctx context.Context, files int) error {
	var parts []string
	for _, status := range []string{"added", "replaced", "unchanged", "failed"} {
		if n := a.counts[status]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, status))
		}
	}
	if a.skipped > 0 {
		parts = append(parts, fmt.Sprintf("%d skipped (hidden or unsupported)", a.skipped))
	}
	out := a.app.Out
	if a.app.JSON() {
		out = a.app.Err
	}
	if len(parts) > 0 && (!a.app.JSON() || a.skipped > 0) {
		fmt.Fprintln(out, "files:", strings.Join(parts, ", "))
	}
	if !a.app.JSON() {
		c, err := a.client.Collection(ctx, a.name)
		if err == nil {
			fmt.Fprintf(out, "collection %s: %s, %s, embeddings: %s\n", c.Name, countOf(c.Files, "file"), countOf(c.Passages, "passage"),
				cli.OneLine(embeddingsOf(c)))
		} else if fault.KindOf(err) != fault.NotFound { // It does not exist if all files have failed.
			return err
		}
	}
	if failed := a.counts["failed"]; failed > 0 {
		return &cli.TasksError{Text: fmt.Sprintf("%d of %s could not be added", failed, countOf(files, "file"))}
	}
	if a.failedPages > 0 {
		return &cli.TasksError{Text: "the recognition of " + countOf(a.failedPages, "page") + " has failed: run the command again"}
	}
	return nil
}
