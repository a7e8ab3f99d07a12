package compose

import (
	"context"
	"encoding/json"
	"io"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/flow/flowtest"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

// harness runs reports with the real step sql, files in memory, and a scripted model.
type harness struct {
	t         *testing.T
	files     map[string]string
	sql       *sqltool.Runner
	outputs   map[string]flow.Result // of the queries so far
	model     func(prompt string) flow.Result
	questions []*task.Spec
	parts     []*report.Document
}

func newHarness(t *testing.T, files map[string]string) *harness {
	var host tool.Host
	h := &harness{t: t, files: files, sql: sqltool.NewRunner(&host), outputs: map[string]flow.Result{}, model: faithful}
	host.Provide(h)
	t.Cleanup(h.sql.Close)
	return h
}

func urlOf(name string) string { return "https://tables.test/" + name }

func (*harness) Admit(string) error { return nil }

func (h *harness) Open(_ context.Context, url string) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(h.files[path.Base(url)])), nil
}

var findingLine = regexp.MustCompile(`(?m)^(\d+)\. (.+)$`)

// faithful is a model that adds no topic, and copies the first findings.
func faithful(prompt string) flow.Result {
	var items []string
	for _, m := range findingLine.FindAllStringSubmatch(prompt, chosenMax) {
		items = append(items, `{"finding":`+m[1]+`,"sentence":`+strconv.Quote(m[2])+`}`)
	}
	return answers(`{"summary":[` + strings.Join(items, ",") + `]}`)("")
}

func answers(text string) func(string) flow.Result {
	return func(string) flow.Result { return flow.Result{Text: text, Model: "scripted"} }
}

func (h *harness) answer(spec *task.Spec) flow.Result {
	switch {
	case spec.Report != nil:
		h.parts = append(h.parts, h.mustRun(spec).Document)
		return flow.Result{ID: "part" + strconv.Itoa(len(h.parts))}
	case len(spec.Steps) == 0:
		h.questions = append(h.questions, spec)
		return h.model(spec.Messages[len(spec.Messages)-1].Content)
	}
	key, err := json.Marshal(spec)
	require.NoError(h.t, err)
	if known, ok := h.outputs[string(key)]; ok {
		return known
	}
	step, err := flowtest.New(spec, nil)
	require.NoError(h.t, err)
	response, err := h.sql.Do(h.t.Context(), &engine.Request{Tool: step.Call()})
	if err != nil {
		h.t.Logf("%s: %v", key, err)
		return flow.Result{Failure: task.FailureOf("", err)}
	}
	h.outputs[string(key)] = flow.Result{Text: response.Text}
	return h.outputs[string(key)]
}

type result struct {
	*report.Document
	flow.Output
}

func specOf(prompt string, options task.Report, files ...string) *task.Spec {
	for _, name := range files {
		options.Tables = append(options.Tables, task.Table{URL: urlOf(name)})
	}
	return &task.Spec{Prompt: prompt, Report: &options}
}

func (h *harness) run(spec *task.Spec, overflow *task.Failure) (r result, err error) {
	run, err := flowtest.New(spec, h.answer)
	if err != nil {
		return r, err
	}
	run.Record.Overflow = overflow
	if r.Output, err = Run(h.t.Context(), run); err != nil {
		return r, err
	}
	require.NoError(h.t, json.Unmarshal(r.Details, &r.Document))
	requireComputed(h.t, r.Document)
	return r, nil
}

func (h *harness) mustRun(spec *task.Spec) result {
	r, err := h.run(spec, nil)
	require.NoError(h.t, err)
	require.NotContains(h.t, r.prose(), "could not be computed")
	return r
}

func (r result) paragraphs() []report.Paragraph {
	all := slices.Concat(r.Summary, r.Assumptions, r.Notes)
	for _, s := range r.Sections {
		all = append(all, s.Paragraphs...)
	}
	return all
}

func joined(paragraphs ...report.Paragraph) string {
	var b strings.Builder
	for _, p := range paragraphs {
		for _, s := range p {
			b.WriteString(s.Text)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// prose returns the title, the sentences, the headings and the rows of the tables.
func (r result) prose() string {
	text := r.Title + "\n" + joined(r.paragraphs()...)
	for _, s := range r.Sections {
		if text += s.Heading + "\n"; s.Table != nil {
			for _, row := range s.Table.Rows {
				text += strings.Join(row, " | ") + "\n"
			}
		}
		for _, q := range s.Quotes {
			text += q.Label + ": " + q.Text + "\n"
		}
	}
	return text
}

var (
	labelPattern  = regexp.MustCompile(`“[^”]*”|\d{4}-\d\d(-\d\d)?|\d{4}年(第\d季度|\d+月)?|(Q\d )?\b(19|20)\d\d\b`)
	numberPattern = regexp.MustCompile(`\d[\d,]*(\.\d+)?`)
)

// requireComputed checks that each number in a sentence is the cell of a fact that it names.
func requireComputed(t *testing.T, doc *report.Document) {
	for _, p := range (result{Document: doc}).paragraphs() {
		for _, s := range p {
			if s.Value == nil {
				require.NotRegexp(t, `\d`, labelPattern.ReplaceAllString(s.Text, ""), joined(p))
				continue
			}
			f := doc.Facts[slices.IndexFunc(doc.Facts, func(f report.Fact) bool { return f.ID == s.Value.Fact })]
			if want, ok := f.Rows[s.Value.Row][s.Value.Column].(float64); ok {
				got, err := strconv.ParseFloat(strings.ReplaceAll(numberPattern.FindString(s.Text), ",", ""), 64)
				require.NoError(t, err)
				require.Equal(t, math.Abs(want), got, joined(p))
			}
		}
	}
}
