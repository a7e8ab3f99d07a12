package taskactor

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
)

func affinityOf(s task.Spec) Affinity {
	r := task.Record{Spec: &s}
	return AffinityOf(&r)
}

func TestPromptsThatBeginAlikeHaveTheSameMarks(t *testing.T) {
	system := strings.Repeat("You clean dates. ", 200)
	a := affinityOf(task.Spec{System: system, Prompt: "3 March"})
	b := affinityOf(task.Spec{System: system, Prompt: "4 April 2024"})
	require.Equal(t, a.Marks[:3], b.Marks[:3])
	require.NotZero(t, a.Marks[2])
	require.Zero(t, a.Marks[3], "it is shorter")

	c := affinityOf(task.Spec{System: system[:600] + "!" + system[601:], Prompt: "3 March"})
	require.Equal(t, a.Marks[:2], c.Marks[:2])
	require.NotEqual(t, a.Marks[2], c.Marks[2])

	require.Equal(t, a, affinityOf(task.Spec{Messages: []task.Message{{Role: "system", Content: system}, {Role: "user", Content: "3 March"}}}), "however it is written")
	require.Equal(t, [len(markAt)]uint32{}, affinityOf(task.Spec{Prompt: "short"}).Marks)

	body := func(before, text string) task.Spec {
		return task.Spec{Request: request(`{` + before + `"messages":[{"role":"system","content":"` + system + `"},{"role":"user","content":"` + text + `"}]}`)}
	}
	x, y := affinityOf(body(`"model":"m",`, "x")), affinityOf(body(`"temperature":0.5,`, "y"))
	require.Equal(t, x.Marks[:3], y.Marks[:3], "what stands before the prompt is no part of it")
	require.NotEqual(t, affinityOf(body("", "x")).Marks[0], a.Marks[0])

	question := strings.Repeat("Summarise this. ", 8)
	require.Equal(t, affinityOf(task.Spec{Prompt: question, DataURL: "http://d/1"}).Marks, affinityOf(task.Spec{Prompt: question, DataURL: "http://d/2"}).Marks)
	require.Zero(t, affinityOf(task.Spec{Steps: task.Steps{{HTTP: &task.HTTPTool{URL: "http://h/"}}}}), "a tool is sent no prompt")
	require.Equal(t, uint8(8), affinityOf(task.Spec{Prompt: "x", MaxTokens: 200}).Size)
}

func TestTheNextStepBeginsAsTheOneBefore(t *testing.T) {
	r := task.Record{Spec: &task.Spec{Prompt: strings.Repeat("p", 3000), Steps: task.Texts("and")}}
	first := AffinityOf(&r)
	r.Answers = []task.Answer{{Text: "a"}}
	next := AffinityOf(&r)
	require.Equal(t, first.Marks[:3], next.Marks[:3])
}
