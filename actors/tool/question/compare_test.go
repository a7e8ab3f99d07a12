package question

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
)

func TestDirectionOfAComparison(t *testing.T) {
	for _, c := range []struct{ question, a, b, want string }{
		{"Which mill is older, Red Mill or Elm Mill?", "Red Mill", "elm mill", "earlier"},
		{"Which book came out first, The Last Mile or Salt?", "The Last Mile", "Salt", "earlier"},
		{"Who is younger out of Ann Lee and Bo First?", "Ann Lee", "Bo First", "later"},
		{"红桥和石桥哪个建成更晚？", "红桥", "石桥", "later"},
		{"Which is longer, The Last Mile or Salt?", "The Last Mile", "Salt", ""},
		{"Who came first and left last, Ann or Bo?", "Ann", "Bo", ""},
		{"Which mill is older, Red Mill or Elm Mill?", "Red Mill", "Oak Mill", ""},
		{"Which mill is older, Red Mill or Elm Mill?", "Red Mill", "Red Mill", ""},
		{"Which mill is older, Red Mill or Elm Mill?", "", "", ""},
	} {
		require.True(t, mayCompareDates(c.question), c.question)
		s, got := split{c.a, "When: " + c.a, c.b, "When: " + c.b}, ""
		if earlier, ok := s.wantsEarlier(c.question); ok {
			got = map[bool]string{true: "earlier", false: "later"}[earlier]
		}
		require.Equal(t, c.want, got, c)
	}
	require.False(t, mayCompareDates("Who built the first mill?"))
}

func TestYearOf(t *testing.T) {
	for answer, want := range map[string]int{"2 May 1950": 1950, "1950年5月2日": 1950, "851": 851, "1850-1920": 0, "320 BC": 0, "Graz": 0} {
		require.Equal(t, want, yearOf(answer), answer)
	}
}

func TestCodeComparesTheYears(t *testing.T) {
	elm := collection.Passage{ID: "e", Title: "Elm Mill", Text: "Elm Mill was built in 1875."}
	found := map[string][]collection.Passage{"When was Red Mill built?": {mill}, "When was Elm Mill built?": {elm}}
	for word, want := range map[string]string{"older": "Elm Mill", "newer": "Red Mill"} {
		spec := task.Spec{Prompt: "Which is " + word + ", Red Mill or Elm Mill?"}
		out, citations, _, err := play(t, spec, found, func(prompt string) flow.Result {
			switch {
			case strings.HasPrefix(prompt, "Which"):
				return flow.Result{Text: `{"a":"Red Mill","question_a":"When was Red Mill built?",` +
					`"b":"Elm Mill","question_b":"When was Elm Mill built?"}`}
			case strings.Contains(prompt, "Elm"):
				return flow.Result{Text: `{"reasoning":"Elm Mill was built in 1875.","answer":"1875","passages":[1]}`}
			}
			return flow.Result{Text: `{"reasoning":"Red Mill was built in 1890.","answer":"1890","passages":[1]}`}
		})
		require.NoError(t, err)
		require.Equal(t, want, out.Text)
		require.Len(t, citations, 2)
	}
}
