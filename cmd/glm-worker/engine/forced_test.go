package engine_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine/enginetest"
)

// oneOf is a matcher for any of some texts.
type oneOf struct {
	vocab *engine.Vocab
	rests []string
}

func (m *oneOf) after(token int32) (rests []string) {
	for _, text := range m.rests {
		if rest, ok := strings.CutPrefix(text, m.vocab.Pieces[token]); ok && rest != text {
			rests = append(rests, rest)
		}
	}
	return rests
}

func (m *oneOf) Allows(token int32) bool {
	return len(m.after(token)) > 0 || token == enginetest.End && slices.Contains(m.rests, "")
}

func (m *oneOf) Allowed(tokens []int32) []int32 {
	return slices.DeleteFunc(slices.Clone(tokens), func(t int32) bool { return !m.Allows(t) })
}

func (m *oneOf) Mask(logits []float32) {
	for i := range logits {
		if !m.Allows(int32(i)) {
			logits[i] = float32(math.Inf(-1))
		}
	}
}

func (m *oneOf) Accept(token int32)    { m.rests = m.after(token) }
func (m *oneOf) Clone() engine.Matcher { return &oneOf{m.vocab, m.rests} }
func (m *oneOf) Close()                {}

func TestForcedTokensNeedNoRound(t *testing.T) {
	for name, c := range map[string]struct {
		texts     []string
		longer    string // the text of a further token, which the model likes most
		tokensMax int
		stop      string
		want      string
		rounds    int
	}{
		"a choice":             {texts: []string{"AB YES!", "AB NO!"}, want: "AB NO!", rounds: 1},
		"no choice":            {texts: []string{"only"}, want: "only"},
		"the answer may end":   {texts: []string{"AB N", "AB NO!"}, want: "AB NO!", rounds: 1},
		"two choices":          {texts: []string{"x", "AB NO", "AB YES"}, want: "AB NO", rounds: 2},
		"a longer token fits":  {texts: []string{"AB YES!", "AB NO!"}, longer: " YES", want: "AB YES!", rounds: 1},
		"it does not fit":      {texts: []string{"AB YES!", "AB NO!"}, longer: " OR", want: "AB NO!", rounds: 1},
		"the limit of tokens":  {texts: []string{"only"}, tokensMax: 2, want: "on"},
		"a stop text":          {texts: []string{"only"}, stop: "l", want: "on"},
		"part of a character":  {texts: []string{"AB é", "AB ö"}, longer: "ö", want: "AB ö", rounds: 1},
		"a token without byte": {texts: []string{"AB"}, longer: "\xff\xff", want: "AB", rounds: 3},
	} {
		t.Run(name, func(t *testing.T) {
			m, vocab := &enginetest.Model{}, enginetest.Vocab()
			vocab.Tokenize = m.Tokenize
			if c.longer != "" {
				vocab.Pieces[enginetest.Odd], vocab.Kinds[enginetest.Odd] = c.longer, engine.Speaks
				vocab.Kinds[0xff] = engine.Banned
			}
			e, err := engine.New(m, vocab, engine.Config{Slots: 1, Context: 256, Batch: 64, Queue: 1})
			require.NoError(t, err)
			defer e.Close()
			r := asking("ab no!")
			r.Matcher, r.LogProbs = &oneOf{&vocab, c.texts}, 1
			if c.tokensMax > 0 {
				r.TokensMax = c.tokensMax
			}
			if c.stop != "" {
				r.Stops = []string{c.stop}
			}
			a := ask(t, e, r)
			require.Equal(t, c.want, a.Text)
			require.Equal(t, c.rounds, m.Rounds())
			require.Len(t, a.LogProbs, a.Tokens)
			require.Equal(t, c.tokensMax > 0, a.Finish == engine.Length)
		})
	}
}
