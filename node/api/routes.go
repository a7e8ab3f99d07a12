package api

import (
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/openai"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/web"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const about = "Open-AutoGLM is a durable task queue for LLM prompts. It stores each task on disk, sends it to a model, retries failures, keeps the answer and calls you back. A submitted task is on disk when the response arrives, and submitting it again with the same id creates no duplicate. Errors have the type application/problem+json; their kind tells clients how to react."

// routes fills mux. What huma can describe from types goes through huma; streams are plain
// net/http and described beside it.
func (s *Server) routes(mux *http.ServeMux) error {
	cfg := huma.DefaultConfig("Open-AutoGLM", s.version)
	cfg.Info.Description = about
	cfg.Components.Schemas = huma.NewMapRegistry("#/components/schemas/", schemaName)
	cfg.OpenAPIPath, cfg.DocsPath, cfg.SchemasPath = "", "", "" // served below, without a CDN
	cfg.CreateHooks = nil                                       // no $schema in bodies
	cfg.Formats = map[string]huma.Format{"application/json": strictJSON, "json": strictJSON}
	cfg.Tags = []*huma.Tag{{Name: "tasks"}, {Name: "dead"}, {Name: "schedules"}, {Name: "recipes"}, {Name: "results"},
		{Name: "sinks"}, {Name: "sources"}, {Name: "openai"}, {Name: "node"}, {Name: "engines"},
		{Name: "collections"}, {Name: "config"}, {Name: "cluster"}, {Name: "access"}}
	api := humago.New(mux, cfg)
	api.OpenAPI().Servers = nil

	huma.Register(api, huma.Operation{OperationID: "get-task", Method: "GET", Path: "/v1/tasks/{id}", Tags: []string{"tasks"},
		Summary: "Get a task", Description: "With ?wait=30s, the response is sent when the task has ended, or after that time.",
		Responses: map[string]*huma.Response{"304": {Description: "The version of the task is still that in If-None-Match."}},
		Errors:    []int{404, 422, 503}}, s.get)
	huma.Register(api, huma.Operation{OperationID: "list-tasks", Method: "GET", Path: "/v1/tasks", Tags: []string{"tasks"},
		Summary: "List tasks", Description: "Newest first. With state, pending tasks are in the order in which they will run, and ended tasks in the order in which they ended; order=newest changes this. With batch, lines are in the order of the input, or, if ended, in the order in which they ended. " +
			"Filter by metadata with metadata.KEY=VALUE, which is repeatable. A page can have fewer tasks than limit and still have a next_cursor: without within, a search looks at 20,000 tasks at most.",
		Errors: []int{404, 422, 429, 503}}, s.list)
	huma.Register(api, huma.Operation{OperationID: "explain-task", Method: "GET", Path: "/v1/tasks/{id}/explain", Tags: []string{"tasks"},
		Summary: "Explain the history of a task and what it is waiting for",
		Description: "Returns the journal of the task with the duration of each step. The field why says what the task is waiting for: its start time, an engine (with the reason, " +
			"and the number of tasks before it), the end of an attempt, or its callback.",
		Errors: []int{404, 422, 429, 503}}, s.explain)
	huma.Register(api, huma.Operation{OperationID: "cancel-task", Method: "POST", Path: "/v1/tasks/{id}/cancel", Tags: []string{"tasks"},
		Summary: "Cancel a task", Description: "Cancelling a cancelled task has no effect. Status 409 if the task has already completed or failed.",
		Errors: []int{404, 409, 422, 503}}, s.cancel)
	huma.Register(api, huma.Operation{OperationID: "delete-task", Method: "DELETE", Path: "/v1/tasks/{id}", Tags: []string{"tasks"}, DefaultStatus: http.StatusNoContent,
		Summary: "Delete a task", Description: "Deletes an ended task with its answer and history. Its id can then be used again. Status 409 if its callback or a sink is still pending, " +
			"or if it is a line of a batch: these are deleted with their batch (retention.batches). To delete old tasks automatically, set retention.tasks.",
		Errors: []int{404, 409, 422, 503}}, s.delete)
	huma.Register(api, huma.Operation{OperationID: "cluster", Method: "GET", Path: "/v1/cluster", Tags: []string{"cluster"},
		Summary: "Get the nodes and shards of the cluster"}, s.cluster)
	huma.Register(api, huma.Operation{OperationID: "cluster-events", Method: "GET", Path: "/v1/cluster/events", Tags: []string{"cluster"},
		Summary: "List the events of the cluster"}, s.clusterEvents)
	huma.Register(api, huma.Operation{OperationID: "drain", Method: "POST", Path: "/v1/cluster/drain", Tags: []string{"cluster"},
		Summary: "Move all data off a node before you remove it", Description: "The node continues to serve requests while its replicas and leaderships move. " +
			"Stop it when GET /v1/cluster shows no replicas on it. Restarting the node cancels the drain.",
		Middlewares: huma.Middlewares{s.localOnly}, Errors: []int{403, 404, 422, 503}}, s.drain)
	huma.Register(api, huma.Operation{OperationID: "status", Method: "GET", Path: "/v1/status", Tags: []string{"node"},
		Summary: "Get the state of the node"}, s.status)

	s.reportRoutes(api)
	s.backupRoutes(api)
	s.bulkRoutes(api)
	s.findRoutes(api)
	s.statsRoutes(api)
	s.deadRoutes(api)
	s.keyRoutes(api)
	if s.sinks != nil {
		s.sinkRoutes(api)
	}
	if s.sources != nil {
		s.sourceRoutes(mux, api)
	}
	if s.engines != nil {
		s.engineRoutes(api)
	}
	if s.schedules != nil {
		s.scheduleRoutes(mux, api)
	}
	if s.recipes != nil {
		s.recipeRoutes(mux, api)
	}
	if s.collections != nil {
		s.collectionRoutes(mux, api)
	}
	if s.quotas != nil {
		s.quotaRoutes(api)
	}
	if s.usage.Report != nil {
		s.usageRoutes(api)
	}
	if s.config != nil {
		s.configRoutes(mux, api)
	}

	mux.HandleFunc("POST /v1/tasks", s.submit)
	mux.HandleFunc("GET /v1/tasks/{id}/events", s.events)
	mux.HandleFunc("GET /v1/results", s.results)
	mux.HandleFunc("GET /healthz", s.healthz)
	mux.HandleFunc("GET /readyz", s.readyz)
	if s.nodes != nil {
		mux.HandleFunc("GET "+prometheusRoute, s.prometheusTargets)
		describeTargets(api.OpenAPI())
	}
	if s.metrics != nil {
		mux.Handle("GET /metrics", s.metrics)
	}
	if s.actors != nil {
		s.actorRoutes(mux)
	}
	openai.Routes(mux, s.openaiDeps())
	describeStreams(api.OpenAPI(), s.metrics != nil)
	if s.openai.Completions != nil {
		describeCompletions(api.OpenAPI())
	}
	openai.Describe(api.OpenAPI(), s.openai)
	describeAccess(api.OpenAPI())
	openAnswers(api.OpenAPI())
	describeTools(api.OpenAPI().Components.Schemas)
	wordsToo(api.OpenAPI())

	var err error
	if s.openapi, err = api.OpenAPI().MarshalJSON(); err != nil {
		return fmt.Errorf("describe the API: %w", err)
	}
	if s.docs, err = docsPage(api.OpenAPI()); err != nil {
		return fmt.Errorf("write the docs page: %w", err)
	}
	for _, item := range api.OpenAPI().Paths {
		for _, op := range operations(item) {
			op.BodyReadTimeout = s.limits().ReadTimeout // huma's own is 5 s
		}
	}
	for _, schema := range api.OpenAPI().Components.Schemas.Map() { // the document is written: from now on they only check bodies, where decodeBody says more of an unknown field
		if schema.AdditionalProperties == false {
			schema.AdditionalProperties = nil
		}
	}
	mux.HandleFunc("GET /openapi.json", serve("application/json", s.openapi))
	mux.HandleFunc("GET /docs", serve("text/html; charset=utf-8", s.docs))
	pages, err := web.Handler()
	if err != nil {
		return err
	}
	mux.Handle("GET /{$}", pages)
	mux.Handle("GET /assets/", pages)
	mux.HandleFunc("/", s.elsewhere(mux))
	return nil
}

// openaiDeps gives the parts of OpenAI's API this server's log and limits.
func (s *Server) openaiDeps() openai.Deps {
	d := s.openai
	d.Log, d.Closing = s.log, s.closing
	d.Limits = func() openai.Limits {
		l := s.limits()
		return openai.Limits{BodyMax: l.BodyMax, ReadTimeout: l.ReadTimeout, WriteTimeout: l.WriteTimeout, StreamIdle: l.StreamIdle, Heartbeat: l.Heartbeat}
	}
	d.Parsed, d.Costly = parsed, s.table
	d.Hold = func(ctx context.Context) (func(), error) {
		release, p := s.takeStream(ctx)
		if p != nil {
			return nil, p
		}
		return release, nil
	}
	return d
}

func serve(contentType string, body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
		_, _ = w.Write(body)
	}
}

