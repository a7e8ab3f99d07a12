package main

import (
	"encoding/json"
	"os"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// questionFlag is one use of --ask, --columns or --schema.
type questionFlag struct{ name, value string }

// orderedFlag collects the uses of several flags in the order of the command line.
type orderedFlag struct {
	name string
	all  *[]questionFlag
}

func (o orderedFlag) String() string { return "" }
func (o orderedFlag) Type() string   { return "stringArray" }

func (o orderedFlag) Set(value string) error {
	if value != "" || o.name == "ask" { // An empty --columns or --schema is none.
		*o.all = append(*o.all, questionFlag{o.name, value})
	}
	return nil
}

func isAsk(f questionFlag) bool { return f.name == "ask" }

// questionsOf returns the questions of a command line. --columns and --schema belong to the --ask
// before them, or to the one after them if the command line begins with one of them.
func questionsOf(flags []questionFlag) (questions []batch.Question, err error) {
	var groups [][]questionFlag // Each begins with its --ask.
	var waiting []questionFlag
	for _, f := range flags {
		switch {
		case isAsk(f):
			groups, waiting = append(groups, append([]questionFlag{f}, waiting...)), nil
		case isAsk(flags[0]):
			groups[len(groups)-1] = append(groups[len(groups)-1], f)
		default:
			waiting = append(waiting, f)
		}
	}
	if len(groups) == 1 {
		groups[0], waiting = append(groups[0], waiting...), nil
	}
	if len(waiting) > 0 || len(groups) > 1 && slices.ContainsFunc(groups, repeatsForm) {
		return nil, cli.Usage("--columns and --schema need one question each: use --ask 'Classify: {Text}' --columns 'topic: a|b'")
	}
	for _, group := range groups {
		q, err := questionOf(group[0].value, group[1:])
		if err != nil {
			return nil, err
		}
		questions = append(questions, q)
	}
	return questions, nil
}

func repeatsForm(group []questionFlag) bool { return len(group) > 2 }

// questionOf returns the question of an --ask with its --columns or --schema. The last one counts.
func questionOf(ask string, forms []questionFlag) (batch.Question, error) {
	if len(forms) == 0 {
		return parseAsk(ask)
	}
	form := forms[len(forms)-1]
	if slices.ContainsFunc(forms, func(f questionFlag) bool { return f.name != form.name }) {
		return batch.Question{}, cli.Usage("--columns and --schema exclude each other: use one of them")
	}
	if form.name == "columns" {
		return batch.Question{Question: ask, Columns: form.value}, nil
	}
	schema, err := os.ReadFile(form.value)
	if err != nil {
		return batch.Question{}, cli.Usage("--schema: %v", err)
	}
	if !json.Valid(schema) {
		return batch.Question{}, cli.Usage("--schema is not a JSON schema of an object with properties: %s is not valid JSON", form.value)
	}
	return batch.Question{Question: ask, Schema: schema}, nil
}

// parseAsk reads COLUMN=QUESTION.
func parseAsk(text string) (batch.Question, error) {
	column, question, ok := strings.Cut(text, "=")
	if column = strings.TrimSpace(column); !ok || column == "" || strings.TrimSpace(question) == "" {
		return batch.Question{}, fault.New(fault.Invalid, "table.ask", "--ask", "is %.100q", text).
			WithRemedy("name the new column and the question: --ask 'country=Country of {City}'")
	}
	return batch.Question{Question: question, Column: column}, nil
}

// filledBy returns the columns of a question; none if Table.Parse will refuse the question.
func filledBy(q batch.Question) (names []string) {
	if q.Column != "" {
		return []string{q.Column}
	}
	added, _, _ := columns.ParseColumns(q.Columns)
	if len(q.Schema) > 0 {
		added, _ = columns.ReadSchema(q.Schema)
	}
	for _, a := range added {
		names = append(names, a.Name)
	}
	return names
}

// addQuestions adds the questions of flags to a recipe. A question for the same columns as one of
// the recipe replaces its text and types, and keeps its other fields. The result says for each
// question of the table whether it is from a flag.
func addQuestions(t *batch.Table, questions []batch.Question) (fromFlag []bool, err error) {
	fromFlag = make([]bool, len(t.Questions))
	filled := map[string]bool{}
	for _, q := range questions {
		names := filledBy(q)
		for _, name := range names {
			if filled[name] {
				return nil, cli.Usage("--ask fills the column %q twice: use another name", name)
			}
			filled[name] = true
		}
		at := slices.IndexFunc(t.Questions, func(old batch.Question) bool { return slices.Equal(filledBy(old), names) })
		if at < 0 {
			t.Questions, fromFlag = append(t.Questions, q), append(fromFlag, true)
			continue
		}
		old := &t.Questions[at]
		if old.Question, fromFlag[at] = q.Question, true; q.Column == "" {
			old.Column, old.Format, old.Columns, old.Schema = "", nil, q.Columns, q.Schema
		}
	}
	return fromFlag, nil
}
