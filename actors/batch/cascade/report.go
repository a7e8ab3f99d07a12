package cascade

import (
	"cmp"
	"slices"
)

// Report says what a job asked and what its audit proved.
type Report struct {
	Cells          int `json:"cells" doc:"The cells that the question fills in each of its columns."`
	Questions      int `json:"questions" doc:"The distinct questions of these cells."`
	Asked          int `json:"asked" doc:"The distinct questions that the model was asked, including the audit."`
	PredictedCells int `json:"predicted_cells" doc:"The cells that the model was not asked about."`
	Rounds         int `json:"rounds" doc:"The rounds in which the model was asked."`
	Audited        int `json:"audited" doc:"The random questions of the last audit."`
	Agreed         int `json:"agreed" doc:"The audited questions whose prediction equalled the model's answer."`

	Bound  float64       `json:"bound" doc:"With 95 % confidence, at least this share of the cells equals the model's answers."`
	Reason string        `json:"reason,omitempty" doc:"Why the model answered all rows."`
	Values []ValueReport `json:"values" doc:"The figures of each value, the most frequent first, for up to 200 values."`
}

// ValueReport has the figures of one value.
type ValueReport struct {
	Value          string `json:"value"`
	AskedCells     int    `json:"asked_cells" doc:"The cells in which the model gave this value."`
	PredictedCells int    `json:"predicted_cells" doc:"The cells in which this value was predicted."`
	Audited        int    `json:"audited" doc:"The audited questions that the model answered with this value."`
	Agreed         int    `json:"agreed" doc:"Those of them for which this value had been predicted."`
}

const reportedValuesMax = 200

// result collects the values and the report when no more questions are needed.
func (r *run) result() *Result {
	n := len(r.Weights)
	res := &Result{Values: make([]string, n), Predicted: make([]bool, n)}
	report := Report{Cells: r.cells, Questions: n, Asked: r.asked, PredictedCells: r.openCells, Rounds: r.rounds, Bound: 1}
	if r.openCells == 0 {
		report.Reason = r.reason
	}
	values := make([]ValueReport, len(r.names))
	for item, value := range r.answers {
		switch value {
		case failed:
			continue
		case open:
			value, res.Predicted[item] = r.proposals[item].value, true
			values[value].PredictedCells += r.Weights[item]
		default:
			values[value].AskedCells += r.Weights[item]
		}
		res.Values[item] = r.names[value]
	}
	if r.audit != nil {
		for _, d := range r.audit.draws {
			agreed := count(!d.wrong)
			report.Audited++
			report.Agreed += agreed
			if value := r.answers[d.item]; value != failed {
				values[value].Audited++
				values[value].Agreed += agreed
			}
		}
		report.Bound = float64(r.cells-r.bound(r.audit, r.openCells)) / float64(r.cells)
	}
	report.Values = []ValueReport{}
	for i, v := range values {
		if v.Value = r.names[i]; i < r.declared || v.AskedCells+v.PredictedCells > 0 {
			report.Values = append(report.Values, v)
		}
	}
	slices.SortStableFunc(report.Values, func(a, b ValueReport) int {
		return cmp.Compare(b.AskedCells+b.PredictedCells, a.AskedCells+a.PredictedCells)
	})
	report.Values = slices.Clone(report.Values[:min(len(report.Values), reportedValuesMax)])
	res.Report = report
	return res
}

func count(yes bool) int {
	if yes {
		return 1
	}
	return 0
}
