package taskactor

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

// full is a record with every field set, so that a field that does not travel is seen.
func full(t testing.TB) task.Record {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.UTC)
	seed, half, prio := int64(7), 0.5, task.Priority(3)
	spec := &task.Spec{ID: "t", Prompt: "say <\"x\">", System: "s", Steps: append(task.Texts("and", "then"), everyStep()), Repair: new(3), Model: "m", MaxTokens: 9, Temperature: &half, TopP: &half, Seed: &seed,
		Stop: []string{"."}, Format: json.RawMessage(`{"type":"json_object"}`), DataURL: "http://d", CallbackURL: "http://c", Priority: &prio,
		Timeout: task.Duration(time.Minute), Deadline: &at, NotBefore: &at, Retry: &task.Retry{Attempts: 3, BackoffMin: task.Duration(time.Second), BackoffMax: task.Duration(time.Minute)},
		Metadata: map[string]string{"k": "v"}, RetryOf: "t0", Endpoint: task.EndpointEmbeddings,
		Request:         json.RawMessage(`{"model":"<m>"}`),
		ReasoningEffort: "low", Params: map[string]json.RawMessage{"user": json.RawMessage(`"<u>"`)}}
	answer := task.Answer{Text: "a", Reasoning: "<r>", Status: 200, Body: json.RawMessage(`{"x":"<&>"}`), FinishReason: "stop", Model: "m",
		PromptTokens: 1, OutputTokens: 2, StartedAt: at, EndedAt: at.Add(time.Second), DataSHA256: "aa", DataBytes: 4,
		Part: &task.Part{Level: 1, Index: 2, Of: 3}}
	failure := &task.Failure{Kind: "timeout", Message: "m", Remedy: "r", Status: 429, Body: json.RawMessage(`{"e":1}`), Answer: "{", PromptTokens: 4, OutputTokens: 5}
	r := task.Record{State: task.Running, Version: 9, Spec: spec, Model: "m", Trace: traceparent, TraceState: "a=1", Baggage: "b=2", Line: &task.Line{Batch: "b", Number: 7, CustomID: "c", Model: "m"}, CreatedAt: at, UpdatedAt: at, Attempt: 4, Tries: 2, Moves: 1, Refusals: 2, Bounded: 1, Crashes: 1, Keeps: true, Epoch: 6, Boot: "boot", Lease: at, NotBefore: at, AtOnce: true, Fair: true, Dated: true,
		Answers: []task.Answer{answer}, Lost: task.Tokens{Prompt: 3, Output: 4}, Error: failure, EndedAt: at, Repairs: 1, Repair: &task.Repair{Text: "<a>", Error: "e"}, Callback: task.CallbackWaiting, CallbackTries: 2, CallbackNext: at, CallbackReason: failure, Kept: 8, RetriedAs: "t2",
		Attempts: []task.Attempt{{Number: 4, Step: 1, Node: "n", Engine: "e", ClaimedAt: at, Answer: &answer, EndedAt: at, Outcome: "answered", Error: failure}}}
	r.LostCosts = task.Costs{{Nanos: 7, Currency: "USD"}}
	r.Parent, r.Parallel, r.Overflow, r.SubtaskCount = &task.Parent{ID: "p", Since: at}, true, failure, 5
	r.Stages = []task.Stage{{Question: 1, Title: "<t>", First: 2, Count: 3, Ended: 2, Failed: 1, Tokens: r.Lost, Costs: r.LostCosts}}
	r.Answers[0].Details = json.RawMessage(`{"d":"<>"}`)
	spec.Report = &task.Report{Tables: []task.Table{{URL: "http://t/<>"}}, By: "<b>"}
	spec.Checks = &task.Checks{Conditions: []string{"{a} < 1"}, Answer: "<a>", Values: map[string]string{"<k>": "<v>"}}
	spec.Collection, spec.Confidence = "<c>", task.Choices{"<a>": {"<x>", "y"}}
	v := reflect.ValueOf(r)
	for i := range v.NumField() {
		require.False(t, v.Field(i).IsZero(), "set Record.%s here", v.Type().Field(i).Name)
	}
	s := reflect.ValueOf(*spec)
	for i := range s.NumField() {
		if s.Type().Field(i).Name != "Messages" { // it excludes Prompt
			require.False(t, s.Field(i).IsZero(), "set Spec.%s here", s.Type().Field(i).Name)
		}
	}
	step := reflect.ValueOf(spec.Steps[2])
	for i := range step.NumField() {
		name := step.Type().Field(i).Name // Package tool tests the field Tool, with a registered kind.
		require.True(t, name == "Text" || name == "Tool" || !step.Field(i).IsZero(), "set TaskStep.%s in everyStep", name)
	}
	return r
}

