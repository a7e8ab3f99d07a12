package model

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheDemoGetsNoWarning(t *testing.T) {
	lines, err := os.ReadFile("../../autoglm/demo/tasks.jsonl")
	require.NoError(t, err)
	for line := range strings.Lines(string(lines)) {
		var task struct {
			Prompt string
			Format json.RawMessage `json:"response_format"`
		}
		require.NoError(t, json.Unmarshal([]byte(line), &task))
		require.Empty(t, Warning(task.Prompt, task.Format), line)
	}
}

func TestOtherPromptsGetAWarning(t *testing.T) {
	for _, prompt := range []string{
		"What is the capital of France?", "capital of France", "What is 2 + 2?", "Convert this text to French: good morning", "Hello",
		"Calculate: the sum of the orders", "Sentiment analysis is a method. Explain it.", "请根据提供的销售数据生成季度分析报告", "",
		"Classify the ticket: " + strings.Repeat("my invoice is wrong ", 100),
	} {
		require.Contains(t, Warning(prompt, nil), "autoglm model pull", prompt)
	}
	for properties, want := range map[string]string{
		`{"topic":{"enum":["billing","technical"]}}`:     "",
		`{"topic":{"enum":["card_arrival","transfer"]}}`: OutOfScope,
		`{"topic":{"type":"string"},"urgency":{}}`:       OutOfScope,
	} {
		format := `{"type":"json_schema","json_schema":{"schema":{"properties":` + properties + `}}}`
		require.Equal(t, want, Warning("Classify this message: my invoice is wrong", json.RawMessage(format)), properties)
	}
}

func BenchmarkWarning(b *testing.B) {
	for b.Loop() {
		Warning("Normalise the phone number to E.164: (415) 555-0132", nil)
	}
}
