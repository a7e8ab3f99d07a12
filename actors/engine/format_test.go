package engine

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/jsonschema"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	topicSchema = `{"type":"object","properties":{"topic":{"type":"string","enum":["billing","other"]}},` +
		`"required":["topic"],"additionalProperties":false}`
	openSchema = `{"type":"object","properties":{"z":{"type":"string"},"a":{"type":"string","format":"date"}}}`
)

func schemaFormat(schema string, strict bool) json.RawMessage {
	return json.RawMessage(`{"type":"json_schema","json_schema":{"name":"n","strict":` + strconv.FormatBool(strict) +
		`,"schema":` + schema + `}}`)
}

func askWithFormat(format json.RawMessage) *Request {
	return &Request{Model: "m", Messages: []Message{{Role: "user", Content: "q"}}, Format: format}
}

func (e *recordingEngine) lastMessages(t *testing.T) (messages []Message) {
	require.NoError(t, json.Unmarshal(e.got[len(e.got)-1]["messages"], &messages))
	return messages
}

// formatTypes returns the type of response_format of each request, and forgets the requests.
func (e *recordingEngine) formatTypes() (types []string) {
	for _, fields := range e.got {
		f := task.Format{Type: "none"}
		_ = json.Unmarshal(fields["response_format"], &f)
		types = append(types, f.Type)
	}
	e.got = nil
	return types
}

// refusingFormat refuses each response_format that contains a text.
func refusingFormat(text, message string) func(requestFields) string {
	return func(fields requestFields) string {
		if strings.Contains(string(fields["response_format"]), text) {
			return message
		}
		return ""
	}
}

func TestTheModelIsToldTheSchema(t *testing.T) {
	description := jsonschema.Describe([]byte(topicSchema))
	user := Message{Role: "user", Content: "q"}
	noSystemRole := func(fields requestFields) string {
		if strings.Contains(string(fields["messages"]), `"system"`) {
			return "System role not supported"
		}
		return ""
	}
	for name, c := range map[string]struct {
		defaults   Defaults
		refuse     func(requestFields) string
		sent, want []Message
	}{
		"in a new system message": {sent: []Message{user}, want: []Message{{Role: "system", Content: description}, user}},
		"after the task's system message": {sent: []Message{{Role: "system", Content: "s"}, user},
			want: []Message{{Role: "system", Content: "s\n\n" + description}, user}},
		"without a system role": {refuse: noSystemRole, sent: []Message{user},
			want: []Message{{Role: "user", Content: description + "\n\nq"}}},
		"not with SchemaOmitted": {defaults: Defaults{SchemaPrompt: SchemaOmitted}, sent: []Message{user}, want: []Message{user}},
	} {
		t.Run(name, func(t *testing.T) {
			engine, first := &recordingEngine{refuse: c.refuse}, c.sent[0]
			r := &Request{Messages: c.sent, Format: schemaFormat(topicSchema, true)}
			_, err := newHTTP(t, HTTPOptions{Defaults: c.defaults}, engine.ServeHTTP).Do(t.Context(), r)
			require.NoError(t, err)
			require.Equal(t, c.want, engine.lastMessages(t))
			require.Equal(t, first, r.Messages[0], "the caller's messages are unchanged")
		})
	}
}

func TestStrictIsSentOnlyWhereItHolds(t *testing.T) {
	engine := &recordingEngine{}
	h := newHTTP(t, HTTPOptions{}, engine.ServeHTTP)
	for _, c := range []struct {
		schema        string
		claimed, sent bool
	}{{topicSchema, true, true}, {topicSchema, false, false}, {openSchema, true, false}} {
		_, err := h.Do(t.Context(), askWithFormat(schemaFormat(c.schema, c.claimed)))
		require.NoError(t, err)
		require.Equal(t, string(schemaFormat(c.schema, c.sent)), string(engine.got[len(engine.got)-1]["response_format"]))
	}
}

