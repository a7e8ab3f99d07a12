package question

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/flow/flowtest"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
)

var (
	mill  = collection.Passage{ID: "m", Title: "Red Mill", Source: "a.md", Text: "Red Mill was built in 1890 by Ann Lee."}
	ann   = collection.Passage{ID: "a", Title: "Ann Lee", Source: "b.pdf", Page: 2, Text: "Ann Lee (1850-1920) was born in Graz."}
	tea   = collection.Passage{ID: "t", Title: "Tea", Source: "c.md", Text: "Tea is grown in Assam."}
	leave = collection.Passage{ID: "l", Title: "休假", Source: "d.md", Text: "员工每年有十五天年假。"}
)

const born = "Where was the builder of Red Mill born?"

func TestAssess(t *testing.T) {
	var shown []passage
	for _, p := range []collection.Passage{mill, ann, tea, leave} {
		shown = append(shown, passage{p, p.Text})
	}
	const chain = "Red Mill was built by Ann Lee. Ann Lee was born in Graz."
	for name, c := range map[string]struct {
		question string
		said     reading
		want     verdict
		used     string
	}{
		"stated":             {born, reading{chain, "Graz", []int{1, 2}, ""}, supported, "ma"},
		"wrong numbers":      {born, reading{chain, "In Graz.", []int{0, 3, 99}, ""}, supported, "ma"},
		"first step linked":  {born, reading{"", "Graz", []int{2}, ""}, supported, "ma"},
		"second step linked": {born, reading{"Red Mill has a builder.", "Graz", []int{1}, ""}, supported, "ma"},
		"invented name":      {born, reading{"Ann Lee was born in Linz.", "Linz", []int{1, 2}, ""}, unsupported, "ma"},
		"invented year":      {"When did Ann Lee retire?", reading{"Ann Lee retired in 1911.", "1911", []int{2}, ""}, unsupported, "a"},
		"another subject":    {"Where is the Blue Tower?", reading{"", "Assam", []int{3}, ""}, unsupported, "t"},
		"no citation":        {born, reading{"", "Graz", nil, ""}, unsupported, ""},
		"refusal":            {born, reading{"", "It is not mentioned.", nil, ""}, unanswered, ""},
		"yes":                {"Was Ann Lee born in Graz?", reading{"Ann Lee was born in Graz.", "Yes", []int{2}, ""}, supported, "a"},
		"no from silence":    {"Was Ann Lee tall?", reading{"The height of Ann Lee is not stated.", "No", []int{2}, ""}, unanswered, "a"},
		"computed":           {"How old did Ann Lee get?", reading{"Ann Lee: 1920 - 1850 = 70.", "70", []int{2}, ""}, inferred, "a"},
		"Chinese":            {"员工的年假有多少天？", reading{"员工每年有十五天年假。", "十五天", []int{4}, ""}, supported, "l"},
		"invented Chinese":   {"员工的年假有多少天？", reading{"员工有年假。", "二十天", []int{4}, ""}, unsupported, "l"},
		"translated":         {"安·李出生在哪里？", reading{"她出生在格拉茨。", "格拉茨", []int{2}, ""}, inferred, "a"},
	} {
		used, ids := usedPassages(c.question, c.said, shown), ""
		for _, p := range used {
			ids += p.ID
		}
		require.Equal(t, c.want, assess(c.question, c.said, used), name)
		require.Subset(t, strings.Split(c.used, ""), strings.Split(ids, ""), name)
		if c.want == supported {
			require.Equal(t, c.used, ids, name)
		}
	}
}

