package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

type getInput struct {
	OfTenant
	ID          string `path:"id" maxLength:"256" doc:"Id of the task."`
	Wait        string `query:"wait" doc:"Wait until the task has ended, or for this time." example:"30s"`
	IfNoneMatch string `header:"If-None-Match" doc:"Return status 304 if the version is still this ETag."`
}

type taskOutput struct {
	Status int
	ETag   string `header:"ETag"`
	Body   *wire.Task
}

func (s *Server) get(ctx context.Context, in *getInput) (*taskOutput, error) {
	var wait time.Duration
	if in.Wait != "" {
		var err error
		if wait, err = parse.Duration(in.Wait); err != nil || wait < 0 || wait > s.limits().WaitMax {
			return nil, s.problem(ctx, invalid("wait", "is %q: use 0s to %v", in.Wait, s.limits().WaitMax))
		}
	}
	own, err := s.whose(ctx, in.Tenant)
	var rec *task.Record
	if err == nil {
		rec, err = s.read(own, in.ID, wait)
	}
	whose := foreign(ctx, tenant.From(own))
	if err == nil && whose != "" { // it has what the tenant asked and was answered
		err = s.audited(ctx, "task.show", in.ID, whose, "", func() error { return nil })
	}
	if err != nil {
		return nil, s.problem(own, err)
	}
	out := &taskOutput{Status: http.StatusOK, ETag: etag(rec.Version)}
	if matches(in.IfNoneMatch, out.ETag) {
		out.Status = http.StatusNotModified
		return out, nil
	}
	out.Body = wire.TaskOf(in.ID, rec)
	out.Body.Tenant = whose
	return out, nil
}

