package sink

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/task/result"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Formats of messages.
const (
	FormatJSON = "json" // the result as in GET /v1/results
	FormatText = "text" // only the answer
)

const (
	headersMax = 16   // of a definition
	valueMax   = 1024 // bytes of a key or of a header's value
)

// resultFields are what a key or a header can name, besides metadata.NAME.
var resultFields = map[string]func(*result.Result) string{
	"task_id":   func(r *result.Result) string { return r.ID },
	"state":     func(r *result.Result) string { return r.State.String() },
	"model":     func(r *result.Result) string { return r.Model },
	"batch_id":  func(r *result.Result) string { return r.Batch },
	"custom_id": func(r *result.Result) string { return r.CustomID },
}

// Encoder turns results into messages for a broker. It is pure. The zero Encoder writes JSON without a key.
type Encoder struct {
	def     Definition
	key     parse.Placeholders
	names   []string             // of headers, sorted
	headers []parse.Placeholders // for each name
}

// NewEncoder reads the key and the headers of a definition.
func NewEncoder(d *Definition) (_ *Encoder, err error) {
	e := &Encoder{def: *d, names: slices.Sorted(maps.Keys(d.Headers)), headers: make([]parse.Placeholders, len(d.Headers))}
	if len(e.names) > headersMax {
		return nil, invalid("headers", "has %d entries, the limit is %d", len(e.names), headersMax)
	}
	for i, name := range e.names {
		if !broker.IsHeaderName(name) {
			return nil, invalid("headers", "has the name %.40q: use 1 to 100 letters, digits, -, _ and .", name)
		}
		if broker.IsOwnHeader(name) || strings.EqualFold(name, broker.HeaderContentType) {
			return nil, invalid("headers", "has the name %q, which is reserved: use another name", name)
		}
		if e.headers[i], err = readTemplate(d.Headers[name], "headers."+name); err != nil {
			return nil, err
		}
	}
	e.key, err = readTemplate(d.Key, "key")
	return e, err
}

// Encode returns the message of a final task. Its id depends on the task and on the writer.
func (e *Encoder) Encode(writer, id string, r *task.Record) (m broker.Record, err error) {
	v := result.Of(id, r, e.def.Prompt)
	m = broker.Record{Key: fill(e.key, &v), Partition: e.def.Partition}
	m.ID = broker.Digest(writer, id, strconv.FormatInt(r.CreatedAt.UnixMicro(), 10)) // the id of a deleted task can be used again
	contentType := "application/json"
	if e.def.Format == FormatText {
		m.Body, contentType = []byte(v.Answer), "text/plain; charset=utf-8"
	} else if m.Body, err = v.Line(); err != nil {
		return m, err
	}
	m.Body = bytes.ToValidUTF8(m.Body, []byte("\uFFFD"))
	add := func(name, value string) {
		if value != "" {
			m.Headers = append(m.Headers, broker.Header{Name: name, Value: broker.Line(value, valueMax)})
		}
	}
	add(broker.HeaderID, id)
	add(broker.HeaderResultID, m.ID)
	add(broker.HeaderState, v.State.String())
	add(broker.HeaderContentType, contentType)
	add("traceparent", r.Trace)
	add("tracestate", r.TraceState)
	for i, name := range e.names {
		add(name, fill(e.headers[i], &v))
	}
	return m, nil
}

// Truncate replaces the body of a message of at least size bytes with a reference to its task. It tells whether it has changed the message.
func Truncate(m *broker.Record, size int) bool {
	header := func(name string) string {
		value, _ := (&broker.Message{Headers: m.Headers}).Header(name)
		return value
	}
	if m.Size() < size || header(broker.HeaderTruncated) != "" {
		return false
	}
	m.Headers = append(slices.Clip(m.Headers), broker.Header{Name: broker.HeaderTruncated, Value: strconv.Itoa(len(m.Body))})
	m.Body, _ = json.Marshal(map[string]any{"task_id": header(broker.HeaderID), "state": header(broker.HeaderState), "truncated": true}) // texts encode
	return true
}

// checkMessages checks the definition of a sink for a broker, and fills in what is empty.
func (d *Definition) checkMessages(a *broker.Address) error {
	if d.Format = cmp.Or(d.Format, FormatJSON); a.HasPartitions() {
		d.Key = cmp.Or(d.Key, "{task_id}")
	}
	switch {
	case d.Table != "":
		return invalid("table", "works only for databases: remove it")
	case d.Format != FormatJSON && d.Format != FormatText:
		return invalid("format", "is %.40q: use json or text for a broker", d.Format)
	case d.Format == FormatText && d.Prompt:
		return invalid("prompt", "works only with the format json: text is only the answer")
	case d.Partition != nil && (*d.Partition < 0 || *d.Partition > partitionMax):
		return invalid("partition", "is %d: use 0 to %d", *d.Partition, partitionMax)
	}
	e, err := NewEncoder(d)
	if err != nil {
		return err
	}
	return a.CheckSink("sink.create", broker.Writing{Headers: e.names, Partition: d.Partition != nil, Password: d.PasswordEnv != "" || d.PasswordFile != ""})
}

func readTemplate(text, field string) (p parse.Placeholders, err error) {
	if len(text) > valueMax {
		return p, invalid(field, "has %d bytes, the limit is %d", len(text), valueMax)
	}
	if p, err = parse.ReadPlaceholders(text, "sink.create", field); err != nil {
		return p, err
	}
	for _, name := range p.Names {
		if key, ok := strings.CutPrefix(name, "metadata."); resultFields[name] == nil && (!ok || key == "") {
			return p, invalid(field, "has the unknown field %.40q: use {%s} or {metadata.NAME}", name, strings.Join(slices.Sorted(maps.Keys(resultFields)), "}, {"))
		}
	}
	return p, nil
}

func fill(p parse.Placeholders, r *result.Result) string {
	if len(p.Texts) == 0 {
		return ""
	}
	return broker.Line(p.Fill(func(i int) string {
		if key, ok := strings.CutPrefix(p.Names[i], "metadata."); ok {
			return r.Metadata[key]
		}
		return resultFields[p.Names[i]](r)
	}), valueMax)
}

func invalid(field, format string, args ...any) *fault.Error {
	return fault.New(fault.Invalid, "sink.create", field, format, args...)
}
