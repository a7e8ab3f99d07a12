package batch

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// judged gives lines to a judge.
func judged(t *testing.T, h *Header, rules func(*task.Spec) error, in ...string) (Fact, *judge) {
	t.Helper()
	j := newJudge(h, t.TempDir(), rules)
	defer j.ids.close()
	for i, l := range in {
		var bad error
		if l == "!" {
			bad = textio.ErrLong
		}
		require.NoError(t, j.line(uint64(i), []byte(l), bad))
	}
	f, err := j.verdict()
	require.NoError(t, err)
	return f, j
}

func TestJudge(t *testing.T) {
	line := func(id, model string) string {
		return fmt.Sprintf(`{"custom_id":%q,"method":"POST","url":"/v1/chat/completions","body":{"model":%q}}`, id, model)
	}
	served := func(s *task.Spec) error {
		if s.ModelOr("") == "no" {
			return fault.New(fault.Invalid, "test", "model", "unknown")
		}
		return nil
	}
	type wrong struct {
		code string
		line uint64
	}
	for _, c := range []struct {
		name  string
		in    []string
		mixed bool
		model string
		total uint64
		wrong []wrong
	}{
		{"good", []string{line("a", "m"), line("b", "m")}, false, "m", 2, nil},
		{"blank at the end", []string{line("a", "m"), "", "  "}, false, "m", 1, nil},
		{"blank between", []string{line("a", "m"), "", "", line("b", "m")}, false, "", 0, []wrong{{codeJSON, 2}}},
		{"nothing", nil, false, "", 0, []wrong{{codeEmpty, 0}}},
		{"blank", []string{"", ""}, false, "", 0, []wrong{{codeEmpty, 0}}},
		{"twice", []string{line("a", "m"), line("b", "m"), line("a", "m"), line("a", "m")}, false, "", 0, []wrong{{codeTwice, 3}, {codeTwice, 4}}},
		{"two models", []string{line("a", "m"), line("b", "n"), line("c", "m")}, false, "", 0, []wrong{{codeModel, 2}}},
		{"two models, allowed", []string{line("a", "m"), line("b", "n")}, true, "", 2, nil},
		{"one model, more allowed", []string{line("a", "m")}, true, "m", 1, nil},
		{"not served", []string{line("a", "no"), line("b", "no")}, false, "", 0, []wrong{{codeNoModel, 1}, {codeNoModel, 2}}},
		{"too long", []string{line("a", "m"), "!", line("a", "m")}, false, "", 0, []wrong{{codeTooLarge, 2}, {codeTwice, 3}}},
		{"all kinds", []string{"{", line("a", "m"), line("a", "m"), line("b", "n")}, false, "", 0, []wrong{{codeJSON, 1}, {codeTwice, 3}, {codeModel, 4}}},
	} {
		h := &Header{Endpoint: task.EndpointChat, MixedModels: c.mixed}
		f, _ := judged(t, h, served, c.in...)
		if c.wrong == nil {
			require.Equal(t, Fact{Event: Accepted, Total: c.total, Model: c.model}, f, c.name)
			continue
		}
		require.Equal(t, Rejected, f.Event, c.name)
		var got []wrong
		for _, p := range f.Errors {
			got = append(got, wrong{p.Code, p.Line})
		}
		require.Equal(t, c.wrong, got, c.name)
	}
}

func TestJudgeKeepsTheFirstProblems(t *testing.T) {
	in := slices.Repeat([]string{good}, 3*problemsMax)
	f, j := judged(t, &Header{Endpoint: task.EndpointChat}, func(*task.Spec) error { return nil }, in...)
	require.Len(t, f.Errors, problemsMax)
	for i, p := range f.Errors {
		require.EqualValues(t, i+2, p.Line)
	}
	require.EqualValues(t, len(in), j.total)
}

func TestJudgeWaitsForAnAnswerAboutModels(t *testing.T) {
	down := fault.New(fault.Unavailable, "test", "", "down")
	j := newJudge(&Header{Endpoint: task.EndpointChat}, t.TempDir(), func(*task.Spec) error { return down })
	require.ErrorIs(t, j.line(0, []byte(good), nil), down)
}

