package xlsx

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"net/url"
	"path"
	"strings"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	directoryMax = 1 << 20 // bytes of the list of parts, if there are Limits; an entry has 46 or more
	listMax      = 1 << 20 // entries of one list in memory: styles, merged ranges, shared formulas
	relationsMax = 1 << 16 // relationships of one part, without hyperlinks

	contentTypesPart = "[Content_Types].xml"
)

// Limits bound the time and memory that a workbook takes. Zero means no limit.
type Limits struct {
	Packed   int64 // bytes of the file
	Unpacked int64 // bytes of its parts
	Row      int64 // bytes of the texts of one row
}

// expansionMax times Limits.Unpacked bounds what the rows of a sheet expand to. Shared texts,
// shared formulas, merged ranges and gaps between cells make rows larger than their XML.
const expansionMax = 10

// Archive is the zip archive of a workbook.
type Archive struct {
	name   string // of the file, for errors
	limits Limits
	zip    *zip.Reader
	parts  map[string]*zip.File // by partKey
}

// OpenArchive checks the list of parts against the limits. It unpacks nothing.
func OpenArchive(r io.ReaderAt, size int64, name string, limits Limits) (*Archive, error) {
	a := &Archive{name: name, limits: limits, parts: map[string]*zip.File{}}
	if limits.Packed > 0 && size > limits.Packed {
		return nil, a.tooLarge("the workbook has %.1f MB; the limit for workbooks is %d MB", float64(size)/1e6, limits.Packed/1e6)
	}
	in := &limitedReaderAt{r, math.MaxInt64}
	if limits.Packed > 0 {
		in.left = directoryMax
	}
	var err error
	if a.zip, err = zip.NewReader(in, size); errors.Is(err, errDirectory) {
		return nil, a.tooLarge("the workbook has too many files in it")
	} else if err != nil {
		return nil, a.damaged("its zip archive is incomplete or invalid: %w", err)
	}
	in.left = math.MaxInt64
	var unpacked int64
	for _, f := range a.zip.File {
		if limits.Unpacked > 0 && f.UncompressedSize64 > uint64(limits.Unpacked-unpacked) {
			return nil, a.tooLarge("the workbook has more than %d MB when it is unpacked, which is the limit for workbooks",
				limits.Unpacked/1e6)
		}
		if f.CompressedSize64 > uint64(size) {
			return nil, a.damaged("its parts are larger than the file")
		}
		size -= int64(f.CompressedSize64)
		unpacked += int64(f.UncompressedSize64)
		a.parts[partKey(f.Name)] = f
	}
	return a, nil
}

// IsWorkbook reports whether a zip archive has the main part of a workbook.
func IsWorkbook(r io.ReaderAt, size int64) bool {
	z, err := zip.NewReader(&limitedReaderAt{r, directoryMax}, size)
	if err != nil {
		return false
	}
	for _, f := range z.File {
		if name := path.Base(partKey(f.Name)); name == "workbook.xml" || name == "workbook.bin" {
			return true
		}
	}
	return false
}

// IsEncrypted reports whether a file is a workbook with a password. Such a workbook is stored in
// the same kind of container as an .xls file. The names in its directory tell the two apart.
func IsEncrypted(r io.ReaderAt) bool {
	b := make([]byte, 4096)
	if n, _ := r.ReadAt(b, 0); n < 512 || !bytes.HasPrefix(b, []byte("\xd0\xcf\x11\xe0")) || b[30] > 12 {
		return false
	}
	n, _ := r.ReadAt(b, (int64(binary.LittleEndian.Uint32(b[48:]))+1)<<b[30]) // a short read finds nothing
	names := bytes.ReplaceAll(b[:n], []byte{0}, nil)
	return bytes.Contains(names, []byte("EncryptedPackage")) || bytes.Contains(names, []byte("EncryptionInfo")) ||
		bytes.Contains(names, []byte("DataSpaces"))
}

var errDirectory = errors.New("the list of files is too long")

// limitedReaderAt fails when more than a total number of bytes is read.
type limitedReaderAt struct {
	r    io.ReaderAt
	left int64
}

// ReadAt implements io.ReaderAt.
func (l *limitedReaderAt) ReadAt(b []byte, at int64) (int, error) {
	if l.left -= int64(len(b)); l.left < 0 {
		return 0, errDirectory
	}
	return l.r.ReadAt(b, at)
}

