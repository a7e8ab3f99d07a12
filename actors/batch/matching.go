package batch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/actors/batch/similar"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Matching reports what a merge or a match has done.
type Matching struct {
	Kind       string   `json:"kind" enum:"merge_similar,match"`
	Columns    []string `json:"columns" doc:"Columns that were compared."`
	Values     int      `json:"values" doc:"Different values in these columns."`
	Groups     int      `json:"groups" doc:"Of a merge: groups that the values form."`
	Matched    int      `json:"matched" doc:"Of a match: values with a counterpart."`
	Questions  int      `json:"questions" doc:"Pairs that the model was asked about, also in earlier jobs."`
	Unanswered int      `json:"unanswered" doc:"Of questions. Such a pair counts as different."`
	Notes      []string `json:"notes,omitempty" required:"false" doc:"They are also in table_notes."`
}

// The kinds of a Matching.
const (
	KindMerge = "merge_similar"
	KindMatch = "match"
)

// The question about a pair. docs/matching.md has measurements of its wording.
const (
	pairQuestion = "Do these two values name the same thing? Typos, abbreviations and word order do not count.\nA: %s\nB: %s"
	pairColumns  = "same: yes|no"
)

// matchedBytesMax bounds the cells of the second table that a match keeps in memory.
const matchedBytesMax = 32 << 20

// matcher runs one merge or match. It implements similar.Model.
type matcher struct {
	*rounds
	ctx     context.Context // The methods of similar.Model have none.
	column  *wholeColumn
	values  similar.Values
	valueOf []int // of each item of column; -1 if it has only white space
	report  Matching
	failure string // of the first question without an answer
}

// mergeOrMatch is the procedure of merge_similar and match.
func mergeOrMatch(ctx context.Context, r *rounds, c *wholeColumn) error {
	t, m := r.header.Table, &matcher{rounds: r, ctx: ctx, column: c}
	run := m.merge
	if t.isMatch(c.ask) {
		run, m.report = m.match, Matching{Kind: KindMatch, Columns: t.Match.Columns}
	} else {
		m.report = Matching{Kind: KindMerge, Columns: []string{t.MergeSimilar[c.ask-len(t.Questions)]}}
	}
	if err := m.readValues(); err != nil {
		return err
	}
	counts, err := run()
	if err != nil {
		return err
	}
	m.report.Values, m.report.Questions, m.report.Unanswered = counts.Values, counts.Questions, counts.Unanswered
	if counts.Unanswered > 0 {
		m.note("%d pairs count as different because their questions failed, the first with: %.300s", counts.Unanswered, m.failure)
	}
	if counts.Unasked > 0 {
		m.note("the limit of questions was reached, so the least likely candidates of %d values were not asked about", counts.Unasked)
	}
	if counts.Long > 0 {
		m.note("%d values have more than %d bytes, so they were found only where the text is the same", counts.Long, similar.LengthMax)
	}
	r.matchings, r.notes = append(r.matchings, m.report), append(r.notes, m.report.Notes...)
	return nil
}

func (m *matcher) note(format string, args ...any) {
	subject := fmt.Sprintf("comparing %.100q: ", strings.Join(m.report.Columns, ", "))
	m.report.Notes = append(m.report.Notes, subject+fmt.Sprintf(format, args...))
}

func tooManyValues(key, table string) error {
	return fault.New(fault.TooLarge, "bulk.match", key, "has too many different values in %s; the limit is %d values with %d MiB",
		table, similar.ValuesMax, similar.BytesMax>>20).WithRemedy("split the table, for example by country, or compare shorter columns")
}

func (m *matcher) readValues() error {
	for i, rows := range m.column.weights {
		_, cells, err := m.column.item(i)
		if err != nil {
			return err
		}
		at, err := m.values.Add(rows, cells...)
		if err != nil || m.column.tooMany {
			return tooManyValues(m.q.Key(m.column.ask, ""), "the table")
		}
		m.valueOf = append(m.valueOf, at)
	}
	return nil
}

// predict gives each item the answer of its value. An answer has a value for each column before the
// last one, which says who decided.
func (m *matcher) predict(answer func(value int) ([]any, similar.Decider)) {
	var names []string
	for _, c := range m.q.Asks[m.column.ask].Columns {
		names = append(names, c.Name)
	}
	for item, value := range m.valueOf {
		if value >= 0 {
			values, by := answer(value)
			m.column.predict(item, orderedObject(names, append(slices.Clip(values), by)), string(by))
		}
	}
}

func (m *matcher) merge() (similar.Counts, error) {
	members, counts, err := similar.Merge(m.ctx, &m.values, m)
	if err != nil {
		return counts, err
	}
	m.predict(func(value int) ([]any, similar.Decider) {
		member := members[value]
		m.report.Groups = max(m.report.Groups, member.Group)
		return []any{member.Group, m.values.Text(member.Spelling)}, member.By
	})
	return counts, nil
}

