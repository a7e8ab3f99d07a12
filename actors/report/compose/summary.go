package compose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	offeredMax    = 14   // statements that the model sees
	offeredBytes  = 2000 // of these statements
	chosenMax     = 4    // statements that the model chooses
	summaryLength = 5    // The code fills the summary up to so many statements.
	summaryTokens = 420
)

// offered returns the statements that the model can choose from, the most important ones first.
func (w *writer) offered() (all []statement) {
	slices.SortStableFunc(w.statements, func(a, b statement) int { return cmp.Compare(a.priority, b.priority) })
	size := 0
	for _, s := range w.statements {
		if size += len(s.text.String()); size > offeredBytes || len(all) == offeredMax {
			break
		}
		all = append(all, s)
	}
	return all
}

// summaryQuestion asks the model to choose and word statements. It is nil if there is no choice.
func (w *writer) summaryQuestion(r request) *question {
	offered := w.offered()
	if len(offered) < 2 {
		return nil
	}
	var lines strings.Builder
	numbers := make([]int, len(offered))
	for i, s := range offered {
		numbers[i] = i + 1
		fmt.Fprintf(&lines, "%d. %s\n", i+1, s.text)
	}
	prompt := fmt.Sprintf(`You write the summary of a report for this request: %q

These findings were computed from the data:
%s
Choose the %d findings that matter most for the request. Write each as one plain sentence in %s. `+
		`Copy its numbers, names and periods exactly and in the same order. Add no reasons, opinions or other numbers. `+
		`Answer with JSON like {"summary":[{"finding":1,"sentence":"..."}]}.`,
		clip(string(r), promptMax), lines.String(), min(chosenMax, len(offered)), w.inEnglish())
	item := object("finding", map[string]any{"type": "integer", "enum": numbers}, "sentence", shortText(200))
	return &question{prompt, object("summary", array(item, 1, chosenMax)), summaryTokens}
}

// verdict says what became of the sentences of the model.
type verdict struct{ accepted, replaced, removed int }

// writeSummary writes the essential statements, those that the model chose, and other important
// ones. A statement has the words of the model only if they pass the check.
func (w *writer) writeSummary(answer string) (v verdict) {
	var written struct {
		Summary []struct {
			Finding  int
			Sentence string
		}
	}
	if !decode(answer, &written) {
		written.Summary = nil
	}
	offered, wordings := w.offered(), map[int]text{} // by position in w.statements
	for _, item := range written.Summary[:min(len(written.Summary), chosenMax)] {
		at, wording := -1, text(nil)
		for i := 0; i < len(offered) && at < 0; i++ {
			if t, ok := reword(offered[i].text, w.language, item.Sentence); ok {
				at, wording = i, t
			}
		}
		switch {
		case at >= 0:
			v.accepted++
		case item.Finding >= 1 && item.Finding <= len(offered):
			at = item.Finding - 1
			v.replaced++
		default:
			v.removed++
		}
		if at >= 0 && wordings[at] == nil {
			wordings[at] = wording
		}
	}
	for _, warning := range w.warnings {
		w.doc.Summary = appendNew(w.doc.Summary, warning)
	}
	free, said := summaryLength, ""
	for i, s := range w.statements {
		_, chosen := wordings[i]
		free -= points(chosen || s.priority == essential, 1)
	}
	for i, s := range w.statements {
		wording, chosen := wordings[i]
		if !chosen && s.priority != essential {
			if free--; free < 0 {
				continue
			}
		}
		if wording == nil {
			wording = s.text
		}
		if s.caveat.String() != said { // A caveat is not repeated in the next paragraph.
			wording, said = w.sentences(wording, s.caveat), s.caveat.String()
		}
		w.doc.Summary = appendNew(w.doc.Summary, wording)
	}
	w.usesModel = w.usesModel || v.accepted > 0
	return v
}

// noteVerdict tells the reader what happened to the text of the model, and returns a warning for
// the task if none of it is used.
func (w *writer) noteVerdict(v verdict, failure string) (warning string) {
	switch {
	case failure != "":
		w.note(w.say("The model gave no usable answer. The summary consists of computed sentences.", "模型未给出可用的回答，摘要由程序根据计算结果生成。"))
		return "the model gave no usable answer, so the report has only computed sentences: " + failure
	case v.accepted == 0:
		w.note(w.say("The facts did not confirm the text of the model, so it was removed. The summary consists of computed sentences.",
			"模型撰写的文字未通过事实核对，已删除。摘要由程序根据计算结果生成。"))
		return "the text of the model could not be confirmed by the facts, so the report has only computed sentences"
	case v.replaced > 0:
		w.note(w.say("Text of the model that the facts did not confirm was replaced by computed sentences.",
			"模型撰写的部分文字未通过事实核对，已替换为程序生成的句子。"))
	}
	if v.removed > 0 {
		w.note(w.say("Text of the model that belongs to no fact was removed.", "模型撰写的部分文字没有事实依据，已删除。"))
	}
	return ""
}
