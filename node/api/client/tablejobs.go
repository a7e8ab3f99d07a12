package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Job is the part of a Batch that is about its table job.
type Job struct {
	ID         string `json:"id"`         // of the first run
	Run        int    `json:"run"`        // from 1
	Plan       *Plan  `json:"plan"`       // nil until the server has read the table
	Supplied   int64  `json:"supplied"`   // completed lines that needed no engine
	Incomplete int64  `json:"incomplete"` // completed lines whose answer is cut off or empty

	Matchings []Matching `json:"matchings"` // of each merged column, and of the match

	Round    *Round    `json:"round"`    // nil unless the job asks in rounds and has no Plan yet
	Cascades []Cascade `json:"cascades"` // one for each question with an accuracy
}

// Round is a group of requests whose answers a job needs before it can decide what to ask next.
type Round struct {
	Number int    `json:"number"` // from 1
	Step   string `json:"step"`   // embedding, first_model, model or pairs
	Column string `json:"column"`
	Lines  int64  `json:"lines"`
	Ended  int64  `json:"ended"` // of Lines
}

// Cascade reports how a question with an accuracy was answered.
type Cascade struct {
	Question    int     `json:"question"` // position in Table.Questions
	Column      string  `json:"column"`   // the first one of the question
	Accuracy    float64 `json:"accuracy"`
	By          string  `json:"by"`           // classifier or first_model
	HelperModel string  `json:"helper_model"` // the embedding model or the first model

	Cells          int64   `json:"cells"`
	PredictedCells int64   `json:"predicted_cells"`
	Saved          float64 `json:"saved"`     // PredictedCells divided by Cells
	Questions      int64   `json:"questions"` // different ones
	Asked          int64   `json:"asked"`     // of Questions, including the audit
	Rounds         int     `json:"rounds"`
	Audited        int64   `json:"audited"`
	Agreed         int64   `json:"agreed"` // of Audited
	Bound          float64 `json:"bound"`  // At least this share of the cells agrees with the model, with 95 % confidence.

	Reason string         `json:"reason,omitempty"` // why the model answered all rows
	Values []CascadeValue `json:"values"`
}

// CascadeValue has the figures of a Cascade for one value.
type CascadeValue struct {
	Value          string `json:"value"`
	AskedCells     int64  `json:"asked_cells"`
	PredictedCells int64  `json:"predicted_cells"`
	Audited        int64  `json:"audited"` // audited questions that the model answered with this value
	Agreed         int64  `json:"agreed"`  // of Audited
}

// Plan counts the cells of a table before any question is asked.
type Plan struct {
	Rows    int64 `json:"rows"`
	Cells   int64 `json:"cells"`   // that need an answer
	New     int64 `json:"new"`     // different questions without an answer
	Reused  int64 `json:"reused"`  // cells with an answer from the cache
	Same    int64 `json:"same"`    // cells with the new question of another cell
	Refused int64 `json:"refused"` // cells that cannot be asked

	Predicted       int64 `json:"predicted"`        // cells that were filled without a question to the model
	Auxiliary       int64 `json:"auxiliary"`        // of New: requests for embeddings, to a first model or about pairs
	AuxiliaryFailed int64 `json:"auxiliary_failed"` // of Auxiliary
}

// Estimate says what a table job would take.
type Estimate struct {
	Plan
	PromptTokens int64    `json:"prompt_tokens"`
	OutputTokens int64    `json:"completion_tokens"`
	Cost         float64  `json:"cost"`
	Seconds      *float64 `json:"seconds"` // nil: no engine has answered yet
	Guessed      bool     `json:"guessed"` // The cache has no answer from which to take the tokens.
}

// RowPage is a part of the table of a batch, with the answers so far.
type RowPage struct {
	Batch   string   `json:"batch"` // the newest run of the job
	Columns []string `json:"columns"`
	Rows    []Row    `json:"data"`
	Last    int64    `json:"last"` // the next page begins after this row
	HasMore bool     `json:"has_more"`
}

// Row is a row of a table with the outcome of each question.
type Row struct {
	Number  int64     `json:"row"` // from 1
	Cells   []string  `json:"cells"`
	Answers []RowCell `json:"answers"`
}

// RowCell is the outcome of one question about one row.
type RowCell struct {
	State   string   `json:"state"`  // failed, pending, warning, answered, reused, corrected, skipped or predicted
	By      string   `json:"by"`     // with an accuracy: model, classifier, first_model or person
	Values  []string `json:"values"` // one for each column of the question; nil without an answer
	Text    string   `json:"text"`   // the answer as JSON, if the question has columns or a schema
	Error   string   `json:"error"`
	Warning string   `json:"warning"`
	Sources string   `json:"sources"` // of an answer from a collection
}

// Prompt is a question about one row, with its answer if the caller has one.
type Prompt struct {
	Question int    `json:"question"` // position in Table.Questions
	Prompt   string `json:"prompt"`
	Answer   string `json:"answer,omitempty"`
}

// Rows returns up to limit rows of the table of a batch that follow the row with the number after.
func (c *Client) Rows(ctx context.Context, id string, after int64, limit int) (*RowPage, error) {
	q := url.Values{"after": {strconv.FormatInt(after, 10)}, "limit": {strconv.Itoa(limit)}}
	page := &RowPage{}
	return page, c.call(ctx, "client.rows", http.MethodGet, "/v1/batches/"+url.PathEscape(id)+"/rows?"+q.Encode(), nil, page)
}

// EstimateTable compares the questions about an uploaded table with the answer cache.
func (c *Client) EstimateTable(ctx context.Context, file string, t *Table) (*Estimate, error) {
	e := &Estimate{}
	return e, c.ask(ctx, "client.estimate", http.MethodPost, "/v1/files/"+url.PathEscape(file)+"/estimate", copyWithin, t, e)
}

// NewPrompts calls f with each prompt about an uploaded table that the answer cache lacks. f must
// not wait for another request about a table, because the server limits how many run at once.
func (c *Client) NewPrompts(ctx context.Context, file string, t *Table, f func(Prompt) error) error {
	const op = "client.prompts"
	body, err := json.Marshal(t)
	if err != nil {
		return fault.New(fault.Invalid, op, "", "%w", err)
	}
	path := "/v1/files/" + url.PathEscape(file) + "/prompts"
	resp, err := c.send(ctx, c.servers.current(), op, http.MethodPost, path, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	for lines := json.NewDecoder(resp.Body); ; {
		var p Prompt
		if err := lines.Decode(&p); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fault.New(fault.Unavailable, op, "", "the response is incomplete: %w", err)
		}
		if err := f(p); err != nil {
			return err
		}
	}
}

// AddAnswers adds answers to the cache. It does not replace an answer that the cache has.
func (c *Client) AddAnswers(ctx context.Context, t *Table, answers []Prompt) error {
	return c.call(ctx, "client.answers", http.MethodPost, "/v1/answers", map[string]any{"table": t, "answers": answers}, nil)
}
