package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// readTable sets the table of the job from the recipe and the flags.
func (f *tableFlags) readTable(ctx context.Context, app *cli.App) error {
	questions, err := questionsOf(f.questions)
	if err != nil {
		return err
	}
	return f.readTableWith(ctx, app, questions)
}

// readTableWith is readTable with the questions of the flags.
func (f *tableFlags) readTableWith(ctx context.Context, app *cli.App, questions []batch.Question) (err error) {
	if f.given.Parameters, err = f.parameters.read(); err != nil {
		return err
	}
	t, err := loadRecipe(ctx, app, f.recipe)
	if err != nil {
		return err
	}
	if f.fromFlag, err = addQuestions(t, questions); err != nil {
		return err
	}
	f.job.MatchPath = f.matching.path
	if err := f.matching.apply(t, f.out, f.save); err != nil {
		return err
	}
	if len(t.Questions)+len(t.MergeSimilar) == 0 && t.Match == nil {
		return cli.Usage("there is no question: use --ask 'country=Country of {City}', or --recipe")
	}
	for i := range t.Questions {
		if f.collection != "" && (f.fromFlag[i] || len(questions) == 0) {
			t.Questions[i].Collection = f.collection
		}
	}
	if err := addChecks(t, f.checks); err != nil {
		return err
	}
	override(t, &f.given, f.parameters.cmd.Flags().Changed)
	f.job.Table = t
	if f.job.Questions, err = t.Parse(); err != nil {
		return err
	}
	return f.job.Questions.CheckMistakes()
}

// override replaces the values of a recipe with those of the flags that were given.
func override(t, flags *batch.Table, given func(flag string) bool) {
	for flag, apply := range map[string]func(){
		"model":            func() { t.Model = flags.Model },
		"system":           func() { t.System = flags.System },
		"sheet":            func() { t.Sheet = flags.Sheet },
		"encoding":         func() { t.Encoding = flags.Encoding },
		"header-row":       func() { t.HeaderRow, t.NoHeader = flags.HeaderRow, flags.NoHeader },
		"no-header":        func() { t.HeaderRow, t.NoHeader = flags.HeaderRow, flags.NoHeader },
		"confidence":       func() { t.Confidence = flags.Confidence },
		"accuracy":         func() { t.Accuracy = flags.Accuracy },
		"first-model":      func() { t.FirstModel = flags.FirstModel },
		"embedding-model":  func() { t.EmbeddingModel = flags.EmbeddingModel },
		"fresh":            func() { t.Fresh = flags.Fresh },
		"sample":           func() { t.Sample, t.Rows = min(flags.Sample, batch.SampleMax), 0 },
		"max-tokens":       func() { t.MaxTokens = flags.MaxTokens },
		"temperature":      func() { t.Temperature = flags.Temperature },
		"reasoning-effort": func() { t.ReasoningEffort = flags.ReasoningEffort },
	} {
		if given(flag) {
			apply()
		}
	}
	if t.Params == nil {
		t.Params = flags.Params
	} else {
		maps.Copy(t.Params, flags.Params)
	}
}

// loadRecipe reads a file, or else the recipe that the server has under that name.
func loadRecipe(ctx context.Context, app *cli.App, name string) (*batch.Table, error) {
	if name == "" {
		return &batch.Table{}, nil
	}
	var text []byte
	if info, err := os.Stat(name); err == nil && !info.IsDir() {
		file, err := os.Open(name)
		if err == nil {
			defer file.Close()
			text, err = io.ReadAll(io.LimitReader(file, batch.RecipeBytesMax+1))
		}
		if err != nil {
			return nil, cli.Usage("--recipe: %v", err)
		}
	} else if text, err = savedRecipe(ctx, app, name); err != nil {
		return nil, err
	}
	t, err := batch.ReadRecipe(text)
	if err != nil {
		return nil, fault.New(fault.Invalid, "table.recipe", "", "%s: %s", name, fault.Plain(err)).WithRemedy("%s", fault.RemedyOf(err))
	}
	return t, nil
}

