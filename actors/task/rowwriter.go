package task

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"
)

// rowWriter writes facts as the same JSON that encoding/json writes without HTML escapes. It avoids reflection for the fields of Fact,
// Spec and Answer, which every task writes. Nested values and strings with escapes go through encoding/json.
//
// A new field of these types needs a line here; TestRowIsStandardJSON fails without it.
type rowWriter struct {
	buf bytes.Buffer
	enc *json.Encoder // writes to buf
	err error         // the first one
}

func newRowWriter() *rowWriter {
	w := new(rowWriter)
	w.enc = json.NewEncoder(&w.buf)
	w.enc.SetEscapeHTML(false) // "<" would take six bytes; nobody reads this in a browser
	return w
}

func (w *rowWriter) facts(fs []Fact) {
	w.buf.WriteByte('[')
	for i := range fs {
		if i > 0 {
			w.buf.WriteByte(',')
		}
		w.fact(&fs[i])
	}
	w.buf.WriteByte(']')
}

func (w *rowWriter) fact(f *Fact) {
	w.buf.WriteByte('{')
	w.name("event")
	w.quote(f.Event.String())
	w.name("at")
	w.quoteTime(f.At)
	if f.Spec != nil {
		w.name("spec")
		w.spec(f.Spec)
	}
	w.text("model", f.Model)
	pointer(w, "line", f.Line)
	w.text("trace", f.Trace)
	w.flag("fair", f.Fair)
	w.unsigned("attempt", uint64(f.Attempt))
	w.unsigned("epoch", f.Epoch)
	w.text("node", f.Node)
	w.text("boot", f.Boot)
	w.text("engine", f.Engine)
	w.time("until", f.Until)
	if f.Answer != nil {
		w.name("answer")
		w.answer(f.Answer)
	}
	pointer(w, "error", f.Error)
	pointer(w, "repair", f.Repair)
	w.text("reason", f.Reason)
	w.text("as", f.As)
	w.flag("dated", f.Dated)
	w.signed("kept", int64(f.Kept))
	w.flag("keeps", f.Keeps)
	w.flag("free", f.Free)
	w.flag("bounded", f.Bounded)
	w.flag("crashed", f.Crashed)
	w.flag("skip", f.Skip)
	w.text("trace_state", f.TraceState)
	w.text("baggage", f.Baggage)
	pointer(w, "parent", f.Parent)
	w.flag("parallel", f.Parallel)
	w.flag("as_report", f.AsReport)
	w.flag("in_turn", f.InTurn)
	pointer(w, "stage", f.Stage)
	w.buf.WriteByte('}')
}

func (w *rowWriter) spec(s *Spec) {
	w.buf.WriteByte('{')
	w.text("task_id", s.ID)
	w.text("prompt", s.Prompt)
	w.value("messages", &s.Messages, len(s.Messages) > 0)
	w.text("endpoint", s.Endpoint)
	w.value("request", &s.Request, len(s.Request) > 0)
	w.text("system", s.System)
	w.value("steps", &s.Steps, len(s.Steps) > 0)
	w.text("model", s.Model)
	w.signed("max_tokens", int64(s.MaxTokens))
	pointer(w, "temperature", s.Temperature)
	pointer(w, "top_p", s.TopP)
	pointer(w, "seed", s.Seed)
	w.value("stop", &s.Stop, len(s.Stop) > 0)
	w.value("response_format", &s.Format, len(s.Format) > 0)
	pointer(w, "repair", s.Repair)
	w.text("data_url", s.DataURL)
	w.text("callback_url", s.CallbackURL)
	pointer(w, "priority", s.Priority)
	w.value("timeout", &s.Timeout, s.Timeout != 0)
	pointer(w, "deadline", s.Deadline)
	pointer(w, "not_before", s.NotBefore)
	pointer(w, "retry", s.Retry)
	w.value("metadata", &s.Metadata, len(s.Metadata) > 0)
	w.text("retry_of", s.RetryOf)
	w.text("reasoning_effort", s.ReasoningEffort)
	w.value("params", &s.Params, len(s.Params) > 0)
	pointer(w, "checks", s.Checks)
	if len(s.Confidence) > 0 {
		pointer(w, "confidence", &s.Confidence)
	}
	pointer(w, "report", s.Report)
	w.text("collection", s.Collection)
	w.buf.WriteByte('}')
}

