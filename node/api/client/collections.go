package client

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"time"

	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Extra time for a node, which may have to read documents or to build an index first.
const (
	collectionAddWait  = 30 * time.Minute
	collectionReadWait = 2 * time.Minute
)

// CollectionUpload is a file for a collection. The extension of Source tells its format.
type CollectionUpload struct {
	Source string
	Data   []byte
	Pages  map[int]string // recognized text of unread pages, by their number; an image is page 1
}

// CollectionOptions are the optional parameters of AddToCollection.
type CollectionOptions struct {
	TextColumn, TitleColumn string // of tables
	EmbeddingModel          string // of the whole collection; "none" switches embeddings off
}

func collectionPath(name string) string { return "/v1/collections/" + url.PathEscape(name) }

// AddToCollection adds or replaces up to 1,000 files, and creates the collection if necessary. It
// returns a result for each file. A file that cannot be read is no error of the call.
func (c *Client) AddToCollection(ctx context.Context, name string, files []CollectionUpload, o CollectionOptions) (
	[]wire.CollectionFile, error) {
	const op = "client.collection"
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for _, f := range files { // Writes to a buffer cannot fail.
		create := func(name string) io.Writer {
			disposition := mime.FormatMediaType("form-data", map[string]string{"name": name, "filename": f.Source})
			part, _ := form.CreatePart(textproto.MIMEHeader{"Content-Disposition": {disposition}})
			return part
		}
		if _, _ = create("file").Write(f.Data); len(f.Pages) > 0 {
			_ = json.NewEncoder(create("pages")).Encode(f.Pages)
		}
	}
	_ = form.Close()
	query := url.Values{"text_column": {o.TextColumn}, "title_column": {o.TitleColumn}, "embedding_model": {o.EmbeddingModel}}
	var out wire.CollectionFiles
	err := c.repeat(ctx, collectionAddWait, func(ctx context.Context, base string) error {
		resp, err := c.send(ctx, base, op, http.MethodPost, collectionPath(name)+"/files?"+query.Encode(), form.FormDataContentType(),
			bytes.NewReader(body.Bytes()))
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if err := json.NewDecoder(io.LimitReader(resp.Body, answerMax)).Decode(&out); err != nil {
			return fault.New(fault.Unavailable, op, "", "the response is incomplete: %w", err)
		}
		return nil
	})
	return out.Files, err
}

// Collections returns all collections, by name.
func (c *Client) Collections(ctx context.Context) ([]wire.Collection, error) {
	var out wire.Collections
	err := c.call(ctx, "client.collections", http.MethodGet, "/v1/collections", nil, &out)
	return out.Collections, err
}

// Collection returns one collection.
func (c *Client) Collection(ctx context.Context, name string) (*wire.Collection, error) {
	out := new(wire.Collection)
	return out, c.call(ctx, "client.collection", http.MethodGet, collectionPath(name), nil, out)
}

// CollectionFiles returns all files of a collection, by source.
func (c *Client) CollectionFiles(ctx context.Context, name string) (all []wire.CollectionFile, err error) {
	for after := ""; ; after = all[len(all)-1].Source {
		var page wire.CollectionFiles
		path := collectionPath(name) + "/files?limit=2000&after=" + url.QueryEscape(after)
		if err := c.ask(ctx, "client.collection", http.MethodGet, path, collectionReadWait, nil, &page); err != nil {
			return nil, err
		}
		if all = append(all, page.Files...); !page.More || len(page.Files) == 0 {
			return all, nil
		}
	}
}

// RemoveFromCollection removes files and folders, and returns the number of files. If a source
// matches no file, it removes nothing.
func (c *Client) RemoveFromCollection(ctx context.Context, name string, sources ...string) (int, error) {
	var out wire.CollectionRemoved
	path := collectionPath(name) + "/files?" + url.Values{"source": sources}.Encode()
	err := c.ask(ctx, "client.collection", http.MethodDelete, path, collectionReadWait, nil, &out)
	return out.Removed, err
}

// DeleteCollection deletes a collection with all its files.
func (c *Client) DeleteCollection(ctx context.Context, name string) error {
	return c.call(ctx, "client.collection", http.MethodDelete, collectionPath(name), nil, nil)
}

// SearchCollection returns the best passages for a question. A limit of 0 means 8.
func (c *Client) SearchCollection(ctx context.Context, name, question string, limit int) (*wire.Passages, error) {
	out, query := new(wire.Passages), url.Values{"query": {question}}
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return out, c.ask(ctx, "client.search", http.MethodGet, collectionPath(name)+"/search?"+query.Encode(), collectionReadWait, nil, out)
}
