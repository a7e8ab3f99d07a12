package api

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The operator's requests about settings have fixed limits, so that no setting can keep them out.
const (
	configRequestsMax = 64
	configWait        = time.Minute // The parameter wait may be this long, whatever http.wait_max is.
)

// managesConfig reports whether the operator reads or changes the settings with this request.
func managesConfig(r *http.Request) bool {
	switch r.URL.Path {
	case "/v1/config", "/v1/config/history", "/v1/config/revert":
		return access.From(r.Context()).Operator()
	}
	return false
}

// Config is what the routes of settings need of the node.
type Config interface {
	// Config shows the settings of this node, and what all nodes made of the changes. It waits until they have tried a revision, but no longer than wait.
	Config(ctx context.Context, revision uint64, wait time.Duration) (wire.Config, error)
	ChangeConfig(ctx context.Context, e settings.Edit) (wire.ConfigRevision, error)
	RevertConfig(ctx context.Context, revision uint64, e settings.Edit) (wire.ConfigRevision, error)
	// ConfigHistory returns the revisions that are stored, oldest first.
	ConfigHistory(ctx context.Context) ([]wire.ConfigRevision, error)
	// ConfigHandled returns those that this node has tried to apply, oldest first, and a channel that is closed when there is news.
	ConfigHandled() ([]wire.ConfigRevision, <-chan struct{})
}

// WithConfig serves /v1/config.
func WithConfig(c Config) Option { return func(s *Server) { s.config = c } }

func (s *Server) configRoutes(mux *http.ServeMux, api huma.API) {
	tags, local := []string{"config"}, huma.Middlewares{s.localOnly}
	huma.Register(api, huma.Operation{OperationID: "get-config", Method: "GET", Path: "/v1/config", Tags: tags,
		Summary: "Get the settings of the node, and the changes that each node has applied", Description: "With revision and wait, the response is sent when all running nodes have tried to apply that revision, or after that time.",
		Errors: []int{422, 503}}, s.getConfig)
	huma.Register(api, huma.Operation{OperationID: "change-config", Method: "PATCH", Path: "/v1/config", Tags: tags, Middlewares: local,
		Summary: "Change settings at run time", Description: "Changes all settings of the request, or none if one of them is invalid. All nodes apply the change within a second, and keep it when they restart. " +
			"A node that cannot apply it keeps its values and reports the error in GET /v1/config. With If-Match, status 412 if the settings were changed meanwhile.",
		Errors: []int{403, 409, 412, 413, 422, 503}}, s.changeConfig)
	huma.Register(api, huma.Operation{OperationID: "config-history", Method: "GET", Path: "/v1/config/history", Tags: tags,
		Summary: "List the changes of settings", Description: "Newest first; at most 100.", Errors: []int{503}}, s.configHistory)
	huma.Register(api, huma.Operation{OperationID: "revert-config", Method: "POST", Path: "/v1/config/revert", Tags: tags, Middlewares: local,
		Summary: "Restore the settings of an earlier revision", Description: "Creates a new revision with the values of the earlier one.",
		Errors: []int{403, 404, 409, 412, 422, 503}}, s.revertConfig)

	mux.HandleFunc("GET /v1/config/events", s.configEvents)
	reg := api.OpenAPI().Components.Schemas
	of := func(v any) *huma.MediaType { return &huma.MediaType{Schema: reg.Schema(typeOf(v), true, "")} }
	api.OpenAPI().AddOperation(&huma.Operation{OperationID: "config-events", Method: "GET", Path: "/v1/config/events", Tags: tags,
		Summary:     "Get the changes of settings as events",
		Description: "As JSON, or with Accept: text/event-stream as server-sent events. An event is sent after this node has tried to apply the change. Last-Event-ID continues after a revision.",
		Parameters:  []*huma.Param{{Name: "after", In: "query", Description: "Only events after this revision.", Schema: &huma.Schema{Type: "integer"}}},
		Responses: map[string]*huma.Response{
			"200":     {Description: "The events", Content: map[string]*huma.MediaType{"application/json": of(wire.ConfigHistory{}), "text/event-stream": of(wire.ConfigRevision{})}},
			"default": {Description: "Refused", Content: map[string]*huma.MediaType{wire.ProblemType: of(wire.Problem{})}}}})
}

type configInput struct {
	Revision uint64 `query:"revision" doc:"With wait: the revision to wait for."`
	Wait     string `query:"wait" doc:"Wait until all running nodes have tried to apply the revision, or for this time." example:"10s"`
}

type configOutput struct {
	ETag string `header:"ETag"`
	Body wire.Config
}

func (s *Server) getConfig(ctx context.Context, in *configInput) (*configOutput, error) {
	var wait time.Duration
	var err error
	if in.Wait != "" {
		most := max(s.limits().WaitMax, configWait)
		if wait, err = parse.Duration(in.Wait); err != nil || wait < 0 || wait > most {
			return nil, s.problem(ctx, invalid("wait", "is %q: use 0s to %v", in.Wait, most))
		}
	}
	c, err := s.config.Config(ctx, in.Revision, wait)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	for i, x := range c.Settings {
		c.Settings[i].Value = visibleValue(ctx, x.Key, x.Value)
	}
	return &configOutput{ETag: etag(c.Revision), Body: c}, nil
}

// visibleValue hides the value of a setting that names tenants from all but the operator.
func visibleValue(ctx context.Context, key, value string) string {
	if key == "scheduling.weights" && value != "" && !access.From(ctx).Operator() {
		return "(only the operator can see this)"
	}
	return value
}

