package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

// smallContextEngine refuses long prompts. It invents a number in a summary, or fails all other
// requests if it is broken.
func smallContextEngine(t *testing.T, broken bool) string {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer := `{"breakdowns":[]}`
		switch {
		case r.URL.Path == "/v1/models":
			fmt.Fprint(w, `{"data":[{"id":"m"}]}`)
			return
		case len(body) > 8000:
			http.Error(w, `{"error":{"code":"context_length_exceeded","message":"the maximum context length is 4096 tokens"}}`, 400)
			return
		case broken:
			http.Error(w, `{"error":{"message":"out of memory"}}`, http.StatusInternalServerError)
			return
		case strings.Contains(string(body), "findings"):
			answer = `{"summary":[{"finding":1,"sentence":"销售额合计999,999，共400条记录。"}]}`
		}
		fmt.Fprintf(w, `{"model":"m","choices":[{"message":{"content":%q},"finish_reason":"stop"}]}`, answer)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func TestATableThatDoesNotFitBecomesAReport(t *testing.T) {
	table := "date,country,unit_price,quantity\n"
	for i, day := range []string{"01-01", "05-10", "08-20", "12-31"} {
		table += strings.Repeat(fmt.Sprintf("2025-%s,Germany,0.99,%d\n", day, i+1), 100)
	}
	for name, broken := range map[string]bool{"the model invents a number": false, "the engine fails": true} {
		t.Run(name, func(t *testing.T) {
			callbacks := make(chan []byte, 8)
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					fmt.Fprint(w, table)
					return
				}
				body, _ := io.ReadAll(r.Body)
				callbacks <- body
			}))
			t.Cleanup(server.Close)
			_, c := flowNode(t, func(c *Config) {
				c.Engines, c.Callback.AllowedNets = []EngineConfig{{URL: smallContextEngine(t, broken)}}, []string{"127.0.0.1/32"}
			})
			got := runFlow(t, c, &task.Spec{ID: "batch_20241015_001", Prompt: "请根据提供的销售数据生成季度分析报告",
				DataURL: server.URL + "/q3_sales.csv", CallbackURL: server.URL + "/done"})
			require.Equal(t, task.Completed, got.State, "%+v", got.Error)
			require.Contains(t, got.Warning, "the task became a report")
			require.Contains(t, got.Warning, "only computed sentences")
			for i, revenue := range []string{"99.00", "198.00", "297.00", "396.00"} {
				require.Regexp(t, fmt.Sprintf(`2025年第%d季度 *\| *%s `, i+1, revenue), got.Answer)
			}
			require.NotContains(t, got.Answer, "999,999")
			var callback struct{ Data struct{ Answer string } }
			require.NoError(t, json.Unmarshal(<-callbacks, &callback))
			require.Equal(t, got.Answer, callback.Data.Answer)

			other := runFlow(t, c, &task.Spec{ID: "other", Prompt: "Translate each row", DataURL: server.URL + "/q3_sales.csv"})
			require.Equal(t, task.Failed, other.State)
			require.Contains(t, other.Error.Message, "context length")
		})
	}
}
