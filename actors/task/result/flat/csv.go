package flat

import (
	"encoding/csv"
	"io"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/actors/format/textio"
)

// CSV writes rows as RFC 4180 has it, with LF at the end of a line. Times are RFC 3339 in UTC.
type CSV struct {
	w *csv.Writer

	// EscapeFormulas applies textio.EscapeFormula to each field. NewCSV sets it.
	EscapeFormulas bool
}

// NewCSV writes to w. Flush ends it, and may be called in between.
func NewCSV(w io.Writer) *CSV { return &CSV{w: csv.NewWriter(w), EscapeFormulas: true} }

// UseTabs separates the fields with tabs.
func (c *CSV) UseTabs() { c.w.Comma = '\t' }

// Header writes the names of the columns.
func (c *CSV) Header() error { return c.w.Write(Columns()) }

// Write writes one row.
func (c *CSV) Write(row *Row) error {
	fields := row.Texts()
	if c.EscapeFormulas {
		for i, f := range fields {
			fields[i] = textio.EscapeFormula(f)
		}
	}
	return c.w.Write(fields)
}

// Texts returns what the columns hold as texts.
func (r *Row) Texts() []string {
	valid := r.valid()
	fields := make([]string, 0, len(columns))
	for _, v := range valid.Values() {
		switch v := v.(type) {
		case string:
			fields = append(fields, v)
		case int64:
			fields = append(fields, strconv.FormatInt(v, 10))
		case time.Time:
			fields = append(fields, moment(v))
		}
	}
	return fields
}

// Flush hands on what is buffered.
func (c *CSV) Flush() error {
	c.w.Flush()
	return c.w.Error()
}

func moment(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}
