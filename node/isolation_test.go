package node

import (
	"bytes"
	"compress/flate"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/admin/apikey"
	"github.com/open-autoglm/autoglm/node/api/actorv1"
	"github.com/open-autoglm/autoglm/node/guide/bank"
)

// The tenant acmecorp has one object of each type. Their names contain "acmecorp", which is too
// long to occur in a random id. Their contents contain confidential.
const confidential = "confidential"

// routeGroups has the first part of the path of every route. Before you add a group, let
// seedTenant create what its routes can show of a tenant.
var routeGroups = strings.Fields(`admin answers audit batches callback-secret chat cluster completions config dead discovery embeddings
	engines files find healthz keys metrics models quotas readyz recipes responses results schedules session sinks sources stats status
	tasks uploads usage whoami collections`)

// probe is one request for something of the tenant acmecorp.
type probe struct{ route, method, target, body, accept string }

// TestOnlyTheOperatorSeesOtherTenants sends requests for the objects of one tenant to every route
// of the OpenAPI document and to every procedure of ActorService.
func TestOnlyTheOperatorSeesOtherTenants(t *testing.T) {
	dir := t.TempDir()
	l := bootLocked(t, func(c *Config) {
		c.Sink.AllowedDirs, c.Broker.Allow, c.Source.AllowedNets = []string{dir}, []string{"127.0.0.1"}, []string{"127.0.0.1/32"}
	}, WithKind(bank.Kinds()[0]), WithKind(bank.Kinds()[1]))
	probes := append(routeProbes(l, seedTenant(l, dir)), actorProbes()...)

	// The operator and the tenant itself prove that the probes find what there is.
	own := l.key("acmecorp", "read")
	var found []string
	for _, p := range probes {
		if !slices.Contains(found, p.route) && (l.reveals(own, p) != "" || p.method == "GET" && l.reveals(l.root, p) != "") {
			found = append(found, p.route)
		}
	}
	require.Subset(t, found, strings.Fields(`/v1/tasks /v1/tasks/{id} /v1/dead /v1/sources /v1/sources/{name} /v1/sinks /v1/sinks/{name}
		/v1/quotas /v1/status /v1/config /v1/config/history /v1/config/events /v1/keys /v1/audit /metrics /v1/tasks/{id}/report
		/v1/collections /v1/collections/{name} /v1/collections/{name}/files /v1/collections/{name}/search
		/v1/schedules /v1/files/{id}/content /autoglm.actor.v1.ActorService/State /autoglm.actor.v1.ActorService/Watch`))

	// The audit log is read first, because later it quotes the refused probes.
	early := slices.DeleteFunc(slices.Clone(probes), func(p probe) bool { return p.route != "/v1/audit" })
	probes = append(early, slices.DeleteFunc(probes, func(p probe) bool { return p.route == "/v1/audit" })...)
	for _, who := range [][2]string{{"default", "read"}, {"default", "submit"}, {"beta", "admin"}} {
		key := l.key(who[0], who[1])
		for _, p := range probes {
			text := l.reveals(key, p)
			if p.route == "/metrics" && who[0] == "default" { // Prometheus gets names as labels.
				require.NotContains(t, text, confidential)
			} else if text != "" {
				t.Errorf("%v sees another tenant in %s %s %s: %.300s", who, p.method, p.target, p.body, text)
			}
		}
	}
}

