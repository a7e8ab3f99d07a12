package columns

import (
	"fmt"
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Graph says where the values of each question come from.
type Graph struct {
	Order  []int     // of the questions: each comes after those whose answers it needs
	Inputs [][]Input // of each question: for the names in its text, its condition and its checks
}

// Input is a cell of the table, or a column of the answer to another question.
type Input struct {
	Ask    int // -1: the table
	Column int // position in the table, or in Ask.Columns
}

// Dependent reports whether a question needs the answer to another one.
func (g *Graph) Dependent(ask int) bool {
	return slices.ContainsFunc(g.Inputs[ask], func(in Input) bool { return in.Ask >= 0 })
}

// AnyDependent reports whether any question needs the answer to another one.
func (g *Graph) AnyDependent() bool { return slices.ContainsFunc(g.Order, g.Dependent) }

// parsedAsk is the text, the condition and the checks of an Ask.
type parsedAsk struct {
	template
	condition parse.Condition
	checks    parsedChecks
}

func (p *parsedAsk) inputs() []string {
	return slices.Concat(p.Names, p.condition.Names, p.checks.names)
}

// Parse reads the texts and conditions of the questions. The methods in this file need it.
func (q *Questions) Parse() error {
	templates, err := q.templates()
	if err != nil {
		return err
	}
	q.parsed = make([]parsedAsk, len(q.Asks))
	for i, t := range templates {
		for n := range t.places {
			t.places[n] = n
		}
		q.parsed[i].template = t
		if q.parsed[i].condition, err = parse.ReadCondition(q.Asks[i].When, fieldWhen); err != nil {
			return q.Named(i, err)
		}
		if q.parsed[i].checks, err = q.Asks[i].parseChecks(); err != nil {
			return q.Named(i, err)
		}
	}
	return nil
}

// added indexes the columns that the questions fill.
func (q *Questions) added() (names []string, inputs []Input) {
	for i, a := range q.Asks {
		for n, c := range a.Columns {
			names, inputs = append(names, c.Name), append(inputs, Input{i, n})
		}
	}
	return names, inputs
}

// Wanted returns the names that only the table can have, because no other question fills them.
func (q *Questions) Wanted() (wanted []string) {
	names, inputs := q.added()
	var added tablefile.Index
	added.Extend(names)
	seen := map[string]bool{}
	for i := range q.parsed {
		for _, name := range q.parsed[i].inputs() {
			if at := added.Find(name); (at < 0 || inputs[at].Ask == i) && !seen[name] {
				wanted, seen[name] = append(wanted, name), true
			}
		}
	}
	return wanted
}

// InTable reports whether the table has each column that a question names.
func (q *Questions) InTable(table *tablefile.Index) bool {
	return !slices.ContainsFunc(q.parsed, func(p parsedAsk) bool {
		return slices.ContainsFunc(p.inputs(), func(name string) bool { return table.Find(name) < 0 })
	})
}

// Bind finds the columns that the questions name. A column of the table has precedence over one
// that a question fills. hint is tablefile.Source.Hint.
func (q *Questions) Bind(columns []string, hint string) (*Graph, error) {
	names, inputs := q.added()
	var table, added tablefile.Index
	table.Extend(columns)
	added.Extend(names)
	g := &Graph{Inputs: make([][]Input, len(q.Asks))}
	for i := range q.parsed {
		for n, name := range q.parsed[i].inputs() {
			if at := table.Find(name); at >= 0 {
				g.Inputs[i] = append(g.Inputs[i], Input{-1, at})
			} else if at := added.Find(name); at >= 0 && inputs[at].Ask != i {
				g.Inputs[i] = append(g.Inputs[i], inputs[at])
			} else {
				return nil, q.unknownInput(i, n, name, columns, hint)
			}
		}
	}
	return g, q.sort(g)
}

func (q *Questions) unknownInput(ask, input int, name string, columns []string, hint string) error {
	known := slices.Clone(columns)
	names, inputs := q.added()
	for i, in := range inputs {
		if in.Ask != ask && !slices.Contains(columns, names[i]) {
			known = append(known, names[i])
		}
	}
	err := unknown(name, known, hint)
	if p := &q.parsed[ask]; input >= len(p.Names)+len(p.condition.Names) {
		err.Key = fieldChecks
	} else if input >= len(p.Names) {
		err.Key = fieldWhen
	}
	return q.Named(ask, err)
}

// sort fills in g.Order. Independent questions keep their order.
func (q *Questions) sort(g *Graph) error {
	var visit func(ask int, path []int) error
	visit = func(ask int, path []int) error {
		if slices.Contains(g.Order, ask) {
			return nil
		}
		if at := slices.Index(path, ask); at >= 0 {
			var names []string
			for _, i := range append(path[at:], ask) {
				names = append(names, shownName(q.Asks[i].Columns[0].Name))
			}
			return q.Named(ask, fault.New(fault.Invalid, "table.ask", fieldQuestion, "needs its own answer: %s",
				strings.Join(names, " -> ")).WithRemedy("remove one of these names from its question"))
		}
		for _, in := range g.Inputs[ask] {
			if in.Ask < 0 {
				continue
			}
			if err := visit(in.Ask, append(path, ask)); err != nil {
				return err
			}
		}
		g.Order = append(g.Order, ask)
		return nil
	}
	for ask := range q.Asks {
		if err := visit(ask, nil); err != nil {
			return err
		}
	}
	return nil
}

// Value is an input of a question. Failed is the name of its column if that has no answer.
type Value struct{ Text, Failed string }

// ValueOf returns the value that an answer gives to other questions.
func (q *Questions) ValueOf(in Input, a Answer) Value {
	ask := &q.Asks[in.Ask]
	if !a.Answered && a.Failure == "" {
		return Value{}
	}
	values, err := ask.values(a.Text)
	if !a.Answered || err != nil {
		return Value{Failed: ask.Columns[in.Column].Name}
	}
	return Value{Text: values[in.Column]}
}

// Prompt returns the question about a row, from a value for each of Graph.Inputs. If there is
// nothing to ask, the prompt is empty and instead is the outcome. used counts the bytes of the
// questions about the row.
func (q *Questions) Prompt(ask int, values []Value, used *int) (prompt string, instead Answer) {
	p := &q.parsed[ask]
	texts := make([]string, len(values))
	for i, v := range values {
		texts[i] = v.Text
	}
	failed := func(v Value) bool { return v.Failed != "" }
	tested, checked := len(p.Names), len(p.Names)+len(p.condition.Names)
	if !slices.ContainsFunc(values[tested:checked], failed) && !p.condition.Holds(texts[tested:checked]) {
		return "", Answer{Skipped: true}
	}
	if at := slices.IndexFunc(values, failed); at >= 0 {
		return "", Answer{Failure: fmt.Sprintf("not asked, because the column %.100q has no answer", values[at].Failed)}
	}
	prompt = p.fill(texts, rowQuestionsMax-*used)
	if prompt == questionTooLong || prompt == rowTooLong {
		return "", Answer{Failure: fault.Sentence(q.Validate(q.Spec(ask, prompt)))}
	}
	prompt = p.checks.withCells(prompt, texts[checked:])
	*used += len(prompt)
	return prompt, Answer{Skipped: prompt == ""}
}
