package flat

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task/result"
)

// Row is a final task. Columns are named by the parquet tag.
type Row struct {
	TaskID           string    `parquet:"task_id"`
	BatchID          string    `parquet:"batch_id,optional"`  // of a line of a batch
	CustomID         string    `parquet:"custom_id,optional"` // of a line of a batch
	State            string    `parquet:"state"`              // completed, failed or cancelled
	Model            string    `parquet:"model,optional"`     // as the engine named it, else as submitted
	Prompt           string    `parquet:"prompt,optional"`    // where it was asked for
	Answer           string    `parquet:"answer,optional"`    // the last one's text
	FinishReason     string    `parquet:"finish_reason,optional"`
	PromptTokens     int64     `parquet:"prompt_tokens"`
	CompletionTokens int64     `parquet:"completion_tokens"`
	CreatedAt        time.Time `parquet:"created_at,timestamp(microsecond)"`
	EndedAt          time.Time `parquet:"ended_at,timestamp(microsecond)"`
	Attempts         int64     `parquet:"attempts"`
	ErrorKind        string    `parquet:"error_kind,optional"`
	ErrorMessage     string    `parquet:"error_message,optional"`
	Metadata         string    `parquet:"metadata,optional"` // a JSON object
	Response         string    `parquet:"response,optional"` // JSON: what the engine said to a request
}

var columns = func() (names []string) {
	t := reflect.TypeFor[Row]()
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("parquet"), ",")
		names = append(names, name)
	}
	return names
}()

// Columns are the names of a Row's columns, in order.
func Columns() []string { return slices.Clone(columns) }

// Values returns what the columns hold, in order: string, int64 or time.Time.
func (r *Row) Values() []any {
	v := reflect.ValueOf(r).Elem()
	all := make([]any, len(columns))
	for i := range all {
		all[i] = v.Field(i).Interface()
	}
	return all
}

// valid is the row in UTF-8: what readers of Parquet and CSV expect, and what an engine's response need not be.
func (r *Row) valid() Row {
	row := *r
	v := reflect.ValueOf(&row).Elem()
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.String {
			f.SetString(strings.ToValidUTF8(f.String(), "\uFFFD"))
		}
	}
	return row
}

// Of makes a row of a result.
func Of(r *result.Result) Row {
	row := Row{TaskID: r.ID, BatchID: r.Batch, CustomID: r.CustomID, State: r.State.String(), Model: r.Model, Prompt: r.Prompt, Answer: r.Answer, FinishReason: r.Finish,
		Attempts: int64(r.Attempt), Metadata: metadataText(r.Metadata)}
	if r.Usage != nil {
		row.PromptTokens, row.CompletionTokens = int64(r.Usage.PromptTokens), int64(r.Usage.CompletionTokens)
	}
	if r.CreatedAt != nil {
		row.CreatedAt = *r.CreatedAt
	}
	if r.EndedAt != nil {
		row.EndedAt = *r.EndedAt
	}
	if r.Error != nil {
		row.ErrorKind, row.ErrorMessage = r.Error.Kind, r.Error.Message
	}
	if r.Response != nil {
		row.Response = string(r.Response.Body)
	}
	return row
}

// metadataText is metadata as a JSON object, "" when there is none. Keys are in order, so it is always the same text.
func metadataText(m map[string]string) string {
	if len(m) == 0 {
		return ""
	}
	b, _ := json.Marshal(m) // strings encode
	return string(b)
}
