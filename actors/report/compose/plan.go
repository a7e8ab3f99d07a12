package compose

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

const (
	additionsMax   = 2
	planColumnsMax = 24
	planTokens     = 160
	promptMax      = 400 // characters of the request that the model sees
	none           = "none"
)

// standardTopics returns the topics that need no model. The sections that the model adds stand
// between the two lists.
func (v view) standardTopics() (first, last []topic) {
	totals, others := v.totals()
	if v.rows == 0 {
		return []topic{totals}, []topic{v.notes()}
	}
	first = []topic{totals}
	for _, u := range v.seriesUnits() {
		first = append(first, v.series(u))
	}
	p, compares := v.comparison()
	for i, c := range v.categories {
		first = append(first, v.ranking(c))
		if compares && i < 2 && c.Distinct < v.rows {
			first = append(first, v.movers(c, p))
		}
	}
	for _, named := range v.namedViews() {
		if first = append(first, named.singleValue()); v.date != nil {
			first = append(first, named.series(v.analysis.unit))
		}
	}
	if f := v.measure.factors; v.measure.aggregate == average && len(f) == 1 && f[0].Distinct <= 11 && f[0].Distinct*2 < v.rows {
		distribution := v
		distribution.measure = measure{aggregate: count}
		first = append(first, distribution.ranking(f[0]))
	}
	return first, []topic{others, v.notes()}
}

// namedViews returns a view for each value of a category that the request names.
func (v view) namedViews() (all []view) {
	for _, c := range v.categories {
		for _, value := range v.namedValues(c) {
			v.only, v.value = c, value
			all = append(all, v)
		}
	}
	return all[:min(len(all), additionsMax)]
}

// addition is a breakdown that the model asks for. Code writes its query and its heading, so the
// heading always describes the query.
type addition struct {
	Aggregate aggregate `json:"aggregate"`
	Column    string    `json:"column"`
	By        string    `json:"by"`
	Where     string    `json:"where"`
	Equals    string    `json:"equals"`
}

// question is a prompt whose answer must match a JSON schema.
type question struct {
	prompt    string
	schema    map[string]any
	maxTokens int
}

// object returns the schema of an object with names and schemas, all of which are required. The
// properties keep their order, because an engine writes them in that order.
func object(pairs ...any) map[string]any {
	var names, properties []string
	for pair := range slices.Chunk(pairs, 2) {
		schema, _ := json.Marshal(pair[1]) // A schema has only maps, lists, texts and numbers.
		names, properties = append(names, pair[0].(string)), append(properties, fmt.Sprintf("%q:%s", pair[0], schema))
	}
	return map[string]any{"type": "object", "additionalProperties": false, "required": names,
		"properties": json.RawMessage("{" + strings.Join(properties, ",") + "}")}
}

func array(items map[string]any, least, most int) map[string]any {
	return map[string]any{"type": "array", "items": items, "minItems": least, "maxItems": most}
}

func oneOf(values ...string) map[string]any {
	return map[string]any{"type": "string", "enum": slices.Compact(slices.Sorted(slices.Values(values)))}
}

func shortText(limit int) map[string]any { return map[string]any{"type": "string", "maxLength": limit} }

// decode reads the JSON in an answer, also if it is in a code block.
func decode(answer string, into any) bool {
	start, end := strings.Index(answer, "{"), strings.LastIndex(answer, "}")
	return start >= 0 && end > start && json.Unmarshal([]byte(answer[start:end+1]), into) == nil
}

// mainMeasure stands for the measure of the report among the columns that the model can choose.
const mainMeasure = "main measure"

