package parquetfile

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
)

// Column is a column of an output.
type Column struct {
	Name string
	Keep bool // It is the column of the source at the same position.
	Type Type // of a column that is not kept
}

// groupBytesMax ends a row group of a table that has no Parquet source, in bytes of text.
const groupBytesMax = 16 << 20

// Writer writes a Parquet file. With a source, the output has the row groups of the source, and
// the chunks of the columns that are kept are copied without decoding them.
type Writer struct {
	buffered   *bufio.Writer
	out        output
	spool      spool
	textSpool  spool       // for each textCopy
	source     *table      // may be nil
	converters []converter // of the source
	columns    []outputColumn
	edit       edit

	cursor groupCursor
	group  *group // of the source, that has the next row
	rows   int64  // in the open row group
	bytes  int    // of their text
	groups list   // that are complete
	value  []byte
	err    error
}

// outputColumn has either a field of the source or a writer.
type outputColumn struct {
	kept   *node
	writer *chunkWriter
	texts  *textCopy // nil unless Column.Type is set
}

// CheckWritable refuses a folder whose parts cannot be written as one Parquet file.
func (r *Reader) CheckWritable() error {
	if r.table.groupBytes <= footerMax {
		return nil
	}
	return tooLarge("use one subfolder at a time, or write JSON Lines",
		"one Parquet file with all parts would have a footer of %d MiB; the limit is %d MiB", r.table.groupBytes>>20, footerMax>>20)
}

// NewWriter returns a writer to w. source may be nil. Otherwise columns must begin with one Column
// for each of the source, and Write must get the rows of the source in order, from the first one.
// dir is for temporary files.
func NewWriter(w io.Writer, source *Reader, columns []Column, dir string) *Writer {
	p := &Writer{buffered: bufio.NewWriter(w), spool: spool{dir: dir, memoryMax: spoolBytesMax}}
	p.out.w, p.textSpool = p.buffered, p.spool
	var names []string
	if source != nil {
		p.source, p.cursor, names = source.table, groupCursor{table: source.table}, source.Columns()
		p.converters = source.builder.converters
		p.edit = edit{fields: len(p.source.fields()), sourceRows: p.source.rows, merged: len(p.source.parts) > 1}
	}
	root := &node{}
	for i, c := range columns {
		if c.Keep && i < p.edit.fields {
			p.columns = append(p.columns, outputColumn{kept: p.source.fields()[i]})
			continue
		}
		leaf := &node{name: c.Name, parent: root, repetition: optional, def: 1, physical: typeByteArray}
		if c.Keep && i < len(names) {
			if leaf.name = names[i]; p.source.partitions[i-p.edit.fields].integer {
				c.Type = partitionInteger
			}
		}
		leaf.name = strings.ToValidUTF8(leaf.name, "\uFFFD")
		column := outputColumn{writer: p.newChunkWriter(leaf, len(columns))}
		if c.Type != Text && c.Type != partitionInteger {
			textLeaf := *leaf
			column.texts = &textCopy{open: p.newChunkWriter(&textLeaf, len(columns))}
			column.texts.open.spool = &p.textSpool
		}
		leaf.physical = typeNames[c.Type].physical
		p.columns = append(p.columns, column)
		p.edit.changes = append(p.edit.changes, change{position: i, name: leaf.name, typ: c.Type})
	}
	if source != nil {
		if _, _, changed := p.edit.pandasLabels(p.source.first.keyValue(pandasKey)); changed {
			source.note("pandas will read the column labels of the output as strings, because Parquet cannot store labels of several types")
		}
	}
	p.err = p.out.write([]byte(magic))
	return p
}

func (w *Writer) newChunkWriter(leaf *node, writers int) *chunkWriter {
	return &chunkWriter{leaf: leaf, codec: codecZstd, spool: &w.spool, pageBytes: min(pageBytesMax, pageBytesTotal/writers)}
}

// Write writes a row, which has a cell for each column. The cells of kept fields are not used.
func (w *Writer) Write(row Row) error {
	if w.err == nil {
		w.err = w.write(row)
	}
	return w.err
}

func (w *Writer) write(row Row) (err error) {
	if w.source != nil && w.group == nil {
		if w.group, err = w.cursor.next(); errors.Is(err, io.EOF) {
			return refused("do not change it until the command has ended", "the table changed while it was read")
		} else if err != nil {
			return err
		}
	}
	for _, c := range w.edit.changes {
		cell := row.Cells[c.position]
		_, blank := slices.BinarySearch(row.Blank, c.position)
		if err := w.add(&w.columns[c.position], c.typ, cell, blank); err != nil {
			return err
		}
		w.bytes += len(cell) + 4
	}
	if w.rows++; w.group != nil && w.rows == w.group.rows || w.group == nil && w.bytes >= groupBytesMax {
		return w.endGroup()
	}
	return nil
}

