package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"github.com/open-autoglm/autoglm/actors/report"
	"github.com/open-autoglm/autoglm/actors/report/render"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/flow"
	"github.com/open-autoglm/autoglm/actors/tool/sqltool"
)

func init() { flow.Register(task.FlowReport, Run) }

// job is the state of one run of the flow.
type job struct {
	*subtasks
	writer
	options  task.Report
	request  request
	analyses []*analysis
	remarks  []string // for Output.Warning
}

// Run is the flow.Func that writes a report.
func Run(ctx context.Context, r flow.Run) (flow.Output, error) {
	spec := r.Task().Spec
	j := &job{request: request(clip(spec.Prompt, requestMax))}
	if spec.Report != nil {
		j.options = *spec.Report
	}
	j.subtasks = &subtasks{run: r, tables: sqltool.Named(j.options.Tables)}
	j.doc = report.Document{Request: string(j.request), Sections: []report.Section{}}
	j.chooseLanguage()
	for _, step := range []func(context.Context) error{j.analyse, j.writeSections, j.summarise} {
		if err := step(ctx); err != nil {
			return flow.Output{}, err
		}
	}
	if j.usesModel {
		j.doc.Model = j.model
	}
	details, err := json.Marshal(&j.doc)
	return flow.Output{Text: render.Markdown(&j.doc), Details: details, Warning: strings.Join(j.remarks, "; ")}, err
}

func (j *job) chooseLanguage() {
	code, _, _ := strings.Cut(strings.ToLower(strings.ReplaceAll(j.options.Language, "_", "-")), "-")
	j.language = cmp.Or(language(code), j.request.language())
	for l, v := range vocabularies {
		if strings.EqualFold(code, v.name) {
			j.language = l
		}
	}
	if j.inEnglish() == "" {
		j.language = english
		j.note(plain("The report is in English, because text in the requested language cannot be checked against the facts."))
		j.remarks = append(j.remarks, "the report is in English, because text in the requested language cannot be checked")
	}
	j.doc.Language = string(j.language)
}

// analyse describes the tables, and decides what the report is about.
func (j *job) analyse(ctx context.Context) error {
	tables, err := j.describe(ctx)
	if err != nil {
		return err
	}
	if overflow := j.run.Task().Overflow; overflow != nil {
		if !isTable(&tables[0]) {
			return (&flow.Result{Failure: overflow}).Err()
		}
		j.remarks = append(j.remarks, "the data is too large for a prompt, so the task became a report with computed numbers")
	}
	for i := range tables {
		j.doc.Sources = append(j.doc.Sources, report.Source{Table: tables[i].Name, Name: fileOf(&tables[i]), SHA256: tables[i].SHA256})
	}
	if j.analyses, err = analyse(combine(j.language, tables), j.request, &j.options); err != nil {
		return err
	}
	for _, a := range j.analyses {
		if len(j.analyses) > 1 {
			a.prefix = quoted(strings.Join(a.files()[:a.appended+1], ", "))
		}
		if a.month != nil {
			f := newFact(nil, fill("SELECT MIN($month) AS first, MAX($month) AS last FROM ", "$month",
				"substr("+a.dateSQL()+", 1, 7)")+a.from)
			if err := j.query(ctx, "range of months", f); err != nil {
				return err
			}
			a.setRange(f.at(0, "first").text(), f.at(0, "last").text(), &j.options)
		}
	}
	j.writeTitle()
	return nil
}

// isTable tells whether data that was meant for a prompt is a table. Any text can be read as CSV.
func isTable(t *sqltool.TableInfo) bool {
	typedColumn := slices.ContainsFunc(t.Columns, func(c sqltool.ColumnInfo) bool { return c.Min != nil && c.Missing*2 < t.Rows })
	extensions := []string{".csv", ".tsv", ".xlsx", ".parquet", ".jsonl", ".ndjson"}
	return t.Rows > 1 && (len(t.Columns) > 1 && typedColumn || slices.Contains(extensions, strings.ToLower(path.Ext(t.File))))
}

func (j *job) writeTitle() {
	a := j.analyses[0]
	subject := j.measure(a.measure)
	if a.measure.aggregate == count {
		subject = j.say("records", "记录")
		if stem := strings.TrimSuffix(a.tables[0].File, path.Ext(a.tables[0].File)); strings.ContainsFunc(stem, unicode.IsLetter) {
			subject = j.term(stem)
		}
	}
	if a.measure.addsUp() && j.request.has(aboutSales) && (a.measure.isRevenue || revenueWords.in(a.measure.rowSQL())) {
		subject = j.say("sales", "销售")
	}
	title := j.say("report on {0}", "{0}分析报告", subject)
	if u := units[a.unit]; a.date != nil {
		title = j.say("{0} report: {1}", "{0}{1}分析报告", j.say(u.adjective, u.zhAdjective), subject)
	}
	if a.focus.isSet() {
		title = j.say("{0}, {1}", "{0}（{1}）", title, j.focus(a.focus))
	}
	j.doc.Title = cmp.Or(j.options.Title, title.title())
	if value := j.options.Value; value != nil {
		shown := cmp.Or(clip(*value, nameMax), j.emptyLabel())
		j.doc.Title += j.pick(" – ", "——") + shown
		j.assume(j.say("Only the rows in which {0} is {1} are used.", "仅使用{0}为{1}的记录。", quoted(a.by.Name), quoted(shown)))
	}
	if from := j.options.From; from != "" {
		j.assume(j.say("Rows before {0} are left out.", "不含{0}之前的记录。", plain(from)))
	}
	if to := j.options.To; to != "" {
		j.assume(j.say("Rows after {0} are left out.", "不含{0}之后的记录。", plain(to)))
	}
}

