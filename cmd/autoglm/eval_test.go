package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node"
)

// eval runs autoglm eval, and returns its output and its exit status.
func (x *tables) eval(args ...string) (out, told string, status int) {
	var o, e bytes.Buffer
	app := cli.New("test")
	app.Out, app.Err = &o, &e
	root := newRoot(app)
	root.SetArgs(append([]string{"eval"}, x.arguments(args)[1:]...))
	status = app.Report(root.ExecuteContext(x.t.Context()))
	return o.String(), e.String(), status
}

func (x *tables) evaluation(args ...string) (r evalReport) {
	x.t.Helper()
	out, told, status := x.eval(append(args, "-o", "json")...)
	require.Zero(x.t, status, told)
	require.NoError(x.t, json.Unmarshal([]byte(out), &r))
	return r
}

// lastWordEngine answers with the last word of the question as the topic. It cuts off "cut".
func lastWordEngine(t *testing.T) node.EngineConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q struct{ Messages []struct{ Content string } }
		if json.NewDecoder(r.Body).Decode(&q) != nil || len(q.Messages) == 0 {
			fmt.Fprint(w, `{"data":[{"id":"small"},{"id":"large"}]}`)
			return
		}
		words := strings.Fields(q.Messages[len(q.Messages)-1].Content)
		word, finish := words[len(words)-1], "stop"
		if word == "cut" {
			word, finish = "a", "length"
		}
		fmt.Fprintf(w, `{"choices":[{"message":{"content":"{\"topic\": \"%s\"}"},"finish_reason":%q}],`+
			`"usage":{"prompt_tokens":3,"completion_tokens":2}}`, word, finish)
	}))
	t.Cleanup(server.Close)
	return node.EngineConfig{URL: server.URL + "/v1"}
}

func TestEval(t *testing.T) {
	x := newTables(t, lastWordEngine(t))
	table := "id,guess,category\n1,a,a\n2,b,a\n3,cut,a\n4,b,\n"
	for id := 5; id < 15; id++ {
		table += fmt.Sprintf("%d,b,B\n", id)
	}
	path := x.file("labelled.csv", table)
	good := []string{path, "--ask", "{id} {guess}", "--columns", "topic: a|b", "--truth", "topic=category"}
	out, told, status := x.eval(append(good, "--min-accuracy", "0.9")...)
	require.Equal(t, cli.ExitTasks, status, told)
	require.Contains(t, told, "the accuracy of topic is 0.8462 (11 of 13), below --min-accuracy 0.9")
	for _, line := range []string{`topic against category: accuracy 84.6 % \(11 of 13\), 95 % interval 57.8 % to 95.7 %`,
		`counted as wrong: 1\n`, `without a known answer: 1\n`, `\nb +0.909 +1.000 +0.952 +10 +11\n`, `\na +b +1\n`, ` 2 +a +b +2 \| b\n`,
		` 3 +a +\(none\) +3 \| cut +.*cut off`, `13 asked, 0 reused; 39 tokens in, 26 out`} {
		require.Regexp(t, line, out)
	}

	both := append(good, "--ask", "{id} a", "--columns", "topic: a|b")
	r := x.evaluation(append(both, "--min-accuracy", "0.2")...)
	require.Equal(t, []string{`"{id} {guess}"`, `"{id} a"`}, r.Variants)
	require.EqualValues(t, []uint64{1, 12}, []uint64{r.Jobs[0].Asked, r.Jobs[0].Reused})
	test := r.Jobs[1].Columns[0].Comparison
	require.Equal(t, []int{13, 2, 10}, []int{test.Rows, test.Better, test.Worse})
	out, _, _ = x.eval(both...)
	require.Regexp(t, `topic +B +23.1 % +2 +10 +0.0386 +significantly worse`, out)

	r = x.evaluation(append(both, "--sample", "5", "--model", "small", "--model", "large")...)
	require.Equal(t, `"{id} a", model large`, r.Variants[3])
	require.Equal(t, 5, r.Jobs[3].Columns[0].Comparison.Rows, "all variants get the same sample")
	require.Equal(t, 1, r.Jobs[3].Columns[0].Unknown)
	require.EqualValues(t, 5, r.Jobs[1].Asked, "the other model has no answers yet")

	for want, args := range map[string][]string{
		`--ask names the column "category", which has the right`: {"--ask", "topic={ Category }", "--truth", "topic=category"},
		`--truth names the column "categry".*mean category`:      {"--ask", "topic={id}", "--truth", "topic=categry"},
		`--truth names "topik", which no question fills`:         {"--ask", "topic={id}", "--truth", "topik=category"},
		`--corrections is "batch_1", which is no table job`:      {"--ask", "topic={id}", "--corrections", "batch_1"},
		`say where the right answers are`:                        {"--ask", "topic={id}"},
		`--min-accuracy is 90`:                                   {"--truth", "topic=category", "--min-accuracy", "90"},
		`--tolerance is "x"`:                                     {"--ask", "topic={id}", "--truth", "topic=category", "--tolerance", "x"},
	} {
		_, told, status := x.eval(append(args, path)...)
		require.Regexp(t, want, told)
		require.Equal(t, cli.ExitUsage, status, told)
	}
}

func TestEvalAgainstCorrections(t *testing.T) {
	x := newTables(t, lastWordEngine(t))
	path := x.file("mails.csv", "id,guess\n1,a\n2,a\n2,a\n3,a\n4,b\n5,b\n")
	question := []string{path, "--ask", "{id} {guess}", "--columns", "topic: a|b"}
	_, told := x.must(question...)
	job := regexp.MustCompile(`batch_\w+`).FindString(told)
	_, told, _ = x.eval(append(question, "--corrections", job)...)
	require.Contains(t, told, "has no corrections")
	resp, err := http.Post("http://"+x.node.HTTPAddr()+"/v1/batches/"+job+"/cells", "application/json", strings.NewReader(
		`{"cells":[{"row":1,"column":"topic","value":"a"},{"row":2,"column":"topic","value":"b"},`+
			`{"row":4,"column":"topic","value":"b","example":true}]}`))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusOK, resp.StatusCode)
	_, told = x.must(question...) // This job has the corrections, and has ended.
	job = regexp.MustCompile(`batch_\w+`).FindString(told)

	r := x.evaluation(append(question, "--ask", "{id} b", "--columns", "topic: a|b", "--corrections", job)...)
	old, changed := r.Jobs[0].Columns[0], r.Jobs[1].Columns[0]
	require.Equal(t, []int{2, 1, 1}, []int{old.Scored, old.Right, old.Examples}, "the model is scored, not its corrections")
	require.Equal(t, []int{3, 2, 0, 2}, []int{changed.Scored, changed.Right, changed.Examples, changed.Comparison.Rows})

	question[0] = x.file("other.csv", "id,guess\n7,a\n2,a\n2,a\n3,a\n")
	_, told, _ = x.eval(append(question, "--corrections", job)...)
	require.Contains(t, told, "is a job on another table: 1 of its corrected rows differ")
}
