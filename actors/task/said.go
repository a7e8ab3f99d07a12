package task

import (
	"encoding/json"
	"errors"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// saidMax cuts an error's text on the wire, in bytes; a Failure keeps less.
const saidMax = 4096

// Said is an error as it travels: its Kind, text and remedy.
type Said struct {
	Kind   string `json:"kind"` // fault.Kind.String()
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"`

	Status int             `json:"status,omitempty"` // of an EngineError
	Body   json.RawMessage `json:"body,omitempty"`
	Broke  string          `json:"broke,omitempty"` // the answer of a BrokenForm
	Cut    string          `json:"cut,omitempty"`   // in place of Broke, which programs from before it would repair
	Tokens Tokens          `json:"tokens,omitzero"` // of that answer
	Model  string          `json:"model,omitempty"` // of that answer
	Cost   Money           `json:"cost,omitzero"`   // of that answer
	Misfit bool            `json:"misfit,omitempty"`
	Shut   bool            `json:"shut,omitempty"`   // a Refusing
	Always bool            `json:"always,omitempty"` // of it
	Most   int             `json:"most,omitempty"`   // of it
	Flow   *Failure        `json:"flow,omitempty"`   // of a FlowFailure
}

// SaidOf is what is kept of err; nil for nil.
func SaidOf(err error) *Said {
	if err == nil {
		return nil
	}
	s := &Said{Kind: fault.KindOf(err).String(), Text: fault.Plain(err), Remedy: fault.RemedyOf(err)}
	if len(s.Text) > saidMax {
		s.Text = s.Text[:saidMax]
	}
	if e, ok := errors.AsType[*EngineError](err); ok {
		s.Status, s.Body = e.Status, e.Body
	}
	if e, ok := errors.AsType[*BrokenForm](err); ok {
		s.Broke, s.Tokens = e.Text, Tokens{e.PromptTokens, e.OutputTokens}
		s.Model, s.Cost = e.Model, e.Cost
		if e.Cut {
			s.Broke, s.Cut = "", e.Text
		}
	}
	if e, ok := errors.AsType[*FlowFailure](err); ok {
		s.Flow = &e.Failure
	}
	_, s.Misfit = errors.AsType[*Misfit](err)
	if e, ok := errors.AsType[*Refusing](err); ok {
		s.Shut, s.Always, s.Most = true, e.Always, e.Most
	}
	return s
}

// Err returns an error of the same Kind, text and remedy; nil for nil. A Kind of a newer program is Unknown.
func (s *Said) Err() error {
	if s == nil {
		return nil
	}
	var err error = &heard{s.Text, &fault.Error{Op: "remote", Kind: fault.KindNamed(s.Kind), Remedy: s.Remedy, Err: errors.New(s.Text)}}
	switch {
	case s.Flow != nil:
		return &FlowFailure{*s.Flow}
	case s.Misfit:
		err = &Misfit{err}
	case s.Shut:
		err = &Refusing{err, s.Always, s.Most}
	}
	switch {
	case s.Status != 0:
		return &EngineError{Status: s.Status, Body: s.Body, Err: err}
	case s.Broke != "" || s.Cut != "" || s.Tokens != Tokens{}:
		return &BrokenForm{Text: s.Broke + s.Cut, Cut: s.Cut != "", PromptTokens: s.Tokens.Prompt, OutputTokens: s.Tokens.Output,
			Model: s.Model, Cost: s.Cost, Err: err}
	}
	return err
}

// heard says what the error on the other node said to people, and has its Kind.
type heard struct {
	text  string
	cause *fault.Error
}

func (h *heard) Error() string { return h.text }
func (h *heard) Unwrap() error { return h.cause }

// lostWire is Lost on the wire.
type lostWire struct {
	Attempt    uint32        `json:"attempt"`
	Epoch      uint64        `json:"epoch"`
	Err        *Said         `json:"err,omitempty"`
	RetryAfter time.Duration `json:"retry_after,omitempty"`
	Dropped    bool          `json:"dropped,omitempty"`
}

// MarshalJSON keeps of Err what Said does.
func (m Lost) MarshalJSON() ([]byte, error) {
	return json.Marshal(lostWire{m.Attempt, m.Epoch, SaidOf(m.Err), m.RetryAfter, m.Dropped})
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (m *Lost) UnmarshalJSON(b []byte) error {
	var w lostWire
	if err := json.Unmarshal(b, &w); err != nil {
		return err
	}
	*m = Lost{Attempt: w.Attempt, Epoch: w.Epoch, Err: w.Err.Err(), RetryAfter: w.RetryAfter, Dropped: w.Dropped}
	return nil
}

// calledWire is Called on the wire.
type calledWire struct {
	Try    int           `json:"try"`
	Err    *Said         `json:"err,omitempty"`
	Wait   time.Duration `json:"wait,omitempty"`
	GiveUp bool          `json:"give_up,omitempty"`
}

// MarshalJSON keeps of Err what Said does.
func (m Called) MarshalJSON() ([]byte, error) {
	return json.Marshal(calledWire{m.Try, SaidOf(m.Err), m.Wait, m.GiveUp})
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (m *Called) UnmarshalJSON(b []byte) error {
	var w calledWire
	if err := json.Unmarshal(b, &w); err != nil {
		return err
	}
	*m = Called{w.Try, w.Err.Err(), w.Wait, w.GiveUp}
	return nil
}
