package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster/testenv"
	"github.com/open-autoglm/autoglm/cmd/autoglm/internal/dev"
	"github.com/open-autoglm/autoglm/node/api/client"
	"github.com/open-autoglm/autoglm/node/api/wire"
)

const (
	soakShort   = 30 * time.Second // in make test
	soakSamples = 1000             // of a run, at most; not more than one a second
	soakFault   = 5 * time.Minute  // for the alert of a node that was stopped
)

// ofTheMachine are alerts that a slow or busy machine causes: a short run does not judge them.
var ofTheMachine = []string{"AutoglmProcessorHigh", "AutoglmGarbageCollections", "AutoglmCommitsSlow", "AutoglmReplicaBehind"}

// leaks are what must not keep growing, with the growth that is a trifle.
var leaks = map[string]float64{"process_resident_memory_bytes": 32 << 20, "go_goroutines": 100, "process_open_fds": 50, "disk": 128 << 20}

// TestSoak runs three nodes with mixed load below a real Prometheus with the alert rules of docs/deploy. No alert may fire, and memory, goroutines, open files
// and disk use may not keep growing. At the end a node is stopped, which the same rules must notice.
//
// make soak runs it for hours, with the rules as they are. In the short run, rules wait a sixth of their time.
func TestSoak(t *testing.T) {
	if testing.Short() {
		t.Skip("takes a minute")
	}
	program := testenv.Installed(t, "prometheus", "prometheus")
	long, given := soakShort, os.Getenv("SOAK")
	if given != "" {
		var err error
		long, err = time.ParseDuration(given)
		require.NoError(t, err, "SOAK is a duration, like 4h")
	}
	expected := strings.FieldsFunc(os.Getenv("SOAK_EXPECT"), func(r rune) bool { return r == ',' || r == ' ' })
	if given == "" {
		expected = append(expected, ofTheMachine...)
	}

	c := soakCluster(t)
	p := startPrometheus(t, program, c.Nodes(), given == "")
	s := &soak{t: t, c: c, p: p, values: map[string][]float64{}, fired: map[string]string{}}
	load := startSoakLoad(t, c)
	s.watch(long, max(time.Second, long/soakSamples), func() bool { return false })
	t.Log(load.stop())
	t.Log(s.summary())
	for name, about := range s.fired {
		if !slices.Contains(expected, name) {
			t.Errorf("an alert fired: %s: %s", name, about)
		}
	}
	for series, samples := range s.values {
		name, _, _ := strings.Cut(series, " ")
		if by, leak := keepsGrowing(samples, leaks[name]); leak && given != "" {
			t.Errorf("%s keeps growing, by %.0f after the warm-up", series, by)
		}
	}

	down := func() bool { return s.fired["AutoglmNodeDown"] != "" }
	require.False(t, down())
	require.NoError(t, c.KillNode("node-3"))
	s.watch(soakFault, time.Second, down)
	require.True(t, down(), "the rules did not notice that a node was stopped")
}

func soakCluster(t *testing.T) *dev.Cluster {
	bin := built(t, "autoglm")
	c, err := dev.Open(dev.Options{Dir: t.TempDir(), Nodes: 3, StopMax: time.Minute, Args: []string{"--engine", "echo", "--log-level", "warn", "--set", "retention.tasks=1m", "--set", "callback.allow_private=true"},
		Command: func(_ string, args []string) *exec.Cmd { return exec.Command(bin, args...) }})
	require.NoError(t, err)
	t.Cleanup(func() {
		now, cancel := context.WithCancel(context.Background())
		cancel() // nobody needs their data
		c.Close(now)
	})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	require.NoError(t, c.Start(ctx))
	return c
}

// soakLoad submits, waits, reads and lists, as different clients do.
type soakLoad struct {
	end     context.CancelFunc
	wg      sync.WaitGroup
	server  *httptest.Server
	tasks   atomic.Int64
	reads   atomic.Int64
	calls   atomic.Int64 // callbacks
	failed  atomic.Int64
	failure atomic.Pointer[string]
}

