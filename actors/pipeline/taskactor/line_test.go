package taskactor

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func request(body string) json.RawMessage { return json.RawMessage(body) }

func TestLineKeysSortAsTheyShould(t *testing.T) {
	at := time.UnixMicro(1_700_000_000_000_000)
	var line, end [][]byte
	for _, batch := range []string{"batch_a", "batch_ab", "batch_b"} {
		for _, n := range []uint64{0, 1, 255, 256, math.MaxUint64} {
			k := LineKey(batch, n)
			require.True(t, bytes.HasPrefix(k, LinePrefix(batch)))
			b, m, ok := ParseLineKey(k)
			require.True(t, ok)
			require.Equal(t, batch, b)
			require.Equal(t, n, m)
			line = append(line, k)
		}
		for i, n := range []uint64{9, 3, 4} {
			k := LineEndKey(batch, at.Add(time.Duration(i/2)*time.Second), n)
			b, e, m, ok := ParseLineEndKey(k)
			require.True(t, ok)
			require.Equal(t, batch, b)
			require.Equal(t, n, m)
			require.True(t, e.Equal(at.Add(time.Duration(i/2)*time.Second)))
			end = append(end, k)
		}
	}
	require.True(t, slices.IsSortedFunc(line, bytes.Compare))
	end[0], end[1] = end[1], end[0] // 9 ended with 3: by number
	end[3], end[4] = end[4], end[3]
	end[6], end[7] = end[7], end[6]
	require.True(t, slices.IsSortedFunc(end, bytes.Compare))
	for _, bad := range []string{"", "b", "b\x00", "\x0012345678", "b\x001234567", "b\x00123456789"} {
		_, _, ok := ParseLineKey([]byte(bad))
		require.False(t, ok, "%q", bad)
		_, _, _, ok = ParseLineEndKey([]byte(bad))
		require.False(t, ok, "%q", bad)
	}
}

func FuzzLineRow(f *testing.F) {
	f.Add(LineRow{Failed: true, Size: 300, PromptTokens: 1, OutputTokens: 1 << 40}.Encode())
	f.Add(LineRow{Size: 300, PromptTokens: 1, Cost: 12_500}.Encode())
	f.Add([]byte{0, 0, 0, 0, 9, 9})
	f.Add([]byte{1, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		_, _, _ = ParseLineKey(b)
		_, _, _, _ = ParseLineEndKey(b)
		r, ok := ParseLineRow(b)
		if !ok {
			require.Zero(t, r)
			return
		}
		back, ok := ParseLineRow(r.Encode())
		require.True(t, ok)
		require.Equal(t, r, back)
	})
}

// lineRecord is a line's task that went through these facts.
func lineRecord(t testing.TB, spec *task.Spec, facts ...task.Fact) task.Record {
	t.Helper()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	r, err := task.Record{}.Apply(task.Fact{Event: task.Submitted, At: at, Spec: spec, Model: "m", Line: &task.Line{Batch: "batch_1", Number: 4, CustomID: "c-<\"1\">"}})
	require.NoError(t, err)
	for _, f := range facts {
		f.At, f.Attempt = at.Add(time.Second), 1
		r, err = r.Apply(f)
		require.NoError(t, err)
	}
	return r
}

