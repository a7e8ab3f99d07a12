package batch

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/trace"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of a batch as a client asks for it.
const (
	WindowMin    = time.Second
	WindowMax    = 365 * 24 * time.Hour
	ListMax      = 100
	metaMax      = 16
	metaKeyMax   = 64  // characters
	metaValueMax = 512 // characters
)

// ParseWindow reads a completion window: "24h" as OpenAI has it, or another duration.
func ParseWindow(s string) (time.Duration, error) {
	d, err := parse.Duration(s)
	if err != nil || d < WindowMin || d > WindowMax {
		return 0, fault.New(fault.Invalid, "bulk.create", "completion_window", "is %.40q: use \"24h\", or another duration from 1s to 365d", s)
	}
	return d, nil
}

// Validate checks what needs nothing but the Header itself, and fills in what follows from it.
func (h *Header) Validate() (err error) {
	if h.Table != nil {
		h.Endpoint, h.Window = cmp.Or(h.Endpoint, EndpointTasks), cmp.Or(h.Window, DefaultWindow)
	}
	bad := func(field, format string, args ...any) error {
		return fault.New(fault.Invalid, "bulk.create", field, format, args...)
	}
	switch {
	case h.Table != nil && h.Endpoint != EndpointTasks && h.Endpoint != "":
		return bad("endpoint", "is %.40q: leave it out, or use %s for a table", h.Endpoint, EndpointTasks)
	case h.Table != nil && h.DeleteInput:
		return bad("auto_delete_input_file", "is true, but the content of the batch is read from its table: leave it out")
	case h.InputFile == "":
		return bad("input_file_id", "is missing")
	case h.Endpoint == "":
		return bad("endpoint", "is missing")
	case h.Window == "":
		return bad("completion_window", "is missing")
	case len(h.Metadata) > metaMax:
		return bad("metadata", "has %d pairs, the limit is %d", len(h.Metadata), metaMax)
	case h.OutputExpires != 0 && (h.OutputExpires < file.ExpiresMin || h.OutputExpires > file.ExpiresMax):
		return bad("output_expires_after.seconds", "is %d: use %d to %d", int64(h.OutputExpires.Seconds()), int64(file.ExpiresMin.Seconds()), int64(file.ExpiresMax.Seconds()))
	case h.Priority != nil && !h.Priority.Valid():
		return h.Priority.Check()
	}
	if err := checkName(h.Name); err != nil {
		return err
	}
	if h.Table != nil {
		if _, err := h.Table.questions(); err != nil {
			return err
		}
	}
	for k, v := range h.Metadata {
		if k == "" || len([]rune(k)) > metaKeyMax || len([]rune(v)) > metaValueMax {
			return bad("metadata", "has the key %.20q: keys have 1 to %d characters, values at most %d", k, metaKeyMax, metaValueMax)
		}
	}
	if h.CallbackURL != "" {
		if err := (&task.Spec{Prompt: "x", CallbackURL: h.CallbackURL}).Validate(); err != nil {
			return err
		}
	}
	if h.Budget, err = budgetText(h.Budget); err != nil {
		return err
	}
	h.Within, err = ParseWindow(h.Window)
	return err
}

// Create makes a batch of a header that is valid, whose endpoint is served. The same again is harmless, another one under the same id a
// Conflict. Its input is judged later.
func (b *Batches) Create(ctx context.Context, id string, h *Header) (State, error) {
	if h.CallbackURL != "" && b.o.Admit != nil {
		if err := b.o.Admit(h.CallbackURL); err != nil {
			return State{}, err
		}
	}
	own := *h
	if h.Table != nil {
		if err := b.o.admitTable(h); err != nil {
			return State{}, err
		}
	}
	if h.Budget != "" && b.o.Budgets != nil {
		if err := b.o.Budgets(); err != nil {
			return State{}, err
		}
	}
	in, err := b.o.Files.Get(ctx, h.InputFile)
	if err != nil {
		return State{}, err
	}
	if in.Purpose != file.PurposeBatch && h.Cells == "" {
		return State{}, fault.New(fault.Invalid, "bulk.create", "input_file_id", "has the purpose %q: upload the file with the purpose %q", in.Purpose, file.PurposeBatch)
	}
	if h.Table != nil && h.Cells == "" {
		if own.Table.Questions == nil { // Clients expect a list in the batch.
			table := *own.Table
			table.Questions, own.Table = []Question{}, &table
		}
		if err := b.o.prepareMatch(ctx, &own); err != nil {
			return State{}, err
		}
		if err := b.checkTable(ctx, id, &own); err != nil {
			return State{}, err
		}
	}
	endpoint := h.Endpoint
	if endpoint == EndpointTasks {
		endpoint = task.EndpointChat
	}
	if err := b.o.Served(ctx, endpoint); err != nil {
		return State{}, err
	}
	own.Trace, own.TraceState, own.Baggage = string(trace.From(ctx)), string(trace.StateFrom(ctx)), string(trace.BaggageFrom(ctx))
	m := Create{Header: &own}
	s, w, err := b.o.kind.First(id, m, b.o.Now)
	if err != nil {
		return State{}, err
	}
	err = b.o.Router.Create(ctx, []persistence.Write{w})[0]
	if fault.KindOf(err) == fault.Conflict {
		return entity.Answer[State](b.o.Router.Ask(ctx, Key(id), m))
	}
	return s, err
}

