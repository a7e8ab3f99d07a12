package batch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Header is a batch as its client asked for it. It is journaled once and never changes.
type Header struct {
	InputFile     string            `json:"input_file"`
	Endpoint      string            `json:"endpoint"`
	Window        string            `json:"window"` // as the client wrote it
	Within        time.Duration     `json:"within"` // what it means
	Metadata      map[string]string `json:"metadata,omitempty"`
	OutputExpires time.Duration     `json:"output_expires,omitempty"` // of the output and error file, after each is made; 0: never
	MixedModels   bool              `json:"mixed_models,omitempty"`   // its lines may name several models
	CallbackURL   string            `json:"callback_url,omitempty"`   // gets the events of this batch, beside those of the configuration
	Priority      *task.Priority    `json:"priority,omitempty"`       // of lines that name none
	RetryOf       string            `json:"retry_of,omitempty"`       // the batch whose failed lines these are
	DeleteInput   bool              `json:"delete_input,omitempty"`   // The input file is deleted when all lines have completed.

	// Name is the first name. It is not compared for a repeated request, because it can change.
	Name string `json:"name,omitempty"`

	// Budget is the first budget. It is not compared for a repeated request, because it can change.
	Budget string `json:"budget,omitempty"`

	Table     *Table `json:"table,omitempty"`      // what is asked about the rows of a table
	TableFile string `json:"table_file,omitempty"` // the table, once InputFile has its lines
	Cells     string `json:"cells,omitempty"`      // the file that says which line answers which cell

	TableNotes []string `json:"table_notes,omitempty"` // tablefile.Source.Notes, once the table is read

	Job *Job `json:"job,omitempty"` // With it, Cells is the file with the planned rows.

	Trace      string `json:"trace,omitempty"`       // W3C traceparent of the request that created it, which its lines go on with
	TraceState string `json:"trace_state,omitempty"` // W3C tracestate beside it
	Baggage    string `json:"baggage,omitempty"`     // W3C baggage of that request
}

func (h *Header) equal(o *Header) bool {
	prio := h.Priority == o.Priority || h.Priority != nil && o.Priority != nil && *h.Priority == *o.Priority
	return prio && maps.Equal(h.Metadata, o.Metadata) && h.plain() == o.plain() && h.Table.text() == o.Table.text()
}

// Input is the file that the client named.
func (h *Header) Input() string { return cmp.Or(h.TableFile, h.InputFile) }

// plain is what of a Header can be compared.
func (h *Header) plain() [9]any {
	return [9]any{h.Input(), h.Endpoint, h.Window, h.Within, h.OutputExpires, h.MixedModels, h.CallbackURL, h.RetryOf, h.DeleteInput}
}

// Problem is what is wrong with a line of the input, as OpenAI's API says it.
type Problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
	Param   string `json:"param,omitempty"`
	Line    uint64 `json:"line,omitempty"` // 1-based; 0: of the whole
}

// State is what a batch's journaled facts add up to. It never holds lines.
type State struct {
	Phase     Phase     `json:"phase"`
	Header    *Header   `json:"header,omitempty"`
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
	Dated     bool      `json:"dated,omitempty"` // the id of its event depends on CreatedAt; false in old journals

	InProgressAt time.Time `json:"in_progress_at,omitzero"`
	StoppedAt    time.Time `json:"stopped_at,omitzero"` // cancelling, expiring or finalizing since
	EndedAt      time.Time `json:"ended_at,omitzero"`   // final since
	CancelledAt  time.Time `json:"cancel_asked_at,omitzero"`

	Paused   bool           `json:"paused,omitempty"`
	Priority *task.Priority `json:"priority,omitempty"` // the one of the header, or the newest
	Total    uint64         `json:"total,omitempty"`    // lines of the input; known once it is accepted
	Model    string         `json:"model,omitempty"`    // of all lines; "" when they name several
	Errors   []Problem      `json:"errors,omitempty"`   // the first problemsMax

	Name string `json:"name,omitempty"` // the one of the header, or the newest

	Budget    string `json:"budget,omitempty"`    // the one of the header, or the newest; "": none
	Uncounted uint64 `json:"uncounted,omitempty"` // lines without a price when Budget was set

	// Expanders are the processes that began to expand the table and did not report an end. All but
	// the one that is at work have crashed.
	Expanders []string `json:"expanders,omitempty"`

	Expansions  int    `json:"expansions,omitempty"`   // of a job, that have begun
	PauseReason string `json:"pause_reason,omitempty"` // if the batch has paused itself
	Probed      bool   `json:"probed,omitempty"`       // It has done so, and does not do it again.

	Round      *Round     `json:"round,omitempty"`       // the newest one of a job
	RoundStart uint64     `json:"round_start,omitempty"` // its first line
	Rounds     LineCounts `json:"rounds,omitzero"`       // of the rounds that have ended
	Auxiliary  LineCounts `json:"auxiliary,omitzero"`    // of Rounds, that answer no cell

	Progress
	Rest  Rest   `json:"rest,omitzero"`
	Hooks []Hook `json:"hooks,omitempty"`
}

