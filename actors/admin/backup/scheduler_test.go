package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"path/filepath"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/clustertest"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// rig has the schedulers of two nodes. They back up a real store, and the test drives them.
type rig struct {
	t          *testing.T
	nodes      *clustertest.Nodes
	schedulers []*Scheduler
	store      Store
	now        time.Time
	writes     int
	// around, if set, replaces the next backup; write is the real one.
	around func(to persistence.BackupFiles, write func() error) error
}

func s3Destination(t *testing.T) *Destination {
	backend := s3mem.New()
	require.NoError(t, backend.CreateBucket("backups"))
	server := httptest.NewServer(gofakes3.New(backend).Server())
	t.Cleanup(server.Close)
	t.Setenv("SINK_BACKUP", "the-secret")
	d, err := ParseDestination("s3://KEY@backups/some/where?endpoint="+server.URL, "SINK_BACKUP")
	require.NoError(t, err)
	return d
}

func folderDestination(t *testing.T) *Destination {
	d, err := ParseDestination(filepath.Join(t.TempDir(), "my backups"), "")
	require.NoError(t, err)
	return d
}

func newRig(t *testing.T, d *Destination) *rig {
	data, err := persistence.Open(persistence.Options{Dir: t.TempDir(), Shards: 2})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, data.Close()) })
	r := &rig{t: t, now: noon, nodes: clustertest.New(t, 2, 2, func() []cluster.Kind { return []cluster.Kind{Kind()} })}
	r.store, err = d.Open(t.Context())
	require.NoError(t, err)
	t.Cleanup(r.store.Close)
	write := func(ctx context.Context, to persistence.BackupFiles) (info persistence.BackupInfo, err error) {
		r.writes++
		write := func() (err error) {
			info, err = data.(persistence.ClusterBackuper).BackupCluster(ctx, to, nil)
			return err
		}
		if around := r.around; around != nil {
			r.around = nil
			err = around(to, write)
		} else {
			err = write()
		}
		return info, err
	}
	for i := range 2 {
		r.schedulers = append(r.schedulers, New(Options{Router: r.nodes.Router(i), Destination: d, Times: daily(t), Keep: 2, Write: write,
			Now: func() time.Time { return r.now }, Log: slog.New(slog.DiscardHandler)}))
	}
	return r
}

// epoch waits until a node owns the entity.
func (r *rig) epoch(node int) (epoch uint64) {
	router := r.nodes.Router(node)
	require.Eventually(r.t, func() bool {
		owner, err := router.Owner(router.ShardOf(Key))
		if err == nil {
			epoch = owner.Epoch()
		}
		return err == nil
	}, time.Minute, time.Millisecond)
	return epoch
}

// failOver moves the entity to node 1, and waits until both nodes know that.
func (r *rig) failOver() {
	r.nodes.Move(1)
	r.epoch(1)
	former := r.nodes.Router(0)
	require.Eventually(r.t, func() bool { return former.Place(former.ShardOf(Key)) == r.nodes.Router(1).Self() },
		time.Minute, time.Millisecond)
}

// tick lets time pass, runs the driver of a node once, and returns the status.
func (r *rig) tick(node int, after time.Duration) Status {
	r.t.Helper()
	r.now = r.now.Add(after)
	require.NoError(r.t, r.schedulers[node].work(r.t.Context(), driver.NewJob(Key.ID, r.epoch(node))))
	st, err := r.schedulers[1-node].Status(r.t.Context())
	require.NoError(r.t, err)
	return st
}

func (r *rig) names() []string {
	names, err := r.store.Names(r.t.Context())
	require.NoError(r.t, err)
	return names
}

func put(t *testing.T, files persistence.BackupFiles, name string, content []byte) {
	require.NoError(t, files.Create(t.Context(), name, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}))
}

