package columns

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/format/tablefile"
)

func TestFullWidthPunctuationInColumns(t *testing.T) {
	require.ErrorContains(t, checkPunctuation("等级：高｜低；分数：1-5"), `write "等级: 高|低; 分数: 1-5"`)
	for _, wrong := range []string{"a: x; 等级：高|低", "等级: 高|低；分数: 1-5", "等级：高|低; b"} {
		require.Error(t, checkPunctuation(wrong), wrong)
	}
	for _, right := range []string{"", "等级: 高｜低", "备注: 例如：一句话；不要标点", "金额：元: number"} {
		require.NoError(t, checkPunctuation(right), right)
	}
	require.Equal(t, []string{"高", "低"}, schemaOf("高｜低")["enum"])
}

func TestNotesAboutQuestions(t *testing.T) {
	q := &Questions{Asks: []Ask{
		{Question: `{a} ｛n｝ {{n}} {{"n": 1}} {{other}}`, Columns: []tablefile.Added{{Name: "b"}}},
		{Question: "{b} {b}", Columns: []tablefile.Added{{Name: "c"}}},
	}}
	require.NoError(t, q.Parse())
	require.Empty(t, q.Notes([]string{"a"}))
	notes := q.Notes([]string{"a", "b", "n"})
	require.Len(t, notes, 4)
	for i, want := range []string{`replace the column "b"`, "｛n｝ in the", "{{n}} in the", `"c" reads {b} from the input`} {
		require.Contains(t, notes[i], want)
	}
}