func savedRecipe(ctx context.Context, app *cli.App, name string) ([]byte, error) {
	c, err := app.Client()
	if err != nil {
		return nil, err
	}
	recipe, err := c.Recipe(ctx, name)
	if kind := fault.KindOf(err); kind == fault.NotFound || kind == fault.Invalid {
		return nil, fault.New(fault.Invalid, "table.recipe", "--recipe", "is %.200q, which is neither a file nor a saved recipe", name).
			WithRemedy("check the path, or see the names with: autoglm recipe list")
	}
	return recipe.Table, err
}

// saveRecipe writes the questions and options, without those that concern only this run.
func (f *tableFlags) saveRecipe(app *cli.App, input string) error {
	if sameFile(f.save, input) || f.save == f.out || sameFile(f.save, f.out) {
		return cli.Usage("--save-recipe is %q, which is the table: name another file, like clean.yaml", f.save)
	}
	t := *f.job.Table
	t.Sample, t.Fresh = 0, false
	text, err := t.YAML()
	if err != nil {
		return err
	}
	write := func(w io.Writer) error { _, err := w.Write(text); return err }
	if f.save == "-" {
		return write(app.Out)
	}
	if err := writeWhole(f.save, write); err != nil {
		return cli.Usage("%s", strings.Replace(fault.Shown(err), "--out", "--save-recipe", 1))
	}
	return nil
}

// requestField finds the field of a request with which a message begins.
var requestField = regexp.MustCompile(`^(4\d\d [A-Za-z ]+: )?'?(?:table\.)?(?:questions\[(\d+)\]\.(\w+)|((?:match\.)?\w+))'? `)

// fieldFlags are the flags that set the fields of a request.
var fieldFlags = map[string]string{"questions": "--ask", "model": "--model", "system": "--system", "sample": "--sample",
	"merge_similar": "--merge-similar", "match": "--match", "match.file_id": "--match", "match.columns": "--match-on",
	"match.other_columns": "--match-on", "match.copy": "--match-copy",
	"max_tokens": "--max-tokens", "temperature": "--temperature", "reasoning_effort": "--reasoning-effort", "params": "--param",
	"completion_window": "--window", "priority": "--priority", "response_format": "the schema of --columns or --schema",
	"collection": "--collection", "confidence": "--confidence",
	"accuracy": "--accuracy", "first_model": "--first-model", "embedding_model": "--embedding-model"}

// helperFlags replaces the fields that an error about --accuracy mentions.
var helperFlags = strings.NewReplacer("first_model", "--first-model", "embedding_model", "--embedding-model")

// inUserTerms makes an error about a field of the request name the flag or the recipe instead.
func (f *tableFlags) inUserTerms(err error) error {
	kind := fault.KindOf(err)
	if err == nil || kind != fault.Invalid && kind != fault.TooLarge && kind != fault.NotFound {
		return err
	}
	text := fault.Plain(err)
	if p, ok := errors.AsType[*wire.Problem](err); ok {
		text = p.Detail
	}
	m := requestField.FindStringSubmatch(text)
	if m == nil {
		return err
	}
	name := fieldFlags[m[4]]
	if ask, notNumber := strconv.Atoi(m[2]); notNumber == nil && ask < len(f.fromFlag) {
		name = fmt.Sprintf("%s of question %d in %s", m[3], ask+1, f.recipe)
		if flag := map[string]string{"question": "--ask", "column": "the column of --ask", "columns": "--columns",
			"schema": "--schema", "checks": "--check"}[m[3]]; f.fromFlag[ask] {
			name = cmp.Or(flag, name)
		} else if m[3] == "question" {
			name = fmt.Sprintf("question %d in %s", ask+1, f.recipe)
		}
	} else if f.recipe != "" && strings.HasPrefix(name, "--") && !f.parameters.cmd.Flags().Changed(name[2:]) {
		name = m[4] + " in " + f.recipe
	}
	if name == "" {
		return err
	}
	if kind == fault.NotFound { // The API reports an unknown model in this way.
		kind = fault.Invalid
	}
	text, remedy := text[len(m[0]):], fault.RemedyOf(err)
	if name == "--accuracy" {
		text, remedy = helperFlags.Replace(text), helperFlags.Replace(remedy)
	}
	return fault.New(kind, "table.ask", name, "%s", text).WithRemedy("%s", remedy)
}
