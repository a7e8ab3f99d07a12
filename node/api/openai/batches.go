package openai

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Batches is what the routes of batches need of the node: a *batch.Batches.
type Batches interface {
	Create(ctx context.Context, id string, h *batch.Header) (batch.State, error)
	Get(ctx context.Context, id string) (batch.State, error)
	List(ctx context.Context, after string, limit int) (page []batch.Item, more bool, err error)
	Say(ctx context.Context, id string, msg any) (batch.State, error)
	Retry(ctx context.Context, id, of string, again batch.Again) (batch.Item, error)
	Used(ctx context.Context, file string) (batch string, err error) // by one that has not ended

	Newest(ctx context.Context, id string) (batch.Item, error)
	ListLatest(ctx context.Context, after string, limit int) (page []batch.Item, more bool, err error)
	Rename(ctx context.Context, id, name string) (batch.Item, error)
	Delete(ctx context.Context, id string) error
	CountRows(ctx context.Context, items []batch.Item) []*batch.RowCounts
	Filename(ctx context.Context, s *batch.State) string

	Preview(ctx context.Context, file string, rows int, read tablefile.Options) (*batch.Preview, error)
	Content(ctx context.Context, id, format string) (*batch.Content, error)

	Rows(ctx context.Context, id string, query batch.RowQuery) (*batch.RowPage, error)
	FileRows(ctx context.Context, file string, read tablefile.Options, query batch.RowQuery) (*batch.RowPage, error)
	Evaluate(ctx context.Context, ids []string, query batch.EvaluationQuery) (*batch.Evaluation, error)
	Correct(ctx context.Context, id string, cells []batch.Correction, start bool) (batch.Item, error)
	Estimate(ctx context.Context, file string, t *batch.Table) (*batch.Estimate, error)
	NewPrompts(ctx context.Context, file string, t *batch.Table, f func(batch.KnownAnswer) error) error
	ImportAnswers(ctx context.Context, t *batch.Table, answers []batch.KnownAnswer) error
	ClearAnswers(ctx context.Context, corrections bool) (deleted int, err error)
}

const (
	batchesLimit      = 20  // of a page, when a client names none
	idempotencyKeyMax = 255 // bytes
)

func (s *server) batchRoutes(mux *http.ServeMux) {
	mux.HandleFunc("POST /v1/batches", s.createBatch)
	mux.HandleFunc("GET /v1/batches", s.listBatches)
	mux.HandleFunc("GET /v1/batches/{id}", s.getBatch)
	mux.HandleFunc("DELETE /v1/batches/{id}", s.deleteBatch)
	mux.HandleFunc("POST /v1/batches/{id}/name", s.renameBatch)
	mux.HandleFunc("POST /v1/batches/{id}/cancel", s.sayToBatch(batch.Cancel{}))
	mux.HandleFunc("POST /v1/batches/{id}/pause", s.sayToBatch(batch.Pause{On: true}))
	mux.HandleFunc("POST /v1/batches/{id}/resume", s.sayToBatch(batch.Pause{}))
	mux.HandleFunc("POST /v1/batches/{id}/priority", s.prioritizeBatch)
	mux.HandleFunc("POST /v1/batches/{id}/budget", s.budgetBatch)
	mux.HandleFunc("POST /v1/batches/{id}/retry", s.retryBatch)
	mux.HandleFunc("GET /v1/batches/{id}/content", s.batchContent)
	mux.HandleFunc("GET /v1/files/{id}/table", s.previewTable)
	s.jobRoutes(mux)
}