// everyStep has every field set but Text, which excludes them.
func everyStep() task.TaskStep {
	half, yes, n := 0.5, true, 2
	return task.TaskStep{Name: "n", Prompt: "<p>", System: "\"s\"", MaxTokens: 3, Temperature: &half, Format: json.RawMessage(`{"type":"json_object"}`), History: &yes, Repair: &n, Model: "<m>",
		HTTP:   &task.HTTPTool{Method: "POST", URL: "http://h/<{{.prompt}}>", Headers: map[string]string{"X-Y": "<\"z\">"}, Body: json.RawMessage(`{"a":"<b>"}`), Timeout: task.Duration(time.Minute + 1), RetryOn: []int{404, 409}},
		Wasm:   &task.WasmTool{Module: "<w>", Function: "<f>", Input: json.RawMessage(`"<i>"`), Timeout: task.Duration(time.Minute + 1), MemoryMB: 1 << 40},
		Map:    &task.Map{Over: "data", Split: task.Split{By: "lines", Size: 1 << 40, Overlap: 1 << 39}, Prompt: "\\{{.part}}", Format: json.RawMessage(`{"type":"text"}`), Model: "<m>"},
		Reduce: &task.Reduce{Prompt: "{{join .parts \"\\n\"}}", Size: 1 << 40},

		ReasoningEffort: "none", Params: map[string]json.RawMessage{"top_k": json.RawMessage(`20`)}}
}

// TestMessagesTravel: the same Go value comes back, in the same form.
func TestMessagesTravel(t *testing.T) {
	r := full(t)
	for _, v := range []any{
		&task.Submit{Spec: r.Spec, Model: "m", Line: r.Line, Trace: traceparent, TraceState: "a=1", Baggage: "b=2"},
		&task.Submit{Spec: &task.Spec{Messages: []task.Message{{Role: "user", Content: "c"}}}},
		&Claim{Node: "n", Boot: "b", Engine: "e"},
		&task.Done{Attempt: 1, Epoch: 2, Answer: r.Answers[0]},
		&task.Lost{Attempt: 1, Epoch: 2, RetryAfter: time.Second, Dropped: true},
		&task.Return{Attempt: 1, Epoch: 2, Reason: "r", Free: true},
		&task.Cancel{Reason: "r"},
		&task.TriedAgain{As: "t2"},
		&task.Cancel{},
		&task.Called{Try: 1, Wait: time.Second, GiveUp: true},
		task.Accepted{Version: 1, State: task.Pending, Existed: true},
		task.Dropped{},
		&task.Forget{Ended: r.EndedAt, Batch: "b"},
		task.Forgotten{},
		&task.Progress{Attempt: 1, Epoch: 2, Stage: r.Stages[0]},
		r.Subtasks(),
		r,
		&task.Work{ID: "t", Attempt: 1, Epoch: 2, Lease: r.Lease, Left: time.Second, Timeout: time.Minute, Record: r},
		nil, // of a Claim that met a deadline
	} {
		t.Run(fmt.Sprintf("%T", v), func(t *testing.T) {
			name, body, err := types.Encode(v)
			require.NoError(t, err)
			back, err := types.Decode(name, body)
			require.NoError(t, err)
			require.Equal(t, v, back)
		})
	}
}

