// Package tablerun asks a model about the rows of a table and writes the table with the answers.
//
//	table ──► plan: a question for each row ──► those without an answer, once each ──► a batch in the cluster
//	                        │                                                                  │
//	                        ▼                                                                  ▼
//	table ──► write: the row, with the answers to its questions ◄────────────────────── answers (Store)
//
// A run that was ended at any point goes on when it is started again: the batch is found by its questions, and answers are kept.
// The memory does not grow with the table. Questions that are not answered yet are in a temporary file.
package tablerun

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Client is what a run needs of the nodes; *client.Client is one.
type Client interface {
	UploadFile(ctx context.Context, name string, f io.Reader, sent func(n int)) (string, error)
	CreateBatch(ctx context.Context, q client.NewBatch, key string) (*client.Batch, error)
	Batch(ctx context.Context, id string) (*client.Batch, error)
	Results(ctx context.Context, q client.Query, follow bool, f func(wire.Result) error) (cursor string, err error)
}

// Job is a table and its questions.
type Job struct {
	columns.Questions
	Path     string
	Name     string // of the file, for people
	Options  tablefile.Options
	Output   *tablefile.Output // Name and Format, to be checked before any question; nil for a sample
	Server   string            // whose answers are kept apart from those of other servers
	Fresh    bool              // do not use answers of earlier runs
	Window   string
	Priority *task.Priority

	Client   Client
	Store    *Store
	Progress func(Count)          // called from one goroutine; may be nil
	Every    time.Duration        // between two looks at the batch
	Warn     func(warning string) // called for each answer with a warning; may be nil
	Note     func(note string)    // called once for each note about the table; may be nil

	noted  map[string]bool
	warned bool // The Store has answers with warnings. Otherwise no cell needs to look for one.
}

// Count is how far a run is.
type Count struct {
	Rows      int // of the table
	Cells     int // that a question is about
	Questions int // that are asked now
	Answered  int // of them
	Failed    int // of them
	Warned    int // of Answered and Reused
	Reused    int // cells with an answer of an earlier run
	Same      int // cells with the question of another cell

	PromptTokens int
	OutputTokens int
	Cost         float64
	Currency     string
	Seconds      float64 // that engines worked

	Format string // of the table
	Wide   bool   // the table or an answer has characters beyond ASCII
}

// plan writes the questions that have no answer yet to w, as the lines of a batch. rows bounds the rows with a question; 0: all.
func (j *Job) plan(w io.Writer, rows int, c *Count) (names []string, err error) {
	table, err := j.open()
	if err != nil {
		return nil, err
	}
	defer table.Close()
	defer j.tell(table)
	c.Format = table.Format
	err = j.Walk(table, rows, func(row tablefile.Row, questions []string) error {
		c.Rows++
		c.Wide = c.Wide || slices.ContainsFunc(row.Cells, columns.Wide)
		for i, q := range questions {
			if q == "" {
				continue
			}
			c.Cells++
			if err := j.ask(w, j.Spec(i, q), c); err != nil {
				return err
			}
		}
		return nil
	})
	c.Wide = c.Wide || slices.ContainsFunc(table.Columns(), columns.Wide)
	if err == nil && j.Output != nil {
		output := *j.Output
		output.Format, output.Columns, output.Rows = cmp.Or(output.Format, table.Format), table.Columns(), c.Rows
		err = j.CheckOutput(table, output, columns.Notes{Errors: true, Warnings: true})
	}
	return table.Columns(), err
}

func (j *Job) open() (source *tablefile.Source, err error) {
	if j.Options.Wanted, err = j.Names(); err != nil {
		return nil, err
	}
	return tablefile.Open(j.Path, j.Options)
}

// tell passes on the notes of a source that are new. The table is read more than once.
func (j *Job) tell(source *tablefile.Source) {
	if j.noted == nil {
		j.noted = map[string]bool{}
	}
	for _, note := range source.Notes {
		if !j.noted[note] && j.Note != nil {
			j.Note(note)
		}
		j.noted[note] = true
	}
}

func (j *Job) key(s *task.Spec) (key, []byte, error) {
	b, err := json.Marshal(s)
	return keyOf([]byte(j.Server + "\x00" + string(b))), b, err
}

func (j *Job) ask(w io.Writer, spec *task.Spec, c *Count) error {
	k, body, err := j.key(spec)
	if err != nil {
		return err
	}
	if j.warned { // The batch of an interrupted run may have brought the answer.
		if answer, warning, err := j.Store.warned(k); warning != "" || err != nil {
			c.Reused, c.Warned, c.Wide = c.Reused+1, c.Warned+1, c.Wide || columns.Wide(answer)
			return err
		}
	}
	if !j.Fresh {
		if answer, ok, err := j.Store.answer(k); ok || err != nil {
			c.Reused++
			c.Wide = c.Wide || columns.Wide(answer)
			return err
		}
	}
	fresh, err := j.Store.ask(k)
	if err != nil {
		return err
	}
	if !fresh {
		c.Same++
		return nil
	}
	c.Questions++
	if err := j.Validate(spec); err != nil { // one cell that is too long must not stop the others
		c.Failed++
		return j.Store.fail(k, fault.Sentence(err))
	}
	_, err = fmt.Fprintf(w, `{"custom_id":"%x","method":"POST","url":"/v1/tasks","body":%s}`+"\n", k, body)
	return err
}

