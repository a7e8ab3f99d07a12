package compose

import (
	"slices"
	"strings"

	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool/typed"
)

// topic is a part of a report: its queries, and the function that writes it from their results.
type topic struct {
	facts []*fact
	write func(w *writer)
}

// view is a measure over some rows of an analysis.
type view struct {
	*analysis
	language
	measure measure
	only    *column // If it is set, the view has only the rows in which this column has the value.
	value   string
	byModel bool // The model has asked for the view.
}

func (a *analysis) view(l language) view { return view{analysis: a, language: l, measure: a.measure} }

// isMain tells whether the view shows the measure of the report for all of its rows.
func (v view) isMain() bool { return v.only == nil && v.measure.equals(v.analysis.measure) }

// priority lowers the priority of a statement that is about something else than the main view.
func (v view) priority(p priority) priority {
	if !v.isMain() || len(v.prefix) > 0 {
		return max(p, important)
	}
	return p
}

// what names the measure and the rows in a heading.
func (v view) what() text {
	name := v.language.measure(v.measure)
	if v.only == nil {
		return name
	}
	return v.say("{0} for {1} {2}", "{1}{2}的{0}", name, v.term(v.only.Name), pieceOf(namePiece, "“"+clip(v.value, nameMax)+"”"))
}

// subject is what with an article where English needs one.
func (v view) subject() text {
	if v.measure.aggregate == sum {
		return v.what()
	}
	return v.say("the {0}", "{0}", v.what())
}

// equals says that the measure has a value. "Came to" also fits a plural like "sales".
func (v view) equals(value text) text {
	if v.measure.aggregate == sum {
		return v.say("{0} came to {1}", "{0}为{1}", v.subject(), value)
	}
	return v.say("{0} was {1}", "{0}为{1}", v.subject(), value)
}

// heading adds the name of the dataset to a heading.
func (v view) heading(t text) text {
	if len(v.prefix) == 0 {
		return t
	}
	return v.say("{0} ({1})", "{0}（{1}）", t, v.prefix)
}

// focusHeading also adds the focus.
func (v view) focusHeading(t text) text {
	if v.analysis.focus.isSet() {
		t = v.say("{0}, {1}", "{1}{0}", t, v.language.focus(v.analysis.focus))
	}
	return v.heading(t)
}

// inFocus limits a sentence to the focus.
func (v view) inFocus(sentence text) text {
	switch f := v.analysis.focus; {
	case f.isSingle():
		return v.say("{0}, {1}", "{0}，{1}", v.during(f.first), sentence)
	case f.isSet():
		return v.say("from {0}, {1}", "{0}，{1}", v.language.focus(f), sentence)
	}
	return sentence
}

// caveat says which of the periods are incomplete. It is empty if none is.
func (v view) caveat(periods ...period) (t text) {
	first, last := periodAt(v.timeline.finest, v.timeline.first), periodAt(v.timeline.finest, v.timeline.last)
	for _, p := range periods {
		if v.timeline.startsLate(p) {
			t = v.sentences(t, v.say("The data for {0} starts with {1}.", "{0}的数据始于{1}。", v.period(p), v.period(first)))
		}
		if v.timeline.endsEarly(p) {
			t = v.sentences(t, v.say("The data for {0} ends with {1}.", "{0}的数据仅截至{1}。", v.period(p), v.period(last)))
		}
	}
	return t
}

// state offers a sentence for the summary, where it needs the name of its dataset.
func (v view) state(w *writer, p priority, sentence text) text {
	w.state(v.priority(p), v.about(sentence))
	return sentence
}

func (v view) newFact(title text, query string) *fact {
	if v.byModel {
		title = v.say("{0} (chosen by the model)", "{0}（由模型选择）", title)
	}
	f := newFact(title, query)
	f.optional = !v.isMain() || v.byModel
	return f
}

// fromSQL returns the clauses FROM and WHERE.
func (v view) fromSQL(conditions ...string) string {
	conditions = slices.Concat(v.filters, conditions)
	if v.only != nil {
		conditions = append(conditions, equalsSQL(v.only, v.value)+" COLLATE NOCASE")
	}
	if conditions = slices.DeleteFunc(conditions, func(s string) bool { return s == "" }); len(conditions) == 0 {
		return "FROM " + v.from
	}
	return "FROM " + v.from + " WHERE " + strings.Join(conditions, " AND ")
}

// focusSQL returns the condition for the rows in the focus, or "".
func (v view) focusSQL() string {
	if f := v.analysis.focus; f.isSet() {
		return v.betweenSQL(f.first, f.last)
	}
	return ""
}

func (v view) betweenSQL(first, last period) string {
	return v.daySQL() + " BETWEEN '" + iso(first.start) + "' AND '" + iso(last.lastDay()) + "'"
}

// textSQL returns the values of a column as texts.
func textSQL(c *column) string {
	if c.Type == typed.Text {
		return c.sql()
	}
	return "CAST(" + c.sql() + " AS TEXT)"
}

// equalsSQL returns the condition for a value. The empty value stands for empty cells.
func equalsSQL(c *column, value string) string {
	if value == "" {
		return c.sql() + " IS NULL"
	}
	return textSQL(c) + " = " + sqltool.QuoteText(value)
}

// fill replaces each $name in a query. pairs has the names and their SQL.
func fill(query string, pairs ...string) string { return strings.NewReplacer(pairs...).Replace(query) }
