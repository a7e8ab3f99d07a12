//go:build unix

package node

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/api/wire"
)

// BenchmarkCollection measures search through the API of a node; see docs/collections.md. The
// folder in AUTOGLM_SEARCH_DATA has NAME-passages.jsonl with title and text, and
// NAME-questions.jsonl with question and evidence, which is a list of titles.
func BenchmarkCollection(b *testing.B) {
	folder := os.Getenv("AUTOGLM_SEARCH_DATA")
	if folder == "" {
		b.Skip("AUTOGLM_SEARCH_DATA is not set")
	}
	names, _ := filepath.Glob(filepath.Join(folder, "*-passages.jsonl"))
	require.NotEmpty(b, names, "%s has no NAME-passages.jsonl", folder)
	passages, err := os.ReadFile(names[0])
	require.NoError(b, err)
	questions, err := os.ReadFile(strings.TrimSuffix(names[0], "passages.jsonl") + "questions.jsonl")
	require.NoError(b, err)
	for _, copies := range []int{1, 10} {
		b.Run(fmt.Sprint("copies=", copies), func(b *testing.B) { measureSearch(b, passages, questions, copies) })
	}
}

func measureSearch(b *testing.B, passages, questions []byte, copies int) {
	c := collectionClient(b, boot(b, testConfig(b)), "")
	processor := func() time.Duration {
		var usage syscall.Rusage
		require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	began, used := time.Now(), processor()
	for i := range copies {
		// Each copy has its own titles, so that links still lead to one document.
		addFiles(b, c, "bench", fmt.Sprint(i, ".jsonl"),
			strings.ReplaceAll(string(passages), `"title": "`, `"title": "`+strings.Repeat("x", i)))
	}
	_, err := c.SearchCollection(b.Context(), "bench", "first", 0) // It builds the index.
	require.NoError(b, err)
	b.ReportMetric(time.Since(began).Seconds(), "index-s")
	b.ReportMetric((processor() - used).Seconds(), "index-cpu-s")

	var times []time.Duration
	complete, used := 0, processor()
	for line := range bytes.Lines(questions) {
		var q struct {
			Question string
			Evidence []string
		}
		require.NoError(b, json.Unmarshal(line, &q))
		began = time.Now()
		found, err := c.SearchCollection(b.Context(), "bench", q.Question, 8)
		require.NoError(b, err)
		times = append(times, time.Since(began))
		if !slices.ContainsFunc(q.Evidence, func(title string) bool {
			return !slices.ContainsFunc(found.Passages, func(p wire.Passage) bool { return p.Title == title })
		}) {
			complete++
		}
	}
	slices.Sort(times)
	b.ReportMetric((processor()-used).Seconds()*1e3/float64(len(times)), "search-cpu-ms")
	b.ReportMetric(times[len(times)/2].Seconds()*1e3, "search-median-ms")
	if copies == 1 {
		b.ReportMetric(float64(len(times)), "questions")
		b.ReportMetric(float64(complete), "with-all-evidence")
	}
	b.ReportMetric(0, "ns/op")

	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // The second collection frees the content of pools.
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc) / 1e6
	}
	with := heap()
	require.NoError(b, c.DeleteCollection(b.Context(), "bench"))
	b.ReportMetric(with-heap(), "index-MB")
}