// batchRequest is what creates a batch. The fields after the first five are no part of OpenAI's API.
type batchRequest struct {
	InputFileID   string            `json:"input_file_id"`
	Endpoint      string            `json:"endpoint" required:"false" doc:"Required unless there is a table."`
	Window        completionWindow  `json:"completion_window" required:"false" doc:"24h, or another duration from 1s to 365d. null is 7d, which is also the default for a table."`
	Metadata      map[string]string `json:"metadata" required:"false"`
	OutputExpires *expiresAfter     `json:"output_expires_after" required:"false"`
	MixedModels   bool              `json:"mixed_models" required:"false" doc:"Allow lines with different models."`
	CallbackURL   string            `json:"callback_url" required:"false" doc:"URL that is notified when the batch has ended."`
	Priority      *task.Priority    `json:"priority" required:"false" minimum:"0" maximum:"9" doc:"Priority of its lines: 0 runs first, 9 last; high is 2, normal 5, low 8."`
	Table         *batch.Table      `json:"table" required:"false" doc:"Questions about the rows of the input file, which is a table. GET /v1/batches/{id}/content returns it with the answers."`
	Recipe        string            `json:"recipe" required:"false" doc:"Name of a saved recipe, instead of table. It uses the cache."`
	DeleteInput   *bool             `json:"auto_delete_input_file" required:"false" doc:"Delete the input file when all lines have completed, as Z.ai's API does."`
	Budget        string            `json:"budget" required:"false" doc:"Tokens like 2M tokens, or money like 12.50 USD. When its lines have used this much, the batch waits for a higher budget."`

	Name string `json:"name" required:"false" maxLength:"200" doc:"For people."`
}

type expiresAfter struct {
	Anchor  string `json:"anchor" enum:"created_at"`
	Seconds int64  `json:"seconds"`
}

func (q *batchRequest) header() (*batch.Header, error) {
	if q.Window == "" && q.fromZai() {
		q.Window = batch.DefaultWindow
	}
	h := &batch.Header{InputFile: q.InputFileID, Endpoint: batch.CanonicalEndpoint(q.Endpoint), Window: string(q.Window),
		Metadata: q.Metadata, MixedModels: q.MixedModels, CallbackURL: q.CallbackURL, Priority: q.Priority, Table: q.Table,
		DeleteInput: q.DeleteInput != nil && *q.DeleteInput, Budget: q.Budget, Name: q.Name}
	for _, f := range []struct{ name, value string }{{"input_file_id", q.InputFileID}, {"endpoint", q.Endpoint}, {"completion_window", h.Window}} {
		if f.value == "" && (q.Table == nil || f.name == "input_file_id") {
			return nil, Invalid(f.name, "missing_required_parameter", "Missing required parameter: '%s'.", f.name)
		}
	}
	if e := q.OutputExpires; e != nil {
		if e.Anchor != "created_at" {
			return nil, Invalid("output_expires_after.anchor", "", "'output_expires_after.anchor' is %q: use created_at", e.Anchor)
		}
		if e.Seconds <= 0 || e.Seconds > int64((1<<62)/time.Second) {
			return nil, Invalid("output_expires_after.seconds", "", "'output_expires_after.seconds' is %d: use a positive number of seconds", e.Seconds)
		}
		h.OutputExpires = time.Duration(e.Seconds) * time.Second
	}
	return h, h.Validate()
}

