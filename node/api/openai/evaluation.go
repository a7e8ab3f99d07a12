package openai

import (
	"cmp"
	"net/http"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/score"
)

func evaluationQuery(r *http.Request) (q batch.EvaluationQuery, err error) {
	if err := known(r, "compare", "tolerance", "wrong_rows"); err != nil {
		return q, err
	}
	query := r.URL.Query()
	if q.WrongRows, err = strconv.Atoi(cmp.Or(query.Get("wrong_rows"), strconv.Itoa(batch.WrongRowsDefault))); err != nil {
		return q, Invalid("wrong_rows", "", "'wrong_rows' is %.40q: use 0 to %d", query.Get("wrong_rows"), batch.WrongRowsMax)
	}
	q.Tolerance, err = score.ParseTolerance(query.Get("tolerance"))
	return q, err
}

func (s *server) batchEvaluation(w http.ResponseWriter, r *http.Request) {
	query, err := evaluationQuery(r)
	ids := append([]string{r.PathValue("id")}, r.URL.Query()["compare"]...)
	s.answerCostly(w, r, err, func() (any, error) { return s.Batches.Evaluate(r.Context(), ids, query) })
}
