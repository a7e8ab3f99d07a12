package result_test

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/pipeline/callback"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/actors/task/result/flat"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

// notComputed are the fields of a result that are set by its readers, not by result.Of.
var notComputed = []string{"retried_as", "cursor"}

// shape says how one representation of a task deviates from result.Result. It must have every other
// field of a result, with the same JSON name and value.
type shape struct {
	name    string // includes the file of the function that fills the shape
	json    func(t *testing.T, s sample) []byte
	leftOut string            // names of the fields that it lacks on purpose, separated by spaces
	changed map[string]string // field of a result → field of the shape that has it under another name or in another form
}

var shapes = []shape{{
	name:    "wire.TaskOf (node/api/wire/task.go)",
	json:    func(t *testing.T, s sample) []byte { return marshal(t, wire.TaskOf(tenant.Bare(s.id), s.record)) },
	leftOut: "batch_id custom_id",
	changed: map[string]string{"prompt": "prompt", "model": "model", "finish_reason": "attempts", "engine": "attempts",
		"attempt": "attempts", "started_at": "attempts", "run_seconds": "attempts"},
}, {
	name: "wire.ResultFrom (node/api/wire/task.go)",
	json: func(t *testing.T, s sample) []byte {
		return marshal(t, wire.ResultFrom(wire.TaskOf(tenant.Bare(s.id), s.record)))
	},
	leftOut: "batch_id custom_id prompt",
	changed: map[string]string{"model": "model", "finish_reason": "finish_reason"}, // of the latest attempt
}, {
	name: "wire.BriefOf (node/api/wire/task.go)",
	json: func(t *testing.T, s sample) []byte { return marshal(t, wire.BriefOf(tenant.Bare(s.id), s.record)) },
	leftOut: "prompt answer reasoning answers response finish_reason warning incomplete has_report " +
		"citations engine usage started_at run_seconds",
	changed: map[string]string{"model": "model"},
}, {
	name: "callback.Body (actors/pipeline/callback/body.go)",
	json: func(t *testing.T, s sample) []byte {
		body, err := callback.Body(s.id, *s.record)
		require.NoError(t, err)
		return fieldsOf(t, body)["data"]
	},
	leftOut: "batch_id custom_id prompt answers engine started_at run_seconds",
	changed: map[string]string{"attempt": "attempts", "usage": "prompt_tokens", "model": "model", "response": "response", "error": "error",
		"answer": "answer", "reasoning": "reasoning", "warning": "warning"}, // these three only for completed tasks
}, {
	name: "flat.Of (actors/task/result/flat/row.go)",
	json: func(t *testing.T, s sample) []byte {
		v := result.Of(tenant.Bare(s.id), s.record, true)
		row, columns := flat.Of(&v), map[string]any{}
		for i, value := range row.Values() {
			columns[flat.Columns()[i]] = value
		}
		return marshal(t, columns)
	},
	leftOut: "reasoning answers warning incomplete has_report citations engine started_at run_seconds",
	changed: map[string]string{"attempt": "attempts", "usage": "prompt_tokens", "error": "error_kind", "response": "response",
		"metadata": "metadata"},
}}

func fieldsOf(t *testing.T, object []byte) (fields map[string]json.RawMessage) {
	require.NoError(t, json.Unmarshal(object, &fields))
	return fields
}

// valuesOf returns the values that each field has in the final samples. Times are in UTC.
func valuesOf(t *testing.T, encode func(*testing.T, sample) []byte) map[string]map[string]string {
	values := map[string]map[string]string{} // by field and sample
	for _, s := range samples(t) {
		if !s.record.State.Final() {
			continue
		}
		for name, value := range fieldsOf(t, encode(t, s)) {
			if at := new(time.Time); json.Unmarshal(value, at) == nil {
				value = marshal(t, at.UTC())
			}
			if slices.Contains([]string{`""`, "0", "false", `"0001-01-01T00:00:00Z"`}, string(value)) {
				continue
			}
			if values[name] == nil {
				values[name] = map[string]string{}
			}
			values[name][s.id] = string(value)
		}
	}
	return values
}

// TestShapesHaveAllFields fails if a field of a result is forgotten in one of its shapes.
func TestShapesHaveAllFields(t *testing.T) {
	want := valuesOf(t, func(t *testing.T, s sample) []byte { return marshal(t, result.Of(tenant.Bare(s.id), s.record, true)) })
	for field := range reflect.TypeFor[result.Result]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if want[name] == nil && !slices.Contains(notComputed, name) {
			t.Errorf("no sample has the field %q: compute it in result.Of, and set its source in samples (shapes_test.go)", name)
		}
	}
	for _, s := range shapes {
		got, leftOut := valuesOf(t, s.json), strings.Fields(s.leftOut)
		for name := range want {
			switch other, changed := s.changed[name]; {
			case slices.Contains(leftOut, name):
				assert.Empty(t, got[name], "%s has the field %q: remove it from leftOut", s.name, name)
			case changed:
				assert.NotEmpty(t, got[other], "%s lacks the field %q, which stands for %q", s.name, other, name)
			case got[name] == nil:
				t.Errorf("%s lacks the field %q: copy it from the result, or list it in leftOut (fields_test.go)", s.name, name)
			default:
				assert.Equal(t, want[name], got[name], "%s has other values of %q: copy them, or list the field in changed", s.name, name)
			}
		}
	}
}

// TestRowsHaveOnlyKnownTypes guards the writers of CSV and SQL, which handle three types.
func TestRowsHaveOnlyKnownTypes(t *testing.T) {
	for i, value := range new(flat.Row).Values() {
		switch value.(type) {
		case string, int64, time.Time:
		default:
			t.Errorf("the column %s is a %T: use string, int64 or time.Time", flat.Columns()[i], value)
		}
	}
}
