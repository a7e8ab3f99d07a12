package task

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of the subtasks of one task.
const (
	StagesMax   = 1024
	SubtasksMax = 1 << 20
)

// Parent marks a subtask: a task that a flow has submitted. A subtask is not listed, counted or
// written to sinks, and it is deleted with its parent.
type Parent struct {
	ID    string    `json:"id"`    // local id; both tasks have the same tenant
	Since time.Time `json:"since"` // The subtask takes the position of its parent in the queue.
}

// Stage is a group of subtasks that run in parallel, with its progress. A stage is journaled before
// its first subtask exists, so the parent knows all ids that it must delete.
type Stage struct {
	Question   int    `json:"question,omitempty" doc:"Position of the step among the questions of the task, from 0."`
	Title      string `json:"title"`
	First      int    `json:"first,omitempty" doc:"Number of the first subtask, from 0."`
	Count      int    `json:"count" doc:"Number of subtasks."`
	Ended      int    `json:"ended,omitempty" doc:"Number of subtasks that have ended."`
	Failed     int    `json:"failed,omitempty" doc:"Number of subtasks that have ended without an answer."`
	Tokens     Tokens `json:"tokens,omitzero" doc:"Tokens of the ended subtasks."`
	Costs      Costs  `json:"costs,omitempty" doc:"Costs of the ended subtasks."`
	DataSHA256 string `json:"data_sha256,omitempty" doc:"Hash of the data that the subtasks were made from."`
}

// Progress reports a stage of a running flow to its task. The answer is Accepted, or Dropped if the
// attempt has ended.
type Progress struct {
	Attempt uint32 `json:"attempt"`
	Epoch   uint64 `json:"epoch"`
	Stage   Stage  `json:"stage"`
}

// HasSubtasks answers Forget if the task could be deleted, but its subtasks must be deleted first.
type HasSubtasks struct {
	Prefix string `json:"prefix"` // of their local ids
	Count  int    `json:"count"`
}

// ID returns the local id of subtask n.
func (h HasSubtasks) ID(n int) string { return h.Prefix + strconv.Itoa(n) }

const subtaskMark = "sub_"

var subtaskID = regexp.MustCompile(`^` + subtaskMark + `[0-9a-f]{24}_[0-9]+$`)

// IsSubtask tells whether a local id has the form that is reserved for subtasks.
func IsSubtask(id string) bool {
	return strings.HasPrefix(id, subtaskMark) && subtaskID.MatchString(id)
}

// Subtasks names the subtasks that the task can have so far. Their ids depend on the time of its
// creation, so a later task with the same id has other subtasks.
func (r *Record) Subtasks() HasSubtasks {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d", r.Spec.ID, r.CreatedAt.UnixMicro()))
	return HasSubtasks{Prefix: fmt.Sprintf("%s%x_", subtaskMark, sum[:12]), Count: r.SubtaskCount}
}

// AsParent returns the Parent of the task's subtasks.
func (r *Record) AsParent() *Parent { return &Parent{ID: r.Spec.ID, Since: r.came()} }

// FirstSubtask returns the number of the first subtask of a question.
func (r *Record) FirstSubtask(question int) (n int) {
	for i := range r.Stages {
		if s := &r.Stages[i]; s.Question < question {
			n = s.First + s.Count
		}
	}
	return n
}

// Advances tells whether s is worth journaling. A repeated attempt reports its stages again, and
// counts their subtasks from zero.
func (r *Record) Advances(s *Stage) bool {
	i := slices.IndexFunc(r.Stages, s.same)
	return i < 0 || s.Ended > r.Stages[i].Ended
}

func (s *Stage) same(o Stage) bool {
	return s.Question == o.Question && s.First == o.First && s.Count == o.Count && s.Title == o.Title
}

// progress applies the event Progressed. If another version of the program repeats a flow with
// other stages, they replace the earlier ones from the first difference on.
func (r *Record) progress(s Stage) {
	stages := slices.Clone(r.Stages)
	if i := slices.IndexFunc(stages, s.same); i >= 0 {
		stages[i] = s
	} else {
		stages = append(slices.DeleteFunc(stages, func(o Stage) bool { return o.First >= s.First }), s)
	}
	r.Stages, r.SubtaskCount = stages, max(r.SubtaskCount, s.First+s.Count)
	r.Tries, r.Crashes, r.Refusals, r.Bounded = 1, 0, 0, 0 // As after a step, earlier failures no longer count.
}

// Describe says in words how far a stage of the task is.
func (r *Record) Describe(s *Stage) string {
	ids := r.Subtasks()
	text := fmt.Sprintf("%s: %d of %d done", s.Title, s.Ended-s.Failed, s.Count)
	if s.Failed > 0 {
		text += fmt.Sprintf(", %d failed", s.Failed)
	}
	if s.Count == 1 {
		return fmt.Sprintf("%s (subtask %s)", text, ids.ID(s.First))
	}
	return fmt.Sprintf("%s (subtasks %s to _%d)", text, ids.ID(s.First), s.First+s.Count-1)
}
