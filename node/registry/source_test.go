package registry

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/open-autoglm/autoglm/actors/outbound/backoff"
	"github.com/open-autoglm/autoglm/node/registry/registrytest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

func TestValuesOf(t *testing.T) {
	for name, c := range map[string]struct {
		entries, want map[string]string
	}{
		"keys":       {map[string]string{"batch.size_max": "64\n", "batch/age_max": "1s", "drain": "5s", "_note": "x"}, map[string]string{"batch.size_max": "64", "batch.age_max": "1s", "drain": "5s"}},
		"document":   {map[string]string{"": "batch:\n  size_max: 64 # as written\n  age_max: 010\nlog.level: debug\nmodel:\n"}, map[string]string{"batch.size_max": "64", "batch.age_max": "010", "log.level": "debug"}},
		"files":      {map[string]string{"a.yaml": "drain: 5s", "b.properties": "# x\nlog.level = debug\n"}, map[string]string{"drain": "5s", "log.level": "debug"}},
		"lists":      {map[string]string{"": "webhook: {urls: [http://a, 'http://b,c']}\nscheduling: {weights: []}"}, map[string]string{"webhook.urls": `["http://a","http://b,c"]`, "scheduling.weights": ""}},
		"engines":    {map[string]string{"": "engines:\n  - url: http://a\n    name: x"}, map[string]string{"engines": "- url: http://a\n  name: x\n"}},
		"nothing":    {map[string]string{"": "{}"}, map[string]string{}},
		"comment":    {map[string]string{"_empty": ""}, map[string]string{}},
		"JSON":       {map[string]string{"x.json": `{"drain": "5s"}`}, map[string]string{"drain": "5s"}},
		"properties": {map[string]string{"": "drain=5s"}, map[string]string{"drain": "5s"}},
	} {
		got, err := valuesOf(c.entries)
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}
	for text, want := range map[string]string{"a: 1\n---\nb: 2": "2 parts", "# all is off": "write {}", "- a": "no settings", "a: 1\na: 2": "twice", "batch.x: 1\nbatch: {x: 2}": "twice", "a: [": ""} {
		_, err := valuesOf(map[string]string{"": text})
		require.ErrorContains(t, err, want, text)
	}
	_, err := valuesOf(map[string]string{"a.b": "1", "a/b": "2"})
	require.ErrorContains(t, err, "a.b: is set twice")
}

// watcher calls Watch again after each error, as the cluster does.
type watcher struct {
	t      *testing.T
	values chan map[string]string
	errs   chan error
}

func watch(t *testing.T, address string) *watcher {
	s, err := OpenSource(address)
	require.NoError(t, err)
	w := &watcher{t, make(chan map[string]string, 100), make(chan error, 1000)}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			err := s.Watch(ctx, func(values map[string]string, _ string) error {
				w.values <- maps.Clone(values)
				return nil
			})
			if ctx.Err() == nil {
				select {
				case w.errs <- err:
				default:
				}
				pause(ctx, backoff.AskedBy(err)/10)
			}
		}
	}()
	t.Cleanup(func() { cancel(); <-done })
	return w
}

func (w *watcher) gets(want map[string]string) {
	w.t.Helper()
	select {
	case got := <-w.values:
		require.Equal(w.t, want, got)
	case <-time.After(time.Minute):
		w.t.Fatalf("no values; last error: %v", w.last())
	}
}

func (w *watcher) last() (err error) {
	for {
		select {
		case err = <-w.errs:
		default:
			return err
		}
	}
}

// fails waits for an error of a kind that comes after now.
func (w *watcher) fails(kind fault.Kind) {
	w.t.Helper()
	_ = w.last()
	for {
		select {
		case err := <-w.errs:
			if fault.KindOf(err) == kind {
				require.NotZero(w.t, backoff.AskedBy(err), "%v", err)
				return
			}
		case <-time.After(time.Minute):
			w.t.Fatal("no error")
		}
	}
}

func TestEtcdSource(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd")
	}
	e := registrytest.StartEtcd(t)
	w := watch(t, "etcd://"+e.Addr+"/autoglm/config")
	w.fails(fault.NotFound)
	e.Put("autoglm/config/batch.size_max", "64", "autoglm/config/batch/age_max", "1s", "autoglm/config-other", "x", "autoglm/x", "y")
	w.gets(map[string]string{"batch.size_max": "64", "batch.age_max": "1s"})
	e.Put("autoglm/config/batch.size_max", "32", "autoglm/config/batch/age_max", "2s")
	w.gets(map[string]string{"batch.size_max": "32", "batch.age_max": "2s"}) // those of one transaction together
	e.Put("autoglm/config", "drain: 5s")
	w.gets(map[string]string{"batch.size_max": "32", "batch.age_max": "2s", "drain": "5s"})

	e.Compact()
	e.Put("autoglm/config", "drain: 6s")
	w.gets(map[string]string{"batch.size_max": "32", "batch.age_max": "2s", "drain": "6s"})

	e.Stop()
	w.fails(fault.Unavailable)
	e.Start()
	w.gets(map[string]string{"batch.size_max": "32", "batch.age_max": "2s", "drain": "6s"})
	e.Put("autoglm/config", "drain: 7s")
	w.gets(map[string]string{"batch.size_max": "32", "batch.age_max": "2s", "drain": "7s"})

	e.Wipe()
	w.fails(fault.NotFound) // and no values: nothing is reset
	require.Empty(t, w.values)
	e.Put("autoglm/config/drain", "8s")
	w.gets(map[string]string{"drain": "8s"})
	e.Put("autoglm/config/_reset", "")
	_, err := e.Client.Delete(t.Context(), "autoglm/config/drain")
	require.NoError(t, err)
	w.gets(map[string]string{}) // the nodes' own configuration
}