// read returns the task at once, or, with a wait, once it is final or the wait is over.
func (s *Server) read(ctx context.Context, id string, wait time.Duration) (*task.Record, error) {
	if wait <= 0 {
		return s.svc.Get(ctx, id)
	}
	release, p := s.takeStream(ctx)
	if p != nil {
		return nil, p
	}
	defer release()
	changed, stop, err := s.svc.Watch(ctx, id)
	if err != nil {
		return nil, err
	}
	defer stop()
	over := time.NewTimer(wait)
	defer over.Stop()
	for {
		rec, err := s.svc.Get(ctx, id)
		if err != nil || rec.State.Final() {
			return rec, err
		}
		select {
		case <-changed:
		case <-over.C:
			return rec, nil
		case <-s.closing:
			return rec, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// matches implements If-None-Match: a list of tags, or *.
func matches(header, tag string) bool {
	for part := range strings.SplitSeq(header, ",") {
		if part = strings.TrimPrefix(strings.TrimSpace(part), "W/"); part == tag || part == "*" {
			return true
		}
	}
	return false
}

// metaPrefix starts the name of a query parameter that filters by metadata.
const metaPrefix = "metadata."

// TaskFilter chooses tasks. It is exported for huma, which looks into no other embedded struct.
type TaskFilter struct {
	State string `query:"state" enum:"pending,running,completed,failed,cancelled" doc:"Only tasks in this state."`
	Model string `query:"model" maxLength:"256" doc:"Only tasks for this model."`
	Error string `query:"error" maxLength:"64" enum:"unavailable,timeout,overloaded,malformed,invalid,too_large,refused,not_found,conflict,corrupt,no_space,fenced,unknown" doc:"Only failed tasks with this kind of error, like timeout."`
	Since string `query:"since" example:"24h" doc:"Only tasks created (with an ended state: ended) since this time (RFC 3339; UTC without a zone), or in the last period, like 24h."`
	Until string `query:"until" example:"1h" doc:"Only tasks created (with an ended state: ended) before this time; in the formats of since."`
	Text  string `query:"text" maxLength:"1000" doc:"Only tasks with this text in the prompt, the messages, the data or an answer. Upper and lower case are the same."`
	Batch string `query:"batch" maxLength:"256" doc:"Only the lines of this batch."`

	pairs map[string]string // the parameters like metadata.job=dates, which have no fixed name
}

// resolve reads the parameters that huma does not. It also refuses parameters that the route does not
// have: a misspelt filter would silently match everything.
func (f *TaskFilter) resolve(c huma.Context) []error {
	var err error
	u := c.URL()
	known := map[string]bool{}
	for _, p := range c.Operation().Parameters {
		known[p.Name] = p.In == "query"
	}
	f.pairs, err = metadataOf(u.Query(), known)
	if err != nil {
		return []error{err}
	}
	return nil
}

// query checks the filter.
func (f *TaskFilter) query(now time.Time) (q Query, err error) {
	state, _ := task.ParseState(f.State) // None when empty; huma refused all else
	q = Query{State: state, Model: f.Model, ErrorKind: f.Error, Text: f.Text, Batch: f.Batch, Metadata: f.pairs}
	if f.Error != "" {
		if state != task.None && state != task.Failed {
			return q, invalid("error", "works only with failed tasks, but state is %s: omit one of them", state)
		}
		q.State = task.Failed
	}
	if q.Since, err = momentOf("since", f.Since, now); err != nil {
		return q, err
	}
	if q.Until, err = momentOf("until", f.Until, now); err != nil {
		return q, err
	}
	if !q.Since.IsZero() && !q.Until.IsZero() && !q.Since.Before(q.Until) {
		return q, invalid("until", "is not after since: no task can match")
	}
	return q, nil
}

// momentOf reads a time, or how long ago it was; zero where there is no text.
func momentOf(field, text string, now time.Time) (at time.Time, err error) {
	if text == "" {
		return at, nil
	}
	if ago, err := parse.Duration(text); err == nil && ago >= 0 {
		return now.Add(-ago), nil
	}
	if at, err = parse.Moment(text); err != nil {
		return at, invalid(field, "is %q: %v, or a duration like 24h", text, err)
	}
	return at, nil
}

// Bounds of the parameter within.
const (
	withinMin = 10 * time.Millisecond
	withinMax = 10 * time.Second
)

// Within bounds the time of a search. It is exported for huma, which looks into no other embedded struct.
type Within struct {
	Within string `query:"within" example:"250ms" doc:"Respond after this time (10ms to 10s) with what was found so far."`
}

func (w *Within) duration() (time.Duration, error) {
	if w.Within == "" {
		return 0, nil
	}
	d, err := parse.Duration(w.Within)
	if err != nil || d < withinMin || d > withinMax {
		return 0, invalid("within", "is %q: use %v to %v", w.Within, withinMin, withinMax)
	}
	return d, nil
}

type listInput struct {
	OfTenant
	TaskFilter
	Within
	Order  string `query:"order" enum:"newest" doc:"newest: the newest first, in every state."`
	Limit  int    `query:"limit" minimum:"1" maximum:"1000" default:"100" doc:"Maximum number of tasks in a page."`
	Cursor string `query:"cursor" maxLength:"65536" doc:"next_cursor of the previous page."`

	Excerpts bool `query:"excerpts" doc:"Add the start of the prompt and of the answer to your own tasks."`
	Report   bool `query:"report" doc:"Only reports."`
}

// Resolve implements huma.Resolver.
func (m *listInput) Resolve(c huma.Context) []error { return m.resolve(c) }

// metadataOf returns the metadata filters in a query; every other name must be known.
func metadataOf(query map[string][]string, known map[string]bool) (map[string]string, error) {
	pairs := map[string]string{}
	for name, values := range query {
		key, is := strings.CutPrefix(name, metaPrefix)
		switch {
		case !is && !known[name]:
			return nil, invalid(name, "is no parameter of this route")
		case !is:
		case len(values) != 1:
			return nil, invalid(name, "is set %d times: set it once", len(values))
		case len(pairs) == task.MetadataMax:
			return nil, invalid(name, "exceeds the limit of %d filters", task.MetadataMax)
		default:
			pairs[key] = values[0]
		}
	}
	return pairs, nil
}

type listOutput struct {
	Body wire.List
}

func (s *Server) list(ctx context.Context, in *listInput) (*listOutput, error) {
	q, err := in.query(time.Now())
	if err == nil {
		q.Within, err = in.duration()
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	q.Limit, q.Cursor, q.Newest = in.Limit, in.Cursor, in.Order != ""
	q.Excerpts, q.Reports = in.Excerpts, in.Report
	return s.listOf(ctx, in.Tenant, q)
}

// listOf returns a page of the tasks of a tenant, or of all.
func (s *Server) listOf(ctx context.Context, name string, q Query) (*listOutput, error) {
	own, all, err := s.listed(ctx, name)
	q.All = all
	var page Page
	if err == nil {
		page, err = s.search(own, q)
	}
	if err != nil {
		return nil, s.problem(own, err)
	}
	out := &listOutput{Body: wire.List{Tasks: make([]wire.Brief, len(page.Items)), NextCursor: page.Next, Partial: page.Partial}}
	if q.Filtered() || q.Within > 0 {
		out.Body.Searched = page.Searched
	}
	for i, it := range page.Items {
		out.Body.Tasks[i] = wire.BriefOf(it.ID, it.Record)
		b := &out.Body.Tasks[i]
		if b.Tenant = foreign(ctx, it.Tenant); b.Tenant == "" { // Reading the texts of another tenant is audited, task by task.
			b.Prompt, b.Answer = it.Prompt, it.Answer
		}
	}
	return out, nil
}

// search reads a page of tasks.
func (s *Server) search(ctx context.Context, q Query) (page Page, err error) {
	if q.Cursor, err = s.openCursor(q.Cursor); err != nil {
		return page, err
	}
	q.Brief = true
	err = s.inTurn(ctx, &q, func() (err error) {
		page, err = s.svc.Search(ctx, q)
		return err
	})
	if err == nil && (q.State == task.Pending || q.State == task.Running) {
		page.Next, err = s.sealCursor(ctx, page.Next)
	}
	return page, err
}

// inTurn calls read for a query. One with a filter may read thousands of tasks to find few, and one of all tenants reads many indexes: of those a tenant's wait for each other.
func (s *Server) inTurn(ctx context.Context, q *Query, read func() error) error {
	begun := time.Now()
	if q.Filtered() {
		leave, err := s.filter(ctx, q.Within)
		if err != nil {
			return err
		}
		defer leave()
	}
	if err := reserveRead(ctx, cmp.Or(q.Within, listsWait)); err != nil {
		return err
	}
	if q.Within > 0 {
		q.Within = max(withinMin, q.Within-time.Since(begun))
	}
	return read()
}

type deleteInput struct {
	ID string `path:"id" maxLength:"256" doc:"Id of the task."`
}

func (s *Server) delete(ctx context.Context, in *deleteInput) (*struct{}, error) {
	if err := s.svc.Delete(ctx, in.ID); err != nil {
		return nil, s.problem(ctx, err)
	}
	return nil, nil
}

type cancelInput struct {
	ID   string `path:"id" maxLength:"256" doc:"Id of the task."`
	Body *wire.Cancel
}

// cancelReason is recorded where a client gives no reason.
const cancelReason = "asked by a client"

// cancel is idempotent: a task that is cancelled already answers 200 again; one that ended
// otherwise is a conflict.
func (s *Server) cancel(ctx context.Context, in *cancelInput) (*taskOutput, error) {
	reason := cancelReason
	if in.Body != nil && in.Body.Reason != "" {
		reason = in.Body.Reason
	}
	rec, err := s.svc.Cancel(ctx, in.ID, reason)
	if err != nil {
		again := fault.KindOf(err) == fault.Conflict && rec != nil && rec.State == task.Cancelled
		if !again {
			return nil, s.problem(ctx, err)
		}
	}
	if rec == nil {
		return nil, s.problem(ctx, errors.New("api.cancel: the service returned no record"))
	}
	return &taskOutput{Status: http.StatusOK, ETag: etag(rec.Version), Body: wire.TaskOf(in.ID, rec)}, nil
}
