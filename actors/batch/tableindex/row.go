package tableindex

import "encoding/binary"

// State is the state of an answer. The state of a row is the highest one of its answers.
type State uint8

// The states, in rising order of precedence.
const (
	Answered State = iota
	Warning
	Pending
	Failed
)

// Status is what filters and counts need to know about an answer or a row.
type Status struct {
	State     State
	Doubtful  bool
	Corrected bool
}

// Answer is the outcome of one question about a row.
type Answer struct {
	Status
	Values []string
}

// Slot is the place of an Answer in a row. It has the answer, or a line that gets one later.
type Slot struct {
	Line   int64  // -1: the Answer is known. Several slots can have the same line.
	Detail string // of a known answer; the index only stores it
	Answer
}

// Row is a row of a table.
type Row struct {
	Number uint64 // rises from row to row
	Cells  []string
	Slots  []Slot
}

// Column is a cell of a row if Slot is negative, and otherwise a value of that slot.
type Column struct{ Slot, Position int }

func (r *Row) value(c Column) string {
	values := r.Cells
	if c.Slot >= 0 {
		values = r.Slots[c.Slot].Values
	}
	if c.Position >= len(values) {
		return ""
	}
	return values[c.Position]
}

func (r *Row) status() (s Status) {
	for i := range r.Slots {
		slot := &r.Slots[i]
		s = Status{max(s.State, slot.State), s.Doubtful || slot.Doubtful, s.Corrected || slot.Corrected}
	}
	return s
}

// Bits of an encoded Status, above those of its State.
const (
	doubtfulBit  = 4
	correctedBit = 8
)

func (s Status) encode() byte {
	b := byte(s.State)
	if s.Doubtful {
		b |= doubtfulBit
	}
	if s.Corrected {
		b |= correctedBit
	}
	return b
}

func decodeStatus(b byte) Status {
	return Status{State(b % doubtfulBit), b&doubtfulBit != 0, b&correctedBit != 0}
}

func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

func appendList(b []byte, texts []string) []byte {
	return appendTexts(binary.AppendUvarint(b, uint64(len(texts))), texts...)
}

func (r *Row) encode(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(b, r.Number), uint64(len(r.Slots)))
	for i := range r.Slots {
		slot := &r.Slots[i]
		if b = binary.AppendUvarint(b, uint64(slot.Line+1)); slot.Line < 0 {
			b = appendList(appendTexts(append(b, slot.encode()), slot.Detail), slot.Values)
		}
	}
	return appendList(b, r.Cells)
}

// decode reads a record into r, and reuses the slices of r. Slots with a line are pending.
func (r *Row) decode(record string) {
	d := decoder{record}
	r.Number = d.number()
	if n := d.length(); n != len(r.Slots) {
		r.Slots = make([]Slot, n)
	}
	for i := range r.Slots {
		slot := &r.Slots[i]
		slot.Line, slot.Detail, slot.Status, slot.Values = int64(d.number())-1, "", Status{State: Pending}, slot.Values[:0]
		if slot.Line < 0 {
			slot.Status, slot.Detail, slot.Values = decodeStatus(byte(d.number())), d.text(), d.list(slot.Values)
		}
	}
	r.Cells = d.list(r.Cells[:0])
}

// decoder reads a record without copying its texts. Beyond the end it returns zero values.
type decoder struct{ rest string }

func (d *decoder) number() (n uint64) {
	for shift := 0; d.rest != ""; shift += 7 {
		b := d.rest[0]
		d.rest, n = d.rest[1:], n|uint64(b&0x7f)<<shift
		if b < 0x80 {
			break
		}
	}
	return n
}

func (d *decoder) length() int {
	n := d.number()
	return int(min(n, uint64(len(d.rest))))
}

func (d *decoder) text() (text string) {
	n := d.length()
	text, d.rest = d.rest[:n], d.rest[n:]
	return text
}

func (d *decoder) list(texts []string) []string {
	for range d.length() {
		texts = append(texts, d.text())
	}
	return texts
}