// TestEtcdThatWasReplaced: a store that lost its data has lower revisions, so that a watch from the next one would wait for long.
func TestEtcdThatWasReplaced(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd")
	}
	e := registrytest.StartEtcd(t)
	for range 20 {
		e.Put("s/drain", "5s")
	}
	a, err := Parse("etcd://" + e.Addr + "/s")
	require.NoError(t, err)
	r, err := openEtcdSource(a)
	require.NoError(t, err)
	defer r.Close()
	_, version, err := r.read(t.Context())
	require.NoError(t, err)
	require.Equal(t, "21", version)
	e.Wipe()
	e.Put("s/drain", "6s")
	all, version, err := r.read(t.Context())
	require.NoError(t, err)
	require.Equal(t, "2", version)
	require.Equal(t, "6s", all["drain"])
	_, err = e.Client.Put(t.Context(), "s/drain", "7s", clientv3.WithPrevKV())
	require.NoError(t, err)
	all, _, err = r.read(t.Context())
	require.NoError(t, err)
	require.Equal(t, "7s", all["drain"])
}

func TestConsulSource(t *testing.T) {
	c := registrytest.StartConsul(t)
	w := watch(t, "consul://"+c.Addr+"/autoglm/config")
	w.fails(fault.NotFound)
	c.Put("autoglm/config/", "")
	c.Put("autoglm/config-other", "x")
	c.Put("autoglm/config/batch/size_max", "64")
	w.gets(map[string]string{"batch.size_max": "64"})
	c.Put("autoglm/config/drain", "5s")
	w.gets(map[string]string{"batch.size_max": "64", "drain": "5s"})
	c.Delete("autoglm/config/drain")
	w.gets(map[string]string{"batch.size_max": "64"})
	c.Delete("autoglm/config/batch/size_max")
	w.fails(fault.NotFound)
	require.Empty(t, w.values)
}

func TestNacosSource(t *testing.T) {
	for _, version := range []int{2, 3} {
		n := registrytest.StartNacos(t, version)
		w := watch(t, "nacos://"+n.Addr+"/autoglm.yaml")
		w.fails(fault.NotFound)
		n.Publish("autoglm.yaml", "batch: {size_max: 64}")
		w.gets(map[string]string{"batch.size_max": "64"})
		n.Publish("autoglm.yaml", "batch.size_max=32\ndrain=5s")
		w.gets(map[string]string{"batch.size_max": "32", "drain": "5s"})
		n.Publish("autoglm.yaml", "")
		w.fails(fault.NotFound)
		n.Publish("autoglm.yaml", "- x")
		w.fails(fault.Invalid)
		n.Publish("autoglm.yaml", "{}")
		w.gets(map[string]string{})
	}
}

func TestFileSource(t *testing.T) {
	path := filepath.Join(t.TempDir(), "settings.yaml")
	w := watch(t, path)
	w.fails(fault.Unavailable)
	write := func(text string) { require.NoError(t, os.WriteFile(path, []byte(text), 0o600)) }
	write("drain: 5s")
	w.gets(map[string]string{"drain": "5s"})
	write("")
	w.fails(fault.NotFound)
	write("drain: 6s")
	w.gets(map[string]string{"drain": "6s"})
}

// TestConfigMap: Kubernetes writes a new folder, and then replaces the link ..data to it.
func TestConfigMap(t *testing.T) {
	dir := t.TempDir()
	publish := func(version string, files map[string]string) {
		require.NoError(t, os.Mkdir(filepath.Join(dir, version), 0o755))
		for name, text := range files {
			require.NoError(t, os.WriteFile(filepath.Join(dir, version, name), []byte(text), 0o644))
			_ = os.Symlink(filepath.Join("..data", name), filepath.Join(dir, name)) // the first time
		}
		require.NoError(t, os.Symlink(version, filepath.Join(dir, "..data_tmp")))
		require.NoError(t, os.Rename(filepath.Join(dir, "..data_tmp"), filepath.Join(dir, "..data")))
	}
	publish("..1", map[string]string{"batch.size_max": "64", "drain": "5s"})
	w := watch(t, dir)
	w.gets(map[string]string{"batch.size_max": "64", "drain": "5s"})
	publish("..2", map[string]string{"batch.size_max": "32", "drain": "6s"})
	w.gets(map[string]string{"batch.size_max": "32", "drain": "6s"})
}

func TestOpenSourceRefuses(t *testing.T) {
	for _, address := range []string{"dns+srv://_autoglm._tcp.example.net", "relative.yaml", "etcd://a", "etcd://a/x?ca_file=/does/not/exist", "consul://a/x?token_env=REGISTRY_TEST_NONE"} {
		_, err := OpenSource(address)
		require.Equal(t, fault.Invalid, fault.KindOf(err), address)
		require.NotEmpty(t, fault.RemedyOf(err), address)
	}
}
