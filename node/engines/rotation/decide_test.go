package rotation

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) time.Time { return noon.Add(-d) }

// due is the place of a task whose deadline comes after d.
func due(d time.Duration) time.Time { return noon.Add(d - 24*time.Hour) }

// busyScene has three engines that need 10 s to load and 0.1 s for a task. Engine a has worked for
// a minute, and b has waited as long.
func busyScene() (s *Scene, a, b, c *Engine) {
	engine := func(name string) *Engine {
		return &Engine{Name: name, Offers: []string{name}, Memory: 4, LoadTime: 10 * time.Second, TaskTime: time.Second / 10, priority: 5}
	}
	a, b, c = engine("a"), engine("b"), engine("c")
	a.State, a.Since, a.reason, a.started, a.busyAt, a.queuedAt = Loaded, ago(time.Minute), Backlog, true, noon, noon
	b.waitingSince = ago(time.Minute)
	queues := []Queue{{"a", 5, 1000, ago(2 * time.Minute)}, {"b", 5, 100, ago(3 * time.Minute)}}
	return &Scene{Now: noon, Node: "n2", Engines: []*Engine{a, b, c}, Queues: queues}, a, b, c
}

func describe(s Switch) string {
	var parts []string
	for _, e := range s.Unload {
		parts = append(parts, "-"+e.Name)
	}
	if s.Load != nil {
		parts = append(parts, fmt.Sprintf("+%s %v", s.Load.Name, s.Reason))
	}
	return strings.Join(parts, " ")
}