// Rest is the lines that were never created.
type Rest struct {
	Lines uint64 `json:"lines,omitempty"`
	Bytes int64  `json:"bytes,omitempty"` // in the error file; fewer lines are there when the input is gone
}

// Fact is one thing that happened to a batch, as journaled. Which fields are set depends on Event.
type Fact struct {
	Event    Event          `json:"event"`
	At       time.Time      `json:"at"`
	Header   *Header        `json:"header,omitempty"`   // Created, Tabled; Expanded: with the files that were made
	Dated    bool           `json:"dated,omitempty"`    // Created, Tabled: the id of its event depends on At
	Total    uint64         `json:"total,omitempty"`    // Accepted
	Model    string         `json:"model,omitempty"`    // Accepted
	Errors   []Problem      `json:"errors,omitempty"`   // Rejected; CancelAsked, when the input is gone
	Progress *Progress      `json:"progress,omitempty"` // Progressed
	Priority *task.Priority `json:"priority,omitempty"` // Prioritized
	Rest     Rest           `json:"rest,omitzero"`      // Finished
	URLs     []string       `json:"urls,omitempty"`     // Rejected, Finished: whom to tell
	Hook     int            `json:"hook,omitempty"`     // Hook…: which of them
	Try      int            `json:"try,omitempty"`      // Hook…
	Until    time.Time      `json:"until,omitzero"`     // HookLost: next try

	Failure *task.Failure `json:"failure,omitempty"` // HookLost, HookGaveUp
	Reason  string        `json:"reason,omitempty"`  // Paused, by the batch itself
	Round   *Round        `json:"round,omitempty"`   // RoundBegan, with Header and Total
	Name    string        `json:"name,omitempty"`    // Renamed

	// Expander comes with a Prioritized that changes no priority. Earlier versions would refuse a
	// journal with a new event, but they ignore a new field.
	Expander *Expander `json:"expander,omitempty"`
	// Budget comes with a Prioritized in the same way.
	Budget *string `json:"budget,omitempty"`
}

