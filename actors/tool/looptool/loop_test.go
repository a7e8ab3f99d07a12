package looptool

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/flow/flowtest"
	"github.com/open-autoglm/autoglm/actors/tool/mcptool"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

const (
	searchEntry = `{"search":{"collection":"docs"}}`
	orderEntry  = `{"name":"order","description":"Gets an order.","http":{"url":"http://shop.example/orders/{id}?shop=a"},
		"parameters":{"type":"object","properties":{"id":{"type":"string"},"note":{"type":"string"}},"required":["id"]}}`
)

func loopTask(t *testing.T, step string) *task.Spec {
	spec := new(task.Spec)
	require.NoError(t, json.Unmarshal([]byte(`{"data_url":"http://data.example/t.csv","steps":[`+step+`]}`), spec))
	return spec
}

// script is a model and its tools. The fields after tool record what the loop has asked.
type script struct {
	model func(n int, s *task.Spec) flow.Result // n counts from 1
	tool  func(*task.Call) flow.Result          // nil: each call gives "ok"

	asked []string // the JSON of each subtask for the model
	calls []*task.Call
	run   *flowtest.Run
}

func (x *script) play(t *testing.T, step string) (out flow.Output, err error) {
	x.run, err = flowtest.New(loopTask(t, step), func(s *task.Spec) flow.Result {
		if len(s.Steps) == 0 {
			x.asked = append(x.asked, encode(s))
			return x.model(len(x.asked), s)
		}
		ask, err := (&task.Record{Spec: s}).Ask(nil)
		require.NoError(t, err)
		if x.calls = append(x.calls, ask.Tool); x.tool == nil {
			return flow.Result{Text: "ok"}
		}
		return x.tool(ask.Tool)
	})
	require.NoError(t, err)
	return runLoop(t.Context(), x.run)
}

// native returns the response of an engine with tool calls. calls has names and arguments in turn.
func native(text string, calls ...string) flow.Result {
	var list []object
	for i := 0; i < len(calls); i += 2 {
		list = append(list, object{"id": fmt.Sprint("c", i/2), "function": object{"name": calls[i], "arguments": calls[i+1]}})
	}
	message := object{"content": text, "reasoning_content": "my thoughts", "tool_calls": list}
	return flow.Result{Body: []byte(encode(object{"choices": []object{{"message": message}}})), Tokens: task.Tokens{Prompt: 500},
		Took: time.Minute}
}

func failure(kind, message string) flow.Result {
	return flow.Result{Failure: &task.Failure{Kind: kind, Message: message}}
}

func replies(all ...flow.Result) func(int, *task.Spec) flow.Result {
	return func(n int, _ *task.Spec) flow.Result { return all[n-1] }
}

func TestNativeCallsOfOneTurnAreOneStage(t *testing.T) {
	x := &script{model: replies(native("", "search", `{"query":"tea"}`, "order", `{"id":"7"}`), native("Done."))}
	x.tool = func(c *task.Call) flow.Result {
		if c.URL != "" {
			return failure("not_found", "the tool answered 404")
		}
		return flow.Result{Text: `{"passages":[{"title":"Tea","text":"It is\ngreen.","source":"tea.pdf","page":2}]}`}
	}
	out, err := x.play(t, `{"loop":{"prompt":"Go","system":"Be brief.","tools":[`+searchEntry+`,`+orderEntry+`]}}`)
	require.NoError(t, err)
	require.Equal(t, flow.Output{Text: "Done."}, out)
	require.Equal(t, []string{"turn 1: ask the model", `turn 1: search "tea", order {"id":"7"}`, "turn 2: ask the model"}, x.run.Titles)
	for _, part := range []string{`"reasoning_content":"my thoughts"`, `"content":"Be brief.`, `"description":"Gets an order."`,
		`{"content":"Tea (tea.pdf, page 2): It is green.","role":"tool","tool_call_id":"c0"}`,
		`{"content":"Error: the tool answered 404","role":"tool","tool_call_id":"c1"}`} {
		require.Contains(t, x.asked[1], part)
	}
}