// TestErrorsTravel with all that policy and people read.
func TestErrorsTravel(t *testing.T) {
	for _, want := range []error{
		fault.New(fault.Overloaded, "infer.http", "vllm", "the engine answered 429: %w", errors.New("slow down")).WithRemedy("wait"),
		fmt.Errorf("engine e: %w", fault.New(fault.TooLarge, "o", "k", "x").WithRemedy("less")),
		errors.New("plain"),
		&fault.Error{Op: "o", Kind: fault.Malformed},
		&task.BrokenForm{Text: "{\"a\":", Err: &fault.Error{Op: "o", Kind: fault.Malformed, Err: errors.New("no JSON"), Remedy: "r"}},
		&task.BrokenForm{Text: "{\"a\":", Cut: true, PromptTokens: 5, OutputTokens: 7, Err: &fault.Error{Op: "o", Kind: fault.Malformed, Err: errors.New("no JSON"), Remedy: "r"}},
		&task.Misfit{Err: fault.New(fault.TooLarge, "o", "", "maximum context length")},
		&task.Refusing{Err: fault.New(fault.Unavailable, "o", "", "401")},
		&task.Refusing{Err: fault.New(fault.Overloaded, "o", "", "429"), Always: true, Most: 10},
		&task.EngineError{Status: 400, Body: []byte(`{}`), Err: &task.Misfit{Err: fault.New(fault.TooLarge, "o", "", "maximum context length")}},
	} {
		for _, m := range []any{&task.Lost{Attempt: 1, Err: want}, &task.Called{Try: 1, Err: want}} {
			name, body, err := types.Encode(m)
			require.NoError(t, err)
			back, err := types.Decode(name, body)
			require.NoError(t, err)
			var got error
			switch b := back.(type) {
			case *task.Lost:
				got = b.Err
			case *task.Called:
				got = b.Err
			}
			require.Equal(t, fault.Plain(want), got.Error())
			require.Equal(t, fault.KindOf(want), fault.KindOf(got))
			require.Equal(t, fault.RemedyOf(want), fault.RemedyOf(got))
			require.Equal(t, task.FailureOf("t", want), task.FailureOf("t", got))
			_, was := errors.AsType[*task.Misfit](want)
			_, is := errors.AsType[*task.Misfit](got)
			require.Equal(t, was, is)
			refused, _ := errors.AsType[*task.Refusing](want)
			still, ok := errors.AsType[*task.Refusing](got)
			require.Equal(t, refused != nil, ok)
			require.True(t, !ok || refused.Always == still.Always && refused.Most == still.Most)
			if b, ok := want.(*task.BrokenForm); ok { //nolint:errorlint // this very type
				require.Equal(t, b.Text, got.(*task.BrokenForm).Text) //nolint:errorlint // this very type
				require.Equal(t, b.Cut, got.(*task.BrokenForm).Cut)   //nolint:errorlint // this very type
			}
		}
	}
	long := errors.New(strings.Repeat("é", 5000))
	require.Equal(t, task.FailureOf("t", long), task.FailureOf("t", task.SaidOf(long).Err()), "what is cut, nobody keeps")
	require.Equal(t, fault.Unknown, fault.KindOf((&task.Said{Kind: "of a newer program", Text: "x"}).Err()))
	require.NoError(t, task.SaidOf(nil).Err())
}

// TestAllMessagesAreRegistered reads the behaviors: what they handle, a node can be asked from another.
func TestAllMessagesAreRegistered(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "task.go", nil, 0)
	require.NoError(t, err)
	known := map[string]bool{}
	for _, v := range []any{&task.Submit{}, &Claim{}, &task.Done{}, &task.Lost{}, &task.Return{}, &task.Cancel{},
		&task.Called{}, &task.Forget{}, &task.TriedAgain{},
		&task.Renew{}, &task.Progress{}} {
		_, _, err := types.Encode(v)
		require.NoError(t, err)
		known[reflect.TypeOf(v).Elem().Name()] = true
	}
	handled := 0
	ast.Inspect(file, func(n ast.Node) bool {
		s, ok := n.(*ast.TypeSwitchStmt)
		if !ok {
			return true
		}
		for _, c := range s.Body.List {
			for _, typ := range c.(*ast.CaseClause).List {
				switch x := typ.(type) {
				case *ast.StarExpr:
					handled++
					name, ok := x.X.(*ast.Ident)
					if !ok {
						name = x.X.(*ast.SelectorExpr).Sel
					}
					require.True(t, known[name.Name], "%v is not registered", name)
				case *ast.SelectorExpr:
					require.Equal(t, "Wake", x.Sel.Name, "a timer's, which never travels")
				default:
					t.Fatalf("a behavior handles %T", typ)
				}
			}
		}
		return true
	})
	require.Greater(t, handled, len(known))
}

