package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/schedule/scheduleactor"
	"github.com/open-autoglm/autoglm/actors/task"
)

// openSchedules makes the schedules.
func (n *Node) openSchedules() {
	n.schedules = scheduleactor.New(scheduleactor.Options{Router: n.sys.Router, Submit: n.svc.SubmitScheduled, Ended: n.svc.Final, Check: func(ctx context.Context, spec *task.Spec) error { return n.svc.Rules(ctx)(spec) }, Now: n.now, Log: n.log})
}