func (m *matcher) match() (counts similar.Counts, err error) {
	var others similar.Values
	err = m.eachSecondRow(m.ctx, func(_ int, compared, _ []string) error {
		if _, err := others.Add(1, compared...); err != nil {
			return tooManyValues(keyMatchColumns, "the second table")
		}
		return nil
	})
	if err != nil {
		return counts, err
	}
	found, counts, err := similar.Match(m.ctx, &m.values, &others, m)
	if err != nil {
		return counts, err
	}
	rows, err := m.readCounterparts(&others, found)
	if err != nil {
		return counts, err
	}
	none := make([]any, len(m.q.Asks[m.column.ask].Columns)-1)
	m.predict(func(value int) ([]any, similar.Decider) {
		if f := found[value]; f.Value >= 0 {
			return rows[f.Value], f.By
		}
		return none, found[value].By
	})
	return counts, nil
}

// readCounterparts reads the second table again. For each of its values that is a counterpart, it
// returns the number, the value and the copied cells of the first row.
func (m *matcher) readCounterparts(others *similar.Values, found []similar.Counterpart) (map[int][]any, error) {
	uses := map[int]int{}
	for _, f := range found {
		if f.Value >= 0 {
			uses[f.Value]++
			m.report.Matched++
		}
	}
	rows, repeated, size := map[int][]any{}, map[int]bool{}, 0
	err := m.eachSecondRow(m.ctx, func(number int, compared, copied []string) error {
		at := others.Find(compared...)
		if rows[at] != nil {
			repeated[at] = true
		}
		if uses[at] == 0 || repeated[at] {
			return nil
		}
		if size += uses[at] * (cellBytes(compared) + cellBytes(copied)); size > matchedBytesMax {
			return fault.New(fault.TooLarge, "bulk.match", keyMatchCopy, "adds more than %d MiB of different cells, which is the limit",
				matchedBytesMax>>20).WithRemedy("copy only an id, and join the tables by it")
		}
		rows[at] = []any{number, others.Text(at)}
		for _, cell := range copied {
			rows[at] = append(rows[at], strings.Clone(cell))
		}
		return nil
	})
	if len(repeated) > 0 {
		m.note("%d counterparts are in several rows of the second table, of which the first is used", len(repeated))
	}
	return rows, err
}

func (m *matcher) columnName() string { return m.q.Asks[m.column.ask].Columns[0].Name }

// Embed implements similar.Model.
func (m *matcher) Embed(texts []string) ([][]float32, error) {
	vectors := make([][]float32, len(texts))
	err := m.embed(m.ctx, Round{Column: m.columnName()}, m.header.Job.EmbeddingModel, texts, func(i int, v []float32) { vectors[i] = v })
	if errors.Is(err, errNoEmbeddings) {
		m.note("only values with similar texts were compared, because %.300s", err.Error())
		return nil, nil
	}
	return vectors, err
}

// pairQuestions returns the question about a pair, with the model and the options of the table.
func pairQuestions(t *Table) *columns.Questions {
	var a columns.Ask
	a.Columns, a.Schema, _ = columns.ParseColumns(pairColumns) // The text is constant.
	// A small model is often unsure, so sampling adds errors. Reasoning models may refuse it.
	if t.Temperature == nil && t.ReasoningEffort == "" {
		a.Temperature = new(0.0)
	}
	return &columns.Questions{Asks: []columns.Ask{a}, Model: t.Model, System: t.System, Parameters: t.Parameters}
}

// Ask implements similar.Model.
func (m *matcher) Ask(pairs []similar.Pair) (verdicts []similar.Verdict, err error) {
	q := pairQuestions(m.header.Table)
	size := q.Spec(0, pairQuestion).Bytes() + 2*similar.LengthMax
	for some := range slices.Chunk(pairs, max(1, min(roundItems, roundBytes/size))) {
		prompts := make([]string, len(some))
		for i, p := range some {
			prompts[i] = fmt.Sprintf(pairQuestion, p.A, p.B)
		}
		done := len(verdicts)
		round := Round{Step: StepPairs, Column: m.columnName(), Before: uint64(done), After: uint64(len(pairs) - done - len(some))}
		answers, err := m.ask(m.ctx, round, q, 0, prompts)
		if err != nil {
			return nil, err
		}
		for _, a := range answers {
			verdicts = append(verdicts, m.verdictOf(q, a))
		}
	}
	return verdicts, nil
}

func (m *matcher) verdictOf(q *columns.Questions, a columns.Answer) similar.Verdict {
	switch q.ValueOf(columns.Input{}, a).Text {
	case "yes":
		return similar.Same
	case "no":
		return similar.Different
	}
	if m.failure == "" {
		m.failure = cmp.Or(a.Failure, "the answer is neither yes nor no")
	}
	return similar.Unanswered
}
