package question

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of one question. A reading has about 2,500 tokens of English text at most.
const (
	turnsMax = 4 // readings

	// The first reading has short excerpts of the best passages, which is often enough.
	// It leaves out passages with a much lower score, because they distract a small model.
	firstPassages, firstBytes = 5, 400
	firstScoreMin             = 0.25 // as a share of the best score
	// Later readings add fewer and longer passages to those that the model has used so far.
	laterPassages, laterBytes = 3, 1600
	keptMax                   = 4

	excerptMin = 100 // bytes; a context that is too short even for these fails the task
)

// The answers without evidence.
const (
	noAnswer        = "I found no answer in the documents."
	noAnswerChinese = "在文档中没有找到答案。"
)

const inferredWarning = "the cited passages do not state the answer in these words: the model has computed or translated it"

func init() { flow.Register(task.FlowQuestion, answer) }

// passage is a search result with the part of it that the model reads.
type passage struct {
	collection.Passage
	excerpt string
}

// inquiry is the state of one attempt.
type inquiry struct {
	run      flow.Run
	question string
	found    map[string][]collection.Passage // by query
	read     map[string]int                  // by id: the longest limit under which a passage was read
	kept     []passage                       // that earlier readings have used
	warnings []string
}

// finding is an answer with the passages that support it. Without one, said.Answer is empty.
type finding struct {
	said     reading
	used     []passage
	rejected bool // The model proposed an answer that the passages do not support.
}

func newInquiry(r flow.Run, question string) *inquiry {
	return &inquiry{run: r, question: question, found: map[string][]collection.Passage{}, read: map[string]int{}}
}

func answer(ctx context.Context, r flow.Run) (flow.Output, error) {
	q := newInquiry(r, r.Task().Spec.Prompt)
	found, err := q.compareDates(ctx)
	if err == nil && found.said.Answer == "" {
		found, err = q.resolve(ctx)
	}
	switch {
	case err != nil:
		return flow.Output{}, err
	case found.said.Answer == "":
		return q.giveUp(found.rejected)
	}
	return q.finish(ctx, found.said, found.used)
}

// resolve searches and reads until the passages support an answer.
func (q *inquiry) resolve(ctx context.Context) (finding, error) {
	queries, rejected := []string{q.question}, false
	for turn := 1; turn <= turnsMax; turn++ {
		passages, err := q.gather(ctx, turn, queries)
		if err != nil {
			return finding{}, err
		}
		if len(passages) == 0 {
			break
		}
		said, err := q.ask(ctx, turn, passages)
		if err != nil {
			return finding{}, err
		}
		if stopsEarly(q.question, said) {
			if said.Answer, err = q.conclude(ctx, turn, said); err != nil {
				return finding{}, err
			}
		}
		used := usedPassages(q.question, said, passages)
		switch verdict := assess(q.question, said, used); verdict {
		case supported:
			return finding{said: said, used: used}, nil
		case inferred:
			q.warn(inferredWarning)
			return finding{said: said, used: used}, nil
		case unsupported:
			rejected = true
		case unanswered:
		}
		q.kept = used[:min(len(used), keptMax)]
		// A small model often names no query. Its reasoning then says what it has found so far.
		queries = []string{cmp.Or(strings.TrimSpace(said.Search), lastSentence(said.Reasoning)), q.question}
	}
	return finding{rejected: rejected}, nil
}

// gather returns the passages for a reading, or none if the queries find nothing new. It uses the
// first query that finds something new. A passage that was shortened counts as new once more.
func (q *inquiry) gather(ctx context.Context, turn int, queries []string) ([]passage, error) {
	count, limit := laterPassages, laterBytes
	if turn == 1 {
		count, limit = firstPassages, firstBytes
	}
	for _, query := range queries {
		found, err := q.search(ctx, turn, query)
		if err != nil {
			return nil, err
		}
		var added []passage
		for _, p := range found {
			if turn == 1 && found[0].Score > 0 && p.Score < firstScoreMin*found[0].Score {
				break
			}
			if len(added) < count && q.read[p.ID] < min(limit, len(p.Text)) {
				q.read[p.ID] = limit
				added = append(added, passage{p, excerpt(p.Text, q.question+" "+query, limit)})
			}
		}
		if len(added) > 0 {
			kept := slices.DeleteFunc(q.kept, func(k passage) bool {
				return slices.ContainsFunc(added, func(p passage) bool { return p.ID == k.ID })
			})
			return append(kept, added...), nil
		}
	}
	return nil, nil
}