func TestAWholeRequestKeepsItsFormat(t *testing.T) {
	engine := &recordingEngine{refuse: refusingFormat("json_schema", "This response_format type is unavailable now")}
	format := string(schemaFormat(openSchema, true))
	r := raw(task.EndpointChat, `{"messages":[{"role":"user","content":"q"}],"response_format":`+format+`}`)
	_, err := newHTTP(t, HTTPOptions{}, engine.ServeHTTP).Do(t.Context(), r)
	require.Equal(t, fault.Invalid, fault.KindOf(err))
	require.Len(t, engine.got, 1)
	require.Equal(t, format, string(engine.got[0]["response_format"]))
	require.Equal(t, []Message{{Role: "user", Content: "q"}}, engine.lastMessages(t))
}

func TestFallbackOfTheFormat(t *testing.T) {
	const exact, object, none = "json_schema", "json_object", "none"
	type types = []string
	for _, c := range []struct {
		refused, message string
		first            types // the requests of the first task; the second one, with the same schema, needs only the last of them
		other            types // the requests of a task with another schema
	}{
		{exact, "This response_format type is unavailable now", types{exact, object}, types{object}},
		{exact, "'response_format' of type 'json_schema' is not supported with this model.", types{exact, object}, types{object}},
		{exact, "response_format: unknown variant `json_schema`, expected `text` or `json_object`", types{exact, object}, types{object}},
		{"json_", "Unrecognized request argument supplied: response_format", types{exact, object, none}, types{none}},
		{exact, "Invalid API parameter, please check the documentation.", types{exact, object}, types{exact, object}},
		{"topic", "Invalid schema for response_format 'n': 'enum' is not supported", types{exact, object}, types{exact}},
		{"topic", "The provided JSON schema contains features not supported by xgrammar.", types{exact, object}, types{exact}},
		{"topic", "response_format: unsupported type 'null'", types{exact, object}, types{exact}},
	} {
		t.Run(c.message, func(t *testing.T) {
			engine := &recordingEngine{refuse: refusingFormat(c.refused, c.message)}
			h := newHTTP(t, HTTPOptions{}, engine.ServeHTTP)
			for i, want := range []types{c.first, c.first[len(c.first)-1:], c.other} {
				text := []string{topicSchema, topicSchema, openSchema}[i]
				_, err := h.Do(t.Context(), askWithFormat(schemaFormat(text, false)))
				require.NoError(t, err)
				require.Equal(t, jsonschema.Describe([]byte(text)), engine.lastMessages(t)[0].Content)
				require.Equal(t, want, engine.formatTypes(), "task %d", i+1)
			}
		})
	}

	run := func(t *testing.T, refuse func(requestFields) string, formats ...json.RawMessage) (*recordingEngine, error) {
		engine := &recordingEngine{refuse: refuse}
		h := newHTTP(t, HTTPOptions{}, engine.ServeHTTP)
		var err error
		for _, format := range formats {
			_, err = h.Do(t.Context(), askWithFormat(format))
		}
		return engine, err
	}
	t.Run("json_object cannot give a list", func(t *testing.T) {
		engine, err := run(t, refusingFormat(exact, "json_schema is not supported"), schemaFormat(`{"type":"array"}`, false))
		require.NoError(t, err)
		require.Equal(t, types{exact, none}, engine.formatTypes())
	})
	t.Run("an engine without json_object keeps json_schema", func(t *testing.T) {
		refuse := refusingFormat(object, "'response_format.type' must be 'json_schema' or 'text'")
		engine, err := run(t, refuse, json.RawMessage(objectFormat), schemaFormat(topicSchema, true))
		require.NoError(t, err)
		require.Equal(t, types{object, none, exact}, engine.formatTypes())
	})
	t.Run("a type that has worked is not given up", func(t *testing.T) {
		open := schemaFormat(openSchema, false)
		engine, err := run(t, refusingFormat("topic", "json_schema is not supported"), open, schemaFormat(topicSchema, true), open)
		require.NoError(t, err)
		require.Equal(t, types{exact, exact, object, exact}, engine.formatTypes())
	})
	t.Run("json_object needs the word JSON", func(t *testing.T) {
		engine, err := run(t, func(fields requestFields) string {
			if !strings.Contains(string(fields["messages"]), "JSON") {
				return "'messages' must contain the word 'json' in some form, to use 'response_format' of type 'json_object'."
			}
			return ""
		}, json.RawMessage(objectFormat))
		require.NoError(t, err)
		require.Equal(t, types{object, object}, engine.formatTypes())
	})
	t.Run("other errors fail the task at once", func(t *testing.T) {
		engine, err := run(t, refusingFormat(exact, "top_k must be positive"), schemaFormat(topicSchema, true))
		require.Equal(t, fault.Invalid, fault.KindOf(err))
		require.Equal(t, types{exact}, engine.formatTypes())
	})
}

