// Package web is the dashboard: pages for a browser, which every node serves at /.
//
//	GET /            assets/index.html ──► assets/app.js ──► pages/NAME.js, loaded when somebody opens the page
//	GET /assets/…    as they are embedded: ES modules and CSS, without a build step
//	                      └──► lib/api.js ──► the public API (/v1/…), with a session
//
// The pages use only the public API, so they show and offer what the caller's key allows. Text of users is inserted as text, never as markup, and the
// Content-Security-Policy allows no script, style or request other than the node's own.
//
// Left to others: keys and sessions (node/access/session.go).
package web

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
)

//go:embed assets
var assets embed.FS

// Policy is the Content-Security-Policy of the pages.
const Policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"form-action 'none'; base-uri 'none'; frame-ancestors 'none'"

// file is one that is served.
type file struct {
	body      []byte
	mediaType string
	tag       string // ETag
}

// Handler serves the page at / and the files below /assets/.
func Handler() (http.Handler, error) {
	files := map[string]file{}
	err := fs.WalkDir(assets, "assets", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		body, err := assets.ReadFile(name)
		if err != nil {
			return err
		}
		f := file{body: body, mediaType: typeOf(name)}
		if f.mediaType == "" {
			return fmt.Errorf("web: %s has an unknown media type", name)
		}
		sum := sha256.Sum256(body)
		f.tag = `"` + hex.EncodeToString(sum[:8]) + `"`
		files["/"+name] = f
		return nil
	})
	if err != nil {
		return nil, err
	}
	files["/"] = files["/assets/index.html"]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Type", f.mediaType)
		h.Set("Content-Security-Policy", Policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache") // a node may be upgraded: browsers ask, and get 304
		h.Set("Etag", f.tag)
		if strings.Contains(r.Header.Get("If-None-Match"), f.tag) {
			w.WriteHeader(http.StatusNotModified)
			return
		}
		if r.Method != http.MethodHead {
			_, _ = w.Write(f.body) // a browser that is gone is told nothing
		}
	}), nil
}

// typeOf is a file's media type. The system's own table may say text/plain of a module, which browsers refuse.
func typeOf(name string) string {
	switch ext := path.Ext(name); ext {
	case ".js":
		return "text/javascript; charset=utf-8"
	case ".css":
		return "text/css; charset=utf-8"
	case ".html":
		return "text/html; charset=utf-8"
	case ".svg":
		return "image/svg+xml"
	default:
		return mime.TypeByExtension(ext)
	}
}
