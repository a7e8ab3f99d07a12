package node

import (
	"context"
	"io"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

// tenantFiles is the library for clients, who name what is their tenant's: whose they are, the context says. What it answers has
// whole ids, which the API shows without the tenant.
type tenantFiles struct{ *file.Library }

// Get returns a file.
func (t tenantFiles) Get(ctx context.Context, id string) (file.Info, error) {
	return t.Library.Get(ctx, tenant.Own(ctx, id))
}

// List returns a page of the tenant's files.
func (t tenantFiles) List(ctx context.Context, q file.Query) ([]file.Info, bool, error) {
	if q.After != "" {
		q.After = tenant.Own(ctx, q.After)
	}
	return t.Library.List(ctx, q)
}

// Delete makes a file disappear.
func (t tenantFiles) Delete(ctx context.Context, id string) error {
	return t.Library.Delete(ctx, tenant.Own(ctx, id))
}

// Open reads a file.
func (t tenantFiles) Open(ctx context.Context, id string, offset int64) (io.ReadCloser, file.Info, error) {
	return t.Library.Open(ctx, tenant.Own(ctx, id), offset)
}

// AddPart stores a part.
func (t tenantFiles) AddPart(ctx context.Context, upload string, r io.Reader) (file.Part, error) {
	return t.Library.AddPart(ctx, tenant.Own(ctx, upload), r)
}

// CompleteUpload makes the file.
func (t tenantFiles) CompleteUpload(ctx context.Context, id string, parts []string, md5 string) (file.UploadInfo, error) {
	whole := make([]string, len(parts))
	for i, p := range parts {
		whole[i] = tenant.Own(ctx, p)
	}
	return t.Library.CompleteUpload(ctx, tenant.Own(ctx, id), whole, md5)
}

// CancelUpload ends it without a file.
func (t tenantFiles) CancelUpload(ctx context.Context, id string) (file.UploadInfo, error) {
	return t.Library.CancelUpload(ctx, tenant.Own(ctx, id))
}

// tenantBatches is the batches for clients, in the same way.
type tenantBatches struct {
	all       *batch.Batches
	mayDelete func(ctx context.Context, id string, s *batch.State) error
}

// Create makes a batch.
func (t tenantBatches) Create(ctx context.Context, id string, h *batch.Header) (batch.State, error) {
	own := *h
	own.InputFile = tenant.Own(ctx, h.InputFile)
	return t.all.Create(ctx, tenant.Own(ctx, id), &own)
}

// Get returns a batch.
func (t tenantBatches) Get(ctx context.Context, id string) (batch.State, error) {
	return t.all.Get(ctx, tenant.Own(ctx, id))
}

// List returns the tenant's batches.
func (t tenantBatches) List(ctx context.Context, after string, limit int) ([]batch.Item, bool, error) {
	if after != "" {
		after = tenant.Own(ctx, after)
	}
	return t.all.List(ctx, after, limit)
}

// ListLatest returns the tenant's batches, and of each job only the newest run.
func (t tenantBatches) ListLatest(ctx context.Context, after string, limit int) ([]batch.Item, bool, error) {
	if after != "" {
		after = tenant.Own(ctx, after)
	}
	return t.all.ListLatest(ctx, after, limit)
}

// Newest returns the newest run of a job.
func (t tenantBatches) Newest(ctx context.Context, id string) (batch.Item, error) {
	return t.all.Newest(ctx, tenant.Own(ctx, id))
}

// Rename names a batch or a job.
func (t tenantBatches) Rename(ctx context.Context, id, name string) (batch.Item, error) {
	return t.all.Rename(ctx, tenant.Own(ctx, id), name)
}

// Delete deletes a batch or a job.
func (t tenantBatches) Delete(ctx context.Context, id string) error {
	return t.all.Delete(ctx, tenant.Own(ctx, id), t.mayDelete)
}

// CountRows counts the rows of batches that another method has returned.
func (t tenantBatches) CountRows(ctx context.Context, items []batch.Item) []*batch.RowCounts {
	return t.all.CountRows(ctx, items)
}

// Filename returns the name of the input of a batch that another method has returned.
func (t tenantBatches) Filename(ctx context.Context, s *batch.State) string {
	return t.all.Filename(ctx, s)
}

// Say tells a batch something.
func (t tenantBatches) Say(ctx context.Context, id string, msg any) (batch.State, error) {
	return t.all.Say(ctx, tenant.Own(ctx, id), msg)
}

// Retry makes a batch of another's failed lines.
func (t tenantBatches) Retry(ctx context.Context, id, of string, again batch.Again) (batch.Item, error) {
	return t.all.Retry(ctx, tenant.Own(ctx, id), tenant.Own(ctx, of), again)
}

// Used returns a batch that needs the file.
func (t tenantBatches) Used(ctx context.Context, id string) (string, error) {
	return t.all.Used(ctx, tenant.Own(ctx, id))
}

// Preview reads the start of a table.
func (t tenantBatches) Preview(ctx context.Context, file string, rows int, read tablefile.Options) (*batch.Preview, error) {
	return t.all.Preview(ctx, tenant.Own(ctx, file), rows, read)
}

// Rows returns a page of the table of a batch.
func (t tenantBatches) Rows(ctx context.Context, id string, query batch.RowQuery) (*batch.RowPage, error) {
	return t.all.Rows(ctx, tenant.Own(ctx, id), query)
}

// FileRows returns a page of an uploaded table.
func (t tenantBatches) FileRows(ctx context.Context, file string, read tablefile.Options, query batch.RowQuery) (*batch.RowPage, error) {
	return t.all.FileRows(ctx, tenant.Own(ctx, file), read, query)
}

func (t tenantBatches) Evaluate(ctx context.Context, ids []string, query batch.EvaluationQuery) (*batch.Evaluation, error) {
	own := make([]string, len(ids))
	for i, id := range ids {
		own[i] = tenant.Own(ctx, id)
	}
	return t.all.Evaluate(ctx, own, query)
}

// Correct sets cells of a job, or asks for them again.
func (t tenantBatches) Correct(ctx context.Context, id string, cells []batch.Correction, start bool) (batch.Item, error) {
	return t.all.Correct(ctx, tenant.Own(ctx, id), cells, start)
}

// Estimate says what a table would take.
func (t tenantBatches) Estimate(ctx context.Context, file string, table *batch.Table) (*batch.Estimate, error) {
	return t.all.Estimate(ctx, tenant.Own(ctx, file), table)
}

// NewPrompts lists the prompts of a table that the cache has no answer for.
func (t tenantBatches) NewPrompts(ctx context.Context, file string, table *batch.Table, f func(batch.KnownAnswer) error) error {
	return t.all.NewPrompts(ctx, tenant.Own(ctx, file), table, f)
}

// ImportAnswers adds answers to the cache.
func (t tenantBatches) ImportAnswers(ctx context.Context, table *batch.Table, answers []batch.KnownAnswer) error {
	return t.all.ImportAnswers(ctx, table, answers)
}

// ClearAnswers empties the cache.
func (t tenantBatches) ClearAnswers(ctx context.Context, corrections bool) (int, error) {
	return t.all.ClearAnswers(ctx, corrections)
}

// Content opens what a batch gives.
func (t tenantBatches) Content(ctx context.Context, id, format string) (*batch.Content, error) {
	return t.all.Content(ctx, tenant.Own(ctx, id), format)
}
