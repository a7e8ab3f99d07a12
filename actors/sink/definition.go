package sink

import (
	"maps"
	"reflect"
	"regexp"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity/resource"
	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/actors/task"
)

// Limits of a sink as it is asked for.
const (
	URLMax   = 2048      // bytes
	RowsMax  = 100_000   // of one batch
	EveryMax = time.Hour // that a result may wait for others

	rowsTable    = 1000 // of a batch, unless it is said
	rowsObject   = 10_000
	everyTable   = time.Second
	everyObject  = 10 * time.Second
	partitionMax = 1_000_000
	defaultTable = "autoglm_results"
)

// Where a sink starts.
const (
	FromStart = "start" // with all results that there are
	FromEnd   = "end"   // with those that end later
)

// Formats of objects.
const (
	FormatJSONL   = "jsonl"
	FormatCSV     = "csv"
	FormatParquet = "parquet"
)

// Definition is a sink as its creator describes it. It is journaled once and never changes. There is no secret in it.
type Definition struct {
	Name         string            `json:"name" doc:"Name of the sink: 1 to 63 of a-z, 0-9, - and _; it starts with a letter or digit." maxLength:"63"`
	URL          string            `json:"url" doc:"Destination, without a password: file:///DIR, s3://[ACCESS_KEY_ID@]BUCKET/PREFIX?endpoint=URL&region=NAME, postgres://USER@HOST[:PORT]/DATABASE[?sslmode=…], sqlite:///FILE, or the topic of a broker: kafka://, amqp://, redis://, nats:// or rocketmq://[USER@]HOST[:PORT]/TOPIC." maxLength:"2048"`
	PasswordEnv  string            `json:"password_env,omitempty" doc:"Environment variable of the nodes with the password or the S3 secret access key. Its name must start with SINK_."`
	PasswordFile string            `json:"password_file,omitempty" doc:"Name of a file with the password or the S3 secret access key, in the nodes' folder sink.secrets_dir. It is read each time the destination is opened." maxLength:"100"`
	Format       string            `json:"format,omitempty" doc:"Format of files in a directory or a bucket. Empty: jsonl. For a broker: json (the default), or text for only the answer." enum:"jsonl,csv,parquet,json,text"`
	Table        string            `json:"table,omitempty" doc:"Name of the database table. It is created if it does not exist. Empty: autoglm_results."`
	Rows         int               `json:"batch_rows,omitempty" doc:"Maximum number of results in one file or transaction; 0: 10000 in a file, 1000 in a transaction." minimum:"0" maximum:"100000"`
	Every        task.Duration     `json:"every,omitempty" doc:"Maximum time that a result waits for others, like \"10s\". Empty: 10s for files, 1s for databases and brokers."`
	State        string            `json:"state,omitempty" doc:"Only tasks that ended in this state." enum:"completed,failed,cancelled"`
	Model        string            `json:"model,omitempty" doc:"Only tasks for this model." maxLength:"256"`
	Metadata     map[string]string `json:"metadata,omitempty" doc:"Only tasks with this metadata."`
	Prompt       bool              `json:"prompt,omitempty" doc:"Include the prompt of each result."`
	From         string            `json:"from,omitempty" doc:"First result: start (the default) for all existing results, end for only new ones, or a cursor of GET /v1/results."`

	Key       string            `json:"key,omitempty" doc:"For a broker: key of each message, with fields like {task_id} or {metadata.NAME}. Empty: {task_id} for Kafka and RocketMQ, otherwise none."`
	Headers   map[string]string `json:"headers,omitempty" doc:"For a broker: more headers of each message. Values can have the same fields as the key."`
	Partition *int              `json:"partition,omitempty" doc:"For Kafka and RocketMQ: partition or queue of all messages. Missing: the key selects it."`
}

