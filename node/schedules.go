package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/batch/recipe"
	"github.com/open-autoglm/autoglm/actors/schedule/scheduleactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/node/member"
)

// openSchedules makes the schedules, and the recipes that they can run.
func (n *Node) openSchedules() {
	gate := func(what string) func() error {
		return func() error { return member.VersionGate(n.svc.members(), member.LevelJobs, what) }
	}
	n.recipes = recipe.NewStore(n.sys.Router, n.now, gate("a saved recipe"))
	n.schedules = scheduleactor.New(scheduleactor.Options{
		Router: n.sys.Router, Submit: n.svc.SubmitScheduled, Ended: n.svc.Final, Now: n.now, Log: n.log,
		Edits: n.editGate,
		Check: func(ctx context.Context, spec *task.Spec) error { return n.svc.Rules(ctx)(spec) },
		Jobs: &scheduleactor.Jobs{Recipes: n.recipes, Batches: n.batches, Files: n.files, Fetcher: n.fetcher,
			CallbackURL: n.poster.Admit, Gate: gate("a schedule with a recipe")},
	})
}