func TestLinesOfEveryEnd(t *testing.T) {
	ask := &task.Spec{Request: request(`{"model":"m"}`)}
	deadline := time.Date(2026, 1, 2, 3, 4, 6, 0, time.UTC) // when lineRecord's facts happen
	expiring := &task.Spec{Request: request(`{"model":"m"}`), Deadline: &deadline}
	later := deadline.Add(time.Microsecond)
	const head = `{"id":"batch_req_ca978112ca1bbdcafac231b39a23dc4d","custom_id":"c-<\"1\">","response":`
	const ok = head + `{"status_code":200,"request_id":"req_ca978112ca1bbdcafac231b39a23dc4d","body":`
	claimed := task.Fact{Event: task.Claimed}
	for _, c := range []struct {
		name  string
		spec  *task.Spec
		facts []task.Fact
		want  string
		row   LineRow // but for the size
	}{
		{"an answer", ask, []task.Fact{claimed, {Event: task.Answered, Answer: &task.Answer{Status: 200, Body: request("{\"a\": \"<&>\",\n\"b\":1.0}"), PromptTokens: 3, OutputTokens: 4}}},
			ok + `{"a":"<&>","b":1.0}},"error":null}`, LineRow{PromptTokens: 3, OutputTokens: 4}},
		{"steps", &task.Spec{Prompt: "p", Steps: task.Texts("s")}, []task.Fact{claimed, {Event: task.StepDone, Answer: &task.Answer{Text: "one", FinishReason: "stop", Model: "g", PromptTokens: 1, OutputTokens: 2}},
			claimed, {Event: task.Answered, Answer: &task.Answer{Text: "two", FinishReason: "length", PromptTokens: 3, OutputTokens: 4}}},
			ok + `{"object":"task","task_id":"a","text":"two","answers":[{"text":"one","finish_reason":"stop","model":"g","usage":{"prompt_tokens":1,"completion_tokens":2,"total_tokens":3}},` +
				`{"text":"two","finish_reason":"length","model":"","usage":{"prompt_tokens":3,"completion_tokens":4,` +
				`"total_tokens":7}}]}},"error":null}`, LineRow{Incomplete: true, PromptTokens: 4, OutputTokens: 6}},
		{"the engine refused", ask, []task.Fact{claimed, {Event: task.Refused, Error: &task.Failure{Kind: "invalid", Status: 422, Body: request(`{"error": {}}`)}}},
			head + `{"status_code":422,"request_id":"req_ca978112ca1bbdcafac231b39a23dc4d","body":{"error":{}}},"error":null}`, LineRow{Failed: true}},
		{"no answer", ask, []task.Fact{claimed, {Event: task.Refused, Error: &task.Failure{Kind: "malformed", Message: "broken\n\xff"}}},
			head + `null,"error":{"code":"malformed","message":"broken\n` + "\ufffd" + `"}}`, LineRow{Failed: true}},
		{"time-outs", ask, []task.Fact{claimed, {Event: task.Refused, Error: &task.Failure{Kind: "timeout", Message: "late"}}},
			head + `null,"error":{"code":"request_timeout","message":"late"}}`, LineRow{Failed: true}},
		{"time-outs before the deadline", &task.Spec{Request: ask.Request, Deadline: &later}, []task.Fact{claimed, {Event: task.Refused, Error: &task.Failure{Kind: "timeout", Message: "late"}}},
			head + `null,"error":{"code":"request_timeout","message":"late"}}`, LineRow{Failed: true}},
		{"expired", expiring, []task.Fact{claimed, {Event: task.AttemptFailed, Error: &task.Failure{Kind: "overloaded", Status: 429, Body: request(`{}`)}}, {Event: task.Expired, Error: &task.Failure{Kind: "timeout", Message: "the deadline passed"}}},
			head + `null,"error":{"code":"batch_expired","message":"This request could not be executed before the completion window expired."}}`, LineRow{Failed: true}},
		{"cancelled", ask, []task.Fact{claimed, {Event: task.AttemptFailed, Error: &task.Failure{Kind: "overloaded", Status: 429, Body: request(`{}`)}}, {Event: task.CancelAsked}},
			head + `null,"error":{"code":"batch_cancelled","message":"This request was cancelled before it had an answer."}}`, LineRow{Failed: true}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := lineRecord(t, c.spec, c.facts...)
			line := AppendLine(&r, []byte("before"), "a")
			require.Equal(t, "before"+c.want+"\n", string(line))
			require.True(t, json.Valid([]byte(c.want)))

			rows := lineRows(&r, "a")
			require.Len(t, rows, 2)
			require.Equal(t, LineKey("batch_1", 4), rows[0].Key)
			require.Equal(t, LineEndKey("batch_1", r.EndedAt, 4), rows[1].Key)
			c.row.Size = len(c.want) + 1
			for _, row := range rows {
				got, ok := ParseLineRow(row.Value)
				require.True(t, ok)
				require.Equal(t, c.row, got)
			}
		})
	}
}

