package openai

import (
	"bufio"
	"cmp"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/tenant"
)

func (s *server) jobRoutes(mux *http.ServeMux) {
	mux.HandleFunc("GET /v1/batches/{id}/rows", s.batchRows)
	mux.HandleFunc("GET /v1/files/{id}/rows", s.fileRows)
	mux.HandleFunc("GET /v1/batches/{id}/evaluation", s.batchEvaluation)
	mux.HandleFunc("POST /v1/batches/{id}/cells", s.correctCells)
	mux.HandleFunc("POST /v1/files/{id}/estimate", s.estimateTable)
	mux.HandleFunc("POST /v1/files/{id}/prompts", s.newPrompts)
	mux.HandleFunc("POST /v1/answers", s.importAnswers)
	mux.HandleFunc("DELETE /v1/answers", s.clearAnswers)
}

// jobObject is the part of a batch that is about its job.
type jobObject struct {
	ID       string            `json:"id" doc:"Id of the first run. The routes for rows, cells and content show the newest run under any id."`
	Run      int               `json:"run" doc:"Number of this run, from 1."`
	Plan     *batch.PlanCounts `json:"plan,omitempty" required:"false" doc:"Missing until the table has been read."`
	Supplied uint64            `json:"supplied" doc:"Completed lines that needed no engine once their inputs were known."`
	Cut      uint64            `json:"incomplete" doc:"Completed lines whose answer is cut off or empty. Their cells have failed."`

	Round    *batch.RoundProgress `json:"round,omitempty" required:"false" doc:"What the job works on before it has a plan."`
	Cascades []batch.Cascade      `json:"cascades,omitempty" required:"false" doc:"A report for each question with an accuracy."`

	Matchings []batch.Matching `json:"matchings,omitempty" required:"false" doc:"A report for each merged column, and for the match."`
}

func jobOf(s *batch.State) *jobObject {
	job := s.Header.Job
	if job == nil {
		return nil
	}
	o := &jobObject{ID: job.ID, Run: job.Run, Supplied: s.Supplied, Cut: s.Incomplete, Round: s.RoundProgress()}
	if job.Plan != nil {
		o.Plan, o.Cascades = &job.Plan.PlanCounts, job.Plan.Cascades
		o.Matchings = job.Plan.Matchings
	}
	return o
}

// boolParameter reads a parameter that is false by default.
func boolParameter(r *http.Request, name string) (bool, error) {
	text := r.URL.Query().Get(name)
	value, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return false, Invalid(name, "", "'%s' is %.40q: use true or false", name, text)
	}
	return value, nil
}

// rowQuery reads the parameters of a page of rows. The route has the further parameters in others.
func rowQuery(r *http.Request, others ...string) (q batch.RowQuery, err error) {
	names := append([]string{"offset", "after", "limit", "sort", "desc", "state", "search", "column", "value", "counts", "summary",
		"prompts"}, others...)
	if err := known(r, names...); err != nil {
		return q, err
	}
	query := r.URL.Query()
	q.State, q.Search, q.Column, q.Sort = query.Get("state"), query.Get("search"), query.Get("column"), query.Get("sort")
	if query.Has("value") {
		q.Value = new(query.Get("value"))
	}
	if q.After, err = strconv.ParseUint(cmp.Or(query.Get("after"), "0"), 10, 63); err != nil {
		return q, Invalid("after", "", "'after' is %.40q: use the number of a row", query.Get("after"))
	}
	if q.Limit, err = strconv.Atoi(cmp.Or(query.Get("limit"), strconv.Itoa(batch.RowsDefault))); err != nil {
		return q, Invalid("limit", "", "'limit' is %.40q: use 0 to %d", query.Get("limit"), batch.RowsMax)
	}
	if q.Offset, err = strconv.ParseUint(cmp.Or(query.Get("offset"), "0"), 10, 63); err != nil {
		return q, Invalid("offset", "", "'offset' is %.40q: use a position, from 0", query.Get("offset"))
	}
	for name, flag := range map[string]*bool{"desc": &q.Descending, "counts": &q.Counts, "summary": &q.Summary, "prompts": &q.Prompts} {
		if *flag, err = boolParameter(r, name); err != nil {
			return q, err
		}
	}
	return q, nil
}

