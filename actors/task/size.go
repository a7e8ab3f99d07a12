package task

import (
	"strings"
	"unicode/utf8"
)

// Bytes of JSON beside the texts, at most.
const (
	sizeBase    = 2048
	sizeAttempt = 1024
	sizePart    = 64
)

// SizeMax bounds the JSON of a record from above.
func (r *Record) SizeMax() int {
	n := sizeBase + len(r.Attempts)*sizeAttempt + textSize(r.Model) + textSize(r.Trace) + textSize(r.TraceState) + textSize(r.Baggage)
	for _, a := range r.Attempts {
		n += failureSize(a.Error) + textSize(a.Node) + textSize(a.Engine)
		if a.Answer != nil {
			n += placeSize(a.Answer.Second) + textSize(a.Answer.Warning)
		}
	}
	for _, a := range r.Answers {
		n += textSize(a.Text) + textSize(a.Reasoning) + textSize(a.Warning) + len(a.Body) + textSize(a.Model) +
			placeSize(a.Second) + len(a.Details) + 10*sizePart
	}
	for _, s := range r.Stages {
		n += textSize(s.Title) + (5+len(s.Costs))*sizePart
	}
	if r.Parent != nil {
		n += textSize(r.Parent.ID) + 2*sizePart
	}
	if p := r.Repair; p != nil {
		n += textSize(p.Text) + textSize(p.Error)
	}
	n += failureSize(r.Error) + failureSize(r.Overflow) + failureSize(r.CallbackReason) + len(r.LostCosts)*sizePart
	if l := r.Line; l != nil {
		n += textSize(l.Batch) + textSize(l.CustomID) + textSize(l.Model) + 2*sizePart
	}
	s := r.Spec
	if s == nil {
		return n
	}
	n += len(s.Request) + textSize(s.Endpoint) + paramsJSONSize(s.ReasoningEffort, s.Params)
	n += textSize(s.ID) + textSize(s.Prompt) + textSize(s.System) + textSize(s.Model) + len(s.Format) + textSize(s.DataURL) + textSize(s.CallbackURL) + textSize(s.RetryOf)
	n += textSize(s.Collection)
	n += s.Confidence.size()
	if s.Checks != nil {
		n += s.Checks.size() + sizePart
	}
	if s.Report != nil {
		b, _ := encodeUnescaped(s.Report) // It has only texts and numbers.
		n += len(b) + sizePart
	}
	for _, m := range s.Messages {
		n += textSize(m.Role) + textSize(m.Content) + sizePart
	}
	for i := range s.Steps {
		n += s.Steps[i].jsonSize()
	}
	for _, t := range s.Stop {
		n += textSize(t) + sizePart
	}
	for k, v := range s.Metadata {
		n += textSize(k) + textSize(v) + sizePart
	}
	return n
}

func failureSize(f *Failure) int {
	if f == nil {
		return 0
	}
	return textSize(f.Message) + textSize(f.Remedy) + len(f.Body) + textSize(f.Answer) + textSize(f.Model) + 5*sizePart
}

func placeSize(p *Place) int {
	if p == nil {
		return 0
	}
	return textSize(p.Node) + textSize(p.Engine) + sizePart
}

// textSize bounds a JSON string, written without HTML escapes.
func textSize(s string) int {
	n := 2 + len(s)
	for i, r := range s {
		switch {
		case r == '"' || r == '\\':
			n++
		case r < ' ' || r == 0x7f:
			n += 5
		case r == '\u2028' || r == '\u2029':
			n += 3
		case r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD"): // one byte that is no UTF-8
			n += 5
		}
	}
	return n
}
