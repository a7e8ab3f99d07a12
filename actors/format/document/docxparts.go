package document

import (
	"archive/zip"
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/format/textio"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// entriesMax bounds the files of an archive, and its links, styles and lists.
const entriesMax = 1 << 16

// parts is the zip archive of a DOCX file.
type parts struct {
	*reading
	files    map[string]*zip.File // by their names in lower case
	unpacked int64                // bytes so far
}

func openParts(r *reading) (*parts, error) {
	if bytes.Count(r.data, []byte("PK\x01\x02")) > entriesMax { // Each entry of the directory begins so.
		return nil, tooLarge("the DOCX file has more than %d parts, which is the limit", entriesMax)
	}
	archive, err := zip.NewReader(bytes.NewReader(r.data), int64(len(r.data)))
	if err != nil {
		return nil, damaged("DOCX file", err)
	}
	p := &parts{reading: r, files: map[string]*zip.File{}}
	for _, f := range archive.File {
		p.files[partName(f.Name)] = f
	}
	return p, nil
}

func partName(name string) string {
	return strings.ToLower(strings.TrimPrefix(strings.ReplaceAll(name, `\`, "/"), "/"))
}

// links returns the names of the parts to which a part links, by the last word of the type of link.
// from is "" for the archive.
func (p *parts) links(from string) (map[string][]string, error) {
	folder, name := path.Split(from)
	links, seen := map[string][]string{}, map[string]bool{}
	err := p.walk(folder+"_rels/"+name+".rels", func(t tag) error {
		target := t.attribute("Target")
		if !strings.HasPrefix(target, "/") {
			target = path.Join(folder, target)
		}
		if target = partName(target); p.files[target] != nil && !seen[target] {
			kind := titleOf(path.Base(t.attribute("Type")))
			links[kind], seen[target] = append(links[kind], target), true
		}
		return nil
	})
	return links, err
}

// tag is a start tag, an end tag, or a text with the name of the start tag before it.
type tag struct {
	name       string // without a prefix; that of an end tag begins with a slash
	attributes []xml.Attr
	text       []byte // nil for a tag
}

func (t tag) attribute(name string) string {
	for _, a := range t.attributes {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

// short returns an attribute that is a name or a pattern, cut to a length that bounds the memory.
func (t tag) short(name string) string {
	value := t.attribute(name)
	return strings.Clone(value[:min(len(value), 128)])
}

func (t tag) number(name string) int {
	n, _ := strconv.Atoi(t.attribute(name)) // A missing or invalid number counts as 0.
	return n
}

// walk calls visit for the tags and texts of a part, if that part exists.
func (p *parts) walk(name string, visit func(tag) error) error {
	f := p.files[name]
	switch {
	case f == nil:
		return nil
	case f.Flags&1 != 0:
		return protected()
	case f.UncompressedSize64 > uint64(unpackedBytesMax-p.unpacked): // The zip reader enforces this size.
		return tooLarge("the DOCX file has more than %d MB when it is unpacked, which is the limit", unpackedBytesMax/1_000_000)
	}
	p.unpacked += int64(f.UncompressedSize64)
	stream, err := f.Open() // It holds only memory, so it needs no Close.
	if err != nil {
		return damaged("DOCX file", err)
	}
	token := &io.LimitedReader{R: textio.Text(stream, "")}
	decoder := xml.NewDecoder(bufio.NewReader(token))
	decoder.CharsetReader = func(_ string, r io.Reader) (io.Reader, error) { return r, nil } // textio has converted it.
	for open, depth := "", 0; ; {
		token.N = tokenBytesMax
		next, err := decoder.RawToken() // Unlike Token, it needs no memory for nested elements.
		switch {
		case token.N == 0:
			return fault.New(fault.TooLarge, op, "", "the DOCX file has a tag or a run of text of more than %d MB, which is the limit",
				tokenBytesMax/1_000_000).WithRemedy("save it as PDF or as text")
		case errors.Is(err, io.EOF) && depth == 0:
			return nil
		case err != nil:
			return damaged("DOCX file", err)
		}
		switch t := next.(type) {
		case xml.StartElement:
			open, depth = t.Name.Local, depth+1
			err = visit(tag{name: open, attributes: t.Attr})
		case xml.EndElement:
			open, depth = "", depth-1
			err = visit(tag{name: "/" + t.Name.Local})
		case xml.CharData:
			if len(t) > 0 && open != "" {
				err = visit(tag{name: open, text: t})
			}
		}
		if err != nil {
			return err
		}
		if err := p.ctx.Err(); err != nil {
			return err
		}
	}
}

// walkAll walks several parts.
func (p *parts) walkAll(names []string, visit func(tag) error) error {
	for _, name := range names {
		if err := p.walk(name, visit); err != nil {
			return err
		}
	}
	return nil
}
