package question

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
)

// Small models find two dates, and then often name the wrong one as the earlier. So the model only
// splits such a question and finds each date, and code compares the years.
var (
	betweenTwo   = regexp.MustCompile(`(?i)^(which|who)\b.* (or|and) |(和|与|还是).*(哪|谁)|(哪|谁).*还是`)
	earlierWords = regexp.MustCompile(`(?i)\b(first|earlier|earliest|older|oldest)\b|[更较最](早|年长|古老)|先(出生|去世|成立|发行|上映|建成)`)
	laterWords   = regexp.MustCompile(`(?i)\b(last|later|latest|younger|youngest|newer|newest|recently)\b|[更较最](晚|年轻)`)
	yearPattern  = regexp.MustCompile(`\b\d{3,4}\b`)
	beforeOurEra = regexp.MustCompile(`\bB\.?C|公元前`)
)

// split is a comparison as two choices, each with a question for its date.
type split struct {
	A         string `json:"a"`
	QuestionA string `json:"question_a"`
	B         string `json:"b"`
	QuestionB string `json:"question_b"`
}

// splitFormat takes the constraints of the two choices.
const splitFormat = `{"type":"json_schema","json_schema":{"name":"split","strict":true,"schema":{"type":"object","properties":{` +
	`"a":{"type":"string",%s},"question_a":{"type":"string","maxLength":300},` +
	`"b":{"type":"string",%s},"question_b":{"type":"string","maxLength":300}},` +
	`"required":["a","question_a","b","question_b"],"additionalProperties":false}}}`

var splitExamples = []task.Message{
	{Role: "system", Content: "The question compares two things. Name each one, and ask for its date, in the language of the question. " +
		"If the question does not compare dates, leave all fields empty."},
	{Role: "user", Content: "Which bridge opened later, Elm Bridge or Tarn Bridge?"},
	{Role: "assistant", Content: `{"a":"Elm Bridge","question_a":"When did Elm Bridge open?",` +
		`"b":"Tarn Bridge","question_b":"When did Tarn Bridge open?"}`},
	{Role: "user", Content: "Which novel has the younger author, Grey Harbour or Quiet Waters?"},
	{Role: "assistant", Content: `{"a":"Grey Harbour","question_a":"When was the author of Grey Harbour born?",` +
		`"b":"Quiet Waters","question_b":"When was the author of Quiet Waters born?"}`},
}

// mayCompareDates tells whether it is worth asking the model to split a question.
func mayCompareDates(question string) bool {
	return betweenTwo.MatchString(question) && (earlierWords.MatchString(question) || laterWords.MatchString(question))
}

// wantsEarlier tells whether the question asks for the choice with the earlier date. ok is false if
// the split does not fit the question, or if the question has no clear direction.
func (s *split) wantsEarlier(question string) (earlier, ok bool) {
	rest := strings.ToLower(question) // Words in the names of the choices do not count.
	for _, side := range [][2]string{{s.A, s.QuestionA}, {s.B, s.QuestionB}} {
		before, after, found := strings.Cut(rest, strings.ToLower(side[0]))
		if !found || side[0] == "" || !strings.Contains(strings.ToLower(side[1]), strings.ToLower(side[0])) {
			return false, false
		}
		rest = before + " " + after
	}
	earlier = earlierWords.MatchString(rest)
	return earlier, earlier != laterWords.MatchString(rest)
}

// yearOf returns the year of an answer that has exactly one, or 0.
func yearOf(answer string) int {
	years := slices.Compact(yearPattern.FindAllString(answer, -1))
	if len(years) != 1 || beforeOurEra.MatchString(answer) {
		return 0
	}
	year, _ := strconv.Atoi(years[0]) // It has only digits.
	return year
}

// compareDates answers a question about which of two things is earlier or later. The finding has no
// answer if the question is of another kind, or if the years do not decide it.
func (q *inquiry) compareDates(ctx context.Context) (finding, error) {
	if !mayCompareDates(q.question) {
		return finding{}, nil
	}
	spec := flow.Question(q.run)
	spec.Messages = append(slices.Clone(splitExamples), task.Message{Role: "user", Content: q.question})
	a, b := `"maxLength":200`, `"maxLength":200`
	if choices := choicesOf(q.question); choices != nil {
		a, b = enumOf(choices[0]), enumOf(choices[1])
	}
	spec.Format, spec.Stop, spec.MaxTokens = fmt.Appendf(nil, splitFormat, a, b), nil, 0
	results, err := q.run.Do(ctx, flow.StageOf("split the comparison", spec))
	if err != nil {
		return finding{}, err
	}
	var s split
	_ = json.Unmarshal([]byte(results[0].Text), &s) // A failed subtask leaves the split empty.
	earlier, ok := s.wantsEarlier(q.question)
	if !ok {
		return finding{}, nil
	}
	var both finding
	var years [2]int
	for i, question := range []string{s.QuestionA, s.QuestionB} {
		part := newInquiry(q.run, question)
		found, err := part.resolve(ctx)
		if years[i] = yearOf(found.said.Answer); err != nil || years[i] == 0 || slices.Contains(part.warnings, inferredWarning) {
			q.warn(fmt.Sprintf("no year was found for %q, so the comparison is not checked", question))
			return finding{}, err
		}
		for _, warning := range part.warnings {
			q.warn(warning)
		}
		both.said.Reasoning += fmt.Sprintf("%s %s. ", question, found.said.Answer)
		for _, p := range found.used {
			if !slices.ContainsFunc(both.used, func(have passage) bool { return have.ID == p.ID && have.excerpt == p.excerpt }) {
				both.used = append(both.used, p)
			}
		}
	}
	switch {
	case years[0] == years[1]:
	case years[0] < years[1] == earlier:
		both.said.Answer = s.A
	default:
		both.said.Answer = s.B
	}
	return both, nil
}