// TestCountsAndCursorsOfDefault covers what tells of other tenants without naming them.
func TestCountsAndCursorsOfDefault(t *testing.T) {
	l := bootLocked(t, nil)
	acmecorp, key := l.key("acmecorp", "submit"), l.key("default", "submit")
	for _, id := range []string{"a", "b", "c"} {
		for model, k := range map[string]string{"first": acmecorp, "second": key} { // The index is sorted by model.
			spec := map[string]any{"task_id": id, "model": model, "prompt": "x", "not_before": "2999-01-01T00:00:00Z"}
			l.ask(k, "POST", "/v1/tasks", spec, 201)
		}
	}
	status := l.ask(key, "GET", "/v1/status", nil, 200)
	require.NotContains(t, status, "all_tasks")
	require.EqualValues(t, 3, status["queues"].([]any)[0].(map[string]any)["waiting"])

	plain := func(cursor string) string {
		packed, _ := base64.RawURLEncoding.DecodeString(cursor)
		b, _ := io.ReadAll(flate.NewReader(bytes.NewReader(packed)))
		return string(b)
	}
	pages := func(key string) (tasks int, cursors string) {
		for cursor := ""; ; {
			page := l.ask(key, "GET", "/v1/tasks?state=pending&limit=1&cursor="+cursor, nil, 200)
			tasks += len(page["tasks"].([]any))
			if cursor, _ = page["next_cursor"].(string); cursor == "" {
				return tasks, cursors
			}
			cursors += plain(cursor)
		}
	}
	_, cursors := pages(l.root)
	require.Contains(t, cursors, "acmecorp")
	tasks, cursors := pages(key)
	require.Equal(t, 3, tasks)
	require.NotContains(t, cursors, "acmecorp")
	l.ask(key, "GET", "/v1/tasks?state=pending&cursor=s.AAAA", nil, 422)
}

// seedTenant creates the objects of acmecorp, and returns their ids by route group.
func seedTenant(l *locked, dir string) map[string][]string {
	key := l.key("acmecorp", "submit")
	keyID, _ := apikey.ID(key)
	missing := httptest.NewServer(http.NotFoundHandler())
	l.t.Cleanup(missing.Close)
	prompt := map[string]any{"prompt": confidential}
	table := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "a,b\nx,1\n") }))
	l.t.Cleanup(table.Close)
	l.ask(key, "POST", "/v1/tasks", []map[string]any{
		{"task_id": "acmecorp-done", "prompt": confidential},
		{"task_id": "acmecorp-waits", "prompt": confidential, "not_before": "2999-01-01T00:00:00Z"},
		{"task_id": "acmecorp-fails", "prompt": confidential, "data_url": missing.URL},
		{"task_id": "acmecorp-report", "prompt": confidential, "data_url": table.URL, "report": map[string]any{}},
	}, 200)
	require.Equal(l.t, true, l.ask(key, "GET", "/v1/tasks/acmecorp-report?wait=60s", nil, 200)["has_report"])
	require.Equal(l.t, "completed", l.ask(key, "GET", "/v1/tasks/acmecorp-done?wait=60s", nil, 200)["state"])
	require.Equal(l.t, "failed", l.ask(key, "GET", "/v1/tasks/acmecorp-fails?wait=60s", nil, 200)["state"])
	batch := runBatch(l.t, l, "acmecorp", key)
	upload := l.ask(key, "POST", "/v1/uploads",
		map[string]any{"filename": confidential, "purpose": "batch", "bytes": 1, "mime_type": "text/jsonl"}, 200)["id"].(string)
	l.ask(key, "POST", "/v1/schedules", map[string]any{"name": "acmecorp-own", "cron": "@yearly", "task": prompt}, 201)
	addFiles(l.t, collectionClient(l.t, l.n, key), "acmecorp-own", confidential+".txt", confidential+" words")
	l.ask(key, "POST", "/autoglm.actor.v1.ActorService/Ask",
		map[string]any{"kind": "account", "id": "acmecorp-own", "type": "Open"}, 200)
	l.ask(l.root, "POST", "/v1/sinks?tenant=acmecorp",
		map[string]any{"name": "acmecorp-own", "url": "file://" + dir + "/" + confidential}, 201)
	l.ask(l.root, "POST", "/v1/sources?tenant=acmecorp", map[string]any{"name": "acmecorp-own", // The source need not work.
		"url": "redis://" + missing.Listener.Addr().String() + "/in", "task": map[string]any{"prompt": confidential + " {text}"}}, 201)
	l.ask(l.root, "PUT", "/v1/quotas/acmecorp", map[string]any{"hard": map[string]any{"running": 5}}, 200)
	l.ask(l.root, "PATCH", "/v1/config", map[string]any{"set": map[string]any{"scheduling.weights": "acmecorp=3"}}, 200)
	l.ask(l.root, "GET", "/v1/config?revision=1&wait=60s", nil, 200)
	return map[string][]string{"tasks": {"acmecorp-done", "acmecorp-fails", "acmecorp-report"},
		"batches": {batch}, "files": {fileOf(l, key, 0)},
		"uploads": {upload}, "keys": {keyID}, "quotas": {"acmecorp"}}
}

