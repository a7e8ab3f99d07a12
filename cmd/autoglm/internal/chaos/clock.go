package chaos

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/clock"
)

// Of a clock that jumps: by far more than EndMax, so that what waits for another clock to get there is found stuck.
const (
	offBy            = 7 * time.Minute
	jumpMin, jumpMax = time.Second, 6 * time.Second // until it jumps again
)

// ClockFault is the name of the fault that needs a binary that was built with -tags chaos.
const ClockFault = "clock-jump"

// checkClockSupport refuses a binary that would ignore ClockFault, if order contains that fault.
func checkClockSupport(binary string, order []Fault) error {
	if !slices.ContainsFunc(order, func(f Fault) bool { return f.Name == ClockFault }) {
		return nil
	}
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return err
	}
	for _, s := range info.Settings {
		if s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), "chaos") {
			return nil
		}
	}
	return fmt.Errorf("%s ignores the fault %s: build it with -tags chaos", binary, ClockFault)
}

// clockOf is the file that says how far off a node's wall clock is.
func clockOf(dir, node string) string { return filepath.Join(dir, node+".clock") }

// setClock puts a node's wall clock off by d, as it runs.
func (e *Env) setClock(i int, d time.Duration) error { return clock.Set(clockOf(e.dir, e.name(i)), d) }

// jump: the wall clock of a node that owns shards is set off by offBy while it runs, forward or back, then by as much the other way,
// then right. It owns shards so that its time is written down.
func jump(ctx context.Context, e *Env) error {
	i, d := e.owner(ctx, e.Rand.Uint64()), offBy
	if e.Rand.IntN(2) == 0 {
		d = -d
	}
	for _, off := range []time.Duration{d, -d, 0} {
		e.Log("the clock of %s is set off by %v", e.name(i), off)
		if err := e.setClock(i, off); err != nil {
			return err
		}
		if err := e.hold(ctx, e.moment(jumpMin, jumpMax)); err != nil {
			return errors.Join(err, e.setClock(i, 0))
		}
	}
	return nil
}