// Get folds the batch's journal; it wakes nothing.
func (b *Batches) Get(ctx context.Context, id string) (State, error) { return b.o.load(ctx, id) }

func (o *Options) load(ctx context.Context, id string) (State, error) {
	if id == "" || len(id) > persistence.KeyMax {
		return State{}, noSuch(id)
	}
	s, seq, err := o.kind.Load(cluster.Reader{Context: ctx, Router: o.Router}, id)
	if err == nil && seq == 0 {
		err = noSuch(id)
	}
	return s, err
}

// Item is a batch in a list.
type Item struct {
	ID    string
	State State
}

// List returns batches of the tenant that ctx is for, the newest first, after one of them, and whether more follow.
func (b *Batches) List(ctx context.Context, after string, limit int) (page []Item, more bool, err error) {
	if limit < 1 || limit > ListMax {
		return nil, false, fault.New(fault.Invalid, "bulk.list", "limit", "is %d: use 1 to %d", limit, ListMax)
	}
	var last []byte
	if after != "" {
		s, err := b.Get(ctx, after)
		if fault.KindOf(err) == fault.NotFound {
			return nil, false, fault.New(fault.Invalid, "bulk.list", "after", "is not a batch: %.100q", after)
		}
		if err != nil {
			return nil, false, err
		}
		last = entity.NewestKey(s.CreatedAt, after)
	}
	ids, more, err := entity.NewestIDs(last, limit, func(from []byte, n int) ([]cluster.IndexRow, error) {
		return b.o.Router.Newest(ctx, tenant.Index(IndexAll, tenant.From(ctx)), from, n, nil)
	})
	if err != nil {
		return nil, false, err
	}
	for _, id := range ids {
		s, err := b.Get(ctx, id)
		if fault.KindOf(err) == fault.NotFound { // It was just deleted.
			continue
		}
		if err != nil {
			return nil, false, err
		}
		page = append(page, Item{id, s})
	}
	return page, more, nil
}

// Say sends a batch Cancel, Pause, Prioritize or SetBudget.
func (b *Batches) Say(ctx context.Context, id string, msg any) (State, error) {
	if id == "" || len(id) > persistence.KeyMax {
		return State{}, noSuch(id)
	}
	if _, budget := msg.(SetBudget); budget && b.o.Budgets != nil {
		if err := b.o.Budgets(); err != nil {
			return State{}, err
		}
	}
	return entity.Answer[State](b.o.Router.Ask(ctx, Key(id), msg))
}

// Watch returns a channel that gets a value after each change of a batch, and a function that ends it.
func (b *Batches) Watch(id string) (<-chan struct{}, func()) { return b.o.Router.Watch(Key(id)) }

// Used returns a batch that is not final and has a file as its input, "" when there is none.
func (b *Batches) Used(ctx context.Context, file string) (string, error) {
	return b.o.reader(ctx, file, "")
}

// reader returns an unfinished batch, other than except, whose input is the file; "" if there is
// none.
func (o *Options) reader(ctx context.Context, file, except string) (string, error) {
	from := inputKey(file, "")
	to := append(bytes.Clone(from[:len(from)-1]), 1)
	for shard := range o.Router.Shards() {
		page, err := o.Router.Scan(ctx, shard, IndexInput, from, to, 2)
		if err != nil {
			return "", err
		}
		for _, row := range page.Rows {
			if id := string(row.Key[len(from):]); id != except {
				return id, nil
			}
		}
	}
	return "", nil
}

// Again is what a retry may want otherwise than the batch that it repeats: what is empty stays as it was.
type Again struct {
	Window   string
	Priority *task.Priority
	Budget   string
	Table    *Table // only for a job

	renew []string // first columns of the questions that are asked again
}