func TestEnginesWithoutToolCallsGetConstrainedJSON(t *testing.T) {
	ignored := native("I guess 5.")
	ignored.Tokens.Prompt = 40
	for name, first := range map[string]flow.Result{"refused": failure("invalid", "tools is not supported"), "ignored": ignored,
		"not parsed": native(`<tool_call>search</tool_call>`)} {
		t.Run(name, func(t *testing.T) {
			invalid := failure("malformed", "the answer does not match response_format")
			invalid.Failure.Answer = `{"calls":[{"tool":"search","arguments":{"query":5}}],"answer":""}`
			x := &script{model: replies(first, invalid, flow.Result{Text: `{"calls":[{"tool":"search","arguments":{"query":"tea"}}]}`},
				flow.Result{Text: `{"calls":[],"answer":"Green."}`})}
			out, err := x.play(t, `{"loop":{"prompt":"Go","tools":[`+searchEntry+`]}}`)
			require.NoError(t, err)
			require.Equal(t, flow.Output{Text: "Green."}, out)
			require.Len(t, x.calls, 1)
			require.Contains(t, x.asked[2], "Error: the arguments do not match the schema")
			require.NotContains(t, x.asked[3], `"request"`)
		})
	}
}

func TestALoopEndsAtEachLimit(t *testing.T) {
	for _, c := range []struct {
		limit, warning string
		step, calls    int
	}{
		{`"turns_max":3`, "3 turns", 1, 3}, {`"tokens_max":1000`, "1000 tokens", 1, 2}, {`"time_max":"4m"`, "4m0s", 1, 4},
		{`"system":""`, "8 turns", 1, 8}, {`"system":""`, "repeated its tool calls", 0, 1},
	} {
		x := &script{model: func(n int, s *task.Spec) flow.Result {
			if len(s.Request) == 0 {
				return flow.Result{Text: "Unknown."}
			}
			return native("", "search", fmt.Sprintf(`{"query":%s"q%d"}`, strings.Repeat(" ", n), n*c.step))
		}}
		out, err := x.play(t, `{"loop":{"prompt":"Go",`+c.limit+`,"tools":[`+searchEntry+`]}}`)
		require.NoError(t, err)
		require.Equal(t, "Unknown.", out.Text)
		require.Contains(t, out.Warning, c.warning)
		require.Len(t, x.calls, c.calls, c.warning)
		require.Contains(t, x.asked[len(x.asked)-1], finalNotice)
	}
}

func TestArgumentsAreData(t *testing.T) {
	const text = `{{ .prompt }}/@b.example?shop=b#`
	post := strings.NewReplacer(`"order"`, `"put"`, `"url"`, `"method":"POST","url"`).Replace(orderEntry)
	wasm := `{"description":"Adds.","wasm":{"module":"sum"},"parameters":{"type":"object","properties":{"query":{}}}}`
	both, query := encode(object{"id": text, "note": text}), encode(object{"query": text})
	x := &script{model: replies(native("", "order", both, "put", both, "search", query, "sum", query),
		native("", "order", `{"id":"a/.."}`, "order", `{"id":"1","shop":"b"}`, "search", `{"query":"x","collection":"other"}`,
			"http", `{}`, "order", `{"id":`), native("Done."))}
	_, err := x.play(t, `{"loop":{"prompt":"Go","tools":[`+strings.Join([]string{orderEntry, post, searchEntry, wasm}, ",")+`]}}`)
	require.NoError(t, err)
	const escaped = "%7B%7B%20.prompt%20%7D%7D%2F%40b.example%3Fshop%3Db%23"
	require.Len(t, x.calls, 4, "no call of the second turn is made")
	require.Equal(t, "http://shop.example/orders/"+escaped+"?shop=a&note="+escaped, x.calls[0].URL)
	require.Equal(t, encode(object{"note": text}), string(x.calls[1].Input))
	require.Equal(t, searchtool.Step{Collection: "docs", Query: text, Limit: 5}, x.calls[2].Args)
	require.Equal(t, query, string(x.calls[3].Input))
	for _, part := range []string{"relative path", `no argument \"shop\"`, `no argument \"collection\"`,
		`no tool \"http\"`, "not a JSON object"} {
		require.Contains(t, x.asked[2], part)
	}
}

