package openai

import (
	"encoding/json"
	"net/http"
	"strings"

	"github.com/open-autoglm/autoglm/actors/batch"
)

// zaiBasePath is the path of the base URL in Z.ai's SDKs and guides.
const zaiBasePath = "/api/paas/v4"

// WithZaiPaths serves the routes of OpenAI's API below Z.ai's base path, too. It must be the first
// handler, so that access rules and limits see only paths below /v1.
func WithZaiPaths(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rest, ok := strings.CutPrefix(r.URL.Path, zaiBasePath+"/"); ok && Owns("/v1/"+rest) {
			r = r.Clone(r.Context())
			r.URL.Path = "/v1/" + rest
			if r.URL.RawPath != "" {
				r.URL.RawPath = "/v1" + strings.TrimPrefix(r.URL.RawPath, zaiBasePath)
			}
		}
		next.ServeHTTP(w, r)
	})
}

// completionWindow is the time limit of a batch. Z.ai's SDKs send null for the default.
type completionWindow string

// UnmarshalJSON reads a string, or null.
func (c *completionWindow) UnmarshalJSON(b []byte) error {
	*c = batch.DefaultWindow
	return json.Unmarshal(b, (*string)(c))
}

// fromZai reports whether a request has a field that only Z.ai's API has. That API does not require
// a completion window.
func (q *batchRequest) fromZai() bool {
	return q.DeleteInput != nil || batch.CanonicalEndpoint(q.Endpoint) != q.Endpoint
}