// planQuestion asks which breakdowns the request needs besides the standard ones.
func (v view) planQuestion() *question {
	short := func(c *column) bool { return len(c.Name) <= nameMax }
	numbers := namesOf(v.all(func(c *column) bool { return c.isMeasure() && short(c) }))
	groups := namesOf(v.all(func(c *column) bool { return c.role == category && c.Distinct > 1 && short(c) }))
	numbers, groups = numbers[:min(len(numbers), planColumnsMax/2)], groups[:min(len(groups), planColumnsMax/2)]
	if v.rows < 2 || len(numbers)+len(groups) == 0 {
		return nil
	}
	by, shown := append([]string{none}, groups...), namesOf(v.categories)
	if v.date != nil {
		by, shown = append(by, "period"), append(shown, "period")
	}
	prompt := fmt.Sprintf(`A report about a table must answer this request: %q

Columns with numbers: %s
Columns with categories: %s
The report already shows the main measure (%s) by: %s

List up to %d further breakdowns, only if the request needs them. Each is an aggregate of a column, grouped by "by". `+
		`If the request names one value of a category, set "where" to the column and "equals" to the value; otherwise use "none" and "". `+
		`Answer with JSON like {"breakdowns":[{"aggregate":"sum","column":"main measure","by":"none","where":"none","equals":""}]}. `+
		`The aggregates are sum, average, minimum, maximum, count and distinct.`,
		clip(string(v.request), promptMax), strings.Join(numbers, ", "), strings.Join(groups, ", "),
		english.measure(v.measure), strings.Join(shown, ", "), additionsMax)
	item := object("aggregate", oneOf(string(sum), string(average), string(minimum), string(maximum), string(count), string(distinct)),
		"column", oneOf(slices.Concat([]string{mainMeasure}, numbers, groups)...), "by", oneOf(by...),
		"where", oneOf(append(groups, none)...), "equals", shortText(nameMax))
	return &question{prompt, object("breakdowns", array(item, 0, additionsMax)), planTokens}
}

// addedTopics returns the valid and new breakdowns in the answer to planQuestion.
func (v view) addedTopics(answer string, existing []topic) (added []topic) {
	var plan struct{ Breakdowns []addition }
	if !decode(answer, &plan) {
		return nil
	}
	for _, a := range plan.Breakdowns[:min(len(plan.Breakdowns), additionsMax)] {
		t, ok := v.addedTopic(a)
		repeats := func(o topic) bool { return len(o.facts) > 0 && strings.EqualFold(o.facts[0].Query, t.facts[0].Query) }
		if ok && !slices.ContainsFunc(slices.Concat(existing, added), repeats) {
			added = append(added, t)
		}
	}
	return added
}

func (v view) addedTopic(a addition) (t topic, ok bool) {
	v.byModel = true
	c, isNumeric := v.column(a.Column), slices.Contains([]aggregate{sum, average, minimum, maximum}, a.Aggregate)
	switch {
	case a.Aggregate == count:
		v.measure = measure{aggregate: count}
	case a.Aggregate == distinct && c != nil && !c.isMeasure():
		v.measure = measure{aggregate: distinct, factors: []*column{c}}
	case !isNumeric:
		return t, false
	case a.Column == mainMeasure && a.Aggregate == sum:
	case a.Column == mainMeasure && len(v.measure.factors) > 0:
		v.measure = v.measure.as(a.Aggregate)
	case c != nil && c.isMeasure() && (a.Aggregate != sum || c.isAdditive()):
		v.measure = measureOf(c).as(a.Aggregate)
	default:
		return t, false
	}
	if only := v.column(a.Where); only != nil && a.Equals != "" {
		if !v.request.names(a.Equals) { // A filter that nobody asked for only distracts.
			return t, false
		}
		v.only, v.value = only, a.Equals
	}
	switch by := v.column(a.By); {
	case a.By == "period" && v.date != nil:
		return v.series(v.analysis.unit), true
	case by != nil && by != v.only && by.role == category && v.canGroupBy(by, v.measure):
		return v.ranking(by), true
	case (a.By == none || by != nil && by == v.only) && (v.only != nil || v.measure.aggregate == distinct):
		return v.singleValue(), true
	}
	return t, false
}
