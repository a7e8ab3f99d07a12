package parse

import (
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

type shop struct {
	Name  string            `yaml:"name"`
	Tags  []string          `yaml:"tags"`
	Env   map[string]string `yaml:"env"`
	Open  *opening          `yaml:"open"`
	Doors []opening         `yaml:"doors"`
}

type opening struct {
	From string `yaml:"from"`
	To   string `yaml:"to"`
}

// What is written without quotes where a text is wanted stays as it is written; a key with dots is a field within a field.
func TestTextsOfYAML(t *testing.T) {
	for file, want := range map[string]string{
		"name: 1.10":                                       `{"name":"1.10"}`,
		"name: 0064":                                       `{"name":"0064"}`,
		"name: 2024-01-01":                                 `{"name":"2024-01-01"}`,
		"name: null":                                       `{"name":null}`,
		"tags: [1e3, yes, null, ~, on, 0x10]":              `{"tags":["1e3","yes","null",null,"on","0x10"]}`,
		"env: {A: 1.10, NO: null, a.b: true}":              `{"env":{"A":"1.10","NO":"null","a.b":"true"}}`,
		"open.from: 08:00\nopen.to: 1800":                  `{"open":{"from":"08:00","to":"1800"}}`,
		"open:\n  from: 8\nopen.to: 18":                    `{"open":{"from":"8","to":"18"}}`,
		"open.to: 18\nopen:\n  from: 8":                    `{"open":{"from":"8","to":"18"}}`,
		"doors:\n- {from: 1}\n- to: 012":                   `{"doors":[{"from":"1"},{"to":"012"}]}`,
		"some.thing: 1":                                    `{"some.thing":"1"}`,
		"open: &o {from: 1}\ndoors: [*o, {<<: *o, to: 2}]": `{"open":{"from":"1"},"doors":[{"from":"1"},{"from":"1","to":"2"}]}`,
		"\ufeffname: a":                                    `{"name":"a"}`,
		"n\x00a\x00m\x00e\x00:\x00 \x00a\x00":              `{"name":"a"}`, // UTF-16 without a mark
		"name: \"Note:\u00a0a\"":                           `{"name":"Note:\u00a0a"}`,
	} {
		docs, err := Documents([]byte(file))
		require.NoError(t, err, file)
		Nest(docs[0], reflect.TypeFor[shop](), "yaml")
		Texts(docs[0], reflect.TypeFor[shop](), "yaml")
		var got map[string]any
		require.NoError(t, docs[0].Decode(&got), file)
		require.JSONEq(t, want, asJSON(t, got), file)
	}
	docs, err := Documents([]byte("open: {from: 1}\nopen.from: 2"))
	require.NoError(t, err)
	Nest(docs[0], reflect.TypeFor[shop](), "yaml")
	require.Equal(t, "line 2: from is set twice, first in line 1", YAMLWords(docs[0].Decode(new(map[string]any))))
}

func TestWhatIsNoYAML(t *testing.T) {
	for file, want := range map[string]string{
		"a: 1\n\tb: 2":             "line 2 is indented with a tab: use spaces",
		"a: @b":                    "it contains a tab or a reserved character (% @ `): indent with spaces, and put such text in quotes",
		"a:\u00a01\nb: 2":          "line 1 contains a no-break space, which is common in text from web pages: replace it with a normal space",
		"http:\n  listen:\u00a0 x": "line 2 contains a no-break space, which is common in text from web pages: replace it with a normal space",
		"a: 1\r\n\x01":             "line 2 contains the control character 0x01: remove it",
		"```yaml\na: 1\n```":       "it contains ``` from a chat: remove these lines",
		"a: {b: 1":                 "line 1: did not find expected ',' or '}'",
		"name: caf\xe9 Rio":        "the text is not UTF-8: convert the file from its character set, like windows-1252 in Western Europe or gb18030 in China: iconv -f windows-1252 -t utf-8 FILE",
	} {
		_, err := Documents([]byte(file))
		require.EqualError(t, err, want, file)
	}
}
