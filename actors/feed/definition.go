package feed

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// What happens to a message that is no valid task.
const (
	InvalidDeadLetter = "dead-letter" // it is copied to the dead-letter topic with the reason
	InvalidStop       = "stop"        // the source is paused, and the message is not acknowledged
	InvalidDrop       = "drop"        // it is acknowledged and counted
)

// Where a new consumer group starts.
const (
	FromStart = "start"
	FromEnd   = "end"
)

// Limits and defaults of a source.
const (
	BatchMax   = 1000
	batchUsual = 200
	groupMax   = 200 // bytes
	groupUsual = "autoglm"
)

// SourceDefinition is a source as its creator describes it. It is journaled once and never changes. There is no secret in it.
type SourceDefinition struct {
	Name         string     `json:"name" doc:"Name of the source: 1 to 63 of a-z, 0-9, - and _; it starts with a letter or digit."`
	URL          string     `json:"url" doc:"Broker and topic, without a password: SCHEME://[USER@]HOST[:PORT]/TOPIC. The scheme is kafka, amqp, redis, nats or rocketmq, with an s at its end for TLS."`
	Group        string     `json:"group,omitempty" doc:"Consumer group. It is created if it does not exist. Empty: autoglm."`
	PasswordEnv  string     `json:"password_env,omitempty" doc:"Environment variable of the nodes with the password. Its name must start with BROKER_."`
	PasswordFile string     `json:"password_file,omitempty" doc:"Name of a file with the password, in the nodes' folder broker.secrets_dir. It is read at each connection."`
	Task         *task.Spec `json:"task,omitempty" doc:"The task for each message, as in POST /v1/tasks, without task_id. In its prompt, {NAME} stands for a field of the message. Missing: each message is a task as in POST /v1/tasks."`
	ID           string     `json:"id_from,omitempty" doc:"Where a task without an id gets one: position (the default) of the message, its key, its content, or header:NAME."`
	From         string     `json:"from,omitempty" enum:"start,end" doc:"Where a new consumer group starts: start (the default) for all existing messages, end for only new ones."`
	Invalid      string     `json:"invalid,omitempty" enum:"dead-letter,stop,drop" doc:"What happens to a message that is not a valid task: it is moved to the dead-letter topic (the default), the source stops, or the message is dropped."`
	DeadLetter   string     `json:"dead_letter,omitempty" doc:"Name of the dead-letter topic on the same broker. Empty: the topic's name with .dead (RocketMQ: _dead) at its end."`
	Batch        int        `json:"batch,omitempty" minimum:"0" maximum:"1000" doc:"Maximum number of messages that are read together. 0: 200."`
	TenantHeader bool       `json:"tenant_header,omitempty" doc:"The header autoglm-tenant names the tenant of a task. Everyone who can write to the topic can then submit tasks for every tenant."`
}

// ReadDefinition reads a definition that a person wrote, and its task as task.ReadSpec does.
func ReadDefinition(b []byte) (d SourceDefinition, err error) {
	if err := parse.Entries(b, reflect.TypeFor[SourceDefinition](), task.EntriesMax); err != nil {
		return d, err
	}
	if err := parse.Read(b, &d, parse.Form{Name: "a source", Like: `{"name":"orders","url":"redis://host/orders","task":{"prompt":"Classify: {text}"}}`}); err != nil {
		return d, err
	}
	if d.Task != nil {
		err = d.Task.SpeltFormats("task.")
	}
	return d, err
}

var groupForm = regexp.MustCompile(`^[A-Za-z0-9._:-]{1,200}$`)

// IsName tells whether a source may have the name.
func IsName(name string) bool { return resource.IsName(name) }

const opCreate = "source.create"

