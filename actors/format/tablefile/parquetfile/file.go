package parquetfile

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
)

// file is one Parquet file whose footer has been read and checked.
type file struct {
	r       io.ReaderAt
	dataEnd int64 // the offset of the footer
	footer  record
	schema  *schema
	rows    int64
}

// chunk is the data of one leaf column in one row group.
type chunk struct {
	metadata   record
	start, end int64 // offsets; no page goes beyond end
	values     int64 // including nulls
}

// chunkSlack is added to the size that a chunk declares. Versions of parquet-mr before 1.2.9 did
// not count the header of the dictionary.
const chunkSlack = 100

// Detect reports whether a file that begins with head is Parquet. It may be encrypted or damaged.
func Detect(head []byte) bool {
	if len(head) < 5 || string(head[:4]) != magic && string(head[:4]) != magicEncrypted {
		return false
	}
	// A Thrift field or the length of an encrypted page follows. A text has neither.
	return head[4] == 0x15 || len(head) >= 8 && head[7] == 0 && head[4]|head[5]|head[6] != 0
}

func openFile(r io.ReaderAt, size int64, limits Limits) (*file, error) {
	f := &file{r: r}
	var tail [8]byte
	if size >= int64(len(magic)+len(tail)) {
		if err := f.read(tail[:], size-int64(len(tail))); err != nil {
			return nil, err
		}
	}
	length := int64(binary.LittleEndian.Uint32(tail[:]))
	f.dataEnd = size - int64(len(tail)) - length
	switch {
	case string(tail[4:]) == magicEncrypted:
		return nil, encrypted()
	case string(tail[4:]) != magic:
		return nil, damaged("it has no footer, so it was cut off or not written to its end")
	case f.dataEnd < int64(len(magic)):
		return nil, damaged("its footer is longer than the file")
	case length > footerMax:
		return nil, tooLarge("write it with larger row groups, or split it into several files",
			"the footer of the Parquet file has %d MiB; the limit is %d MiB", length>>20, footerMax>>20)
	}
	in := input{rest: make([]byte, length)}
	if err := f.read(in.rest, f.dataEnd); err != nil {
		return nil, err
	}
	if f.footer = in.record(); in.failed {
		return nil, damaged("its footer cannot be decoded")
	}
	if f.footer.get(fileEncryption).present() {
		return nil, encrypted()
	}
	var err error
	if f.schema, err = parseSchema(f.footer.get(fileSchema).list(), limits); err != nil {
		return nil, err
	}
	return f, f.checkGroups()
}

func encrypted() error {
	return refused("decrypt it with the program that has its keys", "the Parquet file is encrypted")
}

func (f *file) read(b []byte, offset int64) error {
	n, err := f.r.ReadAt(b, offset)
	switch {
	case n == len(b):
		return nil
	case errors.Is(err, io.EOF):
		return damaged("it ends too early")
	}
	return err
}

// checkGroups finds the faults that the footer shows, before any row is read.
func (f *file) checkGroups() error {
	if f.footer.get(fileGroups).kind != kindList {
		return damaged("its footer has no list of row groups")
	}
	// Each chunk repeats the path of its leaf, so no valid footer is refused here.
	if f.schema.pathBytes > footerMax/int64(max(1, f.footer.get(fileGroups).list().size)) {
		return damaged("the names of its columns do not fit into its footer")
	}
	var bytes int64
	for item := range f.footer.get(fileGroups).items() {
		group := item.record()
		n, chunks := group.get(groupRows).int(), group.get(groupChunks).list()
		validRows := group.get(groupRows).present() && n >= 0 && n <= math.MaxInt64-f.rows
		if !validRows || len(group) > editedFieldsMax || n > 0 && chunks.size != len(f.schema.leaves) {
			return damaged("a row group does not fit the schema")
		}
		if n == 0 {
			continue
		}
		f.rows += n
		for _, leaf := range f.schema.leaves {
			c, err := f.chunk(chunks.pop(), leaf)
			if err != nil {
				return err
			}
			if bytes += c.metadata.get(columnCompressedBytes).int(); bytes > f.dataEnd || c.values < n {
				return damaged("the column %.100q does not have the size that the footer says", leaf.path())
			}
		}
	}
	if declared := f.footer.get(fileRows).int(); declared > f.rows { // Some writers declare 0.
		return damaged("its footer says %d rows, but its row groups have %d", declared, f.rows)
	}
	return nil
}

// chunk locates the data of a leaf, given its ColumnChunk.
func (f *file) chunk(v value, leaf *node) (chunk, error) {
	outer := v.record()
	m := outer.get(chunkMetadata).record()
	c := chunk{metadata: m, start: m.get(columnDataOffset).int(), values: m.get(columnValues).int()}
	if dictionary := m.get(columnDictionaryOffset).int(); dictionary > 0 && dictionary < c.start {
		c.start = dictionary
	}
	size := m.get(columnCompressedBytes).int()
	outside := c.start < int64(len(magic)) || size < 0 || size > f.dataEnd-c.start
	switch codec := m.get(columnCodec).int(); {
	case outside && len(outer.get(chunkPath).bytes()) > 0:
		return c, refused("use the folder that has the parts", "the Parquet file only describes other files, and has no data")
	case outside || m.get(columnType).int() != int64(leaf.physical) || len(m) > editedFieldsMax:
		return c, damaged("the footer has a wrong position or type for the column %.100q", leaf.path())
	case codec == codecLZO || codec < 0 || codec > codecLZ4Raw:
		return c, refused("write it with zstd or snappy",
			"the column %.100q is compressed with LZO or an unknown codec (number %d), which is not supported", leaf.path(), codec)
	}
	c.end = min(c.start+size+chunkSlack, f.dataEnd)
	return c, nil
}

// keyValue returns a value of the metadata of the file, or nil.
func (f *file) keyValue(key string) []byte {
	for item := range f.footer.get(fileKeyValues).items() {
		if pair := item.record(); string(pair.get(pairKey).bytes()) == key {
			return pair.get(pairValue).bytes()
		}
	}
	return nil
}

// converters returns a converter for each leaf, from the schema and from the metadata.
func (f *file) converters() []converter {
	converters := make([]converter, len(f.schema.leaves))
	for i, leaf := range f.schema.leaves {
		if converters[i].physical = leaf.physical; leaf.logical.fits(leaf.physical, leaf.width) {
			converters[i].logicalType = leaf.logical
		}
	}
	applyArrowTypes(f.keyValue(arrowKey), converters)
	applyPandasTypes(f.keyValue(pandasKey), f.schema.root.children, converters)
	applyGeoTypes(f.keyValue(geoKey), f.schema.root.children, converters)
	return converters
}
