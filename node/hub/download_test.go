package hub

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func oneFile(t *testing.T) *server { return newServer(t, map[string]string{"m.gguf": ggufFile('a')}) }

func TestInterruptedDownloadResumes(t *testing.T) {
	s := oneFile(t)
	s.setIntercept(func(w http.ResponseWriter, r *http.Request, content string) bool {
		if r.Header.Get("Range") == "" {
			sendStart(w, content, 400)
		} else {
			w.WriteHeader(http.StatusBadGateway)
		}
		return true
	})
	s.refuse(t, repo, fault.Unavailable, "HTTP 502")
	require.Len(t, s.takeDownloads(), triesMax)
	models, err := List(s.options)
	require.NoError(t, err)
	require.Len(t, models, 1)
	require.True(t, models[0].Incomplete)

	s.setIntercept(nil)
	var last Progress
	s.options.Progress = func(p Progress) { last = p }
	s.resolve(t, repo, ggufFile('a'))
	require.Equal(t, []string{"m.gguf bytes=400-"}, s.takeDownloads())
	require.Equal(t, Progress{Downloading, 600, 600}, last)
	require.ElementsMatch(t, []string{"m.gguf", manifestName}, s.storedFiles(t))
}

func TestServerThatIgnoresRanges(t *testing.T) {
	s := oneFile(t)
	sent := 0
	s.setIntercept(func(w http.ResponseWriter, _ *http.Request, content string) bool {
		sent += 100
		sendStart(w, content, sent)
		return true
	})
	s.resolve(t, repo, ggufFile('a'))
	require.Len(t, s.takeDownloads(), 10, "tries that get further are not counted")

	s = oneFile(t)
	s.setIntercept(func(w http.ResponseWriter, _ *http.Request, content string) bool {
		sendStart(w, content, 100)
		return true
	})
	s.refuse(t, repo, fault.Unavailable, "unexpected EOF")
}

func TestChangedFileIsNotResumed(t *testing.T) {
	s := oneFile(t)
	s.setIntercept(func(w http.ResponseWriter, _ *http.Request, content string) bool {
		sendStart(w, content, 100)
		return true
	})
	s.refuse(t, repo, fault.Unavailable, "resumes")
	s.setIntercept(nil)
	s.files["m.gguf"] = ggufFile('b')
	s.resolve(t, repo, ggufFile('b'))
}

func TestStalledDownloadFails(t *testing.T) {
	s := oneFile(t)
	s.setIntercept(func(w http.ResponseWriter, r *http.Request, _ string) bool {
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		return true
	})
	c := newClient(reference{origin: huggingFace, repo: repo}, time.Nanosecond)
	c.stall = 10 * time.Millisecond
	_, err := c.getJSON(t.Context(), s.URL+"/"+repo+"/resolve/"+commit+"/m.gguf", new(any))
	require.ErrorContains(t, err, errStalled.Error())
}

func TestCancelledDownloadResumes(t *testing.T) {
	s := oneFile(t)
	s.setIntercept(func(w http.ResponseWriter, r *http.Request, content string) bool {
		sendStart(w, content, 1)
		w.(http.Flusher).Flush()
		<-r.Context().Done()
		return true
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := s.options
	o.Progress = func(Progress) { cancel() }
	_, err := Resolve(ctx, repo, o)
	require.ErrorIs(t, err, context.Canceled)
	s.setIntercept(nil)
	s.resolve(t, repo, ggufFile('a'))
	require.Equal(t, []string{"m.gguf", "m.gguf bytes=1-"}, s.takeDownloads())
}

func TestWrongChecksum(t *testing.T) {
	for _, reference := range []string{repo, "modelscope.cn/models/" + repo} {
		s := oneFile(t)
		s.setIntercept(func(w http.ResponseWriter, _ *http.Request, _ string) bool {
			sendStart(w, ggufFile('x'), 1000)
			return true
		})
		s.refuse(t, reference, fault.Corrupt, "instead of "+sha256Of(ggufFile('a')))
		require.Empty(t, s.storedFiles(t))
	}
}

func TestFileThatIsNoModel(t *testing.T) {
	s := newServer(t, map[string]string{"m.gguf": "<html>this is no model</html>"})
	s.refuse(t, repo, fault.Refused, "not a GGUF file")
	require.Empty(t, s.storedFiles(t))
}

func TestFullDisk(t *testing.T) {
	s := oneFile(t)
	s.options.freeBytes = func(string) (int64, error) { return spareBytes + 999, nil }
	s.refuse(t, repo, fault.NoSpace, "MiB are free")
	require.Empty(t, s.takeDownloads())

	s.options.freeBytes = nil
	s.options.write = func(f *os.File, b []byte) (int, error) {
		n, _ := f.Write(b[:1])
		return n, syscall.ENOSPC
	}
	s.refuse(t, repo, fault.NoSpace, "is full")

	s.options.write = nil
	s.options.freeBytes = func(string) (int64, error) { return spareBytes + 999, nil } // enough for the rest
	s.resolve(t, repo, ggufFile('a'))
}

func TestTokenStaysWithTheHub(t *testing.T) {
	for reference, variable := range map[string]string{
		repo: "HF_TOKEN", "modelscope.cn/models/" + repo: "MODELSCOPE_API_TOKEN", "hf.co/" + repo: "",
	} {
		s := oneFile(t)
		writeFiles(t, os.Getenv("HF_HOME"), map[string]string{"token": "from-file\n"})
		want := "Bearer from-file"
		if variable != "" {
			t.Setenv(variable, "secret")
			want = "Bearer secret"
		}
		received := make(chan string, 2)
		storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			received <- r.Header.Get("Authorization") + r.Header.Get("Cookie")
			sendStart(w, ggufFile('a'), 1000)
		}))
		t.Cleanup(storage.Close)
		s.setIntercept(func(w http.ResponseWriter, r *http.Request, _ string) bool {
			received <- r.Header.Get("Authorization")
			http.Redirect(w, r, storage.URL, http.StatusFound)
			return true
		})
		s.resolve(t, reference, ggufFile('a'))
		require.Equal(t, []string{want, ""}, []string{<-received, <-received})
	}
}

func TestHuggingFaceCacheIsReused(t *testing.T) {
	for name, c := range map[string]struct {
		cached    string
		offline   bool
		downloads int
	}{
		"intact":  {cached: ggufFile('a')},
		"offline": {cached: ggufFile('a'), offline: true},
		"damaged": {cached: ggufFile('x'), downloads: 1},
	} {
		t.Run(name, func(t *testing.T) {
			s := oneFile(t)
			blob := "blobs/" + sha256Of(ggufFile('a'))
			dir := writeFiles(t, filepath.Join(os.Getenv("HF_HOME"), "hub", "models--"+strings.Replace(repo, "/", "--", 1)),
				map[string]string{blob: c.cached, "refs/main": commit, "snapshots/" + commit + "/README.md": ""})
			require.NoError(t, os.Symlink("../../"+blob, filepath.Join(dir, "snapshots", commit, "m.gguf")))
			if c.offline {
				t.Setenv("HF_HUB_OFFLINE", "1")
			}
			s.resolve(t, repo, ggufFile('a'))
			requests, downloads := s.take()
			require.Len(t, downloads, c.downloads)
			require.Equal(t, c.offline, requests == 0)

			_, err := Remove(t.Context(), repo, s.options)
			require.NoError(t, err)
			data, err := os.ReadFile(filepath.Join(dir, blob))
			require.NoError(t, err)
			require.Equal(t, c.cached, string(data), "the other cache is never changed")
		})
	}
}