func TestUnderWayRows(t *testing.T) {
	for _, want := range []UnderWay{
		{ID: "t", Node: "n", Boot: "b", Attempt: 1, Epoch: 2},
		{ID: "t", Boot: "b", Attempt: 1 << 31, Epoch: 1 << 63},
	} {
		require.Equal(t, want, ParseUnderWay([]byte("t"), want.value()))
	}
	for _, old := range [][]byte{nil, {}, []byte("n"), []byte("n\x00b"), []byte("n\x00b\x00"), []byte("n\x00b\x00\x01")} {
		require.Equal(t, UnderWay{ID: "t"}, ParseUnderWay([]byte("t"), old), "%q", old)
	}
	require.Empty(t, UnderWay{Node: "n", Attempt: 1}.value())
}

func FuzzUnderWayRow(f *testing.F) {
	f.Add(UnderWay{Node: "n", Boot: "b", Attempt: 1, Epoch: 2}.value())
	f.Add([]byte{0, 0, 0xff, 0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		if r := ParseUnderWay(nil, b); r.Boot != "" {
			require.Equal(t, r, ParseUnderWay(nil, r.value()))
		}
	})
}

// TestSizesBoundTheirJSON, and are not wildly above where it matters: long texts.
func TestSizesBoundTheirJSON(t *testing.T) {
	encoded := func(r *task.Record) int {
		_, b, err := types.Encode(&task.Work{ID: "t", Record: *r})
		require.NoError(t, err)
		return len(b)
	}
	r := full(t)
	require.LessOrEqual(t, encoded(&r), r.SizeMax())
	require.LessOrEqual(t, encoded(&task.Record{State: task.Running}), (&task.Record{}).SizeMax())
	for _, text := range []string{"plain", "<html>&", "\"\\\"", "\x00\x01\n", "\x7f", "日本語", "\u2028\u2029", "\xff\xfe", "\ufffd", "a\xe6\x97b"} {
		r := task.Record{State: task.Running, Spec: &task.Spec{Prompt: strings.Repeat(text, 10_000), Steps: task.Texts(text), Metadata: map[string]string{text: text}},
			Answers: []task.Answer{{Text: strings.Repeat(text, 10_000), Reasoning: strings.Repeat(text, 10_000)}}}
		got := encoded(&r)
		require.LessOrEqual(t, got, r.SizeMax(), "%q", text)
		if !strings.Contains(text, "\x7f") && !strings.Contains(text, "\n") {
			require.LessOrEqual(t, r.SizeMax(), got+got/2+4096, "%q", text)
		}
	}
}

func TestRoom(t *testing.T) {
	small, big := task.Record{Spec: &task.Spec{Prompt: strings.Repeat("x", 1000)}}, task.Record{Spec: &task.Spec{Prompt: strings.Repeat("x", 3<<20)}}
	huge := task.Record{Answers: []task.Answer{{Text: strings.Repeat("x", WorkMax)}}}
	room := NewRoom(1 << 20)
	require.NoError(t, room.take("a", &small))
	err := room.take("b", &huge)
	require.Equal(t, fault.TooLarge, fault.KindOf(err))
	require.NotEmpty(t, fault.RemedyOf(err))
	require.NoError(t, room.take("c", &big), "the last one may go over")
	require.ErrorIs(t, room.take("d", &small), ErrFull)
	require.NoError(t, (*Room)(nil).take("e", &huge))
}

// TestARequestFitsIntoAWork: as large as it may be, it can go to another node.
func TestARequestFitsIntoAWork(t *testing.T) {
	r := task.Record{Spec: &task.Spec{Request: request(`{"x":"` + strings.Repeat("x", task.RequestMax-8) + `"}`)}}
	require.NoError(t, r.Spec.Validate())
	require.NoError(t, NewRoom(math.MaxInt32).take("id", &r))
}
