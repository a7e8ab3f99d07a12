package main

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
)

func TestColumnsBelongToTheirQuestion(t *testing.T) {
	for line, want := range map[string]string{
		"ask:a=A ask:b=B":                   "a=A b=B",
		"ask:x=A columns:a":                 "a=x=A",
		"columns:a ask:A":                   "a=A",
		"columns:z ask:A columns:a":         "a=A",
		"ask:a=A columns:":                  "a=A",
		"ask:A columns:a ask:B columns:b":   "a=A b=B",
		"columns:a ask:A columns:b ask:B":   "a=A b=B",
		"ask:a=A ask:B columns:b ask:c=C":   "a=A b=B c=C",
		"columns:a":                         "",
		"ask:A ask:B columns:a columns:b":   "",
		"columns:a ask:A ask:b=B columns:b": "",
	} {
		var flags []questionFlag
		for word := range strings.FieldsSeq(line) {
			name, value, _ := strings.Cut(word, ":")
			require.NoError(t, orderedFlag{name, &flags}.Set(value))
		}
		questions, err := questionsOf(flags)
		var got []string
		for _, q := range questions {
			got = append(got, q.Column+q.Columns+"="+q.Question)
		}
		assert.Equal(t, want, strings.Join(got, " "), line)
		assert.Equal(t, want == "", err != nil, line)
	}
}

func TestTableRecipes(t *testing.T) {
	t.Parallel()
	x := newTables(t)
	in, saved := x.file("in.csv", "地址,n\n北京,1\n上海,2\n"), filepath.Join(x.dir, "saved.yaml")
	want, _ := x.must(in, "--ask", "城市={地址}的城市", "--ask", `{{"m":{n}}}`, "--columns", "m: integer",
		"--ask", `{{"k":"{城市}{m}"}}`, "--columns", "k", "--max-tokens", "90", "--fresh", "--save-recipe", saved)
	require.Equal(t, "地址,n,城市,m,k\n北京,1,北京的城市,1,北京的城市1\n上海,2,上海的城市,2,上海的城市2\n", want)
	text, err := os.ReadFile(saved)
	require.NoError(t, err)
	require.Contains(t, string(text), "{地址}的城市")
	out, told := x.must(in, "--recipe", saved)
	require.Equal(t, want, out)
	require.Contains(t, told, "0 answered, 0 failed, 6 reused")

	recipe := x.file("r.yaml", "system: s\nquestions:\n  - column: a\n    question: A {n}\n    when: '{n} > 1'\n")
	out, _ = x.must(in, "--recipe", recipe, "--ask", "a=New {n}", "--ask", "b=B {a}")
	require.Equal(t, "地址,n,a,b\n北京,1,,\n上海,2,New 2,B New 2\n", out)
	out, _ = x.must("--recipe", recipe, "--system", "t", "--save-recipe", "-")
	require.Equal(t, "questions:\n  - question: A {n}\n    column: a\n    when: '{n} > 1'\nsystem: t\n", out)
}

func TestErrorsOfATableNameFlags(t *testing.T) {
	t.Parallel()
	x := newTables(t, scriptedEngine(t))
	in := x.file("in.csv", "A\n1\n")
	recipe := func(name, more string) string {
		return x.file(name, "questions:\n  - column: a\n    question: A {A}\n"+more)
	}
	for want, args := range map[string][]string{
		"--ask needs its own answer: b -> c -> b":   {"--ask", "b={c}", "--ask", "c={b}"},
		"--ask names no column":                     {"--ask", "a=Of ｛A｝"},
		"--columns has a column without a name":     {"--ask", "{A}", "--columns", ":x"},
		"--schema is not a JSON schema":             {"--ask", "{A}", "--schema", x.file("s.json", "[]")},
		"--window is":                               {"--ask", "a={A}", "--window", "soon"},
		"--model ":                                  {"--ask", "a={A}", "--model", "missing"},
		"neither a file nor a saved recipe":         {"--recipe", "missing.yaml"},
		`r1.yaml: line 4: there is no field "wehn"`: {"--recipe", recipe("r1.yaml", "    wehn: x\n")},
		"when of question 1 in ":                    {"--recipe", recipe("r2.yaml", "    when: '{B} = 1'\n")},
		"which is the table":                        {"--ask", "a={A}", "--save-recipe", in},
	} {
		_, _, err := x.run(t.Context(), "", append(args, in)...)
		var told bytes.Buffer
		app := cli.New("test")
		app.Err = &told
		assert.Equal(t, cli.ExitUsage, app.Report(err), want)
		assert.Contains(t, told.String(), want)
	}
}

func TestTheRecipesOfTheDocsAreValid(t *testing.T) {
	page, err := os.ReadFile("../../docs/tables.md")
	require.NoError(t, err)
	recipes := regexp.MustCompile("(?ms)^```yml\n(.*?)^```$").FindAllSubmatch(page, -1)
	require.NotEmpty(t, recipes)
	for _, recipe := range recipes {
		_, err := batch.ReadRecipe(recipe[1])
		require.NoError(t, err)
	}
}
