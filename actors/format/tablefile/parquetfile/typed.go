package parquetfile

import (
	"encoding/binary"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Type is the type of a column that a Writer encodes.
type Type uint8

// The types. A column with a cell that does not fit its type becomes a Text.
const (
	Text Type = iota
	Integer
	Number
	Boolean
	Date

	partitionInteger // All its cells are integers, and none is null in the metadata of pandas.
)

// typeNames has each Type in the terms of Parquet and of the programs that store their own schema.
var typeNames = [...]struct {
	physical                          int
	pandas, numpy, spark, avro, arrow string
}{
	Text:             {typeByteArray, "unicode", "object", "string", `"string"`, "string"},
	Integer:          {typeInt64, "int64", "Int64", "long", `"long"`, "int64"},
	Number:           {typeDouble, "float64", "float64", "double", `"double"`, "float64"},
	Boolean:          {typeBoolean, "bool", "boolean", "boolean", `"boolean"`, "bool"},
	Date:             {typeInt32, "date", "object", "date", `{"type":"int","logicalType":"date"}`, "date32"},
	partitionInteger: {typeInt64, "int64", "int64", "long", `"long"`, "int64"},
}

// IsNumber reports whether a text is a number in the notation of JSON, unlike "007" and "NaN".
var IsNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$`).MatchString

// exactMax is the bound below which a float64 holds every integer.
const exactMax = 1 << 53

// appendValue appends the plain encoding of a cell. It reports false if the cell does not fit.
func (t Type) appendValue(b []byte, cell string) ([]byte, bool) {
	switch t {
	case Text:
		return append(b, strings.ToValidUTF8(cell, "\uFFFD")...), true
	case Boolean:
		if strings.EqualFold(cell, "true") {
			return append(b, 1), true
		}
		return append(b, 0), strings.EqualFold(cell, "false")
	case Date:
		day, err := time.Parse(time.DateOnly, cell)
		return binary.LittleEndian.AppendUint32(b, uint32(day.Unix()/(24*60*60))), err == nil
	case Number:
		n, err := strconv.ParseFloat(cell, 64)
		exact := math.Abs(n) < exactMax || strings.ContainsAny(cell, ".eE") || strconv.FormatFloat(n, 'f', 0, 64) == cell
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(n)), err == nil && exact && IsNumber(cell)
	}
	n, err := strconv.ParseInt(cell, 10, 64)
	fits := err == nil
	if !fits { // 3.0 and 1e3 are integers in a JSON schema.
		f, err := strconv.ParseFloat(cell, 64)
		n, fits = int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < exactMax
	}
	return binary.LittleEndian.AppendUint64(b, uint64(n)), fits && (t == partitionInteger || IsNumber(cell))
}

// textCopy holds the cells of a typed column as texts until the file is complete. A cell that does
// not fit can come after row groups were written, and all groups need the same type.
type textCopy struct {
	open   *chunkWriter
	chunks []chunkWriter // one for each complete row group
	needed bool
}

func (c *textCopy) endGroup() error {
	err := c.open.endPage()
	c.chunks = append(c.chunks, *c.open)
	c.open.reset()
	return err
}

// useTextCopies writes the texts of each column with a cell that did not fit, and makes the row
// groups point to them. The typed chunks of such a column stay in the file, unused.
func (w *Writer) useTextCopies() error {
	if len(w.Untyped()) == 0 {
		return nil
	}
	var groups list
	for n, encoded := range slices.Collect(w.groups.encode().items()) {
		group := encoded.record()
		chunks, leaf := slices.Collect(group.get(groupChunks).items()), 0
		for _, c := range w.columns {
			if c.kept != nil {
				leaf += c.kept.endLeaf - c.kept.firstLeaf
				continue
			}
			if c.texts != nil && c.texts.needed {
				metadata, err := c.texts.chunks[n].finish(&w.out)
				if err != nil {
					return err
				}
				chunks[leaf] = chunkOf(metadata)
			}
			leaf++
		}
		groups.push(group.with(field{groupChunks, listOf(chunks...)}).encode())
	}
	w.groups = groups
	for i, c := range w.edit.changes {
		if column := &w.columns[c.position]; column.texts != nil && column.texts.needed {
			column.writer, w.edit.changes[i].typ = column.texts.open, Text
		}
	}
	return nil
}

// Untyped returns the names of the columns that are texts, because a cell did not fit their type.
func (w *Writer) Untyped() (names []string) {
	for _, c := range w.columns {
		if c.texts != nil && c.texts.needed {
			names = append(names, c.writer.leaf.name)
		}
	}
	return names
}
