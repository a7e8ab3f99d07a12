package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// KnownAnswers says where the right answers of a table are. Set one of its fields.
type KnownAnswers struct {
	Truth       map[string]string `json:"truth,omitempty"`       // for columns of answers, the columns with the right ones
	Corrections string            `json:"corrections,omitempty"` // id of a corrected job on the same table
}

// EvaluationQuery says how a job is scored.
type EvaluationQuery struct {
	Compare   []string // ids of further jobs on the same rows
	Tolerance string   // of numbers, like "0.5" or "2%"
	WrongRows int      // how many are listed for each column
}

// Evaluation returns the scores of a job with Table.Evaluate that has ended, as JSON.
func (c *Client) Evaluation(ctx context.Context, id string, query EvaluationQuery) (scores json.RawMessage, err error) {
	q := url.Values{"compare": query.Compare, "tolerance": {query.Tolerance}, "wrong_rows": {strconv.Itoa(query.WrongRows)}}
	err = c.call(ctx, "client.evaluation", http.MethodGet, "/v1/batches/"+url.PathEscape(id)+"/evaluation?"+q.Encode(), nil, &scores)
	return scores, err
}
