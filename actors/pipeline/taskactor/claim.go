package taskactor

import (
	"sync/atomic"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Claim takes a pending task for an engine. The answer is *Work, or nothing where the deadline passed.
type Claim struct {
	Node   string     `json:"node"`
	Boot   string     `json:"boot,omitempty"` // of the node's process, see cluster.Peer: the attempt lives as long as it does
	Engine string     `json:"engine"`
	Prefer Preference `json:"-"` // for the queue, not the task
	Room   *Room      `json:"-"` // shared by the claims of one answer to another node; nil: no end
}

// Warm is the marks of what an engine may have in its prefix cache.
type Warm []uint32

// Preference is what whoever claims would like to get of those that wait.
type Preference struct {
	Warm   Warm `json:"warm,omitempty"`   // tasks that begin like these, or like each other
	Alike  bool `json:"alike,omitempty"`  // tasks that begin like each other, also with nothing warm
	Length bool `json:"length,omitempty"` // tasks of about the same length
}

// Any tells that there is a choice to make.
func (t *Preference) Any() bool { return t.Alike || t.Length || len(t.Warm) > 0 }

// WorkMax is the largest work that goes to another node, in bytes of JSON. A task can outgrow it only by many
// long answers of its steps; then an engine on its owner's node must run it.
const WorkMax = persistence.WriteMax

// Room bounds the works that one answer carries: tasks are claimed while there is some left, and the last one
// may go over by up to WorkMax. It is safe for many goroutines.
type Room struct{ left atomic.Int64 }

// NewRoom returns room for so many bytes.
func NewRoom(bytes int) *Room {
	r := &Room{}
	r.left.Store(int64(bytes))
	return r
}

// ErrFull refuses a claim because the answer that it belongs to is full: not the task's fault.
var ErrFull = fault.New(fault.Overloaded, "task.claim", "", "the response is full")

// take makes room for a task, or says why not. A nil Room has no end.
func (r *Room) take(id string, rec *task.Record) error {
	if r == nil {
		return nil
	}
	size := rec.SizeMax() + len(id)
	if size > WorkMax {
		return fault.New(fault.TooLarge, "task.claim", id, "it has %d bytes including its answers so far; the limit for sending it to another node is %d (WorkMax)", size, WorkMax).
			WithRemedy("run an engine on every node, or split the task")
	}
	if r.left.Add(int64(-size))+int64(size) <= 0 {
		r.left.Add(int64(size))
		return ErrFull
	}
	return nil
}