func TestDecide(t *testing.T) {
	var s *Scene
	var a, b, c *Engine
	done := func(since time.Duration) { s.Queues, a.busyAt, a.queuedAt = s.Queues[1:], ago(since), ago(since) }
	client := func() { s.Queues[len(s.Queues)-1].Priority = 0 }
	starve := func() { a.Since, b.waitingSince, s.Queues[0].First = ago(turnMax), ago(turnMax), ago(time.Hour) }
	elsewhere := func(node, model string, state State, intended bool) {
		s.Servers = append(s.Servers, Server{Node: node, Offers: []string{model}, State: state, Intended: intended, NodeBusy: s.busy(),
			TaskTime: time.Second / 10})
	}
	later := func() { a.Since, b.waitingSince, s.Queues[0].First = ago(5*time.Minute), ago(5*time.Minute), noon }
	waitsC := func(priority int) { s.Queues, c.waitingSince = append(s.Queues, Queue{"c", priority, 1, noon}), noon }
	for _, x := range []struct {
		name   string
		change func()
		want   string
	}{
		{"a backlog is finished first", func() {}, ""},
		{"then the next model is loaded", func() { done(time.Second) }, "-a +b backlog"},
		{"a batch may be about to add tasks", func() { done(100 * time.Millisecond) }, ""},
		{"a client may ask again", func() { done(5 * time.Second); a.priority = 0 }, ""},
		{"the longest wait is next", func() { done(time.Second); waitsC(5) }, "-a +b backlog"},
		{"the best priority is next", func() { done(time.Second); waitsC(2) }, "-a +c backlog"},
		{"an idle model stays for a while", func() { done(time.Minute); s.Queues = nil }, ""},
		{"and is unloaded later", func() { done(idleMax); s.Queues = nil }, "-a"},
		{"tasks that a quota holds keep no memory", func() { a.busyAt = ago(stallMax) }, "-a +b backlog"},

		{"two models fit", func() { s.Memory = 8 }, "+b backlog"},
		{"one byte is missing", func() { s.Memory = 7 }, ""},
		{"without a size it needs all memory", func() { s.Memory, b.Memory = 100, 0 }, ""},
		{"each GPU has its own turns", func() { a.Devices, b.Devices = []string{"0"}, []string{"1"} }, "+b backlog"},
		{"a common GPU", func() { a.Devices, b.Devices = []string{"0", "1"}, []string{"1"} }, ""},
		{"only the idle model makes room", func() { s.Memory, c.State = 8, Loaded }, "-c +b backlog"},
		{"a removed engine still has its memory", func() { done(time.Second); a.Removed = true }, ""},

		{"a client waits", client, "-a +b interactive request"},
		{"a load is abandoned for it", func() { client(); a.State = Loading }, "-a +b interactive request"},
		{"but not that for another client", func() { client(); a.State, s.Queues[0].Priority = Loading, 0 }, ""},
		{"clients that waited for the load go first", func() { client(); s.Queues[0].Priority = 0 }, ""},
		{"later clients do not", func() { client(); s.Queues[0].Priority, s.Queues[0].First = 0, noon }, "-a +b interactive request"},
		{"a broken model interrupts nobody", func() { client(); b.Failures = 1 }, ""},
		{"and waits for its next try", func() { done(time.Second); b.Failures, b.RetryAt = 1, noon.Add(time.Second) }, ""},

		{"a better priority", func() { s.Queues[1].Priority = 2 }, "-a +b backlog"},
		{"waits until the last load has paid off", func() { s.Queues[1].Priority, a.Since = 2, ago(time.Second) }, ""},
		{"a distant deadline", func() { s.Queues[1].First = due(10 * time.Minute) }, ""},
		{"a near deadline", func() { s.Queues[1].First = due(45 * time.Second) }, "-a +b deadline"},
		{"a nearer one of the loaded model", func() { s.Queues[0].First, s.Queues[1].First = due(time.Second), due(45*time.Second) }, ""},
		{"an old task has no deadline", func() { s.Queues[1].First = ago(25 * time.Hour) }, ""},

		{"later tasks do not overtake for ever", later, "-a +b backlog"},
		{"unless their priority is better", func() { later(); a.priority = 2 }, ""},
		{"a long turn ends", starve, "-a +b long wait"},
		{"a client goes before a long wait", func() { starve(); waitsC(0) }, "-a +c interactive request"},
		{"but not every time", func() { starve(); waitsC(0); b.passed = passedMax }, "-a +b overdue"},

		{"another node has the model", func() { client(); elsewhere("n3", "b", Loaded, false) }, ""},
		{"its backlog is small", func() { done(time.Second); elsewhere("n3", "b", Loaded, false) }, ""},
		{"its backlog is large", func() { done(time.Second); elsewhere("n3", "b", Loaded, false); s.Queues[0].Waiting = 1000 },
			"-a +b large backlog"},
		{"another node continues this model", func() { elsewhere("n3", "a", Loaded, false) }, "-a +b backlog"},
		{"unless it intends to leave", func() { elsewhere("n1", "a", Loaded, true) }, ""},
		{"the first node gets its way", func() { done(time.Second); waitsC(5); elsewhere("n1", "b", Unloaded, true) }, "-a +c backlog"},
		{"a later node does not", func() { done(time.Second); waitsC(5); elsewhere("n3", "b", Unloaded, true) }, "-a +b backlog"},
	} {
		s, a, b, c = busyScene()
		x.change()
		require.Equal(t, x.want, describe(Decide(s)), x.name)
	}
}

func TestForecast(t *testing.T) {
	s, a, b, c := busyScene()
	require.Equal(t, Outlook{Waiting: 1000}, Forecast(s, a))
	require.Equal(t, Outlook{Waiting: 100, Behind: []*Engine{a}, Wait: 110 * time.Second}, Forecast(s, b))
	require.Zero(t, Forecast(s, c))

	s.Queues, c.waitingSince, c.LoadTime = append(s.Queues, Queue{"c", 5, 1, noon}), noon, 0
	require.Equal(t, Outlook{Waiting: 1, Behind: []*Engine{a, b}, Wait: 130 * time.Second}, Forecast(s, c),
		"the load time of another engine stands in")
	s.Queues[0].Waiting = 1e6
	require.Equal(t, turnMax-time.Minute+10*time.Second, Forecast(s, b).Wait, "the turn of a ends before its backlog")
	s.Queues[1].Priority = 0
	require.Equal(t, 10*time.Second, Forecast(s, b).Wait, "a client waits for one load")
	s.Servers = []Server{{Node: "n1", Offers: []string{"b"}, State: Loaded}}
	require.Equal(t, Outlook{Waiting: 100, Elsewhere: true}, Forecast(s, b))
}
