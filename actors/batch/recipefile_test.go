package batch

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestARecipeSurvivesYAML(t *testing.T) {
	text := `{"questions":[
		{"question":"{地址} 在哪个城市？\n只回答: 城市 \ud83d\ude00","column":"2024","temperature":0,"system":"\n\tindented \n"},
		{"question":"Classify {2024}","schema":{"type":"object","properties":{"z":{"enum":["true",1.50,null]},"a":{}}},
		 "when":"{2024} is not empty","steps":["Sure?",{"prompt":"Again: {{.prompt}}"}]}],
		"model":"null","params":{"seed":12345678901234567890,"stop":["<a>"]},"fresh":true}`
	var want Table
	require.NoError(t, json.Unmarshal([]byte(text), &want))
	fromJSON, err := ReadRecipe([]byte(text))
	require.NoError(t, err)
	assert.Equal(t, want.text(), fromJSON.text())
	file, err := want.YAML()
	require.NoError(t, err)
	assert.Contains(t, string(file), "{地址} 在哪个城市？")
	fromYAML, err := ReadRecipe(file)
	require.NoError(t, err, "%s", file)
	assert.Equal(t, want.text(), fromYAML.text(), "%s", file)
}

func TestErrorsOfARecipeNameTheLine(t *testing.T) {
	const start = "questions:\n  - column: a\n    question: Of {b}\n"
	for text, want := range map[string]string{
		"":                                     "line 1: the recipe is empty",
		"- a":                                  "line 1: table must be fields",
		"questions: a":                         `line 1: questions is "a", but must be a list`,
		"{\n\"modle\": 1}":                     `line 2: there is no field "modle" here (did you mean model?)`,
		"params: &a {b: *a}":                   "too deeply nested",
		start + "    max_token: 1":             `line 4: there is no field "max_token" here (did you mean max_tokens?)`,
		start + "    max_tokens: few":          `line 4: max_tokens is "few", but must be a whole number`,
		start + "    column: b":                `line 4: "column" is set twice`,
		start + "    system: {b}":              "line 4: system must be a text (put a text in quotes",
		start + "    when: {b} = 1":            "put a text in quotes",
		start + "    when: '{b} ~ 1'":          "line 4: when ",
		start + "    steps: [{promt: a}]":      "line 4: steps[0]: ",
		start + "  - column: c":                "line 4: question is missing",
		start + "  - {column: c, question: d}": "line 4: question names no column",
		start + "---\nmodel: b":                "line 4: a second document",
	} {
		_, err := ReadRecipe([]byte(text))
		require.Error(t, err, text)
		assert.Contains(t, fault.Shown(err), want, text)
	}
}
