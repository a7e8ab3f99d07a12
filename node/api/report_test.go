package api_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/api/apitest"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

func TestReportRoute(t *testing.T) {
	fake := apitest.New()
	tasks := apitest.Serve(t, fake) + "/v1/tasks"
	for id, fields := range map[string]string{"done": `,"report":{}`, "open": `,"report":{}`, "failed": `,"report":{}`, "plain": ""} {
		body := `{"task_id":"` + id + `","prompt":"Hello","data_url":"https://example.com/t.csv"` + fields + `}`
		require.Equal(t, http.StatusCreated, send(t, "POST", tasks, body, asJSON).status)
	}
	fake.Claim("done")
	fake.Apply("done", task.Fact{Event: task.Answered, Attempt: 1, Answer: &task.Answer{Text: "# A", Details: []byte(`{"title":"<A>"}`)}})
	fake.Claim("failed")
	fake.Refuse("failed", "the table is empty")

	for query, want := range map[string][2]string{
		"":             {"text/html; charset=utf-8", "<h1>&lt;A&gt;</h1>"},
		"?format=md":   {"text/markdown; charset=utf-8", `# \<A>`},
		"?format=json": {"application/json", `"title": "<A>"`},
		"?format=docx": {"application/vnd.openxmlformats-officedocument.wordprocessingml.document", "word/document.xml"},
	} {
		r := send(t, "GET", tasks+"/done/report"+query, "")
		require.Equal(t, http.StatusOK, r.status, string(r.body))
		require.Equal(t, want[0], r.header.Get("Content-Type"))
		require.Contains(t, string(r.body), want[1])
		require.Contains(t, r.header.Get("Content-Security-Policy"), "default-src 'none'")
		require.Equal(t, "nosniff", r.header.Get("X-Content-Type-Options"))
	}
	done := send(t, "GET", tasks+"/done", "").body
	require.True(t, decode[wire.Task](t, done).HasReport)
	require.NotContains(t, string(done), "title", "a task does not carry the JSON of its report")

	for path, want := range map[string]struct {
		status int
		detail string
	}{
		"/open/report":            {http.StatusConflict, "no report yet"},
		"/failed/report":          {http.StatusConflict, "the table is empty"},
		"/plain/report":           {http.StatusNotFound, "not a report"},
		"/none/report":            {http.StatusNotFound, "none"},
		"/done/report?format=pdf": {http.StatusUnprocessableEntity, "docx"},
	} {
		require.Contains(t, send(t, "GET", tasks+path, "").problem(t, want.status).Detail, want.detail, path)
	}
}
