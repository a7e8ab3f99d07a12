package sqltool

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Fetcher reads URLs. *fetch.Fetcher implements it.
type Fetcher interface {
	Admit(url string) error
	Open(ctx context.Context, url string) (io.ReadCloser, error)
}

// Files reads uploaded files by their qualified ids. *file.Library implements it.
type Files interface {
	Get(ctx context.Context, id string) (file.Info, error)
	Open(ctx context.Context, id string, offset int64) (io.ReadCloser, file.Info, error)
}

// Batches reads the results of batches by their qualified ids.
type Batches interface {
	// CheckBatch returns an error if the batch does not exist.
	CheckBatch(ctx context.Context, id string) error

	// WriteBatch writes the table with its answers as JSON Lines, and returns a name for it.
	WriteBatch(ctx context.Context, id string, w io.Writer) (name string, err error)
}

// source is a table that its tenant may read. A table at data_url has that as its URL.
type source struct {
	task.Table
	write func(ctx context.Context, w io.Writer) (name string, err error)
}

// AdmitTables refuses tables that the tenant of ctx cannot read: a forbidden URL, and a file or a
// batch that does not exist. field is the path of the list. It downloads nothing.
func AdmitTables(ctx context.Context, h *tool.Host, field string, tables []task.Table) error {
	for i, t := range tables {
		if t.IsData() {
			continue // The task's data_url has its own admission.
		}
		if _, err := sourceOf(ctx, h, fmt.Sprintf("%s[%d]", field, i), t); err != nil {
			return err
		}
	}
	return nil
}

func sourcesOf(ctx context.Context, h *tool.Host, tables []task.Table, dataURL string) ([]source, error) {
	sources := make([]source, len(tables))
	for i, t := range tables {
		if t.IsData() {
			if t.URL = dataURL; dataURL == "" {
				return nil, invalid("the table %s has no source", t.Name).
					WithRemedy("set data_url, or give the table a url, a file_id or a batch_id")
			}
		}
		var err error
		if sources[i], err = sourceOf(ctx, h, fmt.Sprintf("tables[%d]", i), t); err != nil {
			return nil, err
		}
	}
	return sources, nil
}

func sourceOf(ctx context.Context, h *tool.Host, field string, t task.Table) (source, error) {
	t.SHA256 = strings.ToLower(t.SHA256)
	switch {
	case t.FileID != "":
		return fileSource(ctx, h, field+".file_id", t)
	case t.BatchID != "":
		return batchSource(ctx, h, field+".batch_id", t)
	}
	return urlSource(ctx, h, field+".url", t)
}

func urlSource(ctx context.Context, h *tool.Host, field string, t task.Table) (source, error) {
	fetcher, err := tool.Service[Fetcher](h)
	if err = cmp.Or(err, task.MayReadURL(t.URL, field, tenant.From(ctx))); err != nil {
		return source{}, err
	}
	name, charset := fetch.Describe(t.URL)
	t.Encoding = cmp.Or(t.Encoding, charset)
	return source{t, func(ctx context.Context, w io.Writer) (string, error) {
		body, err := fetcher.Open(ctx, t.URL)
		if err != nil {
			return "", err
		}
		defer body.Close()
		_, err = io.Copy(w, body)
		return strings.Trim(name, "./"), err
	}}, fetcher.Admit(t.URL)
}

func fileSource(ctx context.Context, h *tool.Host, field string, t task.Table) (source, error) {
	files, err := tool.Service[Files](h)
	if err != nil {
		return source{}, err
	}
	id := tenant.Own(ctx, t.FileID)
	info, err := files.Get(ctx, id)
	if err != nil {
		return source{}, notFound(err, field, t.FileID, "upload the file with POST /v1/files, and use the id in the response")
	}
	if limit := defaultLimits().Files; info.Bytes > limit {
		return source{}, filesTooLarge(limit)
	}
	t.SHA256 = cmp.Or(t.SHA256, info.SHA256) // A loaded copy can then be used without reading the file.
	return source{t, func(ctx context.Context, w io.Writer) (string, error) {
		body, _, err := files.Open(ctx, id, 0)
		if err != nil {
			return "", err
		}
		defer body.Close()
		_, err = io.Copy(w, body)
		return info.Filename, err
	}}, nil
}

func batchSource(ctx context.Context, h *tool.Host, field string, t task.Table) (source, error) {
	batches, err := tool.Service[Batches](h)
	if err != nil {
		return source{}, err
	}
	id := tenant.Own(ctx, t.BatchID)
	t.Sheet, t.Encoding, t.HeaderRow = "", "", 0 // The batch has its own.
	write := func(ctx context.Context, w io.Writer) (string, error) { return batches.WriteBatch(ctx, id, w) }
	return source{t, write}, notFound(batches.CheckBatch(ctx, id), field, t.BatchID, "use an id from GET /v1/batches")
}

// notFound blames the field for an id that does not exist. It returns other errors as they are.
func notFound(err error, field, id, remedy string) error {
	if err == nil || fault.KindOf(err) != fault.NotFound {
		return err
	}
	return task.InvalidField(field, "is %.100q, which does not exist", id).WithRemedy("%s", remedy)
}

func filesTooLarge(limit int64) error {
	return tooLarge("the tables have more than %g MiB, which is the limit", float64(limit)/(1<<20)).
		WithRemedy("remove rows or columns, or compress the file with gzip")
}