func TestCheckAcceptsJSONInACodeBlock(t *testing.T) {
	const bare, fence = `{"z": "x"}`, "```"
	for text, want := range map[string]string{ // "": the answer is invalid
		fence + "json\n" + bare + "\n" + fence:                       bare,
		"\n" + fence + "\r\n" + bare + "\r\n" + fence + "\n":         bare,
		"Here it is:\n" + fence + "JSON\n" + bare + fence + "\nDone": bare,
		`{"z": "` + fence + "1" + fence + `"}`:                       `{"z": "` + fence + "1" + fence + `"}`,
		fence + "json\n" + `{"z": "` + fence + `"}` + "\n" + fence:   `{"z": "` + fence + `"}`,
		fence + "json\n" + `{"z": 1}` + "\n" + fence:                 "",
		fence + bare + fence + " or " + fence + bare + fence:         "",
		fence + "json\n" + `{"z": "x`:                                "",
	} {
		a := &task.Answer{Text: text}
		err := new(Runner).Check(schemaFormat(openSchema, false), a)
		if want == "" {
			require.Equal(t, fault.Malformed, fault.KindOf(err), text)
			continue
		}
		require.NoError(t, err, text)
		require.Equal(t, want, a.Text)
	}
	text := &task.Answer{Text: fence + "json\n" + bare + "\n" + fence}
	require.NoError(t, new(Runner).Check(json.RawMessage(`{"type":"text"}`), text))
	require.Contains(t, text.Text, fence, "a text answer is not changed")
}

func TestCheckAssertsFormatsOfTasks(t *testing.T) {
	run, format := new(Runner), schemaFormat(openSchema, false)
	require.NoError(t, run.Check(format, &task.Answer{Text: `{"a":"2024-02-29"}`}))
	for _, date := range []string{"2023-02-29", "next week", "03/05/2024"} {
		require.ErrorContains(t, run.Check(format, &task.Answer{Text: `{"a":"` + date + `"}`}), "date")
	}
	whole := json.RawMessage(`{"choices":[{"finish_reason":"stop","message":{"content":"{\"a\":\"next week\"}"}}]}`)
	require.NoError(t, run.Check(format, &task.Answer{Body: whole}), "format is an annotation in a whole request")
}

func TestASmallModelIsToldTheSchemaAfterThePrompt(t *testing.T) {
	user, answer := Message{Role: "user", Content: "Classify"}, Message{Role: "assistant", Content: "{"}
	long := strings.Repeat("x", afterPromptMax+1)
	for name, c := range map[string]struct {
		description    string
		messages, want []Message
	}{
		"a short description":    {"Use JSON.", []Message{user}, []Message{{Role: "user", Content: "Classify\n\nUse JSON."}}},
		"a long one is shared":   {long, []Message{user}, []Message{{Role: "system", Content: long}, user}},
		"a begun answer is kept": {"Use JSON.", []Message{user, answer}, []Message{{Role: "system", Content: "Use JSON."}, user, answer}},
	} {
		r := &Request{Messages: c.messages, format: outputFormat{prompt: c.description},
			defaults: Defaults{SchemaPrompt: SchemaAfterPrompt}}
		require.Equal(t, c.want, params{}.describedMessages(r), name)
		require.Equal(t, user, r.Messages[0], "the task's messages are unchanged")
	}
}
