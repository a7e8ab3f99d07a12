package batch

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/open-autoglm/autoglm/actors/batch/columns"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// AccuracyMin is the lowest accuracy that a table can ask for.
const AccuracyMin = 0.5

func badAccuracy(key, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "bulk.table", key, format, args...)
}

func checkAccuracy(key string, accuracy float64) error {
	if accuracy == 0 || accuracy >= AccuracyMin && accuracy < 1 {
		return nil
	}
	return badAccuracy(key, "is %v: use at least %v and less than 1, like 0.95", accuracy, AccuracyMin)
}

// setAccuracy gives an accuracy to the questions that have one. That of the table applies to each
// question that can have one.
func (t *Table) setAccuracy(q *columns.Questions) error {
	if err := checkAccuracy("table.accuracy", t.Accuracy); err != nil {
		return err
	}
	var first error // why a question cannot have the accuracy of the table
	for i, x := range t.Questions {
		a, accuracy := &q.Asks[i], cmp.Or(x.Accuracy, t.Accuracy)
		own := x.Accuracy != 0 || x.FirstModel != "" || x.EmbeddingModel != ""
		switch err := checkAccuracy(q.Key(i, "accuracy"), x.Accuracy); {
		case err != nil:
			return err
		case own && accuracy == 0:
			return badAccuracy(q.Key(i, "accuracy"), "is missing, but first_model and embedding_model need it").
				WithRemedy("set it, for example to 0.95")
		case x.FirstModel != "" && x.EmbeddingModel != "":
			return badAccuracy(q.Key(i, "first_model"), "is set together with embedding_model").WithRemedy("use one of them")
		case accuracy == 0:
			continue
		}
		firstModel, key := x.FirstModel, "table.accuracy"
		if x.EmbeddingModel == "" {
			firstModel = cmp.Or(firstModel, t.FirstModel)
		}
		if own {
			key = q.Key(i, "accuracy")
		}
		if err := refuseAccuracy(key, a, firstModel, cmp.Or(a.Model, q.Model)); err == nil {
			a.Accuracy, a.FirstModel, a.EmbeddingModel = accuracy, firstModel, x.EmbeddingModel
		} else if first = cmp.Or(first, err); own {
			return err
		}
	}
	switch used := slices.ContainsFunc(q.Asks, func(a columns.Ask) bool { return a.Accuracy > 0 }); {
	case used:
		return nil
	case t.Accuracy != 0:
		return cmp.Or[error](first, badAccuracy("table.accuracy", "needs a question"))
	case t.FirstModel != "" || t.EmbeddingModel != "" && !t.HasRounds():
		return badAccuracy("table.accuracy", "is missing, but first_model and embedding_model need it").
			WithRemedy("set it, for example to 0.95")
	}
	return nil
}

// refuseAccuracy says why only the model can answer a question, or returns nil.
func refuseAccuracy(key string, a *columns.Ask, firstModel, model string) error {
	const choices = "give it choices, like 'topic: billing|other'"
	switch name := a.Columns[0].Name; {
	case len(a.Steps) > 0 || a.Collection != "":
		return badAccuracy(key, "cannot be used for the column %.100q, whose question has steps or a collection", name)
	case a.Schema == nil:
		return badAccuracy(key, "cannot be used for the column %.100q, which is free text", name).WithRemedy(choices)
	case firstModel != "" && firstModel == model:
		return badAccuracy(key, "saves nothing, because first_model is the model of the column %.100q", name).
			WithRemedy("name a cheaper model as first_model")
	case firstModel != "":
		return nil
	case a.OpenColumn() != "":
		return badAccuracy(key, "needs a fixed set of values for the column %.100q", a.OpenColumn()).
			WithRemedy("%s, ask for it in a question of its own, or name a cheaper model as first_model", choices)
	case len(a.Checks) > 0:
		return badAccuracy(key, "cannot be used with the checks of the column %.100q, because a classifier does not know them", name).
			WithRemedy("remove the checks, or name a cheaper model as first_model")
	}
	return nil
}

// checkDependent refuses a procedure for a question that needs another answer, because procedures
// run first. The accuracy of the table passes over such a question.
func (t *Table) checkDependent(q *columns.Questions, g *columns.Graph) error {
	for _, ask := range g.Order {
		if a := &q.Asks[ask]; g.Dependent(ask) && (a.Computed || t.Questions[ask].Accuracy != 0) {
			key := "table"
			if !a.Computed {
				key = q.Key(ask, "accuracy")
			}
			return badAccuracy(key, "cannot fill the column %.100q, because it needs the answer to another question", a.Columns[0].Name).
				WithRemedy("run a second job on the result of the first one")
		}
	}
	return nil
}

// asksSomeRows reports whether the table is a preview, a sample or an evaluation. The model answers
// all of their questions.
func (t *Table) asksSomeRows() bool {
	return t.Rows > 0 || t.Sample > 0 || len(t.RowNumbers) > 0 || t.Evaluate != nil
}

// checkHelpers refuses a table whose first model or embedding model is not served. It returns the
// embedding model of the job, or "".
func (o *Options) checkHelpers(ctx context.Context, t *Table, q *columns.Questions) (string, error) {
	model, rules := t.EmbeddingModel, o.Rules(ctx)
	if model == "" && o.EmbeddingModel != nil {
		model = o.EmbeddingModel(ctx)
	}
	served := func(key, model string) error {
		if model == "" {
			return nil
		}
		return withKey(rules(embeddingSpec(model, []string{"x"})), key)
	}
	err := served("table.embedding_model", t.EmbeddingModel)
	for i := 0; i < len(q.Asks) && err == nil; i++ {
		switch a := &q.Asks[i]; {
		case a.Accuracy == 0 || t.asksSomeRows():
		case a.FirstModel != "":
			key := "table.first_model"
			if t.Questions[i].FirstModel != "" {
				key = q.Key(i, "first_model")
			}
			err = withKey(rules(q.WithFirstModel(i).Spec(i, "x")), key)
		case a.EmbeddingModel == "" && model == "":
			err = badAccuracy("table.accuracy", "needs an embedding model, but none is served").
				WithRemedy("get one: autoglm model load sentence-transformers/all-MiniLM-L6-v2")
		default:
			err = served(q.Key(i, "embedding_model"), a.EmbeddingModel)
		}
	}
	return model, err
}

// accuracyNotes names the questions that the accuracy of the table does not apply to.
func (t *Table) accuracyNotes(q *columns.Questions) (notes []string) {
	for i := range t.Questions {
		if a := &q.Asks[i]; t.Accuracy != 0 && a.Accuracy == 0 {
			notes = append(notes, fmt.Sprintf("the accuracy does not apply to the column %.100q, so the model answers all its rows",
				a.Columns[0].Name))
		}
	}
	return notes
}
