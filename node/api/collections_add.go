package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/collection"
	"github.com/open-autoglm/autoglm/actors/collection/collectionactor"
	"github.com/open-autoglm/autoglm/actors/format/document"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const (
	uploadsMax = 1000 // files of one request
	optionMax  = 256  // bytes of the name of a column or a model
)

func describeAddCollectionFiles(api huma.API) {
	text := &huma.Schema{Type: "string"}
	query := func(name, doc string) *huma.Param {
		return &huma.Param{Name: name, In: "query", Description: doc, Schema: text}
	}
	op := &huma.Operation{OperationID: "add-collection-files", Method: "POST", Path: "/v1/collections/{name}/files",
		Tags: []string{"collections"}, Summary: "Add files to a collection",
		Description: "Creates the collection if necessary. The filename of each part is the source of a file, and may have folders. " +
			"A file replaces one with the same source. A file that cannot be read has its own error in the response. " +
			"A part named pages after a file gives the text of its unread pages, as a JSON object with page numbers as keys. " +
			"A request has at most 1,000 files, and http.body_max limits its size. It is safe to repeat.",
		Parameters: []*huma.Param{
			{Name: "name", In: "path", Required: true, Schema: text,
				Description: "1 to 63 of a-z, 0-9, - and _; it starts with a letter or digit."},
			query("text_column", "Column of tables with the text. Default: text, content or body."),
			query("title_column", "Column of tables with the title. Default: title, or else the name of the file is the title."),
			query("embedding_model", "Model for the embeddings of the whole collection, or none. Default: a served embedding model.")}}
	documentBody[wire.CollectionFiles, wire.CollectionFiles](api, op, "200", "The result for each file, in order")
	op.RequestBody.Content = map[string]*huma.MediaType{"multipart/form-data": {Schema: &huma.Schema{Type: "object",
		Properties: map[string]*huma.Schema{"file": {Type: "array", Items: &huma.Schema{Type: "string", Format: "binary"}}}}}}
}

func (s *Server) addCollectionFiles(w http.ResponseWriter, r *http.Request) {
	ctx, query := r.Context(), r.URL.Query()
	uploads, err := s.readUploads(w, r)
	for _, name := range []string{"text_column", "title_column", "embedding_model"} {
		if len(query.Get(name)) > optionMax {
			err = malformed(name, "has more than %d bytes", optionMax)
		}
	}
	var outcomes []collectionactor.Outcome
	if err == nil {
		outcomes, err = s.collections.Add(ctx, r.PathValue("name"), uploads, collectionactor.AddOptions{
			Columns:        collection.Columns{Text: query.Get("text_column"), Title: query.Get("title_column")},
			EmbeddingModel: query.Get("embedding_model")})
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	out := wire.CollectionFiles{Files: make([]wire.CollectionFile, len(outcomes))}
	for i, o := range outcomes {
		f := collectionFileOf(o.File)
		if f.Status = string(o.Status); o.Err != nil {
			f.Error = wire.ProblemOf(o.Err)
			f.Error.Detail = tenant.Plain(ctx, f.Error.Detail)
		}
		out.Files[i] = f
	}
	w.Header().Set("Content-Type", "application/json")
	writeJSON(w, out)
}

// readUploads reads a multipart body. http.bodies_max has reserved its memory.
func (s *Server) readUploads(w http.ResponseWriter, r *http.Request) (uploads []collectionactor.Upload, err error) {
	rc, limit := http.NewResponseController(w), min(s.limits().BodyMax, collection.UploadMax)
	_ = rc.SetReadDeadline(time.Now().Add(s.limits().StreamIdle)) // A large file can take longer than http.read_timeout.
	defer func() { _ = rc.SetReadDeadline(time.Time{}) }()
	var body bytes.Buffer
	if r.ContentLength <= limit {
		body.Grow(int(max(r.ContentLength, 0)) + bytes.MinRead)
		if _, err := body.ReadFrom(io.LimitReader(r.Body, limit+1)); err != nil {
			return nil, malformed("", "the body could not be read: %v", err)
		}
	}
	if max(r.ContentLength, int64(body.Len())) > limit {
		_, _ = io.CopyN(io.Discard, r.Body, collection.UploadMax+1<<20) // Many clients read no response before they have sent all.
		return nil, tooLarge("http.body_max", limit, "the upload").With("http.body_max", "divide the file, or increase http.body_max")
	}
	media, params, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || media != "multipart/form-data" {
		return nil, malformed("Content-Type", "the body must be multipart/form-data, with a part named file for each file")
	}
	// A body that ends after a boundary other than the last one must not count as complete.
	if !bytes.HasSuffix(bytes.TrimRight(body.Bytes(), " \t\r\n"), []byte("--"+params["boundary"]+"--")) {
		return nil, malformed("", "the multipart body is incomplete")
	}
	form := multipart.NewReader(&body, params["boundary"])
	for {
		part, err := form.NextPart()
		if err == io.EOF { //nolint:errorlint // A wrapped io.EOF means that the body is cut off.
			return uploads, nil
		} else if err != nil {
			return nil, malformed("", "the multipart body is not valid: %v", err)
		}
		_, names, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition")) // FileName would remove the folders.
		if names["name"] == "pages" && len(uploads) > 0 {
			if uploads[len(uploads)-1].Pages, err = readPages(part); err != nil {
				return nil, err
			}
			continue
		}
		if names["name"] != "file" || names["filename"] == "" {
			return nil, malformed("file", "each part needs the name file and a filename; options belong into the URL")
		}
		if len(uploads) == uploadsMax {
			return nil, malformed("file", "a request can have at most %d files", uploadsMax)
		}
		data, err := io.ReadAll(part)
		if err != nil {
			return nil, malformed("", "the multipart body is not valid: %v", err)
		}
		uploads = append(uploads, collectionactor.Upload{Source: names["filename"], Data: data})
	}
}

// readPages reads the recognized text of the scanned pages of a file.
func readPages(part io.Reader) (map[int]string, error) {
	invalid := malformed("pages", `must be a JSON object like {"1": "text"}, with page numbers up to %d`, document.PagesMax)
	decoder, pages := json.NewDecoder(part), map[int]string{}
	if first, _ := decoder.Token(); first != json.Delim('{') {
		return nil, invalid
	}
	for decoder.More() { // Each key is checked before it takes memory.
		key, _ := decoder.Token()
		number, _ := strconv.Atoi(fmt.Sprint(key))
		var text string
		if number < 1 || number > document.PagesMax || decoder.Decode(&text) != nil {
			return nil, invalid
		}
		pages[number] = text
	}
	if _, err := decoder.Token(); err != nil {
		return nil, invalid
	}
	return pages, nil
}