// apply changes the header of a retry, and validates it.
func (a Again) apply(h *Header) error {
	h.Window, h.Priority = cmp.Or(a.Window, h.Window), cmp.Or(a.Priority, h.Priority)
	h.Budget, h.Table = cmp.Or(a.Budget, h.Budget), cmp.Or(a.Table, h.Table)
	return h.Validate()
}

func notEnded(id string, s State) error {
	return fault.New(fault.Conflict, "bulk.retry", id, "a batch with status %q cannot be retried", s.Phase.Status()).
		WithRemedy("wait until it has ended, or cancel it")
}

// Retry asks again what a final batch has no answer for. A job gets another run, whose id follows
// from the job. Any other batch gets a successor with this id.
func (b *Batches) Retry(ctx context.Context, id, of string, again Again) (Item, error) {
	old, err := b.Get(ctx, of)
	if err == nil && old.Header.Job != nil {
		return b.retryJob(ctx, id, of, again)
	}
	if err == nil && again.Table != nil {
		return Item{}, fault.New(fault.Invalid, "bulk.retry", "table", "is set, but the batch is no job, so its questions cannot change").
			WithRemedy(`create a batch with "reuse": true in its table`)
	}
	s, err := b.retryLines(ctx, id, of, again)
	return Item{id, s}, err
}

// retryLines makes a batch of the lines of a final one that did not complete. Its input is a new
// file with those lines.
func (b *Batches) retryLines(ctx context.Context, id, of string, again Again) (State, error) {
	if s, err := b.Get(ctx, id); err == nil && s.Header.RetryOf == of {
		return s, nil // asked for again, under the same idempotency key
	}
	old, err := b.Get(ctx, of)
	if err != nil {
		return State{}, err
	}
	total, completed, _ := old.Counts()
	switch {
	case !old.Phase.Final():
		return State{}, notEnded(of, old)
	case total == 0 && old.Header.Table == nil || old.Phase == Failed:
		return State{}, fault.New(fault.Invalid, "bulk.retry", "", "the batch has no lines, because its input was refused: %s", of).WithRemedy("upload a corrected file and create a batch from it")
	case total == completed:
		return State{}, fault.New(fault.Invalid, "bulk.retry", "", "the batch has no failed lines: %s", of)
	}
	in, err := b.o.Files.Get(ctx, old.Header.InputFile)
	if err != nil {
		return State{}, err
	}
	h := *old.Header
	h.RetryOf, h.Budget, h.Name = of, old.Budget, old.Name
	if err := again.apply(&h); err != nil { // before a file is made of it
		return State{}, err
	}
	failed := newRanks(total)
	r, w := io.Pipe()
	go func() { w.CloseWithError(b.copyFailed(ctx, w, of, &old, failed)) }()
	defer r.Close() // which ends the copying
	if h.Table != nil {
		if h.InputFile, h.Cells, err = b.retryTable(ctx, id, of, &old, r, failed); err != nil {
			return State{}, err
		}
		s, err := b.Create(ctx, id, &h)
		if err != nil && !fault.KindOf(err).Retryable() { // else it may be there
			err = errors.Join(err, b.o.dropTable(ctx, id, 0))
		}
		return s, err
	}
	made, err := b.o.Files.Put(ctx, file.PutOptions{Filename: "retry-" + in.Filename, Purpose: file.PurposeBatch}, r)
	if err != nil {
		return State{}, err
	}
	h.InputFile = made.ID
	return b.Create(ctx, id, &h)
}

// copyFailed writes the lines of the input that did not complete, and adds their numbers to failed.
func (b *Batches) copyFailed(ctx context.Context, w io.Writer, id string, s *State, failed *ranks) error {
	in, _, err := b.o.Files.Open(ctx, s.Header.InputFile, 0)
	if err != nil {
		return err
	}
	defer in.Close()
	done, err := b.OpenOutput(ctx, id, PartOutput, 0) // for its rows, which come in order
	if err != nil {
		return err
	}
	defer done.Close()
	rows := done.(*output)
	row, err := rows.next()
	for l := newLines(in, 0, 0, LineMax); err == nil && l.number < s.Total; {
		number := l.number
		var line []byte
		if line, err = l.next(); err != nil {
			return err
		}
		for err == nil && row != nil && (row.number < number) {
			row, err = rows.next()
		}
		if err == nil && (row == nil || row.number != number || row.Failed) {
			failed.add(number)
			_, err = w.Write(append(line, '\n'))
		}
	}
	if errors.Is(err, io.EOF) {
		err = fault.New(fault.Corrupt, "bulk.retry", s.Header.InputFile, "is shorter than before")
	}
	return err
}
