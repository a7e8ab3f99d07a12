package bench

import (
	"context"
	"time"
)

// waitingOnCluster is waitingBench on a cluster. It restarts the last node while the others run.
func (r *runner) waitingOnCluster(ctx context.Context, l *local) ([]reading, error) {
	nodes := l.up()
	name := nodes[len(nodes)-1].Name
	return r.backlogSteps(ctx, l.asNode(),
		l.restart(figRestartTerm, name, func() error { return l.c.StopNode(ctx, name) }),
		l.restart(figRestartKill, name, func() error { return l.c.KillNode(name) }))
}

// restart ends one node, measures the time from its start until it is ready, and checks that the cluster has every task.
func (l *local) restart(figureName, name string, end func() error) backlogStep {
	return func(ctx context.Context, all *node) ([]reading, error) {
		before, err := all.status(ctx)
		if err != nil {
			return nil, err
		}
		if err := end(); err != nil {
			return nil, err
		}
		began := time.Now()
		if err := l.c.StartNode(ctx, name); err != nil {
			return nil, err
		}
		took := time.Since(began)
		if _, err := l.settled(ctx); err != nil {
			return nil, err
		}
		if err := sameBacklog(ctx, all, before, figureName); err != nil {
			return nil, err
		}
		return []reading{{figure: figureName, value: took.Seconds(), unit: "s", note: "from the start of " + name + " until it is ready"}}, nil
	}
}
