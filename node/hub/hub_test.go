package hub

import (
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestPullListRemove(t *testing.T) {
	s := newServer(t, map[string]string{"m-Q8_0.gguf": ggufFile('8'), "README.md": "text",
		"Q4_0/m-Q4_0-00001-of-00002.gguf": ggufFile('1'), "Q4_0/m-Q4_0-00002-of-00002.gguf": ggufFile('2')})
	split := s.resolve(t, repo+":q4_0", ggufFile('1'))
	require.Equal(t, Model{Name: repo + ":q4_0", Path: split.Path, Bytes: 2000, Reference: repo + ":Q4_0", Quant: "Q4_0", Commit: commit,
		Pulled: split.Pulled}, split)
	require.FileExists(t, filepath.Join(filepath.Dir(split.Path), "m-Q4_0-00002-of-00002.gguf"))
	_, err := Remove(t.Context(), repo, s.options)
	require.ErrorContains(t, err, "name one of "+repo+":Q4_0")

	byURL := s.resolve(t, s.URL+"/"+repo+"/blob/main/m-Q8_0.gguf", ggufFile('8'))
	require.Equal(t, byURL.Path, s.resolve(t, repo, ggufFile('8')).Path)
	require.Len(t, s.takeDownloads(), 3)

	for _, name := range []string{repo, "acme/tiny", "hf.co/" + repo, byURL.Name, byURL.Reference, repo + "@" + commit} {
		require.Equal(t, byURL.Path, s.resolve(t, name, ggufFile('8')).Path)
	}
	requests, _ := s.take()
	require.Zero(t, requests, "a pulled model needs no network")

	require.NotEqual(t, byURL.Path, s.resolve(t, repo+"@v1", ggufFile('8')).Path)
	models, err := List(s.options)
	require.NoError(t, err)
	require.Len(t, models, 3)
	for _, m := range models {
		removed, err := Remove(t.Context(), m.Reference, s.options)
		require.NoError(t, err)
		require.Equal(t, []Model{m}, removed)
	}
	require.Empty(t, s.storedFiles(t))
}

func TestModelScope(t *testing.T) {
	s := oneFile(t)
	m := s.resolve(t, "https://www.modelscope.cn/models/"+repo+"/files", ggufFile('a'))
	require.Equal(t, repo, m.Name)
	s.take()
	require.Equal(t, m, s.resolve(t, m.Name, ggufFile('a')))
	requests, _ := s.take()
	require.Zero(t, requests)
	s.refuse(t, "modelscope.cn/models/Acme/Other", fault.NotFound, "MODELSCOPE_API_TOKEN")
}

func TestRefusalsOfTheHub(t *testing.T) {
	s := oneFile(t)
	s.refuse(t, "Acme/Other", fault.NotFound, "no such model")
	s.refuse(t, repo+"@v2", fault.NotFound, "no such revision")
	s.refuse(t, repo+":Q2_K", fault.NotFound, "use one of m.gguf")
	s.setIntercept(func(w http.ResponseWriter, _ *http.Request, _ string) bool {
		w.Header().Set("X-Error-Code", "GatedRepo")
		w.WriteHeader(http.StatusUnauthorized)
		return true
	})
	s.refuse(t, repo, fault.Refused, "accept its terms")
	t.Setenv("HF_HUB_OFFLINE", "1")
	s.refuse(t, repo, fault.Unavailable, "HF_HUB_OFFLINE")
	require.Empty(t, s.storedFiles(t))

	s.options.Cache = filepath.Join(writeFiles(t, t.TempDir(), map[string]string{"file": ""}), "file")
	s.refuse(t, repo, fault.Refused, "set "+CacheEnv)
}

func TestPathsOfAHubStayInTheCache(t *testing.T) {
	s := newServer(t, map[string]string{"../m.gguf": ggufFile('a'), "a/../../m.gguf": ggufFile('a'),
		filepath.Join(t.TempDir(), "m.gguf"): ggufFile('a')})
	s.refuse(t, repo, fault.Refused, "neither GGUF files nor safetensors")
	require.Empty(t, s.takeDownloads())
}

func TestDamagedModelIsPulledAgain(t *testing.T) {
	s := oneFile(t)
	require.NoError(t, os.Truncate(s.resolve(t, repo, ggufFile('a')).Path, 500))
	s.resolve(t, repo, ggufFile('a'))
}

func TestConcurrentPullsDownloadOnce(t *testing.T) {
	const pulls = 3
	s := oneFile(t)
	var waiting, done sync.WaitGroup
	waiting.Add(pulls - 1)
	removal := make(chan error, 1)
	s.setIntercept(func(http.ResponseWriter, *http.Request, string) bool {
		waiting.Wait()
		_, err := Remove(t.Context(), repo, s.options)
		removal <- err
		return false
	})
	errs := make([]error, pulls)
	for i := range pulls {
		o, isWaiting := s.options, sync.OnceFunc(waiting.Done)
		o.Progress = func(p Progress) {
			if p.Stage == Waiting {
				isWaiting()
			}
		}
		done.Go(func() { _, errs[i] = Resolve(t.Context(), repo, o) })
	}
	done.Wait()
	require.Equal(t, make([]error, pulls), errs)
	require.Len(t, s.takeDownloads(), 1)
	require.Equal(t, fault.Conflict, fault.KindOf(<-removal))
}

// fakeWorker accepts a config.json with the text "good", and "converts" by copying the weights.
const fakeWorker = `#!/bin/sh
from=${3#--from=} to=${4#--to=} quant=${5#--quant=}
[ -z "$HF_TOKEN" ] || exit 3
grep -q good "$from/config.json" || { echo '{"error": "unknown architecture", "kind": "refused", "remedy": "use GGUF"}'; exit 1; }
echo "{\"quant\": \"${quant:-Q8_0}\"}"
[ -n "$to" ] || exit 0
cp "$from/model.safetensors" "$to"
[ ! -e "$0.crash" ] || { echo out of memory >&2; exit 2; }
`

func withSafetensors(t *testing.T, config string) *server {
	s := newServer(t, map[string]string{"config.json": config, "1_Pooling/config.json": "{}", "model.safetensors": ggufFile('w'),
		"pytorch_model.bin": "pickle", "modeling.py": "code", "onnx/model.safetensors": "other"})
	t.Setenv("HF_TOKEN", "secret")
	s.options.Worker = filepath.Join(t.TempDir(), "worker")
	require.NoError(t, os.WriteFile(s.options.Worker, []byte(fakeWorker), 0o700)) //nolint:gosec // a program
	return s
}

func TestConversion(t *testing.T) {
	s := withSafetensors(t, "good")
	s.options.freeBytes = func(string) (int64, error) { return spareBytes + 1500, nil }
	s.refuse(t, repo, fault.NoSpace, "disk space")
	require.NotContains(t, s.takeDownloads(), "model.safetensors", "the weights alone would fit")

	s.options.freeBytes = nil
	require.NoError(t, os.WriteFile(s.options.Worker+".crash", nil, 0o600))
	s.refuse(t, repo, fault.Unknown, "out of memory")
	require.Equal(t, []string{"1_Pooling/config.json", "config.json", "model.safetensors"}, s.takeDownloads())
	require.NotContains(t, s.storedFiles(t), "Tiny-Q8_0.gguf")

	require.NoError(t, os.Remove(s.options.Worker+".crash"))
	require.Equal(t, "Q8_0", s.resolve(t, repo, ggufFile('w')).Quant)
	require.Empty(t, s.takeDownloads(), "the weights were kept for another try")
	require.ElementsMatch(t, []string{"Tiny-Q8_0.gguf", manifestName}, s.storedFiles(t))
}

func TestUnsupportedModelIsRefusedBeforeItsWeights(t *testing.T) {
	s := withSafetensors(t, "bad")
	s.refuse(t, repo, fault.Refused, "unknown architecture (use GGUF)")
	require.NotContains(t, s.takeDownloads(), "model.safetensors")
	require.Empty(t, s.storedFiles(t))
}

func TestLocalFolders(t *testing.T) {
	s := withSafetensors(t, "good")
	dir := writeFiles(t, filepath.Join(t.TempDir(), "own"), map[string]string{"m-Q4_0.gguf": ggufFile('4'), "config.json": "good",
		"model.safetensors": ggufFile('w')})
	m := s.resolve(t, dir, ggufFile('4'))
	require.Equal(t, []string{"own", filepath.Join(dir, "m-Q4_0.gguf")}, []string{m.Name, m.Path})
	require.Empty(t, s.storedFiles(t))

	s.resolve(t, dir+":F16", ggufFile('w'))
	writeFiles(t, dir, map[string]string{"model.safetensors": ggufFile('v') + "longer"})
	s.resolve(t, dir+":F16", ggufFile('v')+"longer")
	removed, err := Remove(t.Context(), dir+":F16", s.options)
	require.NoError(t, err)
	require.Len(t, removed, 1)
	require.FileExists(t, filepath.Join(dir, "model.safetensors"))
	requests, _ := s.take()
	require.Zero(t, requests)
}

func TestFolderWithoutAUsableModel(t *testing.T) {
	s := oneFile(t)
	s.refuse(t, t.TempDir(), fault.Refused, "the folder contains no model")
	pointer := writeFiles(t, t.TempDir(), map[string]string{"m.gguf": "version https://git-lfs.github.com/spec/v1"})
	s.refuse(t, pointer, fault.Refused, "m.gguf cannot be used")
}

func TestChooseCacheDir(t *testing.T) {
	require.Equal(t, "/option", chooseCacheDir("/option", "/variable", "/home/u/.cache", true))
	require.Equal(t, "/variable", chooseCacheDir("", "/variable", "/home/u/.cache", true))
	require.Equal(t, "/var/lib/autoglm/.cache/autoglm/models", chooseCacheDir("", "", "/home/nonroot/.cache", true))
	require.Equal(t, "/home/u/.cache/autoglm/models", chooseCacheDir("", "", "/home/u/.cache", false))
	require.Empty(t, chooseCacheDir("", "", "", false))
}

func TestRecommend(t *testing.T) {
	all, none := Recommend(0)
	require.Empty(t, none)
	require.Contains(t, all[0].Reference, "GLM")
	for _, r := range all {
		require.True(t, IsReference(r.Reference), r.Reference)
	}
	fitting, tooLarge := Recommend(2 << 30)
	require.Len(t, tooLarge, len(all)-len(fitting))
	require.Contains(t, fitting[0].Reference, "glm-edge-1.5b")
	require.True(t, fitting[len(fitting)-1].Embeds)
}

func TestFileDoesNotTakeTheQuantisationOfAnother(t *testing.T) {
	s := newServer(t, map[string]string{"m-F16.gguf": ggufFile('m'), "mmproj-F16.gguf": ggufFile('p'),
		"small-Q4_0.gguf": ggufFile('s'), "large-Q4_0.gguf": ggufFile('l')})
	files := s.URL + "/" + repo + "/blob/main/"
	s.resolve(t, files+"mmproj-F16.gguf", ggufFile('p'))
	s.resolve(t, repo+":F16", ggufFile('m'))
	s.resolve(t, files+"small-Q4_0.gguf", ggufFile('s'))
	s.refuse(t, repo+":Q4_0", fault.Invalid, "several GGUF files fit")
}