func (w *rowWriter) answer(a *Answer) {
	w.buf.WriteByte('{')
	w.text("text", a.Text)
	w.text("reasoning", a.Reasoning)
	w.signed("status", int64(a.Status))
	w.value("body", &a.Body, len(a.Body) > 0)
	w.text("finish_reason", a.FinishReason)
	w.text("model", a.Model)
	w.signed("prompt_tokens", int64(a.PromptTokens))
	w.signed("completion_tokens", int64(a.OutputTokens))
	w.value("cost", &a.Cost, a.Cost != 0)
	w.text("currency", a.Currency)
	w.text("warning", a.Warning)
	w.time("started_at", a.StartedAt)
	w.time("ended_at", a.EndedAt)
	w.text("data_sha256", a.DataSHA256)
	w.signed("data_bytes", a.DataBytes)
	pointer(w, "part", a.Part)
	pointer(w, "second", a.Second)
	w.text("identity", a.Identity)
	w.value("details", &a.Details, len(a.Details) > 0)
	w.buf.WriteByte('}')
}

// value writes a field with encoding/json if it is set.
func (w *rowWriter) value(name string, v any, set bool) {
	if set {
		w.name(name)
		w.encode(v)
	}
}

// pointer omits a zero value, as text, flag, signed, unsigned and time do.
func pointer[T any](w *rowWriter, name string, v *T) { w.value(name, v, v != nil) }

func (w *rowWriter) text(name, s string) {
	if s != "" {
		w.name(name)
		w.quote(s)
	}
}

func (w *rowWriter) flag(name string, set bool) {
	if set {
		w.name(name)
		w.buf.WriteString("true")
	}
}

func (w *rowWriter) signed(name string, n int64) {
	if n != 0 {
		w.name(name)
		w.buf.Write(strconv.AppendInt(w.buf.AvailableBuffer(), n, 10))
	}
}

func (w *rowWriter) unsigned(name string, n uint64) {
	if n != 0 {
		w.name(name)
		w.buf.Write(strconv.AppendUint(w.buf.AvailableBuffer(), n, 10))
	}
}

func (w *rowWriter) time(name string, t time.Time) {
	if !t.IsZero() {
		w.name(name)
		w.quoteTime(t)
	}
}

// name begins a field of the open object.
func (w *rowWriter) name(name string) {
	b := w.buf.AvailableBuffer()
	if !bytes.HasSuffix(w.buf.Bytes(), []byte{'{'}) {
		b = append(b, ',')
	}
	w.buf.Write(append(append(append(b, '"'), name...), '"', ':'))
}

func (w *rowWriter) quote(s string) {
	for i := range len(s) {
		if c := s[i]; c < ' ' || c > '~' || c == '"' || c == '\\' {
			w.encode(s)
			return
		}
	}
	w.buf.WriteByte('"')
	w.buf.WriteString(s)
	w.buf.WriteByte('"')
}

func (w *rowWriter) quoteTime(t time.Time) {
	b, err := t.AppendText(append(w.buf.AvailableBuffer(), '"'))
	if w.ok(err) {
		w.buf.Write(append(b, '"'))
	}
}

func (w *rowWriter) encode(v any) {
	if w.ok(w.enc.Encode(v)) {
		w.buf.Truncate(w.buf.Len() - 1) // the line feed
	}
}

// ok keeps the first error.
func (w *rowWriter) ok(err error) bool {
	if w.err == nil {
		w.err = err
	}
	return err == nil
}