// answerCostly answers with what f returns, unless something is wrong already. f reads a table.
func (s *server) answerCostly(w http.ResponseWriter, r *http.Request, err error, f func() (any, error)) {
	if err != nil {
		s.fail(w, r, err)
		return
	}
	leave, ok := s.costly(w, r)
	if !ok {
		return
	}
	defer leave()
	v, err := f()
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeJSON(w, http.StatusOK, v)
}

func (s *server) batchRows(w http.ResponseWriter, r *http.Request) {
	query, err := rowQuery(r)
	s.answerCostly(w, r, err, func() (any, error) {
		page, err := s.Batches.Rows(r.Context(), r.PathValue("id"), query)
		if err == nil {
			page.Batch = tenant.Bare(page.Batch)
		}
		return page, err
	})
}

func (s *server) fileRows(w http.ResponseWriter, r *http.Request) {
	query, errQuery := rowQuery(r, readParameters...)
	read, err := readOptions(r)
	s.answerCostly(w, r, cmp.Or(errQuery, err), func() (any, error) {
		return s.Batches.FileRows(r.Context(), r.PathValue("id"), read, query)
	})
}

type correctRequest struct {
	Cells []batch.Correction `json:"cells"`
	Start *bool              `json:"start,omitempty" required:"false" doc:"false: only store the changes; the next run shows them."`
}

func (s *server) correctCells(w http.ResponseWriter, r *http.Request) {
	var q correctRequest
	s.answerCostly(w, r, s.batchBody(w, r, &q), func() (any, error) {
		run, err := s.Batches.Correct(r.Context(), r.PathValue("id"), q.Cells, q.Start == nil || *q.Start)
		if err != nil {
			return nil, err
		}
		return batchOf(tenant.Bare(run.ID), run.State), nil
	})
}

func (s *server) estimateTable(w http.ResponseWriter, r *http.Request) {
	var t batch.Table
	s.answerCostly(w, r, s.batchBody(w, r, &t), func() (any, error) { return s.Batches.Estimate(r.Context(), r.PathValue("id"), &t) })
}

func (s *server) newPrompts(w http.ResponseWriter, r *http.Request) {
	var t batch.Table
	if err := s.batchBody(w, r, &t); err != nil {
		s.fail(w, r, err)
		return
	}
	leave, ok := s.costly(w, r)
	if !ok {
		return
	}
	defer leave()
	out := &late{s: s, w: w, begin: func() { w.Header().Set("Content-Type", mediaOf[tablefile.JSONL]) }}
	buffered := bufio.NewWriterSize(out, 64<<10)
	enc := json.NewEncoder(buffered)
	err := s.Batches.NewPrompts(r.Context(), r.PathValue("id"), &t, func(a batch.KnownAnswer) error { return enc.Encode(a) })
	if err == nil {
		err = buffered.Flush()
	}
	out.end(w, r, err)
}

type importRequest struct {
	Table   batch.Table         `json:"table"`
	Answers []batch.KnownAnswer `json:"answers"`
}

type importedObject struct {
	Received int `json:"received"`
}

func (s *server) importAnswers(w http.ResponseWriter, r *http.Request) {
	var q importRequest
	s.answerCostly(w, r, s.batchBody(w, r, &q), func() (any, error) {
		return importedObject{len(q.Answers)}, s.Batches.ImportAnswers(r.Context(), &q.Table, q.Answers)
	})
}

type clearedObject struct {
	Deleted int `json:"deleted"`
}

func (s *server) clearAnswers(w http.ResponseWriter, r *http.Request) {
	corrections, err := boolParameter(r, "corrections")
	s.answerCostly(w, r, cmp.Or(known(r, "corrections"), err), func() (any, error) {
		n, err := s.Batches.ClearAnswers(r.Context(), corrections)
		return clearedObject{n}, err
	})
}