// writeSections chooses the topics, runs their queries and writes them.
func (j *job) writeSections(ctx context.Context) error {
	values, err := j.partValues(ctx)
	if err != nil {
		return err
	}
	var topics []topic
	for i, a := range j.analyses {
		first, last := a.view(j.language).standardTopics()
		added, err := j.askForTopics(ctx, a.view(j.language), first, i == 0)
		if err != nil {
			return err
		}
		if a.freeText != nil && j.request.has(asksThemes) { // The themes are the answer, so they come first.
			first, added = slices.Concat(first[:1], added), first[1:]
		}
		topics = slices.Concat(topics, first, added, last)
	}
	var facts []*fact
	for _, t := range topics {
		facts = append(facts, t.facts...)
	}
	if err := j.query(ctx, "facts", facts...); err != nil {
		return err
	}
	for _, t := range topics {
		t.write(&j.writer)
	}
	for _, f := range facts {
		if f.Columns == nil {
			j.note(j.say("{0} could not be computed, and is left out.", "{0}未能算出，已略去。", pieceOf(termPiece, "“"+f.Title+"”")))
		}
	}
	return j.writeParts(ctx, values)
}

// askForTopics returns the themes of a view, and for the main view the breakdowns of the model.
func (j *job) askForTopics(ctx context.Context, v view, standard []topic, isMain bool) (added []topic, err error) {
	var plan, themes *question
	var texts []string
	if isMain {
		plan = v.planQuestion()
	}
	if v.freeText != nil {
		sample := v.sampleFact()
		if err := j.query(ctx, "sample of the texts", sample); err != nil {
			return nil, err
		}
		texts = textsOf(sample)
		themes = v.themesQuestion(texts)
	}
	answers, err := j.ask(ctx, "choice of topics", plan, themes)
	if err != nil {
		return nil, err
	}
	if found, byModel := chooseThemes(answers[1], texts); len(found) > 0 {
		added = append(added, v.themes(found, byModel))
	}
	return append(added, v.addedTopics(answers[0], standard)...), nil
}

func (j *job) summarise(ctx context.Context) error {
	q := j.summaryQuestion(j.request)
	answers, err := j.ask(ctx, "summary", q)
	if err != nil {
		return err
	}
	v, failure := j.writeSummary(answers[0]), ""
	if v == (verdict{}) {
		failure = cmp.Or(j.failure, "its answer is no summary")
	}
	if v.accepted == 0 {
		j.doc.Language = string(j.own())
	}
	if q != nil {
		if warning := j.noteVerdict(v, failure); warning != "" {
			j.remarks = append(j.remarks, warning)
		}
	}
	return nil
}

// partValues returns the values of the column "by" that get a report of their own.
func (j *job) partValues(ctx context.Context) (values []string, err error) {
	if j.options.By == "" || j.options.Value != nil {
		return nil, nil
	}
	var facts []*fact
	for _, a := range j.analyses {
		if v := a.view(j.language); a.by != nil {
			facts = append(facts, newFact(nil, fmt.Sprintf("SELECT DISTINCT %s AS name %s LIMIT %d", textSQL(a.by), v.fromSQL(),
				partsMax+1)))
		}
	}
	if err := j.query(ctx, "values of the column by", facts...); err != nil {
		return nil, err
	}
	for _, f := range facts {
		for row := range f.Rows {
			values = append(values, f.at(row, "name").text())
		}
	}
	slices.Sort(values)
	if values = slices.Compact(values); len(values) > partsMax {
		return nil, tooManyParts(j.options.By)
	}
	return values, nil
}

// writeParts runs one report for each value.
func (j *job) writeParts(ctx context.Context, values []string) error {
	results, err := j.run.Do(ctx, flow.Stage{Title: "reports for each value", Count: len(values), Spec: func(i int) (*task.Spec, error) {
		options, parent := j.options, j.run.Task().Spec
		options.Tables, options.Value = j.tables, &values[i]
		s := flow.Question(j.run)
		s.Messages, s.System, s.Prompt, s.DataURL, s.Report = nil, parent.System, parent.Prompt, parent.DataURL, &options
		return s, nil
	}})
	failed := 0
	for i, r := range results {
		part := report.Part{Value: values[i], TaskID: r.ID}
		if r.Failure != nil {
			part.Error = r.Failure.Message
			failed++
		}
		j.doc.Parts = append(j.doc.Parts, part)
	}
	if failed > 0 {
		j.remarks = append(j.remarks, fmt.Sprintf("%d of the %d separate reports failed", failed, len(values)))
	}
	return err
}
