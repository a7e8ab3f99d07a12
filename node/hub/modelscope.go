package hub

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
)

// listModelScope uses the routes of ModelScope's own SDK. The list names no commit; if the
// repository changes during a download, the checksums reveal it.
func (c *client) listModelScope(ctx context.Context) (listing, error) {
	api := modelScope.endpoint() + "/api/v1/models/" + c.ref.repo + "/repo"
	revision := cmp.Or(c.ref.revision, modelScope.defaultRevision())
	var answer struct {
		Data struct {
			Files []struct {
				Type, Path, Sha256 string
				Size               int64
			}
		}
	}
	if _, err := c.getJSON(ctx, api+"/files?"+url.Values{"Revision": {revision}, "Recursive": {"True"}}.Encode(), &answer); err != nil {
		return listing{}, err
	}
	if len(answer.Data.Files) == 0 {
		return listing{}, c.statusError(http.StatusNotFound, "")
	}
	l := listing{url: func(f file) string {
		return api + "?" + url.Values{"Revision": {revision}, "FilePath": {f.path}}.Encode()
	}}
	for _, f := range answer.Data.Files {
		if f.Type != "tree" {
			l.files = append(l.files, file{path: f.Path, size: f.Size, checksum: checksumSyntax.FindString(strings.ToLower(f.Sha256))})
		}
	}
	return l, nil
}