// TestALineIsTheSameReadBack: its size is counted from the record that commits it, and it is read from the journal.
func TestALineIsTheSameReadBack(t *testing.T) {
	body := "{ \"a\" : \"<&> \\u2028 \u2028 \xff\" }"
	facts := []task.Fact{
		{Event: task.Submitted, At: time.Now(), Spec: &task.Spec{Request: request(`{}`)}, Line: &task.Line{Batch: "b", CustomID: "ü<\u2028>"}},
		{Event: task.Claimed, At: time.Now(), Attempt: 1},
	}
	for _, last := range []task.Fact{
		{Event: task.Answered, At: time.Now(), Attempt: 1, Answer: &task.Answer{Status: 200, Body: request(body)}},
		{Event: task.Refused, At: time.Now(), Attempt: 1, Error: &task.Failure{Kind: "invalid", Message: "\xff\xfe<\u2029>"}},
		{Event: task.Refused, At: time.Now(), Attempt: 1, Error: &task.Failure{Kind: "invalid", Status: 400, Body: task.SaidBody([]byte(`{"x": "<>"}`), "")}},
	} {
		var live, read task.Record
		var err error
		for _, f := range append(slices.Clone(facts), last) {
			live, err = live.Apply(f)
			require.NoError(t, err)
			b, err := task.EncodeFacts([]task.Fact{f})
			require.NoError(t, err)
			back, err := task.DecodeFacts(b)
			require.NoError(t, err)
			read, err = read.Apply(back[0])
			require.NoError(t, err)
		}
		require.Equal(t, string(AppendLine(&live, nil, "id")), string(AppendLine(&read, nil, "id")))
	}
}

func TestOnlyTheEndOfALineHasRows(t *testing.T) {
	r := lineRecord(t, &task.Spec{Prompt: "p", CallbackURL: "http://c"}, task.Fact{Event: task.Claimed})
	done, err := r.Apply(task.Fact{Event: task.Answered, At: time.Now(), Attempt: 1, Answer: &task.Answer{Text: "x"}})
	require.NoError(t, err)
	called, err := done.Apply(task.Fact{Event: task.CallbackSent, At: time.Now(), Attempt: 1})
	require.NoError(t, err)
	names := func(before, after task.Record) (n int) {
		for _, row := range index("id", before, after) {
			if strings.HasPrefix(row.Name, IndexLine) {
				n++
			}
		}
		return n
	}
	require.Zero(t, names(task.Record{}, r))
	require.Equal(t, 2, names(r, done))
	require.Zero(t, names(done, called))
	require.Equal(t, AppendLine(&done, nil, "id"), AppendLine(&called, nil, "id"))
	done.Line = nil
	require.Zero(t, names(r, done), "a task of nobody's batch")
}

func TestALineMustComeBackAsItWent(t *testing.T) {
	spec := &task.Spec{Prompt: "p"}
	require.NoError(t, (&task.Submit{Spec: spec}).Validate())
	require.NoError(t, (&task.Submit{Spec: spec, Line: &task.Line{Batch: "b"}}).Validate())
	for _, bad := range []*task.Line{{}, {Batch: "a\x00"}, {Batch: "\xff"}, {Batch: "b", CustomID: "\xff"}, {Batch: "b", Model: "\xff"}} {
		require.Equal(t, fault.Invalid, fault.KindOf((&task.Submit{Spec: spec, Line: bad}).Validate()))
	}
	require.Error(t, (&task.Submit{Spec: &task.Spec{}}).Validate())

	a, b := &task.Line{Batch: "b", Number: 1}, &task.Line{Batch: "b", Number: 1}
	require.True(t, sameLine(a, b))
	require.True(t, sameLine((*task.Line)(nil), nil))
	require.False(t, sameLine(a, nil))
	require.False(t, sameLine((*task.Line)(nil), b))
	b.Number = 2
	require.False(t, sameLine(a, b))
}

// TestAPageOfIDs: each page begins behind the last of the one before.
// TestALineOfABatchEndsOnce: at a line feed, for every reader. A line that was counted before it was escaped keeps its length.
func TestALineOfABatchEndsOnce(t *testing.T) {
	r := &task.Record{State: task.Completed, Line: &task.Line{Batch: "b", CustomID: "c"}, Spec: &task.Spec{Request: request(`{}`)}, Answers: []task.Answer{{Status: 200, Body: request("{\"a\":\"x\u0085y\u2028z\u2029\"}")}}}
	row, ok := ParseLineRow(lineRows(r, "a")[0].Value)
	require.True(t, ok)
	line := AppendSized(r, []byte("before"), "a", row.Size)
	require.Len(t, line, len("before")+row.Size)
	require.Contains(t, string(line), `{"a":"x\u0085y\u2028z\u2029"}`)
	before := AppendLine(r, nil, "a")
	require.Less(t, len(before), row.Size)
	require.Equal(t, before, AppendSized(r, nil, "a", len(before)))
}