// add adds a cell to a column. An empty cell is null, unless it is a blank text of the source.
func (w *Writer) add(c *outputColumn, t Type, cell string, blank bool) error {
	def := 1
	if cell == "" && (!blank || t != Text) {
		def = 0
	}
	if c.texts != nil {
		w.value, _ = Text.appendValue(w.value[:0], cell)
		if err := c.texts.open.add(0, def, w.value); err != nil {
			return err
		}
	}
	var fits bool
	if w.value, fits = t.appendValue(w.value[:0], cell); !fits && def == 1 {
		if c.texts == nil {
			return refused("do not change it until the command has ended", "the table changed while it was read")
		}
		c.texts.needed, def = true, 0
	}
	return c.writer.add(0, def, w.value)
}

// Close completes the file, which may have fewer rows than the source.
func (w *Writer) Close() error {
	if w.err == nil && w.rows > 0 {
		w.err = w.endGroup()
	}
	if w.err == nil {
		w.err = w.useTextCopies()
	}
	if w.err == nil {
		footer := w.footer().encode().raw
		w.err = w.out.write(append(binary.LittleEndian.AppendUint32(footer, uint32(len(footer))), magic...))
	}
	if w.err == nil {
		w.err = w.buffered.Flush()
	}
	return cmp.Or(w.err, errors.Join(w.cursor.close(), w.spool.close(), w.textSpool.close()))
}

func (w *Writer) endGroup() error {
	var chunks list
	start, size := w.out.offset, int64(0)
	add := func(metadata record, err error) error {
		size += metadata.get(columnBytes).int()
		chunks.push(chunkOf(metadata))
		return err
	}
	for _, c := range w.columns {
		if c.texts != nil {
			if err := c.texts.endGroup(); err != nil {
				return err
			}
		}
		if c.kept == nil {
			if err := add(c.writer.finish(&w.out)); err != nil {
				return err
			}
			continue
		}
		keep := w.copyChunk
		if w.rows < w.group.rows {
			keep = w.copyRows
		}
		for _, leaf := range w.source.first.schema.leaves[c.kept.firstLeaf:c.kept.endLeaf] {
			if err := add(keep(leaf)); err != nil {
				return named(err, w.group.part.name)
			}
		}
	}
	var stored record
	if w.group != nil {
		// Sorting columns are positions of leaves, so they are valid only if no leaf has changed.
		if stored = w.group.record; w.group.moved || len(w.edit.changes) > 0 && w.edit.changes[0].position < w.edit.fields {
			stored = stored.with(field{id: groupSorting})
		}
	}
	w.groups.push(stored.with(field{groupChunks, chunks.encode()}, field{groupBytes, i64(size)}, field{groupRows, i64(w.rows)},
		field{groupOffset, i64(start)}, field{groupCompressedBytes, i64(w.out.offset - start)}, field{id: groupOrdinal}).encode())
	w.edit.rows += w.rows
	w.group, w.rows, w.bytes = nil, 0, 0
	w.spool.reset()
	return nil
}

// copyChunk copies the pages of a leaf and returns their ColumnMetaData. The offsets and the size
// come from the page headers, because some writers declare wrong ones.
func (w *Writer) copyChunk(leaf *node) (record, error) {
	pages := newPageReader(w.group.file, w.group.chunks[leaf.firstLeaf], leaf)
	var dictionary, data value
	for pages.left > 0 {
		p, err := pages.next()
		if err != nil {
			return nil, err
		}
		if offset := w.out.offset + p.start - pages.start; p.kind == dictionaryPage {
			dictionary = i64(offset)
		} else if !data.present() {
			data = i64(offset)
		}
	}
	size := pages.at - pages.start
	metadata := pages.metadata.with(field{columnPath, pathOf(leaf)}, field{columnCompressedBytes, i64(size)},
		field{columnDataOffset, data}, field{columnDictionaryOffset, dictionary},
		field{id: columnIndexOffset}, field{id: columnBloomOffset}, field{id: columnBloomBytes})
	return metadata, w.out.copyFrom(w.group.file.read, extent{pages.start, size})
}

