package tablefile

import (
	"encoding/base64"
	"errors"
	"io"
	"math/big"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress/zstd"
	"github.com/parquet-go/parquet-go/format"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// rowGroup is how many rows are in memory until they are written.
const rowGroup = 50_000

type parquetReader struct {
	f     File
	r     *parquet.GenericReader[any]
	names []string
	parts []part
	rows  []parquet.Row
	at    int
	err   error
}

// part is a top-level field, with its leaf columns.
type part struct {
	field     parquet.Field
	from, end int
}

func partsOf(schema *parquet.Schema) (all []part) {
	at := 0
	for _, f := range schema.Fields() {
		n := leaves(f)
		all = append(all, part{f, at, at + n})
		at += n
	}
	return all
}

func leaves(n parquet.Node) int {
	if n.Leaf() {
		return 1
	}
	all := 0
	for _, f := range n.Fields() {
		all += leaves(f)
	}
	return all
}

func readParquet(f File) (Reader, error) {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	file, err := parquet.OpenFile(f, size)
	if err != nil {
		return nil, err
	}
	p := &parquetReader{f: f, r: parquet.NewGenericReader[any](file, file.Schema()), parts: partsOf(file.Schema())}
	for _, x := range p.parts {
		p.names = append(p.names, x.field.Name())
	}
	return p, nil
}

func (p *parquetReader) Columns() []string { return p.names }

func (p *parquetReader) Next() (Row, error) {
	if p.at == len(p.rows) {
		if p.err != nil {
			return Row{}, p.err
		}
		p.rows, p.at = make([]parquet.Row, 64), 0
		n, err := p.r.ReadRows(p.rows)
		p.rows, p.err = p.rows[:n], err
		if n == 0 && err == nil {
			p.err = io.EOF
		}
		return p.Next()
	}
	raw := p.rows[p.at].Clone() // the next rows are read into the same memory
	p.at++
	cells := make([]string, len(p.parts))
	for i, x := range p.parts {
		var texts []string
		for _, v := range raw {
			if v.Column() >= x.from && v.Column() < x.end && !v.IsNull() {
				texts = append(texts, textOf(v, x.field))
			}
		}
		cells[i] = strings.Join(texts, ", ")
	}
	return Row{Cells: cells, raw: raw}, nil
}

func (p *parquetReader) Close() error { return errors.Join(p.r.Close(), p.f.Close()) }

// textOf is a value as a person writes it.
func textOf(v parquet.Value, field parquet.Field) string {
	if field.Leaf() {
		if l := field.Type().LogicalType(); l != nil {
			switch t := l.Value.(type) {
			case *format.TimestampType:
				return time.Unix(0, v.Int64()*int64(t.Unit.Value.Duration())).UTC().Format(time.RFC3339Nano)
			case *format.DateType:
				return time.Unix(int64(v.Int32())*86400, 0).UTC().Format(time.DateOnly)
			case *format.DecimalType:
				return decimal(v, int(t.Scale))
			}
		}
	}
	switch v.Kind() {
	case parquet.ByteArray, parquet.FixedLenByteArray:
		if b := v.ByteArray(); !utf8.Valid(b) {
			return base64.StdEncoding.EncodeToString(b)
		}
		return string(v.ByteArray())
	case parquet.Double:
		return strconv.FormatFloat(v.Double(), 'f', -1, 64)
	case parquet.Float:
		return strconv.FormatFloat(float64(v.Float()), 'f', -1, 32)
	}
	return v.String()
}

func decimal(v parquet.Value, scale int) string {
	n := new(big.Int)
	switch v.Kind() {
	case parquet.Int32:
		n.SetInt64(int64(v.Int32()))
	case parquet.Int64:
		n.SetInt64(v.Int64())
	default: // two's complement, the highest byte first
		b := v.ByteArray()
		n.SetBytes(b)
		if len(b) > 0 && b[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))))
		}
	}
	return new(big.Rat).SetFrac(n, new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)).FloatString(scale)
}

// ordered is a group whose fields are in an order of their own. parquet.Group sorts them by name.
type ordered struct {
	parquet.Group
	fields []parquet.Field
}

func (o ordered) Fields() []parquet.Field { return o.fields }

type parquetWriter struct {
	w    *parquet.GenericWriter[any]
	l    layout
	from []part // of each column; the zero value: it is a text
	rows int
}

// checkParquetOutput is the part of CheckOutput for Parquet.
func checkParquetOutput(_ *Source, o Output, l layout) error {
	seen := make(map[string]bool, len(l.names))
	for _, name := range l.names {
		if seen[name] {
			return fault.New(fault.Invalid, "sheet.write", o.Name, "two columns have the name %q, which Parquet does not allow", name).
				WithRemedy("rename one of them, or write CSV")
		}
		seen[name] = true
	}
	return nil
}

func newParquet(w io.Writer, s *Source, l layout) (Writer, error) {
	if err := checkParquetOutput(s, Output{}, l); err != nil {
		return nil, err
	}
	p := &parquetWriter{l: l, from: make([]part, len(l.names))}
	if in, ok := s.Reader.(*parquetReader); ok {
		copy(p.from, in.parts)
	}
	for _, at := range l.places {
		p.from[at] = part{}
	}
	o := ordered{Group: parquet.Group{}}
	for i, name := range l.names {
		f := p.from[i].field
		if f == nil {
			f = parquet.Group{name: parquet.Optional(parquet.String())}.Fields()[0]
		}
		o.Group[name], o.fields = f, append(o.fields, f)
	}
	p.w = parquet.NewGenericWriter[any](w, parquet.NewSchema("table", o), parquet.Compression(&zstd.Codec{}), parquet.CreatedBy("autoglm", "", ""))
	return p, nil
}

func (p *parquetWriter) Write(row Row, values []string) error {
	cells := p.l.cells(row, values)
	raw, _ := row.raw.(parquet.Row)
	var out parquet.Row
	column := 0
	for i, x := range p.from {
		if x.field == nil {
			v := parquet.NullValue().Level(0, 0, column)
			if cells[i] != "" {
				v = parquet.ByteArrayValue([]byte(strings.ToValidUTF8(cells[i], "\uFFFD"))).Level(0, 1, column)
			}
			out = append(out, v)
			column++
			continue
		}
		for _, v := range raw {
			if v.Column() >= x.from && v.Column() < x.end {
				out = append(out, v.Level(v.RepetitionLevel(), v.DefinitionLevel(), column+v.Column()-x.from))
			}
		}
		column += x.end - x.from
	}
	if _, err := p.w.WriteRows([]parquet.Row{out}); err != nil {
		return err
	}
	if p.rows++; p.rows%rowGroup == 0 {
		return p.w.Flush()
	}
	return nil
}

func (p *parquetWriter) Close() error { return p.w.Close() }