// TestJudgeNamesTheFieldOfARule: what the cluster refuses has the code of a model where that is the field.
func TestJudgeNamesTheFieldOfARule(t *testing.T) {
	for field, want := range map[string]string{
		"timeout":              "invalid_request body.timeout 'timeout' is wrong. Take another.",
		"model":                "model_not_found body.model 'model' is wrong. Take another.",
		"steps[0].wasm.module": "model_not_found body.steps[0].wasm.module 'steps[0].wasm.module' is wrong. Take another.",
	} {
		rule := func(*task.Spec) error {
			return fault.New(fault.Invalid, "test", field, "is wrong").WithRemedy("take another")
		}
		f, _ := judged(t, &Header{Endpoint: task.EndpointChat}, rule, good)
		require.Len(t, f.Errors, 1)
		p := f.Errors[0]
		require.Equal(t, want, fmt.Sprint(p.Code, " ", p.Param, " ", p.Message))
	}
}

// TestUnique compares the finder with a map, for ids that are few, and that are too many for memory.
func TestUnique(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 2))
	for _, c := range []struct{ ids, max, among, keep int }{
		{0, 10, 1, 10}, {10, 100, 1 << 30, 10}, {1000, 100, 1 << 30, 10}, {1000, 100, 2000, 10000}, {1000, 100, 2000, 7}, {1000, 2000, 2000, 7}, {5000, 1, 3, 20}, {5000, 4, 5, 10000},
	} {
		dir := t.TempDir()
		u := newUnique(dir, c.max, c.keep)
		first := map[string]uint64{}
		var want []repeat
		for i := range uint64(c.ids) {
			id := fmt.Sprint("id-", rng.IntN(c.among))
			if f, ok := first[id]; ok {
				want = append(want, repeat{i, f})
			} else {
				first[id] = i
			}
			require.NoError(t, u.add(id, i))
		}
		got, err := u.repeats()
		require.NoError(t, err)
		require.ElementsMatch(t, want[:min(len(want), c.keep)], got, "%+v", c)
		require.LessOrEqual(t, len(u.few), c.max+1)
		u.close()
		left, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, left)
	}
}

func TestUniqueSaysWhenItCannotSpill(t *testing.T) {
	u := newUnique(t.TempDir()+"/missing", 1, 1)
	require.NoError(t, u.add("a", 0))
	require.Equal(t, fault.Unavailable, fault.KindOf(u.add("b", 1)))
	u.close()
}

// A task's field counts only as it is spelt; an OpenAI request is between the client and the engine. What was judged before this rule is run.
func TestJudgeSpelling(t *testing.T) {
	served := func(*task.Spec) error { return nil }
	line := func(body string) string {
		return `{"custom_id":"a","method":"POST","url":"/v1/tasks","body":` + body + `}`
	}
	for body, want := range map[string]string{
		`{"Prompt":"x"}`:                        "body.Prompt: 'Prompt' is not a valid field of a task. Did you mean prompt?",
		`{"prompt":"x","Max_Tokens":5}`:         "body.Max_Tokens: 'Max_Tokens' is not a valid field of a task. Did you mean max_tokens?",
		`{"prompt":"x","metadata":{"row":5}}`:   "body.metadata.row: 'metadata.row' is 5: use text in quotes, \"5\".",
		`{"prompt":"x","metadata":{"Row":"5"}}`: "",
	} {
		_, j := judged(t, &Header{Endpoint: EndpointTasks}, served, line(body))
		if want == "" {
			require.Empty(t, j.problems, body)
			continue
		}
		require.Len(t, j.problems, 1, body)
		require.Equal(t, want, j.problems[0].Param+": "+j.problems[0].Message)
	}
	_, _, p := decode([]byte(line(`{"Prompt":"x"}`)), EndpointTasks)
	require.Nil(t, p)
	_, j := judged(t, &Header{Endpoint: task.EndpointChat}, served, `{"custom_id":"a","method":"POST","url":"/v1/chat/completions","body":{"model":"m","Messages":[]}}`)
	require.Empty(t, j.problems)
}
