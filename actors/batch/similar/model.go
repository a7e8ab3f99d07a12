package similar

// Model gives embeddings and answers. An error of a method ends Merge or Match.
type Model interface {
	// Embed returns a vector for each text, or nil if there are no embeddings.
	Embed(texts []string) ([][]float32, error)

	// Ask returns a verdict for each pair. One call is one round.
	Ask(pairs []Pair) ([]Verdict, error)
}

// Pair is two values that may be the same thing.
type Pair struct{ A, B string }

// Verdict is the answer about a Pair.
type Verdict uint8

// The verdicts. A pair without an answer is treated as different, and counted.
const (
	Unanswered Verdict = iota
	Different
	Same
)

// Decider says what the outcome of a value depends on.
type Decider string

// The deciders.
const (
	ByText   Decider = "text"       // No answer of the model was needed.
	ByModel  Decider = "model"      // The model has accepted a candidate, or rejected all that it was asked about.
	ByNobody Decider = "unanswered" // No candidate was accepted, and a question has failed.
)

// Counts says what Merge or Match has done.
type Counts struct {
	Values     int // distinct values of the first table
	Questions  int
	Rounds     int
	Unanswered int // of Questions
	Unasked    int // values that still had a candidate when the questions or the rounds ran out
	Long       int // values above LengthMax
}

// refusalsMax is the number of candidates that a value or a group is compared with in vain.
const refusalsMax = 3

// ask asks one round, and counts it.
func (n *Counts) ask(m Model, pairs []Pair) ([]Verdict, error) {
	verdicts, err := m.Ask(pairs)
	n.Rounds, n.Questions = n.Rounds+1, n.Questions+len(pairs)
	for _, v := range verdicts {
		if v == Unanswered {
			n.Unanswered++
		}
	}
	return verdicts, err
}

// after returns the decider of a value without an accepted candidate, after one more verdict.
func (d Decider) after(v Verdict) Decider {
	if v == Unanswered || d == ByNobody {
		return ByNobody
	}
	return ByModel
}
