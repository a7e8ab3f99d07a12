package client

import (
	"context"
	"encoding/json"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Batch is a batch as the node has it, in the form of OpenAI's API.
type Batch struct {
	ID           string    `json:"id"`
	Status       string    `json:"status"`
	Endpoint     string    `json:"endpoint"`
	InputFileID  string    `json:"input_file_id"`
	OutputFileID *string   `json:"output_file_id"`
	ErrorFileID  *string   `json:"error_file_id"`
	CreatedAt    int64     `json:"created_at"`
	ExpiresAt    int64     `json:"expires_at"`
	InProgressAt int64     `json:"in_progress_at"` // 0: not yet
	CompletedAt  int64     `json:"completed_at"`
	FailedAt     int64     `json:"failed_at"`
	ExpiredAt    int64     `json:"expired_at"`
	CancelledAt  int64     `json:"cancelled_at"`
	Paused       bool      `json:"paused"`
	Budget       string    `json:"budget"`  // "": none
	Waiting      string    `json:"waiting"` // why it waits for its budget, or for a cap of its tenant
	Why          *BatchWhy `json:"why"`     // nil while it makes progress
	Counts       struct {
		Total     int64 `json:"total"`
		Completed int64 `json:"completed"`
		Failed    int64 `json:"failed"`
	} `json:"request_counts"`
	Errors *struct {
		Data []struct {
			Code    string `json:"code"`
			Message string `json:"message"`
			Line    int64  `json:"line"`
		} `json:"data"`
	} `json:"errors"`

	Usage       BatchUsage `json:"usage"`
	Job         *Job       `json:"job"`          // nil unless the batch is a run of a table job
	PauseReason string     `json:"pause_reason"` // why the job has paused itself

	Raw json.RawMessage `json:"-"` // the whole of it
}

// BatchUsage is what the answers of a batch have taken so far.
type BatchUsage struct {
	InputTokens  int64   `json:"input_tokens"`
	OutputTokens int64   `json:"output_tokens"`
	Cost         float64 `json:"cost"`
	Currency     string  `json:"currency,omitempty"`
}

// Final tells whether the batch is for ever as it is.
func (b *Batch) Final() bool {
	switch b.Status {
	case "completed", "failed", "expired", "cancelled":
		return true
	}
	return false
}

// EndedAt is when it became final, in Unix seconds; 0: it is not.
func (b *Batch) EndedAt() int64 { return max(b.CompletedAt, b.FailedAt, b.ExpiredAt, b.CancelledAt) }

// Rate is how many of its lines ended in a second, from when they began to now or to its end; 0 while that cannot be told.
func (b *Batch) Rate(now time.Time) float64 {
	until := now.Unix()
	if end := b.EndedAt(); end > 0 {
		until = end
	}
	if b.InProgressAt == 0 || until <= b.InProgressAt {
		return 0
	}
	return float64(b.Counts.Completed+b.Counts.Failed) / float64(until-b.InProgressAt)
}

// UnmarshalJSON keeps the whole of it, too.
func (b *Batch) UnmarshalJSON(raw []byte) error {
	type plain Batch
	err := json.Unmarshal(raw, (*plain)(b))
	b.Raw = append(json.RawMessage(nil), raw...)
	return err
}

// NewBatch is what creates a batch.
type NewBatch struct {
	InputFileID string            `json:"input_file_id"`
	Endpoint    string            `json:"endpoint,omitempty"`
	Window      string            `json:"completion_window,omitempty"`
	Metadata    map[string]string `json:"metadata,omitempty"`
	MixedModels bool              `json:"mixed_models,omitempty"`
	CallbackURL string            `json:"callback_url,omitempty"`
	Priority    *task.Priority    `json:"priority,omitempty"`
	Table       *Table            `json:"table,omitempty"` // the input is a table; Endpoint and Window may be empty

	Budget string `json:"budget,omitempty"` // like "2M tokens" or "12.50 USD"
}

// Table is what a batch asks about the rows of a table.
type Table struct {
	Questions []Question `json:"questions,omitzero"`
	Model     string     `json:"model,omitempty"`  // "": the default
	System    string     `json:"system,omitempty"` // message of each question
	Rows      int        `json:"rows,omitempty"`   // only the first ones that have a question; 0: all
	Sheet     string     `json:"sheet,omitempty"`
	Encoding  string     `json:"encoding,omitempty"`
	HeaderRow int        `json:"header_row,omitempty"` // the row with the column names, from 1; 0: it is guessed
	NoHeader  bool       `json:"no_header,omitempty"`
	Parameters

	Reuse  bool   `json:"reuse,omitempty"`  // use the answer cache
	Fresh  bool   `json:"fresh,omitempty"`  // ask again, and replace the answers in the cache
	Cache  string `json:"cache,omitempty"`  // name of a separate part of the cache
	Sample int    `json:"sample,omitempty"` // only so many rows from all over the table

	RowNumbers []uint64 `json:"row_numbers,omitempty"` // only these rows, from 1

	Confidence bool `json:"confidence,omitempty"` // add a column NAME_confidence for each choice

	Evaluate *KnownAnswers `json:"evaluate,omitempty"` // only rows with a known answer; see Client.Evaluation

	Accuracy       float64 `json:"accuracy,omitempty"`        // share of the cells that must agree with the model; 0: it answers all
	FirstModel     string  `json:"first_model,omitempty"`     // predicts cells instead of a classifier
	EmbeddingModel string  `json:"embedding_model,omitempty"` // "": the one that is served

	MergeSimilar []string `json:"merge_similar,omitempty"` // columns whose different spellings are grouped
	Match        *Match   `json:"match,omitempty"`
}

// Question is asked about each row. One of Column, Columns and Schema names what its answer fills.
type Question struct {
	Question string          `json:"question"` // {Name} stands for the cell in that column
	Column   string          `json:"column,omitempty"`
	Columns  string          `json:"columns,omitempty"` // like 'topic: billing|other; urgency: 1-5'
	Schema   json.RawMessage `json:"schema,omitempty"`  // of a JSON object

	When   string     `json:"when,omitempty"`   // condition on the cells of the row
	Checks []string   `json:"checks,omitempty"` // conditions on the answer
	Model  string     `json:"model,omitempty"`  // "": that of the table
	System string     `json:"system,omitempty"` // "": that of the table
	Steps  task.Steps `json:"steps,omitempty"`  // follow the question
	Parameters

	Format json.RawMessage `json:"response_format,omitempty"` // as in a task; only with Column

	Collection string `json:"collection,omitempty"` // whose documents answer the question

	Accuracy       float64 `json:"accuracy,omitempty"`        // 0: that of the table
	FirstModel     string  `json:"first_model,omitempty"`     // "": that of the table
	EmbeddingModel string  `json:"embedding_model,omitempty"` // "": that of the table
}

// Parameters are the fields of the same names in each task of a table or a question.
type Parameters struct {
	MaxTokens       int                        `json:"max_tokens,omitempty"`
	Temperature     *float64                   `json:"temperature,omitempty"`
	ReasoningEffort string                     `json:"reasoning_effort,omitempty"`
	Params          map[string]json.RawMessage `json:"params,omitempty"`
}

// Preview is the start of a table.
type Preview struct {
	Format  string     `json:"format"`
	Sheet   string     `json:"sheet"`
	Sheets  []string   `json:"sheets"`
	Columns []string   `json:"columns"`
	Rows    [][]string `json:"rows"`
	Notes   []string   `json:"notes"` // what was guessed about the file
}

// PreviewTable returns the first rows of a table that was uploaded. sheet and encoding may be empty.
func (c *Client) PreviewTable(ctx context.Context, file string, rows int, sheet, encoding string) (*Preview, error) {
	q := url.Values{"rows": {strconv.Itoa(rows)}}
	for name, v := range map[string]string{"sheet": sheet, "encoding": encoding} {
		if v != "" {
			q.Set(name, v)
		}
	}
	p := &Preview{}
	return p, c.call(ctx, "client.table", http.MethodGet, "/v1/files/"+url.PathEscape(file)+"/table?"+q.Encode(), nil, p)
}

// BatchContent copies the table of a batch with its answers, or the results of another batch as rows, to w. format is csv, tsv, jsonl, xlsx or parquet; "" is
// that of the input.
func (c *Client) BatchContent(ctx context.Context, id, format string, w io.Writer) error {
	_, err := c.BatchTable(ctx, id, format, w)
	return err
}

// BatchTable is BatchContent, and also returns the notes about the table and its format.
func (c *Client) BatchTable(ctx context.Context, id, format string, w io.Writer) (notes []string, err error) {
	path := "/v1/batches/" + url.PathEscape(id) + "/content"
	if format != "" {
		path += "?format=" + url.QueryEscape(format)
	}
	header, err := c.copyTo(ctx, path, id, w)
	for _, value := range header.Values(wire.TableNoteHeader) {
		if note, err := url.PathUnescape(value); err == nil {
			notes = append(notes, note)
		}
	}
	return notes, err
}

// UploadFile uploads the input of a batch from r and returns the file's id. sent, unless nil, is called as bytes go.
func (c *Client) UploadFile(ctx context.Context, name string, f io.Reader, sent func(n int)) (string, error) {
	if err := c.call(ctx, "client.upload", http.MethodGet, "/v1/files?limit=1", nil, nil); err != nil { // finds a node that answers: a stream is sent once
		return "", err
	}
	return c.sendFile(ctx, c.servers.current(), name, &counted{f, sent})
}

// UploadFileOnce is UploadFile with an idempotency key: the same key and content give the same
// file. A failed upload is repeated, also at another node.
func (c *Client) UploadFileOnce(ctx context.Context, name string, f io.ReaderAt, size int64, key string) (string, error) {
	for b := c.newBackoff(); ; {
		id, err := c.sendFile(ctx, b.base, name, io.NewSectionReader(f, 0, size), "Idempotency-Key", key)
		if err == nil || !b.wait(ctx, err) {
			return id, err
		}
	}
}

func (c *Client) sendFile(ctx context.Context, base, name string, f io.Reader, headers ...string) (string, error) {
	r, w := io.Pipe()
	defer r.Close() // which ends the writer
	form := multipart.NewWriter(w)
	go func() {
		err := form.WriteField("purpose", "batch")
		var part io.Writer
		if err == nil {
			part, err = form.CreateFormFile("file", name)
		}
		if err == nil {
			_, err = io.Copy(part, f)
		}
		if err == nil {
			err = form.Close()
		}
		w.CloseWithError(err)
	}()
	resp, err := c.send(ctx, base, "client.upload", http.MethodPost, "/v1/files", form.FormDataContentType(), r, headers...)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var file struct {
		ID string `json:"id"`
	}
	if err := json.NewDecoder(io.LimitReader(resp.Body, answerMax)).Decode(&file); err != nil {
		return "", fault.New(fault.Unavailable, "client.upload", "", "the response is incomplete: %w", err)
	}
	return file.ID, nil
}

type counted struct {
	io.Reader
	sent func(n int)
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Reader.Read(b)
	if c.sent != nil {
		c.sent(n)
	}
	return n, err
}

// CreateBatch makes a batch. key is its idempotency key: a repeat under the same one makes no second batch.
func (c *Client) CreateBatch(ctx context.Context, q NewBatch, key string) (*Batch, error) {
	return c.askBatch(ctx, "/v1/batches", 0, q, key)
}

// Batch returns one batch.
func (c *Client) Batch(ctx context.Context, id string) (*Batch, error) {
	b := &Batch{}
	return b, c.call(ctx, "client.batch", http.MethodGet, "/v1/batches/"+url.PathEscape(id), nil, b)
}

// Batches returns a page of batches, the newest first, and whether more follow.
func (c *Client) Batches(ctx context.Context, after string, limit int) ([]Batch, bool, error) {
	var page struct {
		Data    []Batch `json:"data"`
		HasMore bool    `json:"has_more"`
	}
	q := url.Values{"limit": {strconv.Itoa(limit)}}
	if after != "" {
		q.Set("after", after)
	}
	err := c.call(ctx, "client.batches", http.MethodGet, "/v1/batches?"+q.Encode(), nil, &page)
	return page.Data, page.HasMore, err
}

// SayBatch cancels, pauses or resumes a batch: the verb is the end of the route.
func (c *Client) SayBatch(ctx context.Context, id, verb string) (*Batch, error) {
	return c.askBatch(ctx, "/v1/batches/"+url.PathEscape(id)+"/"+verb, 0, struct{}{}, "")
}

// SetBatchBudget replaces the budget of a batch with one like "2M tokens", "12.50 USD" or "none".
func (c *Client) SetBatchBudget(ctx context.Context, id, budget string) (*Batch, error) {
	return c.askBatch(ctx, "/v1/batches/"+url.PathEscape(id)+"/budget", 0, map[string]string{"budget": budget}, "")
}

// RetryBatch is what a retry may want otherwise than the batch that it repeats.
type RetryBatch struct {
	Window   string         `json:"completion_window,omitempty"`
	Priority *task.Priority `json:"priority,omitempty"`
	Budget   string         `json:"budget,omitempty"`
}

// RetryBatch makes a batch of the lines of another that did not complete, under an idempotency key.
func (c *Client) RetryBatch(ctx context.Context, id string, q RetryBatch, key string) (*Batch, error) {
	return c.askBatch(ctx, "/v1/batches/"+url.PathEscape(id)+"/retry", copyWithin, q, key)
}

// copyWithin is how long a node may take to make a batch that retries another: it copies lines.
const copyWithin = 9 * time.Minute

func (c *Client) askBatch(ctx context.Context, path string, extra time.Duration, body any, key string) (*Batch, error) {
	b := &Batch{}
	var headers []string
	if key != "" {
		headers = []string{"Idempotency-Key", key}
	}
	return b, c.ask(ctx, "client.batch", http.MethodPost, path, extra, body, b, headers...)
}

// FileContent copies a file's bytes to w.
func (c *Client) FileContent(ctx context.Context, id string, w io.Writer) error {
	_, err := c.copyTo(ctx, "/v1/files/"+url.PathEscape(id)+"/content", id, w)
	return err
}

// DeleteFile deletes an uploaded file.
func (c *Client) DeleteFile(ctx context.Context, id string) error {
	return c.call(ctx, "client.file", http.MethodDelete, "/v1/files/"+url.PathEscape(id), nil, nil)
}

func (c *Client) copyTo(ctx context.Context, path, id string, w io.Writer) (http.Header, error) {
	resp, err := c.send(ctx, c.servers.current(), "client.file", http.MethodGet, path, "", nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if _, err := io.Copy(w, resp.Body); err != nil {
		return nil, fault.New(fault.Unavailable, "client.file", id, "%w", err).
			WithRemedy("the output file is incomplete: repeat the request")
	}
	return resp.Header, nil
}

// BatchWhy says why a batch makes no progress.
type BatchWhy struct {
	Code string `json:"code"` // such as engine_down or model_loading
	Text string `json:"text"`
}
