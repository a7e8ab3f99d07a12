package wordpiece

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTokenize(t *testing.T) {
	uncased := strings.Fields("[UNK] [SEP] ▁cafe ▁ca ▁a a s fe ▁, ▁$ ▁[ ▁] ▁sep ▁中 ▁文 ▁\u1112 \u1161 \u11ab")
	cased := append(strings.Fields("▁A ▁Café"), uncased...)
	cased[0], cased[2] = cased[2], cased[0]
	for _, c := range []struct {
		vocabulary []string
		text, want string
	}{
		{uncased, "CAFÉS cafe\u0301", "▁cafe s ▁cafe"},
		{uncased, " a,a$\ta\n", "▁a ▁, ▁a ▁$ ▁a"},
		{uncased, "a中文字", "▁a ▁中 ▁文 [UNK]"},
		{uncased, "한", "▁\u1112 \u1161 \u11ab"},
		{uncased, "ca\u200d\x00\xfffe", "▁cafe"},
		{uncased, "cafex a", "[UNK] ▁a"},
		{uncased, strings.Repeat("a", wordRunesMax+1), "[UNK]"},
		{uncased, "[SEP]", "▁[ ▁sep ▁]"},
		{uncased, " \u00a0", ""},
		{cased, "A a Cafés CAFE", "▁A ▁a ▁Café s [UNK]"},
	} {
		var got []string
		for _, id := range New(c.vocabulary, 0).Tokenize(c.text) {
			got = append(got, c.vocabulary[id])
		}
		require.Equal(t, c.want, strings.Join(got, " "), "%q", c.text)
	}
}