func partKey(name string) string {
	return strings.ToLower(strings.TrimPrefix(strings.ReplaceAll(name, `\`, "/"), "/"))
}

func (a *Archive) part(name string) *zip.File { return a.parts[partKey(name)] }

// scan returns a scanner for a part. The part needs no Close, because it holds only memory.
func (a *Archive) scan(part *zip.File) *scanner {
	if part.Flags&1 != 0 {
		return &scanner{err: fault.New(fault.Invalid, opOpen, a.name, "is a zip archive with a password").
			WithRemedy("save the workbook without a password")}
	}
	r, err := part.Open()
	if err != nil {
		return &scanner{err: err}
	}
	return newScanner(r)
}

// walk calls visit with each start tag of a part, if that part exists.
func (a *Archive) walk(part *zip.File, visit func(s *scanner)) error {
	if part == nil {
		return nil
	}
	s := a.scan(part)
	for s.next() {
		if s.kind == startTag {
			visit(s)
		}
	}
	return a.partError(part, s.err)
}

// relation is a link from one part to another.
type relation struct {
	id, kind string    // kind is the last word of the type, such as "worksheet"
	target   *zip.File // nil if the part is missing
}

func (a *Archive) relationsPart(from string) *zip.File {
	folder, name := path.Split(partKey(from))
	return a.part(folder + "_rels/" + name + ".rels")
}

// relations returns the links of a part; from is "" for the archive.
func (a *Archive) relations(from string) (all []relation, err error) {
	err = a.walk(a.relationsPart(from), func(s *scanner) {
		kind := path.Base(s.attr("Type"))
		if !s.is(2, "Relationship") || kind == "hyperlink" {
			return
		}
		target := strings.ReplaceAll(s.attr("Target"), `\`, "/")
		if !strings.HasPrefix(target, "/") {
			target = path.Join(path.Dir(partKey(from)), target)
		}
		if decoded, err := url.PathUnescape(target); err == nil && a.part(target) == nil {
			target = decoded
		}
		if all = append(all, relation{s.attr("Id"), kind, a.part(target)}); len(all) > relationsMax {
			s.err = a.tooLarge("a part of the workbook has more than %d links to other parts", relationsMax)
		}
	})
	return all, err
}

// related returns the first part of a kind. Some programs omit the link and use the usual name.
func (a *Archive) related(relations []relation, kind, usualName string) *zip.File {
	for _, r := range relations {
		if r.kind == kind && r.target != nil {
			return r.target
		}
	}
	return a.part(usualName)
}

const (
	opOpen  = "sheet.open"
	opWrite = "sheet.write"
)

// partError adds the name of a part to an error. A fault, for example of the storage, is kept.
func (a *Archive) partError(part *zip.File, err error) error {
	if _, ok := errors.AsType[*fault.Error](err); ok || err == nil {
		return err
	}
	if errors.Is(err, errTooLong) {
		return fault.New(fault.TooLarge, opOpen, a.name, "%.100s: %w", part.Name, err).WithRemedy("shorten or remove the longest cells")
	}
	return a.damaged("%.100s: %w", part.Name, err)
}

func (a *Archive) damaged(format string, args ...any) error {
	return fault.New(fault.Invalid, opOpen, a.name, "the workbook is damaged: %w", fmt.Errorf(format, args...)).
		WithRemedy("get a new copy, or open it in a spreadsheet program and save it again")
}

func (a *Archive) tooLarge(format string, args ...any) error {
	return fault.New(fault.TooLarge, opOpen, a.name, format, args...).
		WithRemedy("save the sheet as CSV or Parquet, which may have any size")
}

// checkExpansion refuses a sheet whose rows have expanded to more bytes than the limits allow.
func (a *Archive) checkExpansion(size int64) error {
	if limit := expansionMax * a.limits.Unpacked; limit > 0 && size > limit {
		return a.tooLarge("the cells of the sheet have more than %d MB when they are decoded, which is the limit for workbooks", limit/1e6)
	}
	return nil
}

// cellText finishes the decoding of a text from the XML.
func cellText(b []byte) []byte {
	if b = unescape(b); !utf8.Valid(b) {
		return bytes.ToValidUTF8(b, []byte("\uFFFD"))
	}
	return b
}
