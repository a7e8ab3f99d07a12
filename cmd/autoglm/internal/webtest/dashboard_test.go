package webtest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cluster/testenv"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/dev"
)

const (
	model        = "glm"
	nodes        = 3
	becomesReady = 60 * time.Second
	web          = "../../../../node/web"
)

// TestTheDashboard needs chromium and what make npm installs. AUTOGLM_SCREENSHOTS names a folder that gets a picture of each page.
func TestTheDashboard(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster and a browser")
	}
	browser := testenv.Installed(t, "chromium", "chromium")
	_, err := os.Stat(web + "/node_modules/playwright-core/package.json")
	require.NoError(t, err, "run: make npm")
	c := start(t)

	shots, err := filepath.Abs(os.Getenv("AUTOGLM_SCREENSHOTS"))
	require.NoError(t, err)
	if os.Getenv("AUTOGLM_SCREENSHOTS") == "" {
		shots = t.TempDir()
	}
	given, err := json.Marshal(map[string]any{"urls": c.urls, "key": c.key, "control": c.control, "browser": browser, "shots": shots,
		"shipped": startShipped(t), "model": otherModel(t)})
	require.NoError(t, err)
	// The files share the cluster. The file operator is last, because it kills a node.
	for _, name := range []string{"frame", "messages", "workspace", "pages", "operator"} {
		t.Run(name, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "node", "--test", "--test-reporter=spec", "browser/"+name+".test.js")
			cmd.Dir = web
			cmd.Env = append(os.Environ(), "AUTOGLM_DASHBOARD="+string(given))
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			t.Logf("%s", out)
		})
	}
}

// cluster is three nodes that ask for keys, with an engine.
type cluster struct {
	urls    []string
	key     string // of the operator
	control string // POST control/kill/N ends the N-th node as kill -9 does
}

func start(t *testing.T) *cluster {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v1/models", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, `{"data":[{"id":%q}]}`, model) })
	mux.HandleFunc("POST /v1/chat/completions", answer)
	around := httptest.NewServer(mux)
	t.Cleanup(around.Close)
	c := startNodes(t, nodes, "--shards", "4", "--engine", around.URL, "--set", "access.keys=required",
		"--set", "broker.allow="+around.Listener.Addr().String())
	mux.HandleFunc("POST /kill/{i}", func(w http.ResponseWriter, r *http.Request) {
		i, err := strconv.Atoi(r.PathValue("i"))
		if err == nil {
			err = syscall.Kill(c.Nodes()[i].PID, syscall.SIGKILL)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	})
	key, err := os.ReadFile(filepath.Join(c.Dir(), "pki", "admin.key"))
	require.NoError(t, err)
	k := &cluster{control: around.URL, key: strings.TrimSpace(string(key))}
	for _, n := range c.Nodes() {
		k.urls = append(k.urls, n.URL)
		require.Eventually(t, func() bool { return k.serves(n.URL) }, becomesReady, 50*time.Millisecond, "%s does not know what the engine serves", n.Name)
	}
	return k
}

// startShipped starts one node with the shipped model and without keys, and returns its URL.
func startShipped(t *testing.T) string {
	t.Helper()
	return startNodes(t, 1, "--shards", "1", "--set", "model.workers=1").Nodes()[0].URL
}

func startNodes(t *testing.T, n int, args ...string) *dev.Cluster {
	t.Helper()
	bin, err := filepath.Abs("../../../../bin/autoglm")
	require.NoError(t, err)
	_, err = os.Stat(bin)
	require.NoError(t, err, "run: make build")
	c, err := dev.Open(dev.Options{Dir: filepath.Join(t.TempDir(), "cluster"), Nodes: n, StopMax: 10 * time.Second, Args: args,
		Command: func(_ string, args []string) *exec.Cmd { return exec.Command(bin, args...) }})
	require.NoError(t, err)
	t.Cleanup(func() { c.Close(t.Context()) }) // its context is over by then: they are killed
	require.NoError(t, c.Start(t.Context()))
	return c
}

// otherModel returns the path of a model's file that can replace the shipped model.
func otherModel(t *testing.T) string {
	t.Helper()
	weights, err := os.ReadFile("../../../glm-worker/model/tinyglm.gguf")
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "other.gguf")
	require.NoError(t, os.WriteFile(path, weights, 0o600))
	return path
}

func (k *cluster) serves(url string) bool {
	req, err := http.NewRequest("GET", url+"/v1/models/"+model, nil)
	if err != nil {
		return false
	}
	req.Header.Set("Authorization", "Bearer "+k.key)
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer res.Body.Close()
	return res.StatusCode == http.StatusOK
}

// answer serves reply, but refuses a prompt that begins with "bad".
func answer(w http.ResponseWriter, r *http.Request) {
	var q struct {
		Messages []struct {
			Content string `json:"content"`
		} `json:"messages"`
		Format struct {
			Spec struct {
				Schema struct {
					Properties map[string]struct{ Enum []any }
				}
			} `json:"json_schema"`
		} `json:"response_format"`
	}
	w.Header().Set("Content-Type", "application/json")
	body, err := io.ReadAll(r.Body)
	if err != nil || json.Unmarshal(body, &q) != nil || len(q.Messages) == 0 || strings.HasPrefix(q.Messages[0].Content, "bad") {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"error":{"message":"the engine refuses <b>this</b> prompt","type":"invalid_request_error"}}`)
		return
	}
	text, finish := reply(q.Messages[len(q.Messages)-1].Content)
	// A column named topic gets the first of its choices that the prompt contains.
	choices := q.Format.Spec.Schema.Properties["topic"].Enum
	if at := slices.IndexFunc(choices, func(c any) bool { return strings.Contains(text, fmt.Sprint(c)) }); at >= 0 {
		text = fmt.Sprintf(`{"topic": %q}`, choices[at])
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"id": "x", "object": "chat.completion", "created": 1, "model": model,
		"choices": []any{map[string]any{"index": 0, "finish_reason": finish,
			"message": map[string]string{"role": "assistant", "content": text}}},
		"usage": map[string]int{"prompt_tokens": len(text) / 4, "completion_tokens": len(text) / 4, "total_tokens": len(text) / 2}})
}

// doubtfulAnswers are in no passage.
var doubtfulAnswers = map[string]string{"Who founded Nordwind?": "Maria Kovac", "How many offices has Nordwind?": "37"}

// reply repeats a prompt. A question about documents gets its first passage as the answer.
func reply(prompt string) (text, finishReason string) {
	switch passages, isQuestion := strings.CutPrefix(prompt, "[1] "); {
	case prompt == "[cut off]":
		return prompt, "length"
	case prompt == "[empty]":
		return "", "stop"
	case isQuestion:
		first, _, _ := strings.Cut(passages, "\n")
		_, question, _ := strings.Cut(passages, "\nQuestion: ")
		answer := cmp.Or(doubtfulAnswers[question], first)
		reading, _ := json.Marshal(map[string]any{"reasoning": first, "answer": answer, "passages": []int{1}, "search": ""})
		return string(reading), "stop"
	}
	return prompt, "stop"
}
