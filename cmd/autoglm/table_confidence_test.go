package main

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node"
)

// doubtingEngine chooses "a" with the probability that is its question. It refuses more
// alternatives than a limit.
func doubtingEngine(t *testing.T, alternativesMax int) node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct {
			Messages []struct{ Content string }
			Top      int `json:"top_logprobs"`
		}
		if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
			fmt.Fprint(w, `{"data":[{"id":"doubting"}]}`)
			return
		}
		if q.Top > alternativesMax {
			http.Error(w, `{"error":{"message":"top_logprobs is not supported"}}`, http.StatusBadRequest)
			return
		}
		logprobs := "null"
		if p, err := strconv.ParseFloat(q.Messages[len(q.Messages)-1].Content, 64); err == nil && q.Top > 0 {
			logprobs = fmt.Sprintf(`{"content":[{"token":"{\"topic\": \"","logprob":0},`+
				`{"token":"a","logprob":%v,"top_logprobs":[{"token":"b","logprob":%v}]},{"token":"\"}","logprob":0}]}`,
				math.Log(p), math.Log(1-p))
		}
		fmt.Fprintf(w, `{"choices":[{"message":{"content":"{\"topic\": \"a\"}"},"logprobs":%s,"finish_reason":"stop"}]}`, logprobs)
	}))
	t.Cleanup(server.Close)
	return node.EngineConfig{URL: server.URL + "/v1"}
}

func TestConfidenceColumn(t *testing.T) {
	x := newTables(t, doubtingEngine(t, 5))
	plain := []string{x.file("in.csv", "p\n0.9\n0.55\n0.7\n"), "--ask", "{p}", "--columns", "topic: a|b"}
	confident := append(plain, "--confidence")
	for _, counts := range []string{" 3 answered, 0 failed, 0 reused", " 0 answered, 0 failed, 3 reused"} {
		out, told := x.must(confident...)
		require.Equal(t, "p,topic,topic_confidence\n0.9,a,0.9000\n0.55,a,0.5500\n0.7,a,0.7000\n", out)
		require.Contains(t, told, counts)
		require.NotContains(t, told, "note")
	}

	_, told := x.must(plain...)
	resp, err := http.Post("http://"+x.node.HTTPAddr()+"/v1/batches/"+regexp.MustCompile(`batch_\w+`).FindString(told)+"/cells",
		"application/json", strings.NewReader(`{"start":false,"cells":[{"row":2,"column":"topic","value":"b"}]}`))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	out, told := x.must(confident...)
	require.Contains(t, out, "\n0.55,b,\n", "a correction applies, and has no confidence")
	require.NotContains(t, told, "note")

	_, _, err = x.run(t.Context(), "", plain[0], "--ask", "text={p}", "--confidence")
	require.ErrorContains(t, err, "needs a column with choices")
}

func TestConfidenceWithoutLogprobs(t *testing.T) {
	x := newTables(t, doubtingEngine(t, 0))
	out, told := x.must(x.file("in.csv", "p\n0.9\n0.55\n"), "--ask", "{p}", "--columns", "topic: a|b", "--confidence")
	require.Equal(t, "p,topic,topic_confidence\n0.9,a,\n0.55,a,\n", out)
	require.Equal(t, 1, strings.Count(told, "the engine gave no log-probabilities"), told)
}
