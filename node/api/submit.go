package api

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/open-autoglm/autoglm/actors/format/parse"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/ndjson"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// errorsMax bounds Problem.Errors.
const errorsMax = 100

// submit takes one task, an array, or a stream, as the Content-Type and the first
// character say.
func (s *Server) submit(w http.ResponseWriter, r *http.Request) {
	if enc := r.Header.Get("Content-Encoding"); enc != "" && enc != "identity" {
		s.refuse(w, r, wire.NewProblem(http.StatusUnsupportedMediaType, fault.Invalid, "Content-Encoding",
			fmt.Sprintf("Content-Encoding %q is not supported", enc)).With("", "send the data uncompressed"))
		return
	}
	switch media, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); {
	case media == "application/json":
		s.submitJSON(w, r)
	case streamMedia(media):
		s.submitStream(w, r)
	default:
		s.refuse(w, r, wire.NewProblem(http.StatusUnsupportedMediaType, fault.Invalid, "Content-Type",
			fmt.Sprintf("Content-Type %q is not supported", r.Header.Get("Content-Type"))).
			With("", "use application/json for one task or an array, or application/x-ndjson for one task per line"))
	}
}

// streamMedia tells whether a Content-Type is that of a task a line.
func streamMedia(media string) bool {
	return media == "application/x-ndjson" || media == "application/jsonl" || media == "application/x-jsonlines"
}

func (s *Server) submitJSON(w http.ResponseWriter, r *http.Request) {
	body, err := s.readBody(w, r, task.TextMax)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	body = ndjson.TrimBOM(body)
	if t := bytes.TrimLeft(body, " \t\r\n"); len(t) > 0 && t[0] == '[' {
		s.submitArray(w, r, body)
		return
	}
	spec, err := task.ReadSpec(body)
	if err != nil {
		p := inputProblem(err)
		if no, ok := errors.AsType[*parse.NoJSON](err); ok && no.More {
			p = p.With("", "send one task per line with Content-Type application/x-ndjson, or one JSON array")
		}
		s.refuse(w, r, p)
		return
	}
	withID(spec)
	res := s.svc.Submit(r.Context(), []*task.Spec{spec})[0]
	if res.Err != nil {
		s.refuse(w, r, res.Err)
		return
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Location", taskPath(res.ID))
	h.Set("Etag", etag(res.Version))
	status := http.StatusCreated
	if res.Existed {
		status = http.StatusOK
	}
	w.WriteHeader(status)
	writeJSON(w, submittedOf(r.Context(), 0, res))
}

// readBody reads all of a JSON body in the time and size that it may take. One that is no array may have single bytes.
func (s *Server) readBody(w http.ResponseWriter, r *http.Request, single int) ([]byte, error) {
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(s.limits().ReadTimeout)) // a recorder in a test has none
	b, err := readAll(http.MaxBytesReader(w, r.Body, s.limits().BodyMax), r.ContentLength, single)
	_ = rc.SetReadDeadline(time.Time{})
	var over *http.MaxBytesError
	switch {
	case errors.As(err, &over):
		return nil, tooLarge("http.body_max", s.limits().BodyMax, "the body").With("http.body_max",
			"send a stream instead: one task per line with Content-Type application/x-ndjson")
	case fault.KindOf(err) == fault.TooLarge:
		return nil, err
	case err != nil:
		return nil, malformed("", "the body could not be read: %v", err)
	}
	return b, nil
}

// readAll is io.ReadAll of about size bytes, which are negative where they are not known. A text of more than single bytes that is no JSON array is read to its end, so that
// the client reads the answer, and not kept: the error is task.TooLong's.
func readAll(r io.Reader, size int64, single int) ([]byte, error) {
	const least, step, bomStart = 512, 64 << 10, 0xef
	b := make([]byte, 0, max(least, min(size+1, step)))
	for {
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if err == io.EOF {
			return b, nil
		}
		if err != nil {
			return b, err
		}
		if int64(single) < max(size, int64(len(b))) {
			if text := bytes.TrimLeft(ndjson.TrimBOM(b), " \t\r\n"); len(text) > 0 && text[0] != '[' && text[0] != bomStart {
				if _, err := io.Copy(io.Discard, r); err != nil {
					return nil, err
				}
				return nil, task.TooLong()
			}
		}
		if len(b) == cap(b) {
			more := len(b)
			if left := size + 1 - int64(len(b)); left > 0 {
				more = int(min(left, int64(more)))
			}
			b = slices.Grow(b, more)
		}
	}
}

func (s *Server) submitArray(w http.ResponseWriter, r *http.Request, body []byte) {
	entries, err := decodeArray(body, s.limits().ArrayMax)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	lines := make([]ndjson.Line, len(entries))
	for i, e := range entries {
		lines[i] = ndjson.Line{Number: i + 1, Text: e}
	}
	many := wire.Many{Results: s.submitLines(r.Context(), lines, busy)}
	for i := range many.Results {
		many.Summary.Count(&many.Results[i])
	}
	if n := len(many.Results); n > 0 && many.Summary.Rejected == int64(n) {
		s.refuse(w, r, noneAccepted(many.Results))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	writeJSON(w, many)
}

// noneAccepted lets a client see by the status alone that nothing was kept: the first
// entry's problem stands for all.
func noneAccepted(results []wire.Submitted) *wire.Problem {
	p := *results[0].Error
	p.Detail = fmt.Sprintf("none of the %d tasks was accepted; error of the first: %s", len(results), p.Detail)
	for i := range min(len(results), errorsMax) {
		e := *results[i].Error
		e.Key = fmt.Sprintf("[%d].%s", i, e.Key)
		p.Errors = append(p.Errors, e)
	}
	return &p
}

// withID names a task before it is submitted, so that trying again cannot make a second one.
func withID(spec *task.Spec) {
	if spec.ID == "" {
		spec.ID = uuid.Must(uuid.NewV7()).String()
	}
}

func submittedOf(ctx context.Context, number int, res Submitted) wire.Submitted {
	out := wire.Submitted{Line: number, ID: res.ID}
	if res.Err != nil {
		p := *wire.ProblemOf(res.Err)
		isLimited(ctx, &p)
		p.Detail, p.Key = tenant.Plain(ctx, p.Detail), tenant.Plain(ctx, p.Key)
		out.Error = &p
		return out
	}
	out.State, out.Version, out.Existed, out.Warning = res.State, res.Version, res.Existed, res.Warning
	return out
}

func taskPath(id string) string { return "/v1/tasks/" + url.PathEscape(id) }

func etag(version uint64) string { return `"` + strconv.FormatUint(version, 10) + `"` }