// Run asks what has no answer yet, about the first rows that have a question, or about all (0), and returns when all has ended.
func (j *Job) Run(ctx context.Context, rows int) (c Count, columns []string, err error) {
	if err := j.goOn(ctx); err != nil {
		return c, nil, err
	}
	if err := j.Store.clear(); err != nil {
		return c, nil, err
	}
	f, err := os.CreateTemp("", "autoglm-questions-*.jsonl")
	if err != nil {
		return c, nil, fault.New(fault.Unavailable, "table.plan", "", "%w", err).WithRemedy("set TMPDIR to a directory with free space")
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	w := bufio.NewWriter(f)
	if columns, err = j.plan(w, rows, &c); err == nil {
		err = w.Flush()
	}
	if err != nil || c.Questions == c.Failed {
		return c, columns, err
	}
	j.report(c)
	if _, err = f.Seek(0, io.SeekStart); err != nil {
		return c, columns, err
	}
	file, err := j.Client.UploadFile(ctx, "questions.jsonl", f, nil)
	if err == nil {
		err = j.Store.begin(j.id(), file) // before there is a batch: who is ended now finds it by its file
	}
	if err == nil {
		err = j.follow(ctx, file, &c)
	}
	return c, columns, err
}

// Left counts the questions of the whole table that have no answer yet.
func (j *Job) Left() (c Count, err error) {
	if err = j.Store.clear(); err == nil {
		_, err = j.plan(io.Discard, 0, &c)
	}
	return c, err
}

// id stands for the table and its questions.
func (j *Job) id() string {
	parts := []any{j.Server, j.Name, j.Asks, j.Model, j.System, j.Fresh}
	if !j.Empty() { // A job without parameters has the id that earlier versions gave it.
		parts = append(parts, j.Parameters)
	}
	b, _ := json.Marshal(parts) // texts encode
	k := keyOf(b)
	return hex.EncodeToString(k[:])
}

// goOn takes the answers of the batch that an earlier run of the same job left, and waits for its end.
func (j *Job) goOn(ctx context.Context) error {
	file, err := j.Store.begun(j.id())
	if err != nil || file == "" {
		return err
	}
	err = j.follow(ctx, file, &Count{})
	if fault.KindOf(err) == fault.NotFound { // it was deleted, or is on other nodes
		err = j.Store.end(j.id())
	}
	j.Fresh = false // the answers are
	return err
}

func (j *Job) report(c Count) {
	if j.Progress != nil {
		j.Progress(c)
	}
}

// metadataMax is how many characters a value of a batch's metadata has.
const metadataMax = 512

func shorten(s string) string {
	r := []rune(s)
	return string(r[:min(len(r), metadataMax)])
}

// How many looks at a batch that has ended may bring no result before the rest is given up: results may have been deleted, and lines of a batch that was
// cancelled may never have been tasks.
const (
	quietMax        = 60
	quietUnfinished = 5
)

// follow makes a batch of a file, unless there is one, and keeps its answers until it has ended.
func (j *Job) follow(ctx context.Context, file string, c *Count) error {
	b, err := j.Client.CreateBatch(ctx, client.NewBatch{InputFileID: file, Endpoint: "/v1/tasks", Window: j.Window, Priority: j.Priority, MixedModels: true,
		Metadata: map[string]string{"table": shorten(j.Name)}}, "table-"+file)
	if err != nil {
		return err
	}
	tick := time.NewTicker(j.Every)
	defer tick.Stop()
	ended, quiet := int64(0), 0
	for cursor := ""; ; {
		if b, err = j.Client.Batch(ctx, b.ID); err != nil { // first: all that ended by then is in the results
			return err
		}
		before := ended
		if cursor, err = j.Client.Results(ctx, client.Query{Batch: b.ID, Cursor: cursor}, false, func(r wire.Result) error {
			ended++
			return j.take(&r, c)
		}); err != nil {
			return err
		}
		if err := j.Store.commit(); err != nil {
			return err
		}
		if c.Questions == 0 { // of an earlier run
			j.report(Count{Questions: int(b.Counts.Total), Answered: c.Answered, Failed: c.Failed})
		} else {
			j.report(*c)
		}
		if quiet++; ended > before || !b.Final() {
			quiet = 0
		}
		if b.Final() && (ended >= b.Counts.Total || quiet > quietMax || b.Status != "completed" && quiet > quietUnfinished) {
			if b.Status == "failed" && b.Errors != nil && len(b.Errors.Data) > 0 {
				return errors.Join(fault.New(fault.Invalid, "table.ask", "", "%s", b.Errors.Data[0].Message), j.Store.end(j.id()))
			}
			c.Failed += int(max(0, b.Counts.Total-ended))
			return j.Store.end(j.id())
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// take keeps a result.
func (j *Job) take(r *wire.Result, c *Count) error {
	var k key
	if n, err := hex.Decode(k[:], []byte(r.CustomID)); err != nil || n != len(k) {
		return fault.New(fault.Unknown, "table.answer", r.CustomID, "is not a question of this table")
	}
	if r.Usage != nil {
		c.PromptTokens += r.Usage.PromptTokens
		c.OutputTokens += r.Usage.CompletionTokens
		c.addCost(r.Usage)
	}
	c.Seconds += r.RunSeconds
	if r.State != task.Completed {
		c.Failed++
		reason := r.State.String()
		if r.Error != nil {
			reason = r.Error.Text()
		}
		return j.Store.fail(k, reason)
	}
	if j.Warn != nil && r.Warning != "" {
		j.Warn(r.Warning)
	}
	c.Wide = c.Wide || columns.Wide(r.Answer)
	a := columns.AnswerOf(r.Answer, r.Warning, r.Complete())
	if !a.Answered {
		c.Failed++
		return j.Store.fail(k, a.Failure)
	}
	c.Answered++
	if a.Warning == "" {
		return j.Store.keep(k, a.Text)
	}
	c.Warned++
	j.warned = true
	return j.Store.warn(k, a.Text, a.Warning)
}