// batchObject is a batch as OpenAI has it; what follows metadata is our own.
type batchObject struct {
	ID           string            `json:"id"`
	Object       string            `json:"object"`
	Endpoint     string            `json:"endpoint"`
	Model        *string           `json:"model"`
	Errors       *batchErrors      `json:"errors"`
	InputFileID  string            `json:"input_file_id"`
	Window       string            `json:"completion_window"`
	Status       string            `json:"status"`
	OutputFileID *string           `json:"output_file_id"`
	ErrorFileID  *string           `json:"error_file_id"`
	CreatedAt    int64             `json:"created_at"`
	InProgressAt *int64            `json:"in_progress_at"`
	ExpiresAt    *int64            `json:"expires_at"`
	FinalizingAt *int64            `json:"finalizing_at"`
	CompletedAt  *int64            `json:"completed_at"`
	FailedAt     *int64            `json:"failed_at"`
	ExpiredAt    *int64            `json:"expired_at"`
	CancellingAt *int64            `json:"cancelling_at"`
	CancelledAt  *int64            `json:"cancelled_at"`
	Counts       batchCounts       `json:"request_counts"`
	Usage        batchUsage        `json:"usage"`
	Metadata     map[string]string `json:"metadata"`

	Paused      bool           `json:"paused,omitempty"`
	Priority    *task.Priority `json:"priority,omitempty"`
	MixedModels bool           `json:"mixed_models,omitempty"`
	CallbackURL string         `json:"callback_url,omitempty"`
	RetryOf     string         `json:"retry_of,omitempty"`
	Table       *batch.Table   `json:"table,omitempty"`
	TableNotes  []string       `json:"table_notes,omitempty" doc:"What was guessed about the table, and how to override it."`
	Warnings    uint64         `json:"warnings,omitempty" doc:"Number of completed lines whose answer has a warning, for example because it was cut off."`
	Budget      string         `json:"budget,omitempty"`
	Waiting     string         `json:"waiting,omitempty" doc:"Why the batch waits for its budget, or for a cap of its tenant."`

	Job         *jobObject `json:"job,omitempty" doc:"Of a table that uses the answer cache."`
	PauseReason string     `json:"pause_reason,omitempty" doc:"Why the batch has paused itself. Resume it, or cancel it."`

	Name      string           `json:"name,omitempty"`
	Why       *batch.Obstacle  `json:"why,omitempty" doc:"Why the batch makes no progress."`
	Filename  string           `json:"filename,omitempty" doc:"With latest: name of the input file."`
	RowCounts *rowCountsObject `json:"row_counts,omitempty" doc:"With latest: rows of its table by state. Missing until they are counted."`
}

type batchErrors struct {
	Object string         `json:"object"`
	Data   []batchProblem `json:"data"`
}

type batchProblem struct {
	Code    string  `json:"code"`
	Message string  `json:"message"`
	Param   *string `json:"param"`
	Line    *uint64 `json:"line"`
}

type batchCounts struct {
	Total     uint64 `json:"total"`
	Completed uint64 `json:"completed"`
	Failed    uint64 `json:"failed"`
}

type batchUsage struct {
	InputTokens  int64 `json:"input_tokens"`
	InputDetails struct {
		Cached int64 `json:"cached_tokens"`
	} `json:"input_tokens_details"`
	OutputTokens  int64 `json:"output_tokens"`
	OutputDetails struct {
		Reasoning int64 `json:"reasoning_tokens"`
	} `json:"output_tokens_details"`
	TotalTokens int64   `json:"total_tokens"`
	Cost        float64 `json:"cost,omitempty" doc:"Missing if the engines have no price, or prices in different currencies."`
	Currency    string  `json:"currency,omitempty"`
}

func batchOf(id string, s batch.State) batchObject {
	h := s.Header
	o := batchObject{ID: id, Object: "batch", Endpoint: h.Endpoint, Model: some(s.Model), InputFileID: tenant.Bare(h.Input()),
		Window: h.Window, Status: s.Status(),
		CreatedAt: s.CreatedAt.Unix(), InProgressAt: unix(s.InProgressAt), ExpiresAt: unix(s.ExpiresAt), Metadata: h.Metadata,
		CancellingAt: unix(s.CancelledAt), Paused: s.Paused, Priority: s.Priority, MixedModels: h.MixedModels, CallbackURL: h.CallbackURL, RetryOf: tenant.Bare(h.RetryOf), Table: h.Table}
	o.TableNotes, o.Job, o.PauseReason = h.TableNotes, jobOf(&s), s.PauseReason
	o.Name, o.Why = s.Name, s.Obstacle()
	if s.CancelledAt.IsZero() {
		o.FinalizingAt = unix(s.StoppedAt)
	}
	switch s.Phase {
	case batch.Completed:
		o.CompletedAt = unix(s.EndedAt)
	case batch.Failed:
		o.FailedAt = unix(s.EndedAt)
	case batch.Expired:
		o.ExpiredAt = unix(s.EndedAt)
	case batch.Cancelled:
		o.CancelledAt = unix(s.EndedAt)
	}
	if s.Bytes(batch.PartOutput) > 0 {
		o.OutputFileID = some(batch.FileID(id, batch.PartOutput))
	}
	if s.Bytes(batch.PartErrors) > 0 {
		o.ErrorFileID = some(batch.FileID(id, batch.PartErrors))
	}
	o.Counts.Total, o.Counts.Completed, o.Counts.Failed = s.Counts()
	o.Usage.InputTokens, o.Usage.OutputTokens, o.Usage.TotalTokens = s.PromptTokens, s.OutputTokens, s.PromptTokens+s.OutputTokens
	o.Usage.Cost, o.Warnings = s.Spent(), s.Incomplete+s.Warned
	o.Usage.Currency, o.Budget, o.Waiting = s.Currency(), s.Budget, s.Waiting(id)
	if len(s.Errors) > 0 {
		o.Errors = &batchErrors{Object: "list"}
		for _, p := range s.Errors {
			x := batchProblem{Code: p.Code, Message: p.Message, Param: some(p.Param)}
			if p.Line > 0 {
				x.Line = &p.Line
			}
			o.Errors.Data = append(o.Errors.Data, x)
		}
	}
	return o
}

