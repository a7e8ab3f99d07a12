package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/batch/score"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/cli"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// evalFlags are the arguments of autoglm eval.
type evalFlags struct {
	table           tableFlags
	recipes, models []string
	truth           []string
	corrections     string
	query           client.EvaluationQuery
	minAccuracy     float64
}

// variant is one of the jobs that are compared.
type variant struct {
	name  string // says how it differs from the others
	flags tableFlags
}

// evalReport is the evaluation of the server, with the names of the variants.
type evalReport struct {
	Variants []string `json:"variants"` // one for each job
	batch.Evaluation
}

const evalHelp = `Asks the questions of "autoglm table" about the rows whose right answers are known, and says how
right the model is: accuracy with a 95 % confidence interval, precision and recall of each value,
the most frequent confusions, wrong rows, tokens, cost and time.

Repeat --recipe, --model, or --ask for the same columns, to compare them on the same rows. Each is
tested against the first. A failed or cut-off answer counts as wrong.

The questions run as table jobs, so answers of earlier runs are reused, and later runs reuse these.`

func newEval(app *cli.App) *cobra.Command {
	var f evalFlags
	cmd := &cobra.Command{
		Use: "eval FILE", Short: "Score the answers of a model against known answers", Long: evalHelp, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return evalTerms(f.run(cmd.Context(), app, args[0])) },
	}
	f.table.addJobFlags(app, cmd)
	flags := cmd.Flags()
	flags.StringArrayVar(&f.recipes, "recipe", nil, "questions and options from a `file` or a saved recipe; repeat it to compare")
	flags.StringArrayVar(&f.models, "model", nil, "`name` of the model; repeat it to compare (default: the default model)")
	flags.StringArrayVar(&f.truth, "truth", nil, "`COLUMN=KNOWN`: a column of answers, and the column with the right ones; repeatable")
	flags.StringVar(&f.corrections, "corrections", "", "instead of --truth: `id` of a job on this table, whose corrections are right")
	flags.IntVar(&f.table.given.Sample, "sample", 0, "use only `N` of the rows with a known answer, from all over the table")
	flags.StringVar(&f.query.Tolerance, "tolerance", "", "a number is right within this `distance`, like 0.5 or 2%")
	flags.IntVar(&f.query.WrongRows, "wrong-rows", batch.WrongRowsDefault, "list the first `N` wrong rows of each column")
	flags.Float64Var(&f.minAccuracy, "min-accuracy", 0, "exit with status 7 if an accuracy is below this `share`, like 0.9")
	return cmd
}

// evalTerms makes an error about the known answers name their flag.
func evalTerms(err error) error {
	if fault.KindOf(err) != fault.Invalid {
		return err
	}
	for field, flag := range map[string]string{"table.evaluate.truth": "--truth", "table.evaluate.corrections": "--corrections"} {
		if _, rest, found := strings.Cut(fault.Shown(err), field); found {
			return cli.Usage("%s%s", flag, strings.TrimPrefix(rest, "'"))
		}
	}
	return err
}

func (f *evalFlags) run(ctx context.Context, app *cli.App, path string) error {
	variants, err := f.readVariants(ctx, app)
	if err != nil {
		return err
	}
	return f.table.withInput(ctx, app, path, func() error {
		report, ids := evalReport{}, []string(nil)
		for _, v := range variants {
			if len(variants) > 1 && !app.JSON() {
				fmt.Fprintf(app.Err, "%s: %s\n", letter(len(ids)), v.name)
			}
			id, err := f.ask(ctx, app, &v.flags)
			if err != nil {
				return v.flags.inUserTerms(err)
			}
			report.Variants, ids = append(report.Variants, v.name), append(ids, id)
		}
		f.query.Compare = ids[1:]
		scores, err := f.table.job.Client.Evaluation(ctx, ids[0], f.query)
		if err == nil {
			err = json.Unmarshal(scores, &report.Evaluation)
		}
		if err == nil {
			err = report.print(app)
		}
		return cmp.Or(err, report.check(f.minAccuracy))
	})
}

// ask runs the job of a variant, and returns its id.
func (f *evalFlags) ask(ctx context.Context, app *cli.App, v *tableFlags) (id string, err error) {
	table, questions := v.job.Table, v.job.Questions
	table.Cache = cmp.Or(f.table.job.Table.Cache, table.Cache)
	v.job = f.table.job
	v.job.Table, v.job.Questions = table, questions
	var warnings cli.Warnings
	v.job.Warn = warnings.Add
	defer warnings.Print(app.Err)
	n, err := v.watchJob(ctx, app)
	switch err = cmp.Or(err, v.job.Close()); {
	case err != nil:
		return "", err
	case n.PauseReason != "":
		return "", stoppedError(n)
	case n.Job == "":
		return "", cli.Usage("the table has no rows")
	}
	return n.Job, nil
}

