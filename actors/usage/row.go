package usage

import (
	"encoding/binary"
	"math"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The indexes of a shard. Times are big-endian microseconds, and periods are in UTC.
//
//	usage-pending  time version task       → Counts model 0 currency, repeated
//	usage-days     day 0 tenant 0 model 0 currency       → Counts, for reports
//	usage-periods  day or month 0 tenant 0 0 currency    → Counts, for caps
const (
	indexPending = "usage-pending"
	indexDays    = "usage-days"
	indexPeriods = "usage-periods"
)

// Layouts of periods.
const (
	DayLayout   = time.DateOnly
	MonthLayout = "2006-01"
)

// Engines choose the names of models, so rows limit their lengths in bytes.
const (
	modelMax    = 256
	currencyMax = 16
)

// Key says whose usage a sum is. A field that a report does not group by is empty.
type Key struct {
	Period   string `json:"period,omitempty"` // a day or a month
	Tenant   string `json:"tenant,omitempty"`
	Model    string `json:"model,omitempty"`
	Currency string `json:"currency,omitempty"`
}

// Counts is an amount of usage. Tasks count when they end, and tokens when an answer is stored.
type Counts struct {
	Completed    int64      `json:"completed,omitempty"`
	Failed       int64      `json:"failed,omitempty"`
	Cancelled    int64      `json:"cancelled,omitempty"`
	PromptTokens int64      `json:"prompt_tokens,omitempty"`
	OutputTokens int64      `json:"output_tokens,omitempty"`
	Cost         task.Nanos `json:"cost,omitempty"`
}

// Row is one sum.
type Row struct {
	Key
	Counts
}

// Entry is a part of the usage of one event.
type Entry struct {
	Model, Currency string
	Counts
}

// Pending returns the row that belongs in the write of a task's event. The time is the shard's.
func Pending(at time.Time, id string, version uint64, entries ...Entry) persistence.Index {
	key := binary.BigEndian.AppendUint64(make([]byte, 0, 10+len(id)), uint64(at.UnixMicro()))
	key = append(binary.AppendUvarint(key, version), id...)
	value := make([]byte, 0, 48)
	for _, e := range entries {
		value = e.append(value)
		value = appendName(appendName(value, e.Model, modelMax), e.Currency, currencyMax)
	}
	return persistence.Index{Name: indexPending, Key: key, Value: value}
}

// appendName writes a name that can be a part of a key, and a zero byte.
func appendName(b []byte, name string, sizeMax int) []byte {
	name = strings.ReplaceAll(name[:min(len(name), sizeMax)], "\x00", "")
	return append(append(b, strings.ToValidUTF8(name, "")...), 0)
}

// parsePending calls f with each entry of a pending row, as a sum of one day.
func parsePending(key, value []byte, f func(Row)) error {
	if len(key) < 9 {
		return corrupt(indexPending)
	}
	_, size := binary.Uvarint(key[8:])
	if size <= 0 {
		return corrupt(indexPending)
	}
	day := time.UnixMicro(int64(binary.BigEndian.Uint64(key))).UTC().Format(DayLayout)
	row := Row{Key: Key{Period: day, Tenant: tenant.Of(string(key[8+size:]))}}
	for len(value) > 0 {
		var ok bool
		if row.Counts, value, ok = parseCounts(value); !ok {
			return corrupt(indexPending)
		}
		var rest string
		row.Model, rest, _ = strings.Cut(string(value), "\x00")
		if row.Currency, rest, ok = strings.Cut(rest, "\x00"); !ok {
			return corrupt(indexPending)
		}
		value = value[len(value)-len(rest):]
		f(row)
	}
	return nil
}

func (k Key) bytes() []byte {
	return []byte(k.Period + "\x00" + k.Tenant + "\x00" + k.Model + "\x00" + k.Currency)
}

// parseSum reads a row of indexDays or indexPeriods.
func parseSum(key, value []byte) (Row, error) {
	parts := strings.Split(string(key), "\x00")
	counts, _, ok := parseCounts(value)
	if !ok || len(parts) != 4 {
		return Row{}, corrupt(indexDays)
	}
	return Row{Key{parts[0], parts[1], parts[2], parts[3]}, counts}, nil
}

// month returns the key with the month of its day.
func (k Key) month() Key {
	k.Period = k.Period[:min(len(k.Period), len(MonthLayout))]
	return k
}

func (c *Counts) fields() [6]*int64 {
	return [...]*int64{&c.Completed, &c.Failed, &c.Cancelled, &c.PromptTokens, &c.OutputTokens, (*int64)(&c.Cost)}
}

// Plus returns the sum. A figure that is too large gets the largest value.
func (c Counts) Plus(other Counts) Counts {
	more := other.fields()
	for i, n := range c.fields() {
		*n += min(*more[i], math.MaxInt64-*n)
	}
	return c
}

func (c Counts) append(b []byte) []byte {
	for _, n := range c.fields() {
		b = binary.AppendUvarint(b, uint64(max(*n, 0)))
	}
	return b
}

func parseCounts(b []byte) (c Counts, rest []byte, ok bool) {
	for _, n := range c.fields() {
		v, size := binary.Uvarint(b)
		if size <= 0 || v > math.MaxInt64 {
			return c, nil, false
		}
		*n, b = int64(v), b[size:]
	}
	return c, b, true
}

func corrupt(index string) error {
	return fault.New(fault.Corrupt, "usage.read", index, "a row of the usage figures cannot be decoded")
}