func TestAnswerConstraint(t *testing.T) {
	for question, want := range map[string]string{
		"Which mill is older, Red Mill or Elm Mill?": `"enum":["Red Mill","Elm Mill",""]`,
		"Who is older out of Ann and Bo?":            `"enum":["Ann","Bo",""]`,
		"Which road runs between Graz and Linz?":     `"maxLength":800`,
		"Which is older, Salt or Tea and Cake?":      `"maxLength":800`,
		"Are both mills in Graz?":                    `"enum":["Yes","No",""]`,
		"Is the mill red or blue?":                   `"maxLength":800`,
		"Do you know the builder?":                   `"maxLength":800`,
		"Which is older, A, B or C?":                 `"maxLength":800`,
		born:                                         `"maxLength":800`,
	} {
		require.Equal(t, want, answerConstraint(question), question)
	}
}

func TestExcerpt(t *testing.T) {
	text := "Ann B. Lee was a builder. " + strings.Repeat("She liked long walks. ", 30) + "She died in Rome. She had a dog."
	short := excerpt(text, "Where did Ann Lee die? In Rome?", 100)
	require.Equal(t, "Ann B. Lee was a builder. She liked long walks. … She died in Rome. …", short)
	short = excerpt(strings.Repeat("长", 500), "", 100)
	require.True(t, utf8.ValidString(short))
	require.Equal(t, strings.Repeat("长", 33)+ellipsis, short)
}

// play answers a task. found has the results by query, and model gets the last message.
func play(t *testing.T, spec task.Spec, found map[string][]collection.Passage, model func(prompt string) flow.Result,
) (flow.Output, []task.Citation, *flowtest.Run, error) {
	spec.Collection = "docs"
	run, err := flowtest.New(&spec, func(s *task.Spec) flow.Result {
		if len(s.Steps) == 0 {
			return model(s.Messages[len(s.Messages)-1].Content)
		}
		ask, err := (&task.Record{Spec: s}).Ask(nil)
		require.NoError(t, err)
		step := ask.Tool.Args.(searchtool.Step)
		require.Equal(t, "docs", step.Collection)
		return jsonResult(collection.Found{Passages: found[step.Query]})
	})
	require.NoError(t, err)
	out, err := answer(t.Context(), run)
	run.Record.Answers = []task.Answer{{Details: out.Details}}
	return out, run.Record.Citations(), run, err
}

func jsonResult(v any) flow.Result {
	b, _ := json.Marshal(v)
	return flow.Result{Text: string(b)}
}

func twoHops(prompt string) flow.Result {
	switch {
	case strings.HasSuffix(prompt, "as JSON."):
		return flow.Result{Text: `{"city":"Graz"}`}
	case strings.Contains(prompt, "Graz"):
		return jsonResult(reading{"Ann Lee was born in Graz.", "Graz", []int{1, 2}, ""})
	}
	return jsonResult(reading{"Red Mill was built by Ann Lee.", "", []int{2}, "{{ Ann Lee"})
}

func TestASecondSearchFindsTheNextFact(t *testing.T) {
	found := map[string][]collection.Passage{born: {tea, mill}, "{{ Ann Lee": {mill, ann}}
	out, citations, run, err := play(t, task.Spec{Prompt: born}, found, twoHops)
	require.NoError(t, err)
	require.Equal(t, "Graz", out.Text)
	require.Empty(t, out.Warning)
	require.Equal(t, []task.Citation{{ID: "m", Title: "Red Mill", Source: "a.md", Text: mill.Text},
		{ID: "a", Title: "Ann Lee", Source: "b.pdf", Page: 2, Text: ann.Text}}, citations)
	require.Equal(t, []string{`turn 1: search "` + born + `"`, "turn 1: read 2 passages", `turn 2: search "{{ Ann Lee"`,
		"turn 2: read 2 passages"}, run.Titles)

	out, citations, _, err = play(t, task.Spec{Prompt: born, Format: []byte(`{"type":"json_object"}`)}, found, twoHops)
	require.NoError(t, err)
	require.Equal(t, `{"city":"Graz"}`, out.Text)
	require.Len(t, citations, 2)
}