var pathParameter = regexp.MustCompile(`\{[^}]+\}`)

// routeProbes returns requests for each operation, with each way to name another tenant.
func routeProbes(l *locked, ids map[string][]string) (probes []probe) {
	var doc struct {
		Paths map[string]map[string]json.RawMessage
	}
	require.NoError(l.t, json.Unmarshal(l.n.api.OpenAPI(), &doc))
	for route, operations := range doc.Paths {
		group, _, _ := strings.Cut(strings.TrimPrefix(route, "/v1")[1:], "/")
		require.Contains(l.t, routeGroups, group, "%s is new: see the comment of routeGroups", route)
		var paths []string
		if ids[group] == nil {
			ids[group] = []string{"acmecorp-own"}
		}
		for _, id := range ids[group] {
			for _, named := range []string{id, url.PathEscape("/acmecorp/" + id)} {
				if route == "/v1/models/{model}" { // The echo engine has a model of every name.
					named = "m"
				}
				paths = append(paths, pathParameter.ReplaceAllLiteralString(route, named))
			}
		}
		filters := map[string][]string{"/v1/tasks": {"state=pending", "state=failed"}, "/v1/find": {"id=acmecorp-done"},
			"/v1/results": {"prompt=true"}, "/v1/collections/{name}/search": {"query=words"}}[route]
		for method, operation := range operations {
			for _, path := range slices.Compact(paths) {
				for _, filter := range append(filters, "") {
					for _, name := range []string{"", "tenant=acmecorp", "tenant=*"} {
						p := probe{route: route, method: strings.ToUpper(method), target: path + "?" + name + "&" + filter}
						if p.method != "GET" {
							p.body = "{}"
						} else if bytes.Contains(operation, []byte("text/event-stream")) {
							probes = append(probes, probe{route, p.method, p.target, "", "text/event-stream"})
						}
						probes = append(probes, p)
					}
				}
			}
		}
	}
	return probes
}

func actorProbes() (probes []probe) {
	service := actorv1.File_node_api_actorv1_actor_proto.Services().Get(0)
	for i := range service.Methods().Len() {
		method := service.Methods().Get(i)
		route := "/" + string(service.FullName()) + "/" + string(method.Name())
		for _, kind := range []string{"account", "task", "sink", "source", "schedule"} {
			for _, id := range []string{"acmecorp-own", "/acmecorp/acmecorp-own", "/acmecorp/acmecorp-done"} {
				p := probe{route: route, method: "POST", target: route, body: `{"kind":"` + kind + `","id":"` + id + `"}`}
				if method.IsStreamingServer() { // Connect puts flags and a length before a message.
					p.body, p.accept = string([]byte{0, 0, 0, 0, byte(len(p.body))})+p.body, "application/connect+json"
				}
				probes = append(probes, p)
			}
		}
	}
	return probes
}

// reveals returns the response to a probe if it shows something of acmecorp, and else "". Of a
// stream it reads the first message.
func (l *locked) reveals(key string, p probe) string {
	l.t.Helper()
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Minute)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, p.method, "http://"+l.n.HTTPAddr()+p.target, strings.NewReader(p.body))
	require.NoError(l.t, err)
	req.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}, "Accept": {p.accept}}
	if p.accept == "application/connect+json" {
		req.Header.Set("Content-Type", p.accept)
	}
	res, err := http.DefaultClient.Do(req)
	require.NoError(l.t, err)
	defer res.Body.Close()
	var body []byte
	for buffer := make([]byte, 1<<16); err == nil && (p.accept == "" || !bytes.Contains(body, []byte("}"))); {
		var n int
		n, err = res.Body.Read(buffer)
		body = append(body, buffer[:n]...)
	}
	require.True(l.t, err == nil || errors.Is(err, io.EOF), "%s: %v", p.target, err)
	text := string(body)
	if res.StatusCode >= 400 || bytes.Contains(body, []byte(`{"error":{"code"`)) { // An error may quote the request.
		text = strings.ReplaceAll(text, "acmecorp", "")
	}
	existingActor := strings.HasPrefix(p.route, "/autoglm.") && strings.Contains(text, `"version"`)
	if strings.Contains(text, "acmecorp") || strings.Contains(text, confidential) || existingActor {
		return text
	}
	return ""
}
