package hub

import (
	"bytes"
	"crypto/sha1" //nolint:gosec // Git's checksum
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	repo   = "Acme/Tiny"
	commit = "0123456789abcdef0123456789abcdef01234567"
)

// server serves one repository with the routes of both hubs.
type server struct {
	*httptest.Server
	options Options

	mu        sync.Mutex
	files     map[string]string
	requests  int
	downloads []string // the path of each file that was requested, with its range

	// intercept may answer the request for a file itself, and then returns true.
	intercept func(w http.ResponseWriter, r *http.Request, content string) bool
}

// newServer also points the environment to the server and away from the user's files.
func newServer(t *testing.T, files map[string]string) *server {
	s := &server{files: files, options: Options{Cache: t.TempDir(), retryPause: time.Nanosecond}}
	mux := http.NewServeMux()
	mux.HandleFunc("/api/models/"+repo+"/revision/{revision}", func(w http.ResponseWriter, r *http.Request) {
		if !slices.Contains([]string{"main", "v1", commit}, r.PathValue("revision")) {
			w.Header().Set("X-Error-Code", "RevisionNotFound")
			w.WriteHeader(http.StatusNotFound)
		}
		fmt.Fprintf(w, `{"sha": %q}`, commit)
	})
	mux.HandleFunc("/api/models/"+repo+"/tree/"+commit, s.tree)
	mux.HandleFunc("/"+repo+"/resolve/"+commit+"/{path...}", func(w http.ResponseWriter, r *http.Request) {
		s.file(w, r, r.PathValue("path"))
	})
	mux.HandleFunc("/ms/api/v1/models/"+repo+"/repo/files", func(w http.ResponseWriter, r *http.Request) {
		entries := []map[string]any{{"Type": "tree", "Path": "folder.gguf"}}
		for path, content := range s.files {
			entries = append(entries, map[string]any{"Type": "blob", "Path": path, "Size": len(content), "Sha256": sha256Of(content)})
		}
		if r.FormValue("Revision") == "master" && r.FormValue("Recursive") == "True" {
			_ = json.NewEncoder(w).Encode(map[string]any{"Code": 200, "Data": map[string]any{"Files": entries}})
		}
	})
	mux.HandleFunc("/ms/api/v1/models/"+repo+"/repo",
		func(w http.ResponseWriter, r *http.Request) { s.file(w, r, r.FormValue("FilePath")) })
	s.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.requests++
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	for _, name := range strings.Fields(`HF_TOKEN HUGGING_FACE_HUB_TOKEN HF_TOKEN_PATH HF_HUB_CACHE HUGGINGFACE_HUB_CACHE HF_HUB_OFFLINE
		HF_HUB_DOWNLOAD_TIMEOUT MODELSCOPE_API_TOKEN`) {
		t.Setenv(name, "")
	}
	t.Setenv("HF_HOME", t.TempDir())
	t.Setenv("HF_ENDPOINT", s.URL)
	t.Setenv("MODELSCOPE_ENDPOINT", s.URL+"/ms")
	return s
}

// tree answers with one file on each page.
func (s *server) tree(w http.ResponseWriter, r *http.Request) {
	paths := slices.Sorted(maps.Keys(s.files))
	i, _ := strconv.Atoi(r.FormValue("cursor"))
	if i+1 < len(paths) {
		w.Header().Set("Link", fmt.Sprintf(`<%s%s?cursor=%d>; rel="next"`, s.URL, r.URL.Path, i+1))
	}
	content := s.files[paths[i]]
	blob := sha1.Sum(fmt.Appendf(nil, "blob %d\x00%s", len(content), content)) //nolint:gosec // Git's checksum
	entry := map[string]any{"type": "file", "path": paths[i], "size": len(content), "oid": fmt.Sprintf("%x", blob)}
	if !strings.HasSuffix(paths[i], ".json") {
		entry["oid"], entry["lfs"] = commit, map[string]any{"oid": sha256Of(content)}
	}
	_ = json.NewEncoder(w).Encode([]any{entry})
}

func (s *server) file(w http.ResponseWriter, r *http.Request, path string) {
	s.downloads = append(s.downloads, strings.TrimSpace(path+" "+r.Header.Get("Range")))
	if s.intercept == nil || !s.intercept(w, r, s.files[path]) {
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(s.files[path]))
	}
}

func (s *server) setIntercept(f func(w http.ResponseWriter, r *http.Request, content string) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.intercept = f
}

// take returns and forgets what was requested.
func (s *server) take() (requests int, downloads []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	requests, downloads, s.requests, s.downloads = s.requests, s.downloads, 0, nil
	return requests, downloads
}

func (s *server) takeDownloads() []string {
	_, downloads := s.take()
	return downloads
}

// resolve requires a model whose file has the given content.
func (s *server) resolve(t *testing.T, reference, content string) Model {
	t.Helper()
	m, err := Resolve(t.Context(), reference, s.options)
	require.NoError(t, err)
	data, err := os.ReadFile(m.Path)
	require.NoError(t, err)
	require.Equal(t, sha256Of(content), sha256Of(string(data)))
	return m
}

// refuse requires an error with a remedy, after which the model cannot be found.
func (s *server) refuse(t *testing.T, reference string, kind fault.Kind, message string) {
	t.Helper()
	_, err := Resolve(t.Context(), reference, s.options)
	require.ErrorContains(t, err, message)
	require.Equal(t, kind, fault.KindOf(err), err)
	require.NotEmpty(t, fault.RemedyOf(err))
	_, found, _ := Lookup(reference, s.options)
	require.False(t, found)
}

// storedFiles returns the names of the files in the cache, without locks.
func (s *server) storedFiles(t *testing.T) (names []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(s.options.Cache, func(path string, e os.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.Contains(path, ".locks") {
			names = append(names, e.Name())
		}
		return err
	}))
	return names
}

// ggufFile is a valid file without tensors, of 1,000 bytes.
func ggufFile(fill byte) string {
	header := binary.LittleEndian.AppendUint32([]byte("GGUF"), 3)
	return string(slices.Concat(header, make([]byte, 16), bytes.Repeat([]byte{fill}, 976)))
}

func sha256Of(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

func writeFiles(t *testing.T, dir string, files map[string]string) string {
	t.Helper()
	for name, content := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}
	return dir
}

// sendStart sends the first bytes of a file and drops the connection.
func sendStart(w http.ResponseWriter, content string, n int) {
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	_, _ = w.Write([]byte(content[:n]))
}
