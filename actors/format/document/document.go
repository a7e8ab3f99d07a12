package document

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Document is the text of a file. All texts are valid UTF-8, and lines end with LF.
type Document struct {
	Title string   // from the document, or else the file name without its extension
	Pages []Page   // at least one
	Notes []string // guesses and omissions that the user should know
}

// Page is a page of a PDF or TIFF file, or the whole of another file.
type Page struct {
	Number int // from 1; 0: the format has no pages
	Text   string
	// Unread says why the content of the page is not in Text. Text then has at most a few words,
	// such as a stamp on a scan. A blank page has neither Text nor Unread.
	Unread string
}

// Image is a page as a JPEG or PNG file of at most ImageBytesMax.
type Image struct {
	MediaType string
	Data      []byte
}

// Options are optional.
type Options struct {
	Encoding string        // of text and HTML; "": it is declared in the file, or guessed
	Timeout  time.Duration // 0: two minutes

	// Scan is called for each unread page that can be drawn, with its index in Document.Pages. It
	// may call draw before it returns. Its error ends Read. Each draw has a time limit of its own,
	// and the rest of Scan has none.
	Scan func(index int, draw func() (Image, error)) error
}

// reading is one call of Read.
type reading struct {
	Options
	ctx     context.Context // ends at the time limit
	timer   *time.Timer     // ends ctx
	left    time.Duration   // of the time limit, at the time since
	since   time.Time
	data    []byte
	doc     Document
	scanErr error // of Options.Scan, which Read returns unchanged
}

var readers = make(chan struct{}, readersMax)

// Read reads a whole document. The name helps to choose the format. An error that the file causes
// has the kind fault.Invalid or fault.TooLarge, and does not repeat the name.
func Read(ctx context.Context, file io.Reader, name string, o Options) (Document, error) {
	select {
	case readers <- struct{}{}:
		defer func() { <-readers }()
	case <-ctx.Done():
		return Document{}, context.Cause(ctx)
	}
	data, err := readAll(file)
	if err != nil {
		return Document{}, err
	}
	read, err := readerFor(name, data)
	if err != nil {
		return Document{}, err
	}
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	limited, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &reading{Options: o, ctx: limited, data: data, left: o.Timeout, since: time.Now()}
	r.timer = time.AfterFunc(o.Timeout, func() { cancel(errTimeout) })
	defer r.timer.Stop()
	switch err = r.run(read); {
	case r.scanErr != nil:
		return Document{}, r.scanErr
	case ctx.Err() != nil:
		return Document{}, context.Cause(ctx)
	case err != nil && errors.Is(context.Cause(limited), errTimeout):
		return Document{}, tooLarge("reading the document takes more than %v, which is the limit", o.Timeout)
	case err != nil:
		return Document{}, err
	}
	base := path.Base(filepath.ToSlash(name))
	r.doc.Title = cmp.Or(titleOf(r.doc.Title), titleOf(strings.TrimSuffix(base, path.Ext(base))))
	return r.doc, nil
}

// readAll refuses a file that is too large. If the file tells its size, nothing is read for that.
func readAll(file io.Reader) ([]byte, error) {
	var size int64
	switch f := file.(type) {
	case interface{ Size() int64 }:
		size = f.Size()
	case interface{ Stat() (fs.FileInfo, error) }:
		if info, err := f.Stat(); err == nil {
			size = info.Size()
		}
	}
	var data bytes.Buffer
	if size <= FileBytesMax {
		data.Grow(int(max(size, 0)) + bytes.MinRead)
		var err error
		if size, err = data.ReadFrom(io.LimitReader(file, FileBytesMax+1)); err != nil {
			return nil, err
		}
	}
	if size > FileBytesMax {
		return nil, tooLarge("the file has more than %d MB, which is the limit for documents", FileBytesMax/1_000_000)
	}
	return data.Bytes(), nil
}

// run turns a panic of a decoder into an error of this file.
func (r *reading) run(read func(*reading) error) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = damaged("file", fmt.Errorf("%v", reason))
		}
	}()
	return read(r)
}

// pause stops the clock of the time limit, until the caller calls resume.
func (r *reading) pause() (resume func()) {
	r.timer.Stop()
	r.left -= time.Since(r.since)
	return func() {
		r.since = time.Now()
		r.timer.Reset(r.left)
	}
}

// scan offers the image of the newest page to Options.Scan.
func (r *reading) scan(draw func() (Image, error)) error {
	if r.Scan == nil {
		return nil
	}
	defer r.pause()()
	var drawErr error
	err := r.Scan(len(r.doc.Pages)-1, func() (image Image, _ error) {
		r.timer.Reset(r.Timeout)
		defer r.timer.Stop()
		image, drawErr = draw()
		return image, drawErr
	})
	if drawErr != nil {
		return drawErr
	}
	r.scanErr = err
	return err
}

// onePage finishes a format without pages. ifEmpty is the reason for Page.Unread if there is no
// text, and "" if the document is then blank.
func (r *reading) onePage(text, ifEmpty string) error {
	if len(text) > TextBytesMax {
		return tooMuchText()
	}
	page := Page{Text: clean(text)}
	if page.Text == "" {
		page.Unread = ifEmpty
	}
	r.doc.Pages = []Page{page}
	return nil
}

func titleOf(text string) string {
	const runesMax = 200
	return strings.Join(strings.Fields(clean(fmt.Sprintf("%.*s", runesMax, strings.TrimSpace(text)))), " ")
}

func unsupported(what, remedy string) error {
	return fault.New(fault.Invalid, op, "", "%s cannot be read as a document", what).WithRemedy("%s", remedy)
}