// visibleRevisions applies visibleValue to revisions, in place.
func visibleRevisions(ctx context.Context, all []wire.ConfigRevision) []wire.ConfigRevision {
	for _, r := range all {
		for key, value := range r.Values {
			r.Values[key] = visibleValue(ctx, key, value)
		}
	}
	return all
}

type changeConfigInput struct {
	IfMatch string `header:"If-Match" doc:"Change the settings only if their revision is still this ETag."`
	Body    wire.ConfigChange
}

type revisionOutput struct {
	ETag string `header:"ETag"`
	Body wire.ConfigRevision
}

func (s *Server) changeConfig(ctx context.Context, in *changeConfigInput) (*revisionOutput, error) {
	e, err := editOf(&in.Body)
	if err == nil {
		e.Before, err = revisionOf(in.IfMatch)
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	keys := slices.Sorted(maps.Keys(e.Set))
	for _, k := range e.Unset {
		keys = append(keys, "-"+k)
	}
	return s.newRevision(ctx, "config.change", strings.Join(keys, " "), e, func(e settings.Edit) (wire.ConfigRevision, error) { return s.config.ChangeConfig(ctx, e) })
}

// editOf reads a change. A value that is no string is read as its JSON.
func editOf(c *wire.ConfigChange) (e settings.Edit, err error) {
	e = settings.Edit{Set: map[string]string{}, Unset: c.Unset, Note: c.Note}
	for key, v := range c.Set {
		text, ok := v.(string)
		if v == nil {
			return e, invalid(key, "is null: name the key in unset to return to the value of the nodes' configuration")
		}
		if !ok {
			b, err := json.Marshal(v)
			if err != nil {
				return e, invalid(key, "cannot be read: %v", err)
			}
			text = string(b)
		}
		e.Set[key] = text
	}
	if len(e.Set)+len(e.Unset) == 0 {
		return e, invalid("set", "and unset are empty: name at least one setting")
	}
	return e, nil
}

// revisionOf reads If-Match: one ETag of the settings, or * for any.
func revisionOf(header string) (*uint64, error) {
	tag := strings.TrimSpace(header)
	if tag == "" || tag == "*" {
		return nil, nil
	}
	n, err := strconv.ParseUint(strings.Trim(tag, `"`), 10, 64)
	if err != nil {
		return nil, invalid("If-Match", "is %.80q: use the ETag of GET /v1/config", header)
	}
	return &n, nil
}

type revertConfigInput struct {
	IfMatch string `header:"If-Match" doc:"Change the settings only if their revision is still this ETag."`
	Body    wire.ConfigRevert
}

func (s *Server) revertConfig(ctx context.Context, in *revertConfigInput) (*revisionOutput, error) {
	before, err := revisionOf(in.IfMatch)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	e := settings.Edit{Note: in.Body.Note, Before: before}
	return s.newRevision(ctx, "config.revert", fmt.Sprint("revision ", in.Body.Revision), e, func(e settings.Edit) (wire.ConfigRevision, error) {
		return s.config.RevertConfig(ctx, in.Body.Revision, e)
	})
}

// newRevision makes a change, and keeps who made it.
func (s *Server) newRevision(ctx context.Context, act, detail string, e settings.Edit, do func(settings.Edit) (wire.ConfigRevision, error)) (*revisionOutput, error) {
	e.By = access.From(ctx).Key
	out := &revisionOutput{}
	err := s.audited(ctx, act, "config", tenant.Default, detail, func() (err error) {
		out.Body, err = do(e)
		return err
	})
	if settings.Outdated(err) {
		p := wire.NewProblem(http.StatusPreconditionFailed, fault.Conflict, "", fault.Plain(err))
		err = p.With("", fault.RemedyOf(err))
	}
	if all, ok := err.(interface{ Unwrap() []error }); ok && len(all.Unwrap()) > 1 { // each has its own remedy
		p := *wire.ProblemOf(err)
		p.Detail, p.Key, p.Remedy = fault.Shown(err), "", ""
		for _, e := range all.Unwrap() {
			p.Errors = append(p.Errors, *wire.ProblemOf(e))
		}
		err = &p
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	out.ETag = etag(out.Body.Revision)
	return out, nil
}

type configHistoryOutput struct{ Body wire.ConfigHistory }

func (s *Server) configHistory(ctx context.Context, _ *struct{}) (*configHistoryOutput, error) {
	all, err := s.config.ConfigHistory(ctx)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	slices.Reverse(all)
	return &configHistoryOutput{wire.ConfigHistory{Revisions: visibleRevisions(ctx, all)}}, nil
}

// configEvents answers the revisions as JSON, or follows them as server-sent events.
func (s *Server) configEvents(w http.ResponseWriter, r *http.Request) {
	after, err := afterOf(r)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	next := func() (fresh []wire.ConfigRevision, news <-chan struct{}) {
		all, news := s.config.ConfigHandled()
		all = visibleRevisions(r.Context(), all)
		return slices.DeleteFunc(all, func(x wire.ConfigRevision) bool { return x.Revision <= after }), news
	}
	if !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		fresh, _ := next()
		w.Header().Set("Content-Type", "application/json")
		writeJSON(w, wire.ConfigHistory{Revisions: fresh})
		return
	}
	release, ok := s.stream(w, r)
	if !ok {
		return
	}
	defer release()
	out := newSSE(w)
	beat := time.NewTicker(s.limits().Heartbeat)
	defer beat.Stop()
	for {
		fresh, news := next()
		for _, x := range fresh {
			out.add(x.Revision, settings.EventType, x)
			after = x.Revision
		}
		if out.flush() != nil {
			return
		}
		select {
		case <-news:
		case <-beat.C:
			out.comment(fmt.Sprint("revision ", after))
		case <-s.closing:
			return
		case <-r.Context().Done():
			return
		}
	}
}