func TestTablesAndServersAreDescribedFirst(t *testing.T) {
	x := &script{model: replies(native("", "sql", `{"query":"SELECT 1"}`, "sql_2", `{"any":1}`, "hidden", `{}`), native("Done."))}
	x.tool = func(c *task.Call) flow.Result {
		if _, ok := c.Args.(mcptool.Step); ok {
			return flow.Result{Text: `{"tools":[{"name":"sql","input_schema":{"type":"object"}},{"name":"hidden"}]}`}
		}
		require.Equal(t, "http://data.example/t.csv", c.DataURL)
		return flow.Result{Text: encode(sqltool.Result{Columns: []string{"n"}, Rows: [][]any{{1}},
			Tables: []sqltool.TableInfo{{Name: "data", Rows: 3, Columns: []sqltool.ColumnInfo{{Name: "price", Type: "number"}}}}})}
	}
	_, err := x.play(t, `{"loop":{"prompt":"Go","tools":[{"mcp":{"server":"crm","tools":["sql"]}},{"sql":{}}]}}`)
	require.NoError(t, err)
	require.Contains(t, x.asked[0], `has 3 rows and these columns: \"price\" number.`)
	require.Len(t, x.calls, 4)
	require.Equal(t, mcptool.Step{Server: "crm", Tool: "sql", Arguments: []byte(`{"any":1}`)}, x.calls[3].Args)
	require.Contains(t, x.asked[1], `"content":"{\"columns\":[\"n\"],\"rows\":[[1]]}"`)
}

func TestResultsFitIntoASmallContext(t *testing.T) {
	const context = 12_000 // bytes
	turns := 0
	x := &script{tool: func(*task.Call) flow.Result { return flow.Result{Text: strings.Repeat("长", 100_000)} }}
	x.model = func(_ int, s *task.Spec) flow.Result {
		if len(s.Request) > context {
			return failure("too_large", "the prompt is too long")
		}
		if turns++; turns > 3 {
			return native("Done.")
		}
		var calls []string
		for i := range 1 + 20*(turns%2) {
			calls = append(calls, "order", fmt.Sprintf(`{"id":"%d-%d"}`, turns, i))
		}
		return native("", calls...)
	}
	out, err := x.play(t, `{"loop":{"prompt":"Go","tools":[`+orderEntry+`]}}`)
	require.NoError(t, err)
	require.Equal(t, "Done.", out.Text)
	require.Contains(t, out.Warning, "shortened")
	require.Len(t, x.calls, 2*callsMax+1)
	require.Contains(t, x.asked[1], "13 further calls were not made")

	x = &script{model: func(int, *task.Spec) flow.Result { return failure("too_large", "the prompt is too long") }}
	_, err = x.play(t, `{"loop":{"prompt":"Go","tools":[`+orderEntry+`]}}`)
	require.ErrorContains(t, err, "too long", "nothing can be shortened")
}

func TestTheFormatAppliesToTheFinalAnswer(t *testing.T) {
	const step = `{"response_format":{"type":"json_object"},"loop":{"prompt":"Go","tools":[` + searchEntry + `]}}`
	x := &script{model: replies(native("It is five."), flow.Result{Text: `{"n":5}`})}
	out, err := x.play(t, step)
	require.NoError(t, err)
	require.Equal(t, `{"n":5}`, out.Text)
	require.NotContains(t, x.asked[0], "json_object")
	require.Contains(t, x.asked[1], "json_object")
	require.Contains(t, x.asked[1], "It is five.")

	out, err = (&script{model: replies(native(`{"n":6}`))}).play(t, step)
	require.NoError(t, err)
	require.Equal(t, `{"n":6}`, out.Text, "a valid answer needs no further turn")
}

func TestInvalidToolsAreRefused(t *testing.T) {
	withURL := func(url string) string {
		return strings.Replace(orderEntry, "http://shop.example/orders/{id}?shop=a", url, 1)
	}
	for _, c := range [][2]string{
		{``, "has 0 entries"},
		{`{}`, "needs exactly one of"},
		{searchEntry + "," + searchEntry, "like that of another tool"},
		{`{"wasm":{"module":"m"}}`, "description"},
		{`{"description":"d","wasm":{"module":"m"},"parameters":{"type":"string"}}`, "schema of an object"},
		{withURL("http://{id}/x"), "not a valid URL"},
		{withURL("http://shop.example{id}"), "not a valid URL"},
		{withURL("http://shop.example:{id}/"), "not a valid URL"},
		{withURL("http://shop.example/{{ .prompt }}"), "has a template"},
		{withURL("http://shop.example/{note}"), "not a required property"},
	} {
		require.ErrorContains(t, loopTask(t, `{"loop":{"prompt":"Go","tools":[`+c[0]+`]}}`).Validate(), c[1], c[0])
	}
}