func TestScheduleAndRetention(t *testing.T) {
	const day = 24 * time.Hour
	for name, destination := range map[string]func(*testing.T) *Destination{"folder": folderDestination, "S3": s3Destination} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, destination(t))
			const foreign = "20200101T000000Z-aaaaaa" // of another cluster
			require.NoError(t, r.store.Make(foreign))
			put(t, r.store.Files(foreign), persistence.BackupManifest, []byte("{}"))

			first := r.tick(0, 0).Backups[0].Name
			put(t, r.store.Files(first), "notes.txt", []byte("of the operator"))
			require.Equal(t, noon.Add(12*time.Hour), r.tick(0, time.Hour).Next)
			require.Equal(t, 1, r.writes)
			second := r.tick(0, 3*day).Backups[0].Name
			r.tick(0, 0)
			require.Equal(t, 2, r.writes, "one backup makes up for all missed times")

			r.around = func(to persistence.BackupFiles, _ func() error) error {
				put(t, to, "shard-0000.stream", []byte("half"))
				return errors.New("the disk failed")
			}
			st := r.tick(0, day)
			require.Equal(t, "the disk failed", st.Failure.Error)
			require.Equal(t, 13*time.Hour, st.Overdue)
			require.Equal(t, []string{foreign, first, second}, r.names(), "a failure deletes only its own files")
			r.tick(0, retryMin-time.Second)
			require.Equal(t, 3, r.writes)

			st = r.tick(0, time.Second)
			require.Nil(t, st.Failure)
			require.Zero(t, st.Overdue)
			third := st.Backups[0].Name
			require.Equal(t, second, st.Backups[1].Name)
			require.Equal(t, []string{foreign, first, second, third}, r.names(), "the operator's file stays")
			_, err := persistence.InspectBackup(t.Context(), r.store.Files(first))
			require.Equal(t, fault.NotFound, fault.KindOf(err))
			fourth := r.tick(0, day).Backups[0].Name
			require.Equal(t, []string{foreign, first, third, fourth}, r.names())
			_, err = persistence.RestoreFrom(t.Context(), t.TempDir(), r.store.Files(fourth), nil)
			require.NoError(t, err)
		})
	}
}

// TestFailover: the owner changes during a backup, before or after its manifest is written.
func TestFailover(t *testing.T) {
	for finished, writes := range map[bool]int{true: 1, false: 2} {
		r := newRig(t, folderDestination(t))
		r.around = func(to persistence.BackupFiles, write func() error) error {
			r.failOver()
			if finished {
				return write()
			}
			put(t, to, "shard-0000.stream", []byte("half"))
			return errors.New("stopped")
		}
		err := r.schedulers[0].work(t.Context(), driver.NewJob(Key.ID, r.epoch(0)))
		require.Equal(t, fault.Conflict, fault.KindOf(err), "reports of the former owner are refused: %v", err)
		st, err := r.schedulers[1].Status(t.Context())
		require.NoError(t, err)
		require.Empty(t, st.Backups)

		st = r.tick(1, time.Second)
		require.Equal(t, writes, r.writes)
		require.Len(t, st.Backups, 1)
		require.Equal(t, []string{st.Backups[0].Name}, r.names())
		require.Nil(t, st.Failure)
	}
}

// TestFormerOwner: the node that has lost the shard neither deletes the backup that its successor
// is writing, nor makes its own abandoned backup count by finishing it late.
func TestFormerOwner(t *testing.T) {
	r := newRig(t, folderDestination(t))
	former := driver.NewJob(Key.ID, r.epoch(0))
	var finishLate func() error
	r.around = func(_ persistence.BackupFiles, write func() error) error {
		finishLate = write
		r.failOver()
		return errors.New("cut off")
	}
	require.Error(t, r.schedulers[0].work(t.Context(), former))
	late := r.names()[0]
	r.around = func(to persistence.BackupFiles, write func() error) error {
		require.Equal(t, fault.Conflict, fault.KindOf(r.schedulers[0].work(t.Context(), former)))
		require.DirExists(t, to.String())
		return write()
	}
	require.Len(t, r.tick(1, time.Second).Backups, 1)

	require.NoError(t, r.store.Make(late))
	require.NoError(t, finishLate())
	st := r.tick(1, 24*time.Hour)
	require.Equal(t, []string{st.Backups[1].Name, st.Backups[0].Name}, r.names())
	require.NotContains(t, r.names(), late)
}

func TestLargeObject(t *testing.T) {
	store, err := s3Destination(t).Open(t.Context())
	require.NoError(t, err)
	defer store.Close()
	content := make([]byte, 17<<20) // two parts
	_, _ = rand.Read(content)
	put(t, store.Files("b"), "large", content)
	f, err := store.Files("b").Open(t.Context(), "large")
	require.NoError(t, err)
	defer f.Close()
	got, err := io.ReadAll(f)
	require.NoError(t, err)
	require.True(t, bytes.Equal(content, got))
}

func TestParseDestination(t *testing.T) {
	for location, want := range map[string]string{
		"backups":                          "neither a folder nor an S3 URL",
		"postgres://u@h/db":                "neither a folder nor an S3 URL",
		"/":                                "needs an absolute path",
		"s3://bucket/p":                    "needs a region",
		"s3://KEY@bucket/p?region=r":       "needed together",
		"s3://KEY:hunter2@bucket?region=r": "contains a password",
	} {
		_, err := ParseDestination(location, "")
		require.ErrorContains(t, err, want, location)
		require.NotContains(t, err.Error(), "hunter2")
	}
	d, err := ParseDestination("s3://KEY@bucket/p/?endpoint=https://store:9000", "SINK_X")
	require.NoError(t, err)
	require.Equal(t, "s3://bucket/p?endpoint=https://store:9000", d.String())
	require.Equal(t, "s3://KEY@bucket/p/name?endpoint=https://store:9000", d.Location("name"))
}
