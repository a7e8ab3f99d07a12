package openai

import (
	"cmp"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch"
	"github.com/open-autoglm/autoglm/actors/format/tablefile"
	"github.com/open-autoglm/autoglm/actors/format/tablefile/xlsx"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// mediaOf are the types of tables by their format.
var mediaOf = map[string]string{
	tablefile.CSV: "text/csv; charset=utf-8", tablefile.TSV: "text/tab-separated-values; charset=utf-8", tablefile.JSONL: "application/x-ndjson",
	tablefile.JSON: "application/json",
	tablefile.XLSX: "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet", tablefile.Parquet: "application/vnd.apache.parquet",
}

// costly takes a place for a request that reads a table, and a token for a long request; without them it has answered.
func (s *server) costly(w http.ResponseWriter, r *http.Request) (leave func(), ok bool) {
	release, ok := s.hold(w, r)
	if !ok || s.Costly == nil {
		return release, ok
	}
	done, err := s.Costly(r.Context())
	if err != nil {
		release()
		s.fail(w, r, err)
		return nil, false
	}
	return func() { done(); release() }, true
}

// known refuses parameters that a route does not have: they may be misspelt.
func known(r *http.Request, names ...string) error {
	for name := range r.URL.Query() {
		if !slices.Contains(names, name) {
			return Invalid(name, "unknown_parameter", "Unknown parameter: '%s'. Use %s.", name, strings.Join(names, ", "))
		}
	}
	return nil
}

// readParameters say how a file is read.
var readParameters = []string{"sheet", "encoding", "header_row", "no_header"}

func readOptions(r *http.Request) (read tablefile.Options, err error) {
	query := r.URL.Query()
	read.Sheet, read.Encoding = query.Get("sheet"), query.Get("encoding")
	if read.HeaderRow, err = strconv.Atoi(cmp.Or(query.Get("header_row"), "0")); err != nil {
		return read, Invalid("header_row", "", "'header_row' is %.40q: use the number of a row, from 1", query.Get("header_row"))
	}
	read.NoHeader, err = boolParameter(r, "no_header")
	return read, err
}

// previewQuery reads the parameters of a preview.
func previewQuery(r *http.Request) (rows int, read tablefile.Options, err error) {
	if err := known(r, append([]string{"rows"}, readParameters...)...); err != nil {
		return 0, read, err
	}
	text := r.URL.Query().Get("rows")
	if rows, err = strconv.Atoi(cmp.Or(text, strconv.Itoa(batch.PreviewRows))); err != nil {
		return 0, read, Invalid("rows", "", "'rows' is %.40q: use 0 to %d", text, batch.PreviewMax)
	}
	read, err = readOptions(r)
	return rows, read, err
}

func (s *server) previewTable(w http.ResponseWriter, r *http.Request) {
	rows, read, err := previewQuery(r)
	s.answerCostly(w, r, err, func() (any, error) { return s.Batches.Preview(r.Context(), r.PathValue("id"), rows, read) })
}

// batchContent sends what a batch gives. Trouble before the first byte is an error; trouble after it cuts the connection, so that no client takes a part for
// the whole.
func (s *server) batchContent(w http.ResponseWriter, r *http.Request) {
	if err := known(r, "format"); err != nil {
		s.fail(w, r, err)
		return
	}
	leave, ok := s.costly(w, r)
	if !ok {
		return
	}
	defer leave()
	c, err := s.Batches.Content(r.Context(), r.PathValue("id"), r.URL.Query().Get("format"))
	if err != nil {
		s.fail(w, r, err)
		return
	}
	defer c.Close() //nolint:errcheck // it was read only
	begin := func() {
		h := w.Header()
		h.Set("Content-Type", cmp.Or(xlsx.MediaType(c.Filename), mediaOf[c.Format]))
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Content-Disposition", attachment(c.Filename))
		for _, note := range c.Notes() {
			h.Add(wire.TableNoteHeader, url.PathEscape(note))
		}
	}
	if r.Method == http.MethodHead {
		begin()
		return
	}
	out := &late{s: s, w: w, begin: begin}
	out.end(w, r, c.WriteAll(out))
}

// end ends the response after its writing has returned err.
func (l *late) end(w http.ResponseWriter, r *http.Request, err error) {
	switch {
	case err == nil:
		if !l.begun {
			l.begin()
		}
	case l.gone: // the client
	case !l.begun:
		l.s.fail(w, r, err)
	default:
		l.s.Log.Warn("a table could not be sent completely", "path", r.URL.Path, "err", err)
		panic(http.ErrAbortHandler)
	}
}

// late begins a response with its first byte: until then there may be an error.
type late struct {
	s     *server
	w     io.Writer
	begin func()
	begun bool
	gone  bool
}

// Write is io.Writer's.
func (l *late) Write(b []byte) (int, error) {
	if l.s.closed() {
		return 0, fault.New(fault.Unavailable, "openai.content", "", "the node is stopping").WithRemedy("repeat the request later, or on another node")
	}
	if !l.begun {
		l.begin()
		l.begun = true
	}
	n, err := l.w.Write(b)
	l.gone = l.gone || err != nil
	return n, err
}

// attachment is the header of a file to be saved under a name, which may have any characters. Programs that do not know filename* take the first one.
func attachment(name string) string {
	plain := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\\' || r == '%' {
			return '_'
		}
		return r
	}, name)
	if plain == name {
		return mime.FormatMediaType("attachment", map[string]string{"filename": name})
	}
	return `attachment; filename="` + plain + `"; filename*=UTF-8''` + url.PathEscape(name)
}