func unix(t time.Time) *int64 {
	if t.IsZero() {
		return nil
	}
	n := t.Unix()
	return &n
}

func (s *server) createBatch(w http.ResponseWriter, r *http.Request) {
	var q batchRequest
	id, err := newBatchID(r)
	if err == nil {
		err = s.batchBody(w, r, &q)
	}
	if err == nil && q.Recipe != "" {
		q.Table, err = s.savedTable(r.Context(), &q)
	}
	var h *batch.Header
	if err == nil {
		h, err = q.header()
	}
	s.answerBatch(w, r, id, err, func() (batch.State, error) {
		st, err := s.Batches.Create(r.Context(), id, h)
		if fault.KindOf(err) == fault.NotFound {
			err = NotFound("input_file_id", "%s", fault.Sentence(err))
		}
		return st, err
	})
}

func (s *server) savedTable(ctx context.Context, q *batchRequest) (*batch.Table, error) {
	switch {
	case q.Table != nil:
		return nil, Invalid("recipe", "", "'recipe' is set together with 'table': use one of them")
	case s.Recipe == nil:
		return nil, Invalid("recipe", "unknown_parameter", "Unknown parameter: 'recipe'.")
	}
	return s.Recipe(ctx, q.Recipe)
}

// newBatchID is a new id, or the one of the client's idempotency key.
func newBatchID(r *http.Request) (string, error) {
	switch key, err := idempotencyKey(r); {
	case err != nil:
		return "", err
	case key == "":
		return batch.NewID(), nil
	default:
		return batch.IDOf(r.URL.Path + " " + key), nil
	}
}

// idempotencyKey is what the client of a request knows it by; "" for none.
func idempotencyKey(r *http.Request) (string, error) {
	key := r.Header.Get("Idempotency-Key")
	if len(key) > idempotencyKeyMax {
		return "", Invalid("Idempotency-Key", "", "The header Idempotency-Key has %d bytes; the limit is %d.", len(key), idempotencyKeyMax)
	}
	return key, nil
}

// answerBatch answers with what f returns, unless something is wrong already.
func (s *server) answerBatch(w http.ResponseWriter, r *http.Request, id string, err error, f func() (batch.State, error)) {
	s.answerRun(w, r, err, false, func() (batch.Item, error) {
		st, err := f()
		return batch.Item{ID: tenant.Own(r.Context(), id), State: st}, err
	})
}

func (s *server) getBatch(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	if latest, err := boolParameter(r, "latest"); latest || err != nil {
		s.answerRun(w, r, err, true, func() (batch.Item, error) { return s.Batches.Newest(r.Context(), id) })
		return
	}
	s.answerBatch(w, r, id, nil, func() (batch.State, error) { return s.Batches.Get(r.Context(), id) })
}

