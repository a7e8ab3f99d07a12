package score

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
)

// Limits of a ColumnScore.
const (
	valuesMax     = 1000 // A column with more different values has no results for each value.
	valueBytesMax = 1000 // Neither has a column with a longer value.
	confusionsMax = 10
	shownMax      = 300 // characters of a text in a WrongRow
)

// Options say how a column is scored.
type Options struct {
	Kind      Kind
	Choices   []string // of the kind Choice
	Tolerance Tolerance
	WrongRows int // how many are listed
}

// Case is one row of a column.
type Case struct {
	Row     uint64
	Input   string // what the question was about, for people
	Known   string // "": the row is left out
	Answer  string
	Failure string // why there is no answer
	Example bool   // The model was shown the known answer, so the row is left out.
}

// ColumnScore says how right the answers in a column are.
type ColumnScore struct {
	Kind     Kind    `json:"kind" enum:"choice,boolean,number,date,text"`
	Scored   int     `json:"scored" doc:"Rows that count."`
	Right    int     `json:"right"`
	Failed   int     `json:"failed" doc:"Scored rows without a complete answer. They count as wrong."`
	Accuracy float64 `json:"accuracy" doc:"right / scored; 0 without rows."`
	Low      float64 `json:"accuracy_low" doc:"Start of the 95 % Wilson interval."`
	High     float64 `json:"accuracy_high" doc:"End of that interval."`

	Unknown    int `json:"unknown" doc:"Rows that are left out, because they have no known answer."`
	Unreadable int `json:"unreadable" doc:"Rows that are left out, because their known answer is not of the kind."`
	Examples   int `json:"examples" doc:"Rows that are left out, because the model sees them as examples."`

	MeanError *float64 `json:"mean_error,omitempty" required:"false" doc:"Mean absolute error of the numbers, or of the dates in days."`
	Overlap   *float64 `json:"word_overlap,omitempty" required:"false" doc:"Mean F1 score of the words of the texts."`
	MacroF1   *float64 `json:"macro_f1,omitempty" required:"false" doc:"Mean of the F1 scores of values."`
	Baseline  *float64 `json:"baseline,omitempty" required:"false" doc:"Accuracy of always answering the most frequent known value."`

	Values     []ValueScore `json:"values" doc:"The most frequent first. Empty if values hardly repeat, or if there are over 1,000."`
	Confusions []Confusion  `json:"confusions" doc:"The ten most frequent."`
	Wrong      []WrongRow   `json:"wrong_rows" doc:"The first ones."`
	Notes      []string     `json:"notes"`
}

// ValueScore has the results for one value.
type ValueScore struct {
	Value     string  `json:"value"`
	Support   int     `json:"support" doc:"Rows with this known answer."`
	Answered  int     `json:"answered" doc:"Rows with this answer."`
	Right     int     `json:"right"`
	Precision float64 `json:"precision"`
	Recall    float64 `json:"recall"`
	F1        float64 `json:"f1"`
}

// Confusion counts the rows with the same wrong answer for the same known one.
type Confusion struct {
	Known  string `json:"known"`
	Answer string `json:"answer"`
	Rows   int    `json:"rows"`
}

// WrongRow is a row with a wrong answer, or without one. Long texts are cut.
type WrongRow struct {
	Row    uint64 `json:"row" doc:"Position among the rows of data, from 1."`
	Input  string `json:"input" doc:"The cells that the question names."`
	Known  string `json:"known"`
	Answer string `json:"answer"`
	Error  string `json:"error,omitempty" required:"false"`
}

// Scorer collects the cases of one column.
type Scorer struct {
	options Options
	choices map[string]string // the spelling of each choice, by its key
	counts  ColumnScore

	cases         int
	scored, right []uint64 // a bit for each case

	values     map[string]*ValueScore // by key; nil after a limit was reached
	confusions map[[2]string]int      // by the keys of the known value and the answer

	measured  int     // answers that are numbers or dates
	meanError float64 // of those
	overlaps  float64 // sum

	impossible                   int // known answers that are no choice
	firstImpossible, firstUnread string
}

// New returns a Scorer without cases.
func New(o Options) *Scorer {
	s := &Scorer{options: o, choices: map[string]string{}, values: map[string]*ValueScore{}, confusions: map[[2]string]int{}}
	for _, choice := range o.Choices {
		key := folded(choice)
		if _, taken := s.choices[key]; taken || slices.ContainsFunc(o.Choices, func(c string) bool { return c != choice && c == key }) {
			key = choice // Two choices differ only in their letter case.
		}
		s.choices[key] = choice
	}
	return s
}

func (s *Scorer) read(text string) (value, bool) {
	if _, exact := s.choices[text]; exact {
		return value{key: text}, true
	}
	return s.options.Kind.read(text)
}

// Add scores one row.
func (s *Scorer) Add(c Case) {
	word, bit := s.cases/64, uint64(1)<<(s.cases%64)
	if s.cases++; word == len(s.scored) {
		s.scored, s.right = append(s.scored, 0), append(s.right, 0)
	}
	c.Known, c.Answer = strings.TrimSpace(c.Known), strings.TrimSpace(c.Answer)
	known, readable := s.read(c.Known)
	switch {
	case c.Known == "":
		s.counts.Unknown++
	case c.Example:
		s.counts.Examples++
	case !readable:
		s.counts.Unreadable++
		s.firstUnread = cmp.Or(s.firstUnread, c.Known)
	default:
		s.counts.Scored++
		if s.scored[word] |= bit; s.score(c, known) {
			s.counts.Right++
			s.right[word] |= bit
		} else if len(s.counts.Wrong) < s.options.WrongRows {
			s.counts.Wrong = append(s.counts.Wrong, WrongRow{c.Row, shown(c.Input), shown(c.Known), shown(c.Answer), shown(c.Failure)})
		}
	}
}

