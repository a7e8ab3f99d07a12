package batch

import (
	"cmp"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// stallAfter is the time without an ended line after which the engines of a batch are looked at.
const stallAfter = 2 * time.Second

// Obstacle says why a batch makes no progress.
type Obstacle struct {
	Code   string            `json:"code" enum:"paused,failing,budget,budget_unpriced,quota,no_engine,engine_down,engine_paused,model_loading"`
	Text   string            `json:"text" doc:"Explanation for people."`
	Params map[string]string `json:"params,omitempty" required:"false" doc:"Depending on the code: reason, budget, used, model, until."`
}

// Obstacle returns the reason that the batch itself has to make no progress, or nil.
func (s *State) Obstacle() *Obstacle {
	switch {
	case s.Paused && s.PauseReason != "":
		return &Obstacle{"failing", "The batch has paused itself: " + s.PauseReason, map[string]string{"reason": s.PauseReason}}
	case s.Paused:
		return &Obstacle{Code: "paused", Text: "The batch is paused. Resume it to continue."}
	case !s.atBudget():
		return nil
	}
	b := s.budget()
	used, _, _ := s.against(b)
	if used < b.Amount {
		return &Obstacle{"budget_unpriced", "The budget is in " + b.Currency + ", but an engine has no price in that currency. " +
			"Give it a price and set the budget again, or use a budget in tokens.", map[string]string{"budget": b.String()}}
	}
	return &Obstacle{"budget", "The batch has used " + b.Format(used) + " of its budget of " + b.String() + ". Raise it to continue.",
		map[string]string{"budget": b.String(), "used": b.Format(used)}}
}

// Stalled returns the queues that the lines of a running batch need, if no line has ended lately.
// An empty model is the default one.
func (s *State) Stalled(now time.Time) (queues []task.Lot) {
	last := s.InProgressAt
	for shard := range s.Ends {
		if at := s.EndsIn(shard); at.After(last) {
			last = at
		}
	}
	if s.Phase != InProgress || now.Sub(last) < stallAfter {
		return nil
	}
	h := s.Header
	queue := task.Lot{Model: s.Model, Endpoint: h.Endpoint}
	if queue.Endpoint == EndpointTasks {
		queue.Endpoint = task.EndpointChat
	}
	if h.Table == nil {
		if h.MixedModels && s.Model == "" { // Only its lines know their models.
			return nil
		}
		return []task.Lot{queue}
	}
	for _, q := range h.Table.Questions {
		if queue.Model = cmp.Or(q.Model, h.Table.Model); !slices.Contains(queues, queue) {
			queues = append(queues, queue)
		}
	}
	return queues
}
