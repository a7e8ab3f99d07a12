package llama

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine/process/gguf/gguftest"
	"github.com/open-autoglm/autoglm/cmd/glm-worker/engine"
)

func family(t *testing.T, name string) *Model {
	t.Helper()
	i := slices.IndexFunc(gguftest.Families, func(m gguftest.Model) bool { return m.Name == name })
	m, err := Load(gguftest.Write(t, gguftest.Families[i]))
	require.NoError(t, err)
	t.Cleanup(m.Close)
	return m
}

// What a slot still holds after Drop is as good as computed anew: with a cache of all positions, with a sliding window,
// and with the state of a recurrent model, which has to start over.
func TestDropOfEachFamily(t *testing.T) {
	for _, of := range gguftest.Families {
		t.Run(of.Name, func(t *testing.T) {
			m := family(t, of.Name)
			prompt := m.Tokenize(strings.Repeat("a prompt that is longer than the window; ", 12))
			other := append(slices.Clone(prompt[:60]), m.Tokenize(" and goes on otherwise")...)
			want := feed(t, opened(t, m, Shape{Slots: 1, Tokens: 512, Batch: 512, Threads: 1}), 0, 0, other)

			c := opened(t, m, Shape{Slots: 2, Tokens: 512, Batch: 64, Threads: 1})
			for slot := range 2 {
				for from := 0; from < len(prompt); from += 64 {
					feed(t, c, slot, from, prompt[from:min(from+64, len(prompt))])
				}
			}
			kept := c.Drop(1, 60)
			if of.Architecture == "mamba" || of.Architecture == "jamba" {
				require.Zero(t, kept)
			}
			got := feed(t, c, 1, kept, other[kept:min(kept+60, len(other))])
			if kept == 0 {
				got = feed(t, c, 1, 60, other[60:])
			}
			var worst float64
			for i := range want {
				worst = max(worst, math.Abs(float64(want[i]-got[i])))
			}
			require.Less(t, worst, 0.05, "scores differ from those of a new context; %d positions were kept", kept)

			first, err := c.Embed([][]int32{prompt, other})
			require.NoError(t, err)
			_, err = c.Embed([][]int32{other})
			require.NoError(t, err)
			again, err := c.Embed([][]int32{prompt, other})
			require.NoError(t, err)
			require.Equal(t, first, again, "nothing of another text may be left")
		})
	}
}

// All tokens that end a turn or a text end an answer, and those that only open something are never picked.
func TestEndsOfEachFamily(t *testing.T) {
	for name, want := range map[string]string{
		"tiny-llama3": "<|end_of_text|> <|eot_id|> <|eom_id|>", "tiny-mistral": "</s>", "tiny-qwen3": "<|im_end|> <|endoftext|>",
		"tiny-gemma3": "<eos> <end_of_turn>", "tiny-phi-3": "<|endoftext|> <|end|>",
	} {
		m := family(t, name)
		v, source := m.Vocab(), m.Source()
		var ends []string
		for _, mark := range source.Marks {
			switch v.Kinds[mark.ID] {
			case engine.Ends:
				ends = append(ends, mark.Text)
			case engine.Speaks:
				require.False(t, mark.Control, "%s: %s", name, mark.Text)
			}
		}
		require.Equal(t, want, strings.Join(ends, " "), name)
		require.Equal(t, engine.Ends, v.Kinds[source.End.ID])
	}
	source := family(t, "tiny-mistral").Source()
	require.Equal(t, "<s> </s> true", fmt.Sprint(source.Begin.Text, " ", source.End.Text, " ", source.AddsBegin))
	source = family(t, "tiny-qwen3").Source()
	require.Empty(t, source.Begin.Text)
	require.False(t, source.AddsBegin)
}
