package actors_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors"
	"github.com/open-autoglm/autoglm/actors/engine"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/persisttest"
)

// passedOver returns, for those of the first kind in the order in which they came, how many of the second one came before them and should not have:
// on average and at most.
func passedOver(came []string, first, second func(id string) bool, place map[string]int) (mean float64, most int) {
	sum, n := 0, 0
	for i, id := range came {
		if !first(id) {
			continue
		}
		n++
		over := 0
		for _, other := range came[:i] {
			if second(other) && place[other] > place[id] {
				over++
			}
		}
		sum += over
		most = max(most, over)
	}
	return float64(sum) / float64(max(n, 1)), most
}

// TestOrder: equal tasks over all shards, of which every tenth has a deadline that is near. The first come go first, and the deadlines before
// all: nearly, as docs/scheduling.md says.
func TestOrder(t *testing.T) {
	soon := time.Now().Add(time.Hour)
	for _, c := range []struct {
		name         string
		nodes        []string
		tasks, slots int
		equals       float64 // most of the means
		urgent       float64
	}{
		{"a small job", []string{"a"}, 30, 2, 1, 1},
		{"a large one", []string{"a"}, 300, 16, 20, 10},
		{"three nodes", []string{"a", "b", "c"}, 300, 4, 40, 40}, // in no order there would be some 70, and 130
	} {
		t.Run(c.name, func(t *testing.T) {
			const shards = 16
			came := &arrivals{open: make(chan struct{})}
			engine := func() actors.Engine {
				return actors.Engine{Engine: turnedIn{engine.NewEcho(engine.EchoOptions{Latency: 20 * time.Millisecond}), came}, Concurrency: c.slots, Prefetch: c.slots}
			}
			var systems []*actors.System
			if len(c.nodes) == 1 {
				systems = append(systems, start(t, persisttest.NewStore(shards), engine()))
			} else {
				w := newWorld(t, shards, c.nodes...)
				for _, name := range c.nodes {
					systems = append(systems, w.start(name, func(o *actors.Options) { o.Reconcile = time.Hour }, engine()).System)
				}
				w.spread(c.nodes...)
			}
			early := len(c.nodes) * 2 * c.slots // claimed while the others were not there yet
			place := map[string]int{}
			for i := range early + c.tasks {
				spec := &task.Spec{ID: fmt.Sprintf("t-%04d", i), Prompt: "p"}
				place[spec.ID] = i
				if i >= early && i%10 == 9 {
					spec.Deadline = &soon
					place[spec.ID] -= 1 << 20
				}
				submit(t, systems[i%len(systems)], spec)
			}
			close(came.open)
			for id := range place {
				require.Equal(t, task.Completed, await(t, systems[0], id).State)
			}
			came.mu.Lock()
			defer came.mu.Unlock()
			require.Len(t, came.ids, early+c.tasks, "each came once")
			urgent := func(id string) bool { return place[id] < 0 }
			equal := func(id string) bool { return !urgent(id) }
			mean, most := passedOver(came.ids[early:], equal, equal, place)
			late, latest := passedOver(came.ids[early:], urgent, equal, place)
			t.Logf("%d tasks, %d engines of %d slots: %.1f later ones went before one of equals, %d at most; %.1f before one with a deadline, %d at most", c.tasks, len(c.nodes), c.slots, mean, most, late, latest)
			require.LessOrEqual(t, mean, c.equals)
			require.LessOrEqual(t, late, c.urgent)
		})
	}
}