// sayToBatch is a route that sends a batch a message. Some clients send an empty object as its body.
func (s *server) sayToBatch(msg any) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		id := r.PathValue("id")
		s.answerBatch(w, r, id, s.batchMay(w, r, &struct{}{}), func() (batch.State, error) { return s.Batches.Say(r.Context(), id, msg) })
	}
}

type priorityRequest struct {
	Priority *task.Priority `json:"priority"`
}

func (s *server) prioritizeBatch(w http.ResponseWriter, r *http.Request) {
	var q priorityRequest
	id := r.PathValue("id")
	err := s.batchBody(w, r, &q)
	if err == nil && q.Priority == nil {
		err = Invalid("priority", "missing_required_parameter", "Missing required parameter: 'priority'.")
	}
	s.answerBatch(w, r, id, err, func() (batch.State, error) {
		return s.Batches.Say(r.Context(), id, batch.Prioritize{Priority: *q.Priority})
	})
}

type retryRequest struct {
	Window   string         `json:"completion_window" required:"false"`
	Priority *task.Priority `json:"priority" required:"false"`
	Budget   string         `json:"budget" required:"false"`
	Table    *batch.Table   `json:"table" required:"false" doc:"For a job: replaces its table object, also while it runs."`
}

func (s *server) retryBatch(w http.ResponseWriter, r *http.Request) {
	var q retryRequest
	id, err := newBatchID(r)
	if err == nil {
		err = s.batchMay(w, r, &q)
	}
	s.answerRun(w, r, err, false, func() (batch.Item, error) {
		again := batch.Again{Window: q.Window, Priority: q.Priority, Budget: q.Budget, Table: q.Table}
		return s.Batches.Retry(r.Context(), id, r.PathValue("id"), again)
	})
}

func (s *server) listBatches(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	limit := batchesLimit
	if text := query.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			WriteError(w, r, Invalid("limit", "", "'limit' is %q: use 1 to %d", text, batch.ListMax))
			return
		}
		limit = n
	}
	read := s.Batches.List
	latest, err := boolParameter(r, "latest")
	if err != nil {
		s.fail(w, r, err)
		return
	}
	if latest {
		read = s.Batches.ListLatest
	}
	page, more, err := read(r.Context(), query.Get("after"), limit)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	list := pageOf[batchObject]{Object: "list", Data: s.objectsOf(r.Context(), page, latest), HasMore: more}
	if n := len(page); n > 0 {
		list.FirstID, list.LastID = &list.Data[0].ID, &list.Data[n-1].ID
	}
	writeJSON(w, http.StatusOK, list)
}

// batchBody reads a JSON body, and refuses fields that it would ignore: they may be misspelt.
func (s *server) batchBody(w http.ResponseWriter, r *http.Request, v any) error {
	b, err := s.readJSON(w, r)
	if err != nil {
		return err
	}
	return strictly(b, v)
}

// batchMay is batchBody where a request may have no body.
func (s *server) batchMay(w http.ResponseWriter, r *http.Request, v any) error {
	b, err := s.readJSON(w, r)
	if err != nil || len(bytes.TrimSpace(b)) == 0 {
		return err
	}
	return strictly(b, v)
}

func strictly(b []byte, v any) (err error) {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	if err = dec.Decode(v); err == nil {
		if _, err = dec.Token(); errors.Is(err, io.EOF) {
			return nil
		}
		err = errors.New("unexpected data after the JSON value")
	}
	if _, ok := errors.AsType[*fault.Error](err); ok { // of a field that reads itself, which says what is right
		return err
	}
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return Invalid(wrong.Field, "invalid_type", "Invalid type for '%s': a %s is not allowed.", wrong.Field, wrong.Value)
	}
	if name, ok := strings.CutPrefix(err.Error(), "json: unknown field "); ok {
		name = strings.Trim(name, `"`)
		return Invalid(name, "unknown_parameter", "Unknown parameter: '%s'.", name)
	}
	return Invalid("", "", "We could not parse the JSON body of your request: %v.", err)
}
