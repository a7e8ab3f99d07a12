package rotation

import (
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
)

// State is where an engine is in its turn.
type State uint8

const (
	Unloaded  State = iota
	Next            // It starts as soon as other engines have freed its memory.
	Loading         // Its processes are starting.
	Loaded          // It takes tasks.
	Unloading       // It ends its requests, and then its processes.
)

// Reason is why an engine gets a turn. A lower value has precedence.
type Reason uint8

const (
	Overdue     Reason = iota + 1 // It starves, and urgent work has taken its turn repeatedly.
	Interactive                   // A client waits for a task.
	Deadline                      // A task would miss its deadline otherwise.
	Starving                      // Its tasks have waited for turnMax.
	Backlog                       // It has tasks.
	Helping                       // Other engines serve its tasks, but will need a long time.
)

func (r Reason) String() string {
	return [...]string{"idle", "overdue", "interactive request", "deadline", "long wait", "backlog", "large backlog"}[r]
}

// Engine is an on-demand engine of this node.
type Engine struct {
	Name    string
	Offers  []string // the queues that it serves; see task.Offers
	Memory  int64    // bytes; 0: all the shared memory
	Devices []string // its GPUs, or a name for the processors; empty: it may use any device

	// The caller updates these fields before each step.
	Removed  bool          // It gets no further turn, but has its memory until it is deleted.
	Down     bool          // It is loaded, but does not answer.
	Busy     bool          // It has had claimed tasks since the last step.
	TaskTime time.Duration // of an answer, divided by the slots; 0: not measured yet
	RunTime  time.Duration // of an answer; 0: not measured yet

	State    State
	Since    time.Time     // when State began
	LoadTime time.Duration // of the last load; 0: not measured yet
	RetryAt  time.Time     // It is not loaded before this time.
	Failures int           // failed loads in a row

	reason       Reason    // of the current turn
	started      bool      // It has had a task in the current turn.
	hurried      bool      // It was told to give back its claimed tasks.
	priority     int       // of the tasks that waited last
	busyAt       time.Time // when it last had a task
	queued       bool      // Tasks waited for it at the last step.
	queuedAt     time.Time // when that was last seen, or seen to have ended
	waitingSince time.Time // when it began to wait for its next turn; zero if it does not wait
	passed       int       // turns that urgent work has taken while it was starving
	stalls       int       // turns in a row in which it got none of the waiting tasks
	stalled      int64     // tasks that waited in the last such turn
}

// Queue is tasks of one queue and priority that can start now.
type Queue struct {
	Name     string
	Priority int
	Waiting  int64
	First    time.Time // place of the first task; see task.Record.Place
}

// Server is an engine of another node, or an engine of this node that is always loaded.
type Server struct {
	Node     string        `json:"node"`
	Offers   []string      `json:"offers"`
	State    State         `json:"state"`
	Intended bool          `json:"intended,omitempty"` // Its node intends to load it, or to unload it if it is loaded.
	NodeBusy bool          `json:"node_busy,omitempty"`
	TaskTime time.Duration `json:"task_time,omitempty"`
	LoadTime time.Duration `json:"load_time,omitempty"`
}

// Scene is everything that a decision depends on.
type Scene struct {
	Now     time.Time
	Node    string
	Memory  int64 // that the engines of one device share; 0: they are loaded one at a time
	Engines []*Engine
	Queues  []Queue // of the whole cluster
	Servers []Server
}

// demand is the sum of some queues.
type demand struct {
	waiting  int64
	priority int       // the best one
	first    time.Time // place of the first task with that priority
	deadline time.Time // No task has an earlier one. It is zero if nothing is known.
}

func (d *demand) add(q Queue, now time.Time) {
	if d.waiting == 0 || q.Priority < d.priority || q.Priority == d.priority && q.First.Before(d.first) {
		d.priority, d.first = q.Priority, q.First
	}
	d.waiting += q.Waiting
	if at := task.DeadlineAt(q.First); at.After(now) && (d.deadline.IsZero() || at.Before(d.deadline)) {
		d.deadline = at
	}
}

// interactive reports whether a client waits. The OpenAI routes give their tasks priority 0.
func (d demand) interactive() bool { return d.waiting > 0 && d.priority == 0 }

// demand sums the queues that e serves. own leaves out those that one of the others serves.
func (s *Scene) demand(e *Engine, others []Server) (all, own demand) {
	for _, q := range s.Queues {
		if !task.Serves(e.Offers, q.Name) {
			continue
		}
		all.add(q, s.Now)
		if !servedBy(others, q.Name) {
			own.add(q, s.Now)
		}
	}
	return all, own
}

func servedBy(servers []Server, queue string) bool {
	return slices.ContainsFunc(servers, func(x Server) bool { return task.Serves(x.Offers, queue) })
}

// others returns the engines beside e that take tasks, or soon will. The intention of another node
// counts only if that node has precedence, so that exactly one of two nodes changes its mind.
func (s *Scene) others(e *Engine) (all []Server) {
	busy := s.busy()
	for _, x := range s.Servers {
		precedes := x.NodeBusy == busy && x.Node < s.Node || busy && !x.NodeBusy
		if holds(x.State) != (x.Intended && precedes) {
			all = append(all, x)
		}
	}
	for _, x := range s.Engines {
		if x != e && holds(x.State) && !x.Removed && !x.Down {
			all = append(all, s.server(x))
		}
	}
	return all
}

func (s *Scene) server(e *Engine) Server {
	return Server{Node: s.Node, Offers: e.Offers, State: e.State, TaskTime: e.TaskTime, LoadTime: e.LoadTime}
}

func (s *Scene) busy() bool {
	return slices.ContainsFunc(s.Engines, func(e *Engine) bool { return e.State == Loaded && s.Now.Sub(e.busyAt) < lingerMin })
}

// holds reports whether an engine in this state keeps its memory, or is about to get it.
func holds(s State) bool { return s == Next || s == Loading || s == Loaded }

// shares reports whether two engines may use the same device.
func shares(a, b *Engine) bool {
	return len(a.Devices) == 0 || len(b.Devices) == 0 ||
		slices.ContainsFunc(a.Devices, func(d string) bool { return slices.Contains(b.Devices, d) })
}

// neighbours returns the other engines that share a device with e and are in one of some states.
func (s *Scene) neighbours(e *Engine, in func(State) bool) (all []*Engine) {
	for _, x := range s.Engines {
		if x != e && in(x.State) && shares(e, x) {
			all = append(all, x)
		}
	}
	return all
}

// fits reports whether e can be loaded beside these engines. An engine always fits alone.
func (s *Scene) fits(e *Engine, beside []*Engine) bool {
	sum := e.Memory
	for _, x := range beside {
		if sum += x.Memory; e.Memory == 0 || x.Memory == 0 || sum > s.Memory {
			return false
		}
	}
	return true
}