// copyRows encodes the first rows of a leaf again, for an output that ends inside a row group. Only
// a categorical leaf keeps its dictionary, which has the values of the other rows too.
func (w *Writer) copyRows(leaf *node) (record, error) {
	from, to := w.group.column(leaf, &pageMemory{limit: w.source.limits.PagesBytes}), w.newChunkWriter(leaf, 1)
	to.codec = from.pages.metadata.get(columnCodec).int() // Some readers need one codec for a column.
	pages := newPageReader(w.group.file, w.group.chunks[leaf.firstLeaf], leaf)
	first, err := pages.next()
	if err != nil {
		return nil, err
	}
	keepDictionary := first.kind == dictionaryPage && w.converters[leaf.firstLeaf].categorical
	if err := w.copyEntries(&from, to, keepDictionary); err != nil {
		return nil, err
	}
	if !keepDictionary {
		return to.finish(&w.out)
	}
	start, dictionary := w.out.offset, extent{first.start, pages.at - first.start}
	if err := w.out.copyFrom(w.group.file.read, dictionary); err != nil {
		return nil, err
	}
	to.size, to.stored = to.size+first.body-first.start+int64(first.size), to.stored+dictionary.size
	metadata, err := to.finish(&w.out)
	encodings := listOf(i32(encodingPlain), i32(encodingRLE), i32(encodingRLEDictionary))
	return metadata.with(field{columnDictionaryOffset, i64(start)}, field{columnEncodings, encodings}), err
}

// copyEntries copies the entries of the rows of the open row group.
func (w *Writer) copyEntries(from *columnReader, to *chunkWriter, keepIndexes bool) error {
	for rows := int64(0); ; {
		if err := from.peek(); err != nil {
			return err
		}
		if from.rep <= 0 {
			if rows == w.rows {
				return nil
			}
			rows++
		}
		if from.rep == endOfChunk {
			return from.pages.damaged("fewer values than the table has rows")
		}
		v, err := from.consume()
		if err == nil && keepIndexes {
			x, isIndexed := from.values.(*indexed) // Writers change to plain pages when a dictionary is full.
			if err = to.setIndexed(isIndexed); isIndexed {
				w.value = binary.LittleEndian.AppendUint32(w.value[:0], uint32(x.last))
				v = w.value
			}
		}
		if err == nil {
			err = to.add(from.rep, from.def, v)
		}
		if err != nil {
			return err
		}
	}
}

// footer returns the FileMetaData. It keeps the name of the source's writer, by which readers know
// the faults that the copied chunks and statistics may have.
func (w *Writer) footer() record {
	footer, root := record{{fileVersion, i32(1)}, {fileCreatedBy, text("autoglm")}}, record{{elementName, text("table")}}
	var stored *schema
	var storedOrders []value
	if w.source != nil {
		footer, stored = w.source.first.footer, w.source.first.schema
		root = stored.elements[0].record()
		if orders := footer.get(fileColumnOrders); orders.list().size == len(stored.leaves) && orders.list().kind == kindStruct {
			storedOrders = slices.Collect(orders.items())
		}
	}
	empty := record{}.encode()
	var elements, orders list
	elements.push(root.with(field{elementChildren, i32(len(w.columns))}).encode())
	for _, c := range w.columns {
		if c.kept == nil {
			leaf := c.writer.leaf
			e := record{{elementType, i32(leaf.physical)}, {elementRepetition, i32(optional)}, {elementName, text(leaf.name)}}
			switch leaf.physical {
			case typeInt32:
				e = append(e, field{elementConverted, i32(convertedDate)}, field{elementLogical, record{{logicalDate, empty}}.encode()})
			case typeByteArray:
				e = append(e, field{elementConverted, i32(convertedUTF8)}, field{elementLogical, record{{logicalString, empty}}.encode()})
			}
			elements.push(e.encode())
			orders.push(record{{orderByType, empty}}.encode())
			continue
		}
		for _, e := range stored.elements[c.kept.firstElement:c.kept.endElement] {
			elements.push(e)
		}
		for leaf := c.kept.firstLeaf; leaf < c.kept.endLeaf && storedOrders != nil; leaf++ {
			orders.push(storedOrders[leaf])
		}
	}
	ordersField := field{id: fileColumnOrders}
	if storedOrders != nil {
		ordersField.value = orders.encode()
	}
	return footer.with(field{fileSchema, elements.encode()}, field{fileRows, i64(w.edit.rows)}, field{fileGroups, w.groups.encode()},
		field{fileKeyValues, w.edit.keyValues(footer.get(fileKeyValues))}, ordersField)
}
