package tablerun

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	metadataMax = 512                   // characters of a value in the metadata of a batch
	lookMin     = 10 * time.Millisecond // between two looks at a batch
	lookShare   = 20                    // Waiting for the next look adds at most 1/20 to the time so far.
)

// id identifies a command: its file and its questions. It leaves out the address of the server,
// because the next command may name another node of the cluster.
func (j *Job) id(table *client.Table) string { return digest([]any{j.Name, table}) }

// start returns the batch that an interrupted command has left, or creates one.
func (j *Job) start(ctx context.Context, id string, table *client.Table) (*client.Batch, error) {
	r, err := j.Store.begun(id)
	if err != nil {
		return nil, err
	}
	if r.batch != "" {
		if b, err := j.resume(ctx, r); b != nil || err != nil {
			return b, err
		}
	}
	if r.batch == "" && r.file == j.file { // The command ended without the response.
		b, err := j.create(ctx, id, r, table)
		if err == nil { // A repeated request does not change the budget.
			return j.setBudget(ctx, b)
		}
		if fault.KindOf(err) != fault.Conflict {
			return nil, err
		}
	}
	r = run{file: j.file, key: randomName()}
	if err := j.Store.begin(id, r); err != nil {
		return nil, err
	}
	return j.create(ctx, id, r, table)
}

func (j *Job) create(ctx context.Context, id string, r run, table *client.Table) (*client.Batch, error) {
	name := []rune(j.Name)
	b, err := j.Client.CreateBatch(ctx, client.NewBatch{InputFileID: r.file, Window: j.Window, Priority: j.Priority, Table: table,
		Budget: j.Budget, MixedModels: true,
		Metadata: map[string]string{"table": string(name[:min(len(name), metadataMax)])}}, "table-"+r.key)
	if fault.KindOf(err) == fault.Invalid && strings.Contains(err.Error(), "Unknown parameter") {
		return nil, fault.New(fault.Refused, "table.ask", "", "the server has an older version, which cannot run table jobs").
			WithRemedy("upgrade the server, or use the autoglm command of its version")
	}
	if err != nil {
		return nil, err
	}
	r.batch = b.ID
	return b, j.Store.begin(id, r)
}

// resume returns the batch that continues the job of an earlier command, or nil if a new job is
// needed.
func (j *Job) resume(ctx context.Context, r run) (*client.Batch, error) {
	b, err := j.newest(ctx, r.batch)
	edited := false
	if err == nil {
		edited, err = j.edited(ctx, r.batch, b.ID)
	}
	switch {
	case edited, fault.KindOf(err) == fault.NotFound: // It was deleted, or is in another cluster.
		return nil, nil
	case err != nil || b.Status == "failed":
		return nil, err
	case r.file != j.file && b.Final():
		return nil, nil
	case r.file != j.file: // A second job would ask the same questions at the same time.
		j.note(fmt.Sprintf("the table has changed, and its earlier job runs first; to end it: autoglm batch cancel %s", b.ID))
		_, err := j.watch(ctx, b.ID)
		return nil, err
	}
	j.note("continuing the job of an earlier command: " + r.batch)
	if b.Paused && b.PauseReason != "" && !b.Final() || b.Status == "cancelling" {
		if _, err := j.watch(ctx, b.ID); err != nil {
			return nil, err
		}
	} else if !b.Final() {
		return j.setBudget(ctx, b)
	} else if b.Status == "completed" && countOf(b).Failed == 0 {
		return b, nil
	}
	return j.Client.RetryBatch(ctx, b.ID, client.RetryBatch{Window: j.Window, Priority: j.Priority, Budget: j.Budget}, "table-"+b.ID)
}

// edited reports whether a later run of a job has other questions or options.
func (j *Job) edited(ctx context.Context, first, later string) (bool, error) {
	var runs [2]struct{ Table json.RawMessage }
	if first == later {
		return false, nil
	}
	for i, id := range []string{first, later} {
		b, err := j.Client.Batch(ctx, id)
		if err == nil {
			err = json.Unmarshal(b.Raw, &runs[i])
		}
		if err != nil {
			return false, err
		}
	}
	return !bytes.Equal(runs[0].Table, runs[1].Table), nil
}

// setBudget gives the budget of this command to the batch of an earlier one.
func (j *Job) setBudget(ctx context.Context, b *client.Batch) (*client.Batch, error) {
	if j.Budget == "" {
		return b, nil
	}
	changed, err := j.Client.SetBatchBudget(ctx, b.ID, j.Budget)
	if fault.KindOf(err) == fault.Conflict { // The batch has just ended.
		return b, nil
	}
	return changed, err
}

// newest returns the newest run of a job.
func (j *Job) newest(ctx context.Context, id string) (*client.Batch, error) {
	page, err := j.Client.Rows(ctx, id, 0, 0)
	if err != nil {
		return nil, err
	}
	return j.Client.Batch(ctx, page.Batch)
}

// watch returns when a batch has ended. It cancels a batch that has paused itself, because nobody
// would resume it.
func (j *Job) watch(ctx context.Context, id string) (Count, error) {
	reason := ""
	for began := time.Now(); ; {
		b, err := j.Client.Batch(ctx, id)
		if err != nil {
			return Count{}, err
		}
		j.Waiting(b)
		c := countOf(b)
		if c.PauseReason = reason; c.Lines > 0 || c.Round != nil {
			j.Progress(c)
		}
		switch {
		case b.Status == "failed" && b.Errors != nil && len(b.Errors.Data) > 0:
			return c, fault.New(fault.Invalid, "table.ask", "", "%s", b.Errors.Data[0].Message)
		case b.Final():
			return c, nil
		case b.Paused && b.PauseReason == "":
			j.note("the job is paused; to continue it: autoglm batch resume " + id)
		case b.Paused && reason == "":
			reason = b.PauseReason
			if _, err := j.Client.SayBatch(ctx, id, "cancel"); err != nil && fault.KindOf(err) != fault.Conflict {
				return c, err
			}
		}
		if !cluster.Sleep(ctx, min(max(time.Since(began)/lookShare, lookMin), j.Every)) {
			return c, context.Cause(ctx)
		}
	}
}