func startSoakLoad(t *testing.T, cluster *dev.Cluster) *soakLoad {
	ctx, end := context.WithCancel(t.Context())
	l := &soakLoad{end: end}
	l.server = httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { l.calls.Add(1) }))
	t.Cleanup(l.server.Close)
	var urls []string
	for _, n := range cluster.Nodes() {
		urls = append(urls, n.URL)
	}
	c, err := client.New(strings.Join(urls, ","))
	require.NoError(t, err)
	do := func(every time.Duration, f func(i int) error) {
		l.wg.Go(func() {
			again := time.NewTicker(every)
			defer again.Stop()
			for i := 0; ; i++ {
				select {
				case <-again.C:
				case <-ctx.Done():
					return
				}
				if err := f(i); err != nil && ctx.Err() == nil {
					l.failed.Add(1)
					l.failure.Store(new(err.Error()))
				}
			}
		})
	}
	for k := range 4 {
		do(200*time.Millisecond, func(i int) error {
			id := fmt.Sprintf("soak-%d-%d", k, i)
			l.tasks.Add(1)
			if _, err := c.Submit(ctx, &task.Spec{ID: id, Prompt: strings.Repeat("soak ", 1+i%500), CallbackURL: l.server.URL}); err != nil {
				return err
			}
			got, err := c.Wait(ctx, id, 30*time.Second)
			if err == nil && got.State != task.Completed {
				err = fmt.Errorf("task %s is %v", id, got.State)
			}
			return err
		})
	}
	do(5*time.Second, func(i int) error {
		_, err := c.SubmitAll(ctx, func(yield func(*task.Spec) bool) {
			for k := range 200 {
				if !yield(&task.Spec{ID: fmt.Sprintf("bulk-%d-%d", i, k), Prompt: "one of many"}) {
					return
				}
			}
		}, func(wire.Submitted) error { l.tasks.Add(1); return nil })
		return err
	})
	do(time.Second, func(int) error {
		l.reads.Add(1)
		if _, err := c.List(ctx, client.Query{}); err != nil {
			return err
		}
		_, err := c.Status(ctx)
		return err
	})
	return l
}

// stop ends the load and sums it up.
func (l *soakLoad) stop() string {
	l.end()
	l.wg.Wait()
	text := fmt.Sprintf("load: %d tasks, %d callbacks, %d reads, %d failures", l.tasks.Load(), l.calls.Load(), l.reads.Load(), l.failed.Load())
	if f := l.failure.Load(); f != nil {
		text += ", the last one: " + *f
	}
	return text
}

// soak is what was seen.
type soak struct {
	t      *testing.T
	c      *dev.Cluster
	p      *watcher
	values map[string][]float64 // by METRIC NODE
	fired  map[string]string    // alerts, with what they are about
}

// watch takes samples for a time, or until done says so.
func (s *soak) watch(long, every time.Duration, done func() bool) {
	s.t.Helper()
	again := time.NewTicker(every)
	defer again.Stop()
	end := time.NewTimer(long)
	defer end.Stop()
	for !done() {
		select {
		case <-again.C:
			s.sample()
		case <-end.C:
			return
		case <-s.t.Context().Done():
			return
		}
	}
}

func (s *soak) sample() {
	s.t.Helper()
	for _, a := range s.p.alerts(s.t) {
		if name := a.Labels["alertname"]; a.State == "firing" && s.fired[name] == "" {
			s.fired[name] = a.Annotations["description"]
			s.t.Logf("%s fires: %s", name, s.fired[name])
		}
	}
	for _, m := range s.p.query(s.t, `{__name__=~"process_resident_memory_bytes|go_goroutines|process_open_fds",job="autoglm-soak"}`) {
		value, err := strconv.ParseFloat(fmt.Sprint(m.Value[1]), 64)
		require.NoError(s.t, err)
		series := m.Metric["__name__"] + " " + m.Metric["instance"]
		s.values[series] = append(s.values[series], value)
	}
	for _, n := range s.c.Nodes() {
		s.values["disk "+n.Name] = append(s.values["disk "+n.Name], diskUse(n.DataDir))
	}
}