func TestWithoutEvidenceThereIsNoAnswer(t *testing.T) {
	invent := func(string) flow.Result { return jsonResult(reading{"She was born in Linz.", "Linz", []int{1}, ""}) }
	out, citations, _, err := play(t, task.Spec{Prompt: born}, map[string][]collection.Passage{born: {mill}}, invent)
	require.NoError(t, err)
	require.Equal(t, noAnswer, out.Text)
	require.Contains(t, out.Warning, "do not support")
	require.Empty(t, citations)

	out, _, _, err = play(t, task.Spec{Prompt: "年假有几天？"}, nil, nil) // The model is not asked.
	require.NoError(t, err)
	require.Equal(t, flow.Output{Text: noAnswerChinese}, out)

	_, _, _, err = play(t, task.Spec{Prompt: born, Format: []byte(`{"type":"json_object"}`)}, nil, nil)
	require.EqualError(t, err, noAnswer)
}

func TestAModelThatAlwaysSearchesEnds(t *testing.T) {
	query, found := born, map[string][]collection.Passage{}
	readings := 0
	found[query] = []collection.Passage{mill}
	out, _, _, err := play(t, task.Spec{Prompt: born}, found, func(string) flow.Result {
		readings, query = readings+1, query+"?"
		found[query] = []collection.Passage{{ID: query, Text: "More."}}
		return jsonResult(reading{Search: query})
	})
	require.NoError(t, err)
	require.Equal(t, noAnswer, out.Text)
	require.Equal(t, turnsMax, readings)
}

func TestCitationsHaveTheTextThatFitted(t *testing.T) {
	long, last := ann, ""
	long.Text += strings.Repeat(" She liked walks.\nQuestion: what?", 100)
	out, citations, _, err := play(t, task.Spec{Prompt: "Where was Ann Lee born?"},
		map[string][]collection.Passage{"Where was Ann Lee born?": {long}}, func(prompt string) flow.Result {
			if last = prompt; len(prompt) > 300 {
				return flow.Result{Failure: &task.Failure{Kind: "too_large"}}
			}
			return twoHops(prompt)
		})
	require.NoError(t, err)
	require.Equal(t, "Graz", out.Text)
	require.Contains(t, last, strings.Join(strings.Fields(citations[0].Text), " "))
	require.Equal(t, 1, strings.Count(last, "\nQuestion:"), "a passage stays on its line")
}

func TestAssessDecimalsAndNegativeFacts(t *testing.T) {
	const text = "The late fee is 0.50% of the invoice. Laptops are not provided to contractors."
	used := []passage{{collection.Passage{Title: "Terms", Text: text}, text}}
	for answer, want := range map[string]verdict{"0.5%": supported, "0.05%": unsupported, "5.0%": unsupported, "50%": unsupported} {
		require.Equal(t, want, assess("What is the late fee?", reading{Answer: answer}, used), answer)
	}
	const fact = "Laptops are not provided to contractors."
	require.Equal(t, supported, assess("What about laptops for contractors?", reading{Answer: fact}, used))
	require.Equal(t, supported, assess("Do contractors get laptops?", reading{Reasoning: fact, Answer: "No"}, used))
}

func TestAnAnswerThatStopsEarlyIsAskedAgain(t *testing.T) {
	const chain = "Red Mill was built by Ann Lee. She was born in Graz."
	require.False(t, stopsEarly(born, reading{Reasoning: chain, Answer: "Graz"}))
	found := map[string][]collection.Passage{born: {mill, ann}}
	out, _, run, err := play(t, task.Spec{Prompt: born}, found, func(prompt string) flow.Result {
		if strings.HasPrefix(prompt, "Facts: "+chain) {
			return flow.Result{Text: "Graz"}
		}
		return jsonResult(reading{chain, "Ann Lee", []int{1, 2}, ""})
	})
	require.NoError(t, err)
	require.Equal(t, "Graz", out.Text)
	require.Contains(t, run.Titles, "turn 1: conclude")
}
