package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

func TestTheShippedModelWarnsOfOtherPrompts(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a node and its worker")
	}
	t.Parallel()
	s := newSession(t)
	s.embedded = true
	s.serve(t, "autoglm serve")
	const remedy = "autoglm model pull"
	require.Equal(t, "CH\n", s.output(t, "autoglm submit --prompt 'Country code of Switzerland' --wait 2>&1"))
	require.Contains(t, s.output(t, "autoglm submit --prompt 'What is the capital of France?' --wait 2>&1 >/dev/null"), remedy)

	s.write(t, "in.csv", "Country\nFrance\n")
	row := jsonRows(t, s.output(t, "autoglm table in.csv --ask 'code=Country code of {Country}' "+
		"--ask 'city=Capital of {Country}' --format jsonl"))[0]
	require.Equal(t, "FR", row["code"])
	require.Regexp(t, "^city: .*"+remedy, row["warnings"])

	for prompt, warns := range map[string]bool{"Country code of Japan": false, "Write a poem": true} {
		s.write(t, "task.json", `{"endpoint":"/v1/chat/completions","request":{"max_tokens":20,"messages":[{"role":"user",`+
			`"content":"`+prompt+`"}]}}`)
		var result wire.Result
		require.NoError(t, json.Unmarshal([]byte(s.output(t, "autoglm submit task.json --wait")), &result))
		require.Equal(t, warns, strings.Contains(result.Warning, remedy), "%s: %s", prompt, result.Warning)
	}
}