// summary shows each series at its warm-up's end, at its end, and what the slope adds.
func (s *soak) summary() string {
	var b strings.Builder
	for series, v := range s.values {
		name, _, _ := strings.Cut(series, " ")
		by, leak := keepsGrowing(v, leaks[name])
		fmt.Fprintf(&b, "%s: %d samples, from %.4g to %.4g, slope %+.3g, leak: %v\n", series, len(v), v[len(v)/growthWarm], v[len(v)-1], by, leak)
	}
	lines := strings.Split(strings.TrimSpace(b.String()), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// diskUse adds up the blocks of all files; some disappear meanwhile.
func diskUse(dir string) (bytes float64) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return nil
		}
		if info, err := e.Info(); err == nil {
			bytes += 512 * float64(info.Sys().(*syscall.Stat_t).Blocks) // memory-mapped files are sparse
		}
		return nil
	})
	return bytes
}

// watcher is the real Prometheus, on loopback.
type watcher struct{ url string }

var minutesOf, hoursOf = regexp.MustCompile(`for: (\d+)m\b`), regexp.MustCompile(`for: (\d+)h\b`)

func startPrometheus(t *testing.T, program string, nodes []dev.Node, hurry bool) *watcher {
	dir := t.TempDir()
	rules, err := os.ReadFile("../../docs/deploy/monitoring/alerts.yaml")
	require.NoError(t, err)
	every, within := "15s", "10s"
	if hurry {
		every, within = "2s", "2s"
		rules = hoursOf.ReplaceAll(minutesOf.ReplaceAll(rules, []byte("for: ${1}0s")), []byte("for: ${1}0m"))
	}
	var targets []string
	for _, n := range nodes {
		targets = append(targets, n.HTTP)
	}
	type object = map[string]any
	settings, err := json.Marshal(object{ // which is YAML, too
		"global":         object{"scrape_interval": every, "scrape_timeout": within, "evaluation_interval": every},
		"rule_files":     []string{filepath.Join(dir, "alerts.yaml")},
		"scrape_configs": []object{{"job_name": "autoglm-soak", "static_configs": []object{{"targets": targets}}}},
	})
	require.NoError(t, err)
	for name, b := range map[string][]byte{"alerts.yaml": rules, "prometheus.yaml": settings} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), b, 0o600))
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	require.NoError(t, err)
	p := &watcher{url: "http://" + ownPort(t)}
	cmd := exec.Command(program, "--config.file="+filepath.Join(dir, "prometheus.yaml"), "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+strings.TrimPrefix(p.url, "http://"), "--log.level=warn")
	cmd.Stdout, cmd.Stderr = log, log
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait(); log.Close() })
	require.Eventually(t, func() bool {
		res, err := http.Get(p.url + "/-/ready")
		if err != nil {
			return false
		}
		res.Body.Close()
		return res.StatusCode == http.StatusOK
	}, time.Minute, 100*time.Millisecond, "prometheus does not start: see %s", log.Name())
	return p
}

type alert struct {
	Labels, Annotations map[string]string
	State               string
}

func (p *watcher) alerts(t *testing.T) []alert {
	var got struct{ Data struct{ Alerts []alert } }
	p.get(t, "/api/v1/alerts", &got)
	return got.Data.Alerts
}

type metric struct {
	Metric map[string]string
	Value  [2]any
}

func (p *watcher) query(t *testing.T, q string) []metric {
	var got struct{ Data struct{ Result []metric } }
	p.get(t, "/api/v1/query?query="+url.QueryEscape(q), &got)
	return got.Data.Result
}

func (p *watcher) get(t *testing.T, path string, into any) {
	t.Helper()
	res, err := http.Get(p.url + path)
	require.NoError(t, err)
	defer res.Body.Close()
	require.Equal(t, http.StatusOK, res.StatusCode, path)
	require.NoError(t, json.NewDecoder(res.Body).Decode(into))
}