// Validate checks what needs nothing but the SourceDefinition itself, and fills in what is empty.
func (d *SourceDefinition) Validate() error {
	bad := func(field, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, opCreate, field, format, args...)
	}
	if !IsName(d.Name) {
		return resource.InvalidName(opCreate, d.Name)
	}
	a, err := broker.ParseAddress(d.URL, opCreate)
	if err != nil {
		return err
	}
	if err := credentials.Brokers.Check(opCreate, d.PasswordEnv, d.PasswordFile); err != nil {
		return err
	}
	d.fill(a)
	switch {
	case !groupForm.MatchString(d.Group):
		return bad("group", "is %.80q: use 1 to %d letters, digits, -, _, . and :", d.Group, groupMax)
	case !isIDRule(d.ID):
		return bad("id_from", "is %.40q: use position, key, content or header:NAME", d.ID)
	case d.From != FromStart && d.From != FromEnd:
		return bad("from", "is %.40q: use start or end", d.From)
	case d.Invalid != InvalidDeadLetter && d.Invalid != InvalidStop && d.Invalid != InvalidDrop:
		return bad("invalid", "is %.40q: use dead-letter, stop or drop", d.Invalid)
	case d.Invalid != InvalidDeadLetter && d.DeadLetter != "":
		return bad("dead_letter", "works only with invalid: dead-letter")
	case d.DeadLetter == a.Topic:
		return bad("dead_letter", "is the topic of the source, which would read its own dead letters").WithRemedy("use another name")
	case d.Batch < 1 || d.Batch > BatchMax:
		return bad("batch", "is %d: use 1 to %d, or 0 for the default", d.Batch, BatchMax)
	}
	reading := broker.Reading{Group: d.Group, DeadLetter: d.DeadLetter, FromEnd: d.From == FromEnd, Password: d.PasswordEnv != "" || d.PasswordFile != ""}
	if err := a.CheckSource(opCreate, reading); err != nil {
		return err
	}
	return d.checkTask()
}

// fill sets what is empty.
func (d *SourceDefinition) fill(a *broker.Address) {
	or := func(v *string, usual string) {
		if *v == "" {
			*v = usual
		}
	}
	or(&d.Group, groupUsual)
	or(&d.ID, IDPosition)
	or(&d.From, FromStart)
	or(&d.Invalid, InvalidDeadLetter)
	if d.Invalid == InvalidDeadLetter {
		or(&d.DeadLetter, a.DeadLetter())
	}
	if d.Batch == 0 {
		d.Batch = batchUsual
	}
}

func (d *SourceDefinition) checkTask() error {
	s := d.Task
	if s == nil {
		return nil
	}
	bad := func(field, format string, args ...any) *fault.Error {
		return fault.New(fault.Invalid, opCreate, field, format, args...)
	}
	p, err := parse.ReadPlaceholders(s.Prompt, opCreate, "task.prompt")
	switch {
	case err != nil:
		return err
	case len(p.Names) == 0:
		return bad("task.prompt", "has no field of the message, so that all tasks would be the same").WithRemedy("write {text} for a text, or {NAME} for a field of a JSON object")
	case s.ID != "":
		return bad("task.task_id", "is set, but each message becomes a task with its own id").WithRemedy("remove it, or set the header %s of the messages", broker.HeaderID)
	case s.RetryOf != "" || s.NotBefore != nil || s.Deadline != nil:
		return bad("task", "has retry_of, not_before or deadline, which work only for a single task").WithRemedy("remove them; a message can have the header %s", broker.HeaderDeadline)
	case len(s.Metadata) > task.MetadataMax-metadataOwned:
		return bad("task.metadata", "has %d pairs, the limit is %d: the source adds up to %d", len(s.Metadata), task.MetadataMax-metadataOwned, metadataOwned)
	}
	return s.Validate()
}

// Same tells whether two valid definitions are one: creating a source again is harmless.
func (d *SourceDefinition) Same(o *SourceDefinition) bool { return resource.SameJSON(d, o) }

// Shares tells whether two valid sources divide the messages of one topic between them.
func (d *SourceDefinition) Shares(o *SourceDefinition) bool {
	a, errA := broker.ParseAddress(d.URL, opCreate)
	b, errB := broker.ParseAddress(o.URL, opCreate)
	return errA == nil && errB == nil && a.Identity() == b.Identity() && (d.Group == o.Group || a.Scheme == broker.AMQP) &&
		slices.ContainsFunc(a.Hosts, func(h string) bool { return slices.Contains(b.Hosts, h) })
}

// mark is in the ids of the source's tasks. A source that asks something else, or reads another topic, under the same name makes other tasks.
func (d *SourceDefinition) mark() string {
	var topic string
	if a, err := broker.ParseAddress(d.URL, opCreate); err == nil {
		topic = a.Identity()
	}
	b, _ := json.Marshal(d.Task) // it was read from JSON
	return broker.Digest(topic, string(b))
}
