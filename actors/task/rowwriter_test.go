package task

import (
	"bytes"
	"encoding/json"
	"math"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// standardRow is the row that encoding/json writes.
func standardRow(fs []Fact) ([]byte, error) {
	b := bytes.NewBuffer([]byte{factsVersion})
	e := json.NewEncoder(b)
	e.SetEscapeHTML(false)
	err := e.Encode(fs)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

var rowTexts = []string{"plain", "{", "<b>&", `a "b"`, `c:\d`, "a\nb", "\x00", "\x7f", "größe", "\u2028", "\xff", strings.Repeat("long ", rowBufferKept/4)}

// fillRandomly sets a value. It sets about half of the fields of a struct, also those that are added later.
func fillRandomly(t *testing.T, r *rand.Rand, v reflect.Value) {
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Unix(r.Int64N(1<<33), r.Int64N(3)*r.Int64N(5e8)).In(time.FixedZone("", 1800*(r.IntN(9)-4)))
		return
	case *Tool:
		*p = &unknownTool{"other", json.RawMessage(`{ "a": "<" }`)}
		return
	case *json.RawMessage:
		*p = json.RawMessage([]string{"", `{ "a": "<" }`, "null"}[r.IntN(3)])
		return
	case *map[string]json.RawMessage:
		*p = []map[string]json.RawMessage{{}, {"b": json.RawMessage(`{ "c": "<" }`), "a": nil}}[r.IntN(2)]
		return
	case *map[string]float64:
		*p = map[string]float64{"a": 0.5}
		return
	case *Choices:
		*p = []Choices{{}, {"b": {"<", "\n"}, "a": nil}}[r.IntN(2)]
		return
	case *map[string]string:
		*p = []map[string]string{{}, {"b": "<", "a": "\n"}}[r.IntN(2)]
		return
	}
	switch {
	case v.CanInt():
		v.SetInt(int64(r.Uint64()) >> r.IntN(64))
	case v.CanUint():
		v.SetUint(r.Uint64() >> r.IntN(64))
	case v.CanFloat():
		v.SetFloat(r.NormFloat64() * math.Pow10(r.IntN(60)-30))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString(rowTexts[r.IntN(len(rowTexts))])
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillRandomly(t, r, v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), r.IntN(3), 2))
		for _, item := range v.Seq2() {
			fillRandomly(t, r, item)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			if field.CanSet() && r.IntN(2) == 0 {
				fillRandomly(t, r, field)
			}
		}
	default:
		t.Fatalf("the test has no values for %s", v.Type())
	}
}

func TestRowIsStandardJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var earlier, earlierWant []byte
	for range 300 {
		var fs []Fact
		fillRandomly(t, r, reflect.ValueOf(&fs).Elem())
		want, err := standardRow(fs)
		require.NoError(t, err)
		got, err := EncodeFacts(fs)
		require.NoError(t, err)
		require.Equal(t, string(want), string(got))
		require.Equal(t, earlierWant, earlier, "a row must not share its buffer with the next one")
		earlier, earlierWant = got, want
	}
}

func TestRowRefusesWhatJSONCannotHold(t *testing.T) {
	for name, f := range map[string]Fact{
		"year":        {At: time.Date(10_000, 1, 1, 0, 0, 0, 0, time.UTC)},
		"cost":        {Answer: &Answer{Cost: math.NaN()}},
		"broken body": {Answer: &Answer{Body: json.RawMessage("{")}},
	} {
		_, err := EncodeFacts([]Fact{f, {Reason: "a\nb"}})
		require.Error(t, err, name)
		_, err = EncodeFacts([]Fact{{Event: Claimed}})
		require.NoError(t, err, "after %s", name)
	}
}

// BenchmarkRows writes the three rows of an ordinary task.
func BenchmarkRows(b *testing.B) {
	now := time.Now().UTC()
	rows := [][]Fact{
		{{Event: Submitted, At: now, Spec: &Spec{ID: "a1", Prompt: "Write the date as YYYY-MM-DD: 3 March 2024", MaxTokens: 16}, Model: "glm", Fair: true, Kept: 42}},
		{{Event: Claimed, At: now, Attempt: 1, Epoch: 1, Node: "n1", Boot: "3f2a9c1e", Engine: "gpu", Until: now}},
		{{Event: Answered, At: now, Attempt: 1, Kept: 10, Answer: &Answer{Text: "2024-03-03", FinishReason: "stop", Model: "glm", PromptTokens: 12, OutputTokens: 6, StartedAt: now, EndedAt: now}}},
	}
	for name, encode := range map[string]func([]Fact) ([]byte, error){"rowWriter": EncodeFacts, "encoding-json": standardRow} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				for _, row := range rows {
					if _, err := encode(row); err != nil {
						b.Fatal(err)
					}
				}
			}
		})
	}
}
