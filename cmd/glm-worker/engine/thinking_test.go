package engine_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine/enginetest"
)

func TestThinking(t *testing.T) {
	tags := engine.Thinking{Begin: "<t>", End: "</t>"}
	begun := engine.Thinking{Begin: "<t>", End: "</t>", Begun: true}
	controls := engine.Thinking{Begin: "[m]", End: "[s]", Controls: map[int32]string{enginetest.Mask: "[m]", enginetest.Sop: "[s]"}}
	for _, c := range []struct {
		name, script  string // "|" separates tokens; M and S are control tokens
		markers       engine.Thinking
		stop, grammar string
		limit         int

		reasoning, text string
		tokens          int // of the thinking
	}{
		{name: "no markers", script: "<t>|a|</t>|b", text: "<t>a</t>b"},
		{name: "one token each", script: "\n|<t>|\n|a| |b|\n|</t>|\n\n|c| |d", markers: tags, reasoning: "a b", text: "c d", tokens: 9},
		{name: "markers in parts", script: "<|t|>a|<|b</|t|>\nc| |d", markers: tags, reasoning: "a<b", text: "c d", tokens: 7},
		{name: "begun by the prompt", script: "a|</t>|b|</t>", markers: begun, reasoning: "a", text: "b</t>", tokens: 2},
		{name: "the model just answers", script: " |<|b|<t>", markers: tags, text: " <b<t>"},
		{name: "ends like a marker", script: "<|t", markers: tags, text: "<t"},
		{name: "cut off like a marker", script: "<|t|>", markers: tags, limit: 2, text: "<t"},
		{name: "cut off while thinking", script: "a| |</|t>", markers: begun, limit: 3, reasoning: "a </", tokens: 3},
		{name: "ends while thinking", script: "a", markers: begun, reasoning: "a", tokens: 2},
		{name: "stop text", script: "a|.|b|</t>|c|.|d", markers: begun, stop: ".", reasoning: "a.b", text: "c", tokens: 4},
		{name: "grammar", script: "<t>|a|</t>x|\n|y|y", markers: tags, grammar: "{}", reasoning: "a", text: "{}", tokens: 4},
		{name: "grammar without thinking", script: "<|x|y", markers: tags, grammar: "<>", text: "<>"},
		{name: "grammar with an early end", script: "a|</t>", markers: begun, grammar: "{}", reasoning: "a", text: "{}", tokens: 2},
		{name: "control tokens", script: "M|a|S|b|S", markers: controls, limit: 5, reasoning: "a", text: "b\x00", tokens: 3},
	} {
		for _, live := range []bool{false, true} {
			vocab, m := enginetest.Vocab(), &enginetest.Model{}
			for i, piece := range strings.Split(c.script, "|") {
				token := int32(piece[0])
				if control, ok := map[string]int32{"M": enginetest.Mask, "S": enginetest.Sop}[piece]; ok {
					token = control
				} else if len(piece) > 1 {
					token = int32(128 + i)
					vocab.Pieces[token] = piece
				}
				m.Script = append(m.Script, token)
			}
			e, err := engine.New(m, vocab, small)
			require.NoError(t, err)
			t.Cleanup(e.Close)
			r := asking("x")
			r.Thinking, r.Live, r.Stops = c.markers, live, strings.Fields(c.stop)
			if c.limit > 0 {
				r.TokensMax = c.limit
			}
			if c.grammar != "" {
				r.Matcher = &enginetest.Literal{Text: c.grammar}
			}
			a := ask(t, e, r)
			require.Equal(t, []any{c.reasoning, c.text, c.tokens}, []any{a.Reasoning, a.Text, a.TokensReasoning}, c.name)
		}
	}
}