// elsewhere answers what no route takes: 405 when another method would do, else 404.
func (s *Server) elsewhere(mux *http.ServeMux) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var allowed []string
		for _, m := range []string{http.MethodGet, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
			other := &http.Request{Method: m, URL: r.URL, Host: r.Host}
			if _, pattern := mux.Handler(other); pattern != "" && pattern != "/" {
				allowed = append(allowed, m)
			}
		}
		if len(allowed) == 0 {
			p := wire.NewProblem(http.StatusNotFound, fault.NotFound, r.URL.Path, "no such route: "+r.URL.Path)
			s.refuse(w, r, p.With("", "see /docs for all routes"))
			return
		}
		if slices.Contains(allowed, http.MethodGet) {
			allowed = append(allowed, http.MethodHead)
		}
		list := strings.Join(allowed, ", ")
		w.Header().Set("Allow", list)
		p := wire.NewProblem(http.StatusMethodNotAllowed, fault.Invalid, r.Method, fmt.Sprintf("%s does not support the method %s", r.URL.Path, r.Method))
		s.refuse(w, r, p.With("", "use "+list))
	}
}

// asked are the schemas of what clients send, in which an unknown field is refused.
var asked = []string{"Spec", "TaskStep", "HTTPTool", "WasmTool", "Map", "Reduce", "Split", "Message", "Retry", "Cancel", "Backup", "BatchRequest", "PriorityRequest", "KeyWish", "KeyRotation", "Definition", "DeadRetry", "Plan", "SignIn", "Table", "Question", "ConfigChange", "ConfigRevert"}