// Apply folds one fact into s. It is pure: recovery folds with the same Apply as the live actor. A fact that the lifecycle
// refuses gives a Conflict fault and the state unchanged.
func (s State) Apply(f Fact) (State, error) {
	next, ok := Next(s.Phase, f.Event)
	if !ok {
		return s, fault.New(fault.Conflict, "bulk.apply", "", "%v cannot happen to a batch that is %v", f.Event, s.Phase)
	}
	was := s
	switch f.Event {
	case Created, Tabled:
		if f.Header == nil {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "created without a header")
		}
		s.Header, s.Priority, s.CreatedAt, s.ExpiresAt, s.Dated = f.Header, f.Header.Priority, f.At, f.At.Add(f.Header.Within), f.Dated
		s.Budget, s.Name = f.Header.Budget, f.Header.Name
	case Renamed:
		s.Name = f.Name
	case Expanded:
		if f.Header == nil {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "expanded without a header")
		}
		s.Header = f.Header
	case Accepted:
		s.Total, s.Model, s.InProgressAt = f.Total, f.Model, cmp.Or(s.InProgressAt, f.At)
	case RoundBegan, RoundEnded:
		if err := s.applyRound(f); err != nil {
			return was, err
		}
		s.InProgressAt = cmp.Or(s.InProgressAt, f.At)
	case Rejected:
		s.Errors = f.Errors
	case Progressed:
		if f.Progress == nil || !f.Progress.follows(s.Progress, s.Total) {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "a progress that goes back, or beyond the %d lines", s.Total)
		}
		s.Progress = *f.Progress
	case Paused, Resumed:
		s.Paused, s.PauseReason, s.Probed = f.Event == Paused, f.Reason, s.Probed || f.Reason != ""
	case Planning:
		s.Expansions++
	case Prioritized:
		s.Priority, s.Expanders = f.Priority, f.Expander.apply(s.Expanders)
		if f.Budget != nil {
			s.setBudget(*f.Budget)
		}
	case CancelAsked:
		s.CancelledAt, s.Errors = f.At, append(slices.Clip(s.Errors), f.Errors...)
	case Drained:
		if s.Ended() != s.Total {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "%d of %d lines have ended", s.Ended(), s.Total)
		}
	case Finished:
		if s.Ended() != s.Exist() || s.Ended()+f.Rest.Lines != s.Total {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "%d lines ended and %d never were: not %d", s.Ended(), f.Rest.Lines, s.Total)
		}
		s.Rest = f.Rest
	case HookSent, HookLost, HookGaveUp:
		if f.Hook < 0 || f.Hook >= len(s.Hooks) {
			return was, fault.New(fault.Corrupt, "bulk.apply", "", "there is no webhook %d", f.Hook)
		}
		s.Hooks = slices.Clone(s.Hooks)
		s.Hooks[f.Hook] = s.Hooks[f.Hook].after(f)
	}
	if next != s.Phase && (next == Expiring || next == Cancelling || next == Finalizing) {
		s.StoppedAt = f.At
	}
	if next.Final() && !s.Phase.Final() {
		s.EndedAt, s.Paused, s.PauseReason = f.At, false, ""
		for _, u := range f.URLs {
			s.Hooks = append(s.Hooks, Hook{URL: u, Next: f.At})
		}
	}
	if next != Expanding {
		s.Expanders = nil
	}
	s.Phase = next
	return s, nil
}

// Counts is how many lines there are, and how they ended. In a final state they add up.
func (s *State) Counts() (total, completed, failed uint64) {
	return s.Total, s.Completed, s.Failed + s.Rest.Lines
}

// Bytes is how long the file of a part is; without a line there is none.
func (s *State) Bytes(part string) int64 {
	if part == PartOutput {
		return s.OutputBytes
	}
	return s.ErrorBytes + s.Rest.Bytes
}

// Hook is one receiver of the event of a final batch.
type Hook struct {
	URL   string        `json:"url"`
	Done  bool          `json:"done,omitempty"` // delivered, or given up
	Tries int           `json:"tries,omitempty"`
	Next  time.Time     `json:"next,omitzero"`
	Error *task.Failure `json:"error,omitempty"` // of the newest failed try
}

func (h Hook) after(f Fact) Hook {
	h.Tries, h.Error, h.Next = f.Try, f.Failure, f.Until
	h.Done = f.Event != HookLost
	return h
}

// wake is when the batch has something to do that nobody but it remembers. While it is not final that is a constant: the
// timer repeats itself, on whichever node owns the batch.
func (s State) wake() (at time.Time) {
	if s.Phase == None {
		return at
	}
	if !s.Phase.Final() {
		return s.CreatedAt
	}
	for _, h := range s.Hooks {
		if !h.Done && (at.IsZero() || h.Next.Before(at)) {
			at = h.Next
		}
	}
	return at
}

// busy tells whether a driver has something to do. A batch that is paused has none once what was created has ended: it must
// not keep others from theirs.
func (s *State) busy() bool {
	idle := s.Phase == InProgress && s.Paused && s.Ended() >= s.Line && s.Ended() < s.Total
	idle = idle || s.atBudget() && s.Ended() >= s.Reach
	return s.Phase != None && !s.Phase.Final() && !idle
}