var tableForm = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]{0,62}(\.[A-Za-z_][A-Za-z0-9_]{0,62})?$`)

// IsName tells whether a sink may have the name.
func IsName(name string) bool { return resource.IsName(name) }

// Validate checks what needs nothing but the Definition itself, and fills in what is empty.
func (d *Definition) Validate() error {
	switch {
	case !IsName(d.Name):
		return resource.InvalidName("sink.create", d.Name)
	case d.Rows < 0 || d.Rows > RowsMax:
		return invalid("batch_rows", "is %d: use 1 to %d, or 0 for the default", d.Rows, RowsMax)
	case d.Every < 0 || time.Duration(d.Every) > EveryMax:
		return invalid("every", "is %v: use 0s to %v", time.Duration(d.Every), EveryMax)
	case len(d.Metadata) > task.MetadataMax:
		return invalid("metadata", "has %d pairs, the limit is %d", len(d.Metadata), task.MetadataMax)
	}
	if err := credentials.Sinks.Check("sink.create", d.PasswordEnv, d.PasswordFile); err != nil {
		return err
	}
	if s, ok := task.ParseState(d.State); d.State != "" && (!ok || !s.Final()) {
		return invalid("state", "is %.40q: use completed, failed or cancelled", d.State)
	}
	t, err := ParseURL(d.URL)
	if err != nil {
		return err
	}
	switch {
	case t.Broker != nil:
		if err := d.checkMessages(t.Broker); err != nil {
			return err
		}
	case d.Key != "" || len(d.Headers) > 0 || d.Partition != nil:
		return invalid("url", "is not a broker: remove key, headers and partition")
	case t.Objects():
		if d.Table != "" {
			return invalid("table", "works only for databases: remove it")
		}
		switch d.Format {
		case "":
			d.Format = FormatJSONL
		case FormatJSONL, FormatCSV, FormatParquet:
		default:
			return invalid("format", "is %.40q: use jsonl, csv or parquet", d.Format)
		}
	default:
		if d.Format != "" {
			return invalid("format", "works only for files: a database has a table")
		}
		if d.Table == "" {
			d.Table = defaultTable
		}
		if !tableForm.MatchString(d.Table) || t.Scheme == SQLite && strings.Contains(d.Table, ".") {
			return invalid("table", "is %.80q: use letters, digits and _; for PostgreSQL, you can put a schema and a dot before it", d.Table)
		}
	}
	secret := d.PasswordEnv != "" || d.PasswordFile != ""
	if secret && (t.Scheme == File || t.Scheme == SQLite) {
		field := "password_env"
		if d.PasswordFile != "" {
			field = "password_file"
		}
		return invalid(field, "works only for PostgreSQL, S3 and brokers")
	}
	if t.Scheme == S3 && (t.User == "") == secret {
		return invalid("url", "has an access key id without its secret, or the other way round: set the id in the URL and the secret in password_env or password_file, or neither to use the nodes' own credentials")
	}
	d.Rows, d.Every = or(d.Rows, t.Objects(), rowsObject, rowsTable), or(d.Every, t.Objects(), task.Duration(everyObject), task.Duration(everyTable))
	if d.From == "" {
		d.From = FromStart
	}
	return nil
}

// or is v, or its default.
func or[T int | task.Duration](v T, objects bool, object, table T) T {
	switch {
	case v != 0:
		return v
	case objects:
		return object
	}
	return table
}

// Same tells whether two valid definitions are one: creating a sink again is harmless.
func (d *Definition) Same(o *Definition) bool {
	a, b := *d, *o
	a.Metadata, b.Metadata = nil, nil
	return maps.Equal(d.Metadata, o.Metadata) && equal(a, b) && d.Key == o.Key && maps.Equal(d.Headers, o.Headers) && reflect.DeepEqual(d.Partition, o.Partition)
}

func equal(a, b Definition) bool {
	return a.Name == b.Name && a.URL == b.URL && a.PasswordEnv == b.PasswordEnv && a.PasswordFile == b.PasswordFile && a.Format == b.Format && a.Table == b.Table && a.Rows == b.Rows && a.Every == b.Every &&
		a.State == b.State && a.Model == b.Model && a.Prompt == b.Prompt && a.From == b.From
}

// Wants tells whether a result is one of the sink's. It sees what never changes of a final record.
func (d *Definition) Wants(r *task.Record) bool {
	if d.State != "" && r.State.String() != d.State {
		return false
	}
	if r.Spec == nil {
		return d.Model == "" && len(d.Metadata) == 0
	}
	if d.Model != "" && r.Spec.Model != d.Model {
		return false
	}
	for k, v := range d.Metadata {
		if got, ok := r.Spec.Metadata[k]; !ok || got != v {
			return false
		}
	}
	return true
}