// knownAnswers checks the flags about scoring, and returns where the right answers are.
func (f *evalFlags) knownAnswers() (*batch.KnownAnswers, error) {
	switch _, err := score.ParseTolerance(f.query.Tolerance); {
	case err != nil:
		return nil, cli.Usage("--%s", fault.Shown(err))
	case (len(f.truth) == 0) == (f.corrections == ""):
		return nil, cli.Usage("say where the right answers are: use either --truth topic=category, or --corrections JOB")
	case !(f.minAccuracy >= 0 && f.minAccuracy <= 1):
		return nil, cli.Usage("--min-accuracy is %v: use a share from 0 to 1, like 0.9", f.minAccuracy)
	case f.query.WrongRows < 0 || f.query.WrongRows > batch.WrongRowsMax:
		return nil, cli.Usage("--wrong-rows is %d: use 0 to %d", f.query.WrongRows, batch.WrongRowsMax)
	}
	known := &batch.KnownAnswers{Corrections: f.corrections, Truth: map[string]string{}}
	for _, pair := range f.truth {
		column, truth, named := strings.Cut(pair, "=")
		if column = strings.TrimSpace(column); !named {
			truth = column
		}
		if _, twice := known.Truth[column]; twice {
			return nil, cli.Usage("--truth names the column %q twice", column)
		}
		known.Truth[column] = strings.TrimSpace(truth)
	}
	return known, cli.NotNegative("sample", f.table.given.Sample)
}

// readVariants returns each combination of the recipes, the alternative questions and the models.
func (f *evalFlags) readVariants(ctx context.Context, app *cli.App) (variants []*variant, err error) {
	known, err := f.knownAnswers()
	if err != nil {
		return nil, err
	}
	questions, err := questionsOf(f.table.questions)
	if err != nil {
		return nil, err
	}
	f.table.job.Table = &batch.Table{}
	recipes, prompts, models := orEmpty(f.recipes), alternatives(questions), orEmpty(f.models)
	if n := len(recipes) * len(prompts) * len(models); n > batch.ComparedMax {
		return nil, cli.Usage("--recipe, --ask and --model make %d combinations; the limit is %d", n, batch.ComparedMax)
	}
	for _, recipe := range recipes {
		for _, prompt := range prompts {
			for _, model := range models {
				v := &variant{name: variantName(recipe, prompt, questions, model), flags: f.table}
				v.flags.recipe, v.flags.given.Model = recipe, model
				if err := v.read(ctx, app, prompt, known); err != nil {
					return nil, v.flags.inUserTerms(err)
				}
				variants = append(variants, v)
			}
		}
	}
	if slices.ContainsFunc(variants, func(v *variant) bool { return v.flags.job.Table.Sample != variants[0].flags.job.Table.Sample }) {
		return nil, cli.Usage("the recipes have different values of sample: use --sample, so that they get the same rows")
	}
	return variants, nil
}

func (v *variant) read(ctx context.Context, app *cli.App, questions []batch.Question, known *batch.KnownAnswers) error {
	if err := v.flags.readTableWith(ctx, app, questions); err != nil {
		return err
	}
	v.flags.job.Table.Evaluate = known
	_, err := v.flags.job.Table.Parse()
	return cmp.Or(err, v.flags.checkJob())
}

func orEmpty(values []string) []string {
	if len(values) == 0 {
		return []string{""}
	}
	return values
}

// alternatives returns the sets of questions that are compared. A question for the same columns as
// an earlier one makes a further set, in which it replaces that question.
func alternatives(questions []batch.Question) [][]batch.Question {
	var first, further []batch.Question
	place := func(q batch.Question) int {
		return slices.IndexFunc(first, func(o batch.Question) bool { return slices.Equal(filledBy(o), filledBy(q)) })
	}
	for _, q := range questions {
		if place(q) < 0 {
			first = append(first, q)
		} else {
			further = append(further, q)
		}
	}
	sets := [][]batch.Question{first}
	for _, q := range further {
		set := slices.Clone(first)
		set[place(q)] = q
		sets = append(sets, set)
	}
	return sets
}

// variantName names the recipe, the model, and those questions that have an alternative in all.
func variantName(recipe string, questions, all []batch.Question, model string) string {
	parts := []string{recipe}
	for _, q := range questions {
		other := func(o batch.Question) bool { return o.Question != q.Question && slices.Equal(filledBy(o), filledBy(q)) }
		if slices.ContainsFunc(all, other) {
			parts = append(parts, fmt.Sprintf("%q", cli.Cut(q.Question, sampleCell)))
		}
	}
	if model != "" {
		parts = append(parts, "model "+model)
	}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}

// check returns an error for each accuracy below the minimum.
func (r *evalReport) check(minimum float64) error {
	var errs []error
	for i, job := range r.Jobs {
		for _, c := range job.Columns {
			if c.Accuracy >= minimum {
				continue
			}
			name := c.Column
			if len(r.Jobs) > 1 {
				name += " in " + letter(i)
			}
			errs = append(errs, &cli.TasksError{Text: fmt.Sprintf("the accuracy of %s is %.4g (%d of %d), below --min-accuracy %v",
				name, c.Accuracy, c.Right, c.Scored, minimum)})
		}
	}
	return errors.Join(errs...)
}
