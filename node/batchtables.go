package node

import (
	"context"
	"io"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

// batchTables implements sqltool.Batches. Tools cannot import the package batch.
type batchTables struct{ all *batch.Batches }

func (b batchTables) CheckBatch(ctx context.Context, id string) error {
	_, err := b.all.Get(ctx, id)
	return err
}

func (b batchTables) WriteBatch(ctx context.Context, id string, w io.Writer) (string, error) {
	content, err := b.all.Content(ctx, id, tablefile.JSONL)
	if err != nil {
		return "", err
	}
	defer content.Close() //nolint:errcheck // It was only read.
	return tablefile.Stem(content.Filename), content.WriteAll(w)
}