// openAnswers lets the schemas of answers grow: a client made from the document must not
// break on a field that a later version adds.
func openAnswers(doc *huma.OpenAPI) {
	for name, schema := range doc.Components.Schemas.Map() {
		if !slices.Contains(asked, name) {
			schema.AdditionalProperties = nil
		}
	}
}

// wordsToo lets a priority be a word wherever clients send one; answers have numbers.
func wordsToo(doc *huma.OpenAPI) {
	for _, name := range asked {
		s := doc.Components.Schemas.Map()[name]
		if s == nil || s.Properties["priority"] == nil {
			continue
		}
		number, words := s.Properties["priority"], make([]any, len(task.PriorityWords))
		for i, w := range task.PriorityWords {
			words[i] = w
		}
		lowest, highest := 0.0, float64(task.PriorityMax)
		s.Properties["priority"] = &huma.Schema{Description: number.Description,
			OneOf: []*huma.Schema{{Type: "integer", Minimum: &lowest, Maximum: &highest}, {Type: "string", Enum: words}}}
	}
}

// describeStreams adds the routes that huma does not serve to the document.
func describeStreams(doc *huma.OpenAPI, metrics bool) {
	reg := doc.Components.Schemas
	schema := func(v any) *huma.Schema { return reg.Schema(typeOf(v), true, "") }
	of := func(media string, s *huma.Schema) map[string]*huma.MediaType {
		return map[string]*huma.MediaType{media: {Schema: s}}
	}
	problem := &huma.Response{Description: "Refused", Content: of(wire.ProblemType, schema(wire.Problem{}))}
	query := func(name, text string, s *huma.Schema) *huma.Param {
		return &huma.Param{Name: name, In: "query", Description: text, Schema: s}
	}
	id := &huma.Param{Name: "id", In: "path", Required: true, Description: "The task's id.", Schema: &huma.Schema{Type: "string"}}
	str := &huma.Schema{Type: "string"}

	one, many := schema(task.Spec{}), schema(wire.Many{})
	bothForms(reg)
	doc.AddOperation(&huma.Operation{OperationID: "submit-tasks", Method: "POST", Path: "/v1/tasks", Tags: []string{"tasks"},
		Summary: "Submit tasks",
		Description: "The body is one object, an array (at most 10,000 tasks), or a stream of any length with one task per line. " +
			"For a stream, the response is also a stream: one line for each stored task, then a summary. Invalid lines do not affect the others. " +
			"If the tenant's quota is full, the stream ends, and the summary has the reason.",
		RequestBody: &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{
			"application/json":     {Schema: &huma.Schema{OneOf: []*huma.Schema{one, {Type: "array", Items: one}}}},
			"application/x-ndjson": {Schema: one},
		}},
		Responses: map[string]*huma.Response{
			"201": {Description: "One task, which is now stored", Content: of("application/json", schema(wire.Submitted{}))},
			"200": {Description: "One task that already existed, or the responses to an array or a stream", Content: map[string]*huma.MediaType{
				"application/json":     {Schema: &huma.Schema{OneOf: []*huma.Schema{schema(wire.Submitted{}), many}}},
				"application/x-ndjson": {Schema: schema(wire.SubmitLine{})},
			}},
			"default": problem,
		}})
	doc.AddOperation(&huma.Operation{OperationID: "task-events", Method: "GET", Path: "/v1/tasks/{id}/events", Tags: []string{"tasks"},
		Summary:     "Get the history of a task",
		Description: "As JSON, or with Accept: text/event-stream as server-sent events until the task has ended. Last-Event-ID continues after a version.",
		Parameters:  []*huma.Param{id, query("after", "Only events after this version.", &huma.Schema{Type: "integer"})},
		Responses: map[string]*huma.Response{
			"200": {Description: "The events", Content: map[string]*huma.MediaType{
				"application/json": {Schema: schema(wire.History{})}, "text/event-stream": {Schema: schema(wire.Event{})}}},
			"204":     {Description: "For server-sent events: the task has ended and there are no newer events."},
			"default": problem,
		}})
	doc.AddOperation(&huma.Operation{OperationID: "results", Method: "GET", Path: "/v1/results", Tags: []string{"results"},
		Summary: "Stream the results",
		Description: "Returns ended tasks in the order in which they ended, one per line. Some lines have a cursor at which a later request can continue; " +
			"the trailer Autoglm-Cursor has the last one. Filter by metadata with metadata.KEY=VALUE.",
		Parameters: []*huma.Param{
			query("state", "Only tasks that ended in this state.", &huma.Schema{Type: "string", Enum: []any{"completed", "failed", "cancelled"}}),
			query("model", "Only tasks for this model.", str), query("batch", "Only the lines of this batch. Its cursors work only with the same batch.", str),
			query("cursor", "Start after this cursor.", str), query("prompt", "Include the prompt of each result.", &huma.Schema{Type: "boolean"}),
			query("follow", "Keep the stream open and send new results.", &huma.Schema{Type: "boolean"})},
		Responses: map[string]*huma.Response{
			"200": {Description: "The results", Content: of("application/x-ndjson", schema(wire.Result{}))}, "default": problem}})
	health := of("application/json", schema(wire.Health{}))
	doc.AddOperation(&huma.Operation{OperationID: "healthz", Method: "GET", Path: "/healthz", Tags: []string{"node"}, Summary: "Check whether the process is running",
		Responses: map[string]*huma.Response{"200": {Description: "Yes", Content: health}}})
	doc.AddOperation(&huma.Operation{OperationID: "readyz", Method: "GET", Path: "/readyz", Tags: []string{"node"}, Summary: "Check whether the node can take tasks",
		Responses: map[string]*huma.Response{"200": {Description: "Yes", Content: health}, "503": {Description: "Not ready", Content: health}}})
	if metrics {
		doc.AddOperation(&huma.Operation{OperationID: "metrics", Method: "GET", Path: "/metrics", Tags: []string{"node"}, Summary: "Prometheus metrics",
			Responses: map[string]*huma.Response{"200": {Description: "The metrics", Content: of("text/plain", str)}}})
	}
}

// bothForms lets a step be a string wherever there are steps: its type alone does not say that.
func bothForms(reg huma.Registry) {
	for _, name := range []string{"Spec", "Task"} {
		if s := reg.Map()[name]; s != nil && s.Properties["steps"] != nil {
			p := s.Properties["steps"]
			p.Items = &huma.Schema{OneOf: []*huma.Schema{{Type: "string"}, reg.Schema(typeOf(task.TaskStep{}), true, "")}}
		}
	}
}

// schemaName names a type in the OpenAPI document, where all packages share one set of names.
func schemaName(t reflect.Type, hint string) string {
	name := huma.DefaultSchemaNamer(t, hint)
	if t == reflect.TypeFor[task.Table]() || t == reflect.TypeFor[task.Report]() || t == reflect.TypeFor[*task.Report]() {
		return "Task" + name
	}
	return name
}