func shown(text string) string {
	if start := fmt.Sprintf("%.*s", shownMax, text); len(start) < len(text) {
		return start + "…"
	}
	return text
}

// score reports whether the answer of a row that counts is right.
func (s *Scorer) score(c Case, known value) (right bool) {
	kind := s.options.Kind
	if _, possible := s.choices[known.key]; kind == Choice && !possible {
		s.impossible++
		s.firstImpossible = cmp.Or(s.firstImpossible, c.Known)
	}
	expected := s.valueOf(known.key, c.Known)
	if expected.Support++; c.Failure != "" {
		s.counts.Failed++
		return false
	}
	answer, readable := s.read(c.Answer)
	switch {
	case !readable:
		answer.key = "\x00" + c.Answer
	case kind == Number || kind == Date:
		s.measured++
		s.meanError += (min(math.Abs(answer.number-known.number), math.MaxFloat64) - s.meanError) / float64(s.measured)
	case kind == Text:
		s.overlaps += overlap(known.key, answer.key)
	}
	if answer.key == known.key || kind == Number && readable && s.options.Tolerance.allows(known.number, answer.number) {
		expected.Answered++
		expected.Right++
		return true
	}
	if s.valueOf(answer.key, c.Answer).Answered++; s.values != nil {
		s.confusions[[2]string{known.key, answer.key}]++
	}
	return false
}

// valueOf returns the counts of a value. After a limit was reached, they are not kept.
func (s *Scorer) valueOf(key, spelling string) *ValueScore {
	if v := s.values[key]; v != nil {
		return v
	}
	if kind := s.options.Kind; kind != Text && kind != Choice && !strings.HasPrefix(key, "\x00") {
		spelling = key
	}
	v := &ValueScore{Value: cmp.Or(s.choices[key], spelling)}
	if s.values == nil || len(s.values) == valuesMax || len(spelling) > valueBytesMax {
		s.values, s.confusions = nil, nil
	} else {
		s.values[key] = v
	}
	return v
}

// Result returns the figures of the cases so far.
func (s *Scorer) Result() ColumnScore {
	r := s.counts
	r.Kind, r.Accuracy, r.Wrong, r.Notes = s.options.Kind, ratio(r.Right, r.Scored), append([]WrongRow{}, r.Wrong...), s.notes()
	r.Low, r.High = Wilson(r.Right, r.Scored)
	if s.measured > 0 {
		r.MeanError = new(s.meanError)
	}
	if r.Kind == Text && r.Scored > 0 {
		r.Overlap = new(s.overlaps / float64(r.Scored))
	}
	r.Values, r.Confusions = []ValueScore{}, []Confusion{}
	if s.valuesRepeat() {
		s.addValues(&r)
	}
	return r
}

// valuesRepeat reports whether results for each value say more than the list of wrong rows.
func (s *Scorer) valuesRepeat() bool {
	known := 0
	for _, v := range s.values {
		known += min(v.Support, 1)
	}
	return known > 0 && (s.options.Kind == Choice || s.options.Kind == Boolean || 2*known <= s.counts.Scored)
}

func (s *Scorer) addValues(r *ColumnScore) {
	sum := 0.0
	for _, key := range slices.Sorted(maps.Keys(s.values)) {
		v := *s.values[key]
		v.Precision, v.Recall, v.F1 = ratio(v.Right, v.Answered), ratio(v.Right, v.Support), ratio(2*v.Right, v.Answered+v.Support)
		r.Values, sum = append(r.Values, v), sum+v.F1
	}
	slices.SortStableFunc(r.Values, func(a, b ValueScore) int { return cmp.Or(b.Support-a.Support, b.Answered-a.Answered) })
	r.MacroF1, r.Baseline = new(sum/float64(len(r.Values))), new(ratio(r.Values[0].Support, r.Scored))
	for keys, rows := range s.confusions {
		r.Confusions = append(r.Confusions, Confusion{s.values[keys[0]].Value, s.values[keys[1]].Value, rows})
	}
	slices.SortFunc(r.Confusions, func(a, b Confusion) int {
		return cmp.Or(b.Rows-a.Rows, cmp.Compare(a.Known, b.Known), cmp.Compare(a.Answer, b.Answer))
	})
	r.Confusions = r.Confusions[:min(len(r.Confusions), confusionsMax)]
}

func (s *Scorer) notes() []string {
	notes := []string{}
	if s.impossible > 0 {
		notes = append(notes, fmt.Sprintf("known answers like %.60q are not among the choices, so %d of the rows cannot be right",
			s.firstImpossible, s.impossible))
	}
	if s.counts.Unreadable > 0 {
		form := map[Kind]string{Boolean: "true or false", Number: "like 1234.5", Date: "like 2024-03-04"}[s.options.Kind]
		notes = append(notes, fmt.Sprintf("known answers like %.60q cannot be read as a %s, so their rows are left out; write them %s",
			s.firstUnread, s.options.Kind, form))
	}
	return notes
}
