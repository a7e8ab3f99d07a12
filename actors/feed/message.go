package feed

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Order is a task that a message asks for.
type Order struct {
	Tenant string // "" for that of the source
	Spec   *task.Spec
	Trace  string // traceparent of the message; "": none
	State  string // tracestate
}

const opRead = "source.message"

// Reader turns messages into tasks.
type Reader struct {
	def    *SourceDefinition
	prompt parse.Placeholders
	mark   string
}

// NewReader returns the reader of a valid definition.
func NewReader(d *SourceDefinition) (*Reader, error) {
	r := &Reader{def: d, mark: d.mark()}
	var err error
	if d.Task != nil {
		r.prompt, err = parse.ReadPlaceholders(d.Task.Prompt, opCreate, "task.prompt")
	}
	return r, err
}

// Read returns the task of a message. Its id depends only on the message and the definition, if the broker can identify the message.
// An error tells what is wrong with the message.
func (r *Reader) Read(m *broker.Message) (o Order, err error) {
	if m.Unread != "" {
		return o, fault.New(fault.Invalid, opRead, "", "%s", m.Unread)
	}
	if len(m.Body) > task.TextMax {
		return o, fault.New(fault.TooLarge, opRead, "", "the message has %d bytes, the limit is %d", len(m.Body), task.TextMax)
	}
	if r.def.Task == nil {
		o.Spec, err = task.ReadSpec(m.Body)
	} else {
		o.Spec, err = r.fill(m.Body)
	}
	if err != nil {
		return o, err
	}
	return o, r.headers(m, &o)
}

// fill returns the task of the definition, with the fields of a message in its prompt.
func (r *Reader) fill(body []byte) (*task.Spec, error) {
	if !utf8.Valid(body) {
		return nil, fault.New(fault.Invalid, opRead, "", "the message is not UTF-8 text")
	}
	fields, err := fieldsOf(body)
	if err != nil {
		return nil, err
	}
	values := make([]string, len(r.prompt.Names))
	for i, name := range r.prompt.Names {
		if values[i], err = fields.get(name); err != nil {
			return nil, err
		}
	}
	s := *r.def.Task
	s.Prompt = r.prompt.Fill(func(i int) string { return values[i] })
	if s.Prompt == "" {
		return nil, fault.New(fault.Invalid, opRead, "", "all fields that the prompt names are empty")
	}
	s.Metadata = maps.Clone(s.Metadata)
	return &s, nil
}

// fields are what a prompt can name of a message.
type fields struct {
	body   []byte
	object map[string]json.RawMessage // nil: the message is a text
}

func fieldsOf(body []byte) (fields, error) {
	f := fields{body: textio.TrimMark(body)}
	if text := bytes.TrimSpace(f.body); !bytes.HasPrefix(text, []byte("{")) || !json.Valid(text) {
		return f, nil
	}
	return f, json.Unmarshal(f.body, &f.object)
}

// textName is the whole message, if that is a text.
const textName = "text"

// get returns a field as the text of a cell. {} is the whole message; {a.b} is a field of a field.
func (f fields) get(name string) (string, error) {
	if name = strings.TrimSpace(name); name == "" || f.object == nil && strings.EqualFold(name, textName) {
		return string(f.body), nil
	}
	if f.object == nil {
		return "", fault.New(fault.Invalid, opRead, "", "the message is not a JSON object and has no field %q", name).WithRemedy("write {text} in the prompt for the whole message")
	}
	if v, ok := find(f.object, name); ok {
		return textio.Plain(v), nil
	}
	names := slices.Sorted(maps.Keys(f.object))
	err := fault.New(fault.Invalid, opRead, "", "the message has no field %q", name)
	if near := parse.Nearest(name, names); near != "" {
		return "", err.WithRemedy("did you mean {%s}?", near)
	}
	return "", err.WithRemedy("%s", "its fields are: "+shortened(names))
}

// namesMax bounds how many fields an error names.
const namesMax = 10

func shortened(names []string) string {
	if len(names) > namesMax {
		names = append(names[:namesMax:namesMax], "…")
	}
	return strings.Join(names, ", ")
}

// find looks for a name, then for a path: a.b is the field b of the object a. A name may differ in case, like that of a column.
func find(object map[string]json.RawMessage, name string) (json.RawMessage, bool) {
	if v, ok := named(object, name); ok {
		return v, true
	}
	for at := range name {
		if name[at] != '.' {
			continue
		}
		var inner map[string]json.RawMessage
		if v, ok := named(object, name[:at]); ok && json.Unmarshal(v, &inner) == nil {
			if v, ok := find(inner, name[at+1:]); ok {
				return v, true
			}
		}
	}
	return nil, false
}

// named looks for one name.
func named(object map[string]json.RawMessage, name string) (json.RawMessage, bool) {
	if v, ok := object[name]; ok {
		return v, true
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		if strings.EqualFold(strings.TrimSpace(key), name) {
			return object[key], true
		}
	}
	return nil, false
}

// headers completes a task with what the headers of its message say.
func (r *Reader) headers(m *broker.Message, o *Order) (err error) {
	s := o.Spec
	if err := r.identify(m, s); err != nil {
		return err
	}
	if text, ok := m.Header(broker.HeaderPriority); ok && (s.Priority == nil || r.def.Task != nil) {
		p, err := task.ParsePriority(text)
		if err != nil {
			return err
		}
		s.Priority = &p
	}
	if text, ok := m.Header(broker.HeaderDeadline); ok && s.Deadline == nil {
		at, err := parse.Moment(text)
		if err != nil {
			return fault.New(fault.Invalid, opRead, "", "the header %s is %.80q: %w", broker.HeaderDeadline, text, err)
		}
		s.Deadline = &at
	}
	if name, ok := m.Header(broker.HeaderTenant); ok {
		if !r.def.TenantHeader {
			return fault.New(fault.Invalid, opRead, "", "the header %s is set, but the source does not use it", broker.HeaderTenant).WithRemedy("create the source with --tenant-header, or remove the header")
		}
		if err := tenant.Check(name); err != nil {
			return err
		}
		o.Tenant = name
	}
	o.Trace, _ = m.Header("traceparent")
	o.State, _ = m.Header("tracestate")
	return nil
}