// search runs a query unless it has run before.
func (q *inquiry) search(ctx context.Context, turn int, query string) ([]collection.Passage, error) {
	if found, ok := q.found[query]; ok || query == "" {
		return found, nil
	}
	step := &searchtool.Step{Collection: q.run.Task().Spec.Collection, Query: task.Literal(query)}
	title := fmt.Sprintf("turn %d: search %.80q", turn, query)
	results, err := q.run.Do(ctx, flow.StageOf(title, &task.Spec{Steps: task.Steps{{Tool: step}}}))
	if err != nil {
		return nil, err
	}
	if err := results[0].Err(); err != nil {
		return nil, err
	}
	var found collection.Found
	if err := json.Unmarshal([]byte(results[0].Text), &found); err != nil {
		return nil, fmt.Errorf("the output of the search is not valid: %w", err)
	}
	q.found[query] = found.Passages
	q.warn(found.Note)
	return found.Passages, nil
}

// ask lets the model read the passages.
func (q *inquiry) ask(ctx context.Context, turn int, passages []passage) (said reading, err error) {
	title := fmt.Sprintf("turn %d: read %d passages", turn, len(passages))
	result, err := q.prompt(ctx, title, passages, func() *task.Spec { return readingTask(q.run, q.question, passages) })
	if err == nil {
		err = json.Unmarshal([]byte(result.Text), &said)
	}
	return said, err
}

// conclude asks for the answer again, without the passages. If that fails, the answer stays.
func (q *inquiry) conclude(ctx context.Context, turn int, said reading) (string, error) {
	results, err := q.run.Do(ctx, flow.StageOf(fmt.Sprintf("turn %d: conclude", turn), conclusionTask(q.run, q.question, said)))
	if err != nil || results[0].Failure != nil || results[0].Incomplete != "" {
		return said.Answer, err
	}
	return strings.TrimSpace(results[0].Text), nil
}

// prompt runs a subtask that shows the passages. While they do not fit into the context, it halves
// their excerpts in place.
func (q *inquiry) prompt(ctx context.Context, title string, passages []passage, spec func() *task.Spec) (flow.Result, error) {
	for {
		results, err := q.run.Do(ctx, flow.StageOf(title, spec()))
		if err != nil {
			return flow.Result{}, err
		}
		result, limit := results[0], 0
		for _, p := range passages {
			limit = max(limit, len(p.excerpt)/2)
		}
		if !result.Overflowed() || limit < excerptMin {
			q.warn(result.Warning)
			return result, result.Err()
		}
		for i := range passages {
			passages[i].excerpt = excerpt(passages[i].Text, q.question, limit)
		}
	}
}

// finish returns a supported answer, in the format of the task.
func (q *inquiry) finish(ctx context.Context, said reading, used []passage) (out flow.Output, err error) {
	var evidence task.Evidence
	for _, p := range used {
		evidence.Citations = append(evidence.Citations,
			task.Citation{ID: p.ID, Title: p.Title, Source: p.Source, Page: p.Page, Text: p.excerpt})
	}
	if out.Text = strings.TrimSpace(said.Answer); q.wantsJSON() {
		result, err := q.prompt(ctx, "format the answer", used, func() *task.Spec { return formatTask(q.run, q.question, said, used) })
		if err != nil {
			return out, err
		}
		out.Text = result.Text
	}
	out.Warning = strings.Join(q.warnings, "; ")
	out.Details, err = json.Marshal(evidence)
	return out, err
}

// giveUp says that there is no answer. A task with a JSON format fails, because any value in that
// format would look like an answer.
func (q *inquiry) giveUp(rejected bool) (flow.Output, error) {
	text := noAnswer
	if isChinese(q.question) {
		text = noAnswerChinese
	}
	if q.wantsJSON() {
		return flow.Output{}, &task.FlowFailure{Failure: task.Failure{Kind: fault.NotFound.String(), Message: text}}
	}
	if rejected {
		q.warn("the model proposed an answer that the passages do not support; the subtasks have it")
	}
	return flow.Output{Text: text, Warning: strings.Join(q.warnings, "; ")}, nil
}

func (q *inquiry) wantsJSON() bool { return task.IsJSONFormat(q.run.Task().FormatOr()) }

func (q *inquiry) warn(warning string) {
	if warning != "" && !slices.Contains(q.warnings, warning) {
		q.warnings = append(q.warnings, warning)
	}
}
