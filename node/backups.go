package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/open-autoglm/autoglm/actors/admin/backup"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/node/api"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence"
)

// opBackup carries the requests of a backup between nodes. Its name never changes.
const opBackup = "node.backup"

// backups connects the backups of the store with the cluster, the schedule and the API.
type backups struct {
	*backup.Scheduler
	node        *Node
	store       persistence.ClusterBackuper
	destination *backup.Destination // nil: there is no schedule
}

var _ api.Backups = (*backups)(nil)

// openBackups makes this node take part in backups.
func (n *Node) openBackups() error {
	destination, times, err := n.cfg.Backup.Parse()
	if err != nil {
		return err
	}
	b := &backups{node: n, store: n.store.(persistence.ClusterBackuper), destination: destination}
	if destination != nil {
		destination.KeepFree = func() uint64 { return n.store.Space().Reserve } // the node must still accept tasks
	}
	b.Scheduler = backup.New(backup.Options{Router: n.sys.Router, Destination: destination, Times: times, Keep: n.cfg.Backup.Keep,
		Write: b.write, Now: n.now, Log: n.log})
	n.sys.Router.HandleNode(opBackup, func(ctx context.Context, _ string, request []byte) ([]byte, error) {
		return b.store.ServeBackup(ctx, request)
	})
	n.reg.MustRegister(b.metrics()...)
	n.backups = b
	return nil
}

// supported refuses while a living node cannot take part in a backup of the cluster.
func (b *backups) supported() error {
	return member.VersionGate(b.node.svc.members(), member.LevelBackups, "a backup of all shards at one moment")
}

func (b *backups) write(ctx context.Context, to persistence.BackupFiles) (persistence.BackupInfo, error) {
	if err := b.supported(); err != nil {
		return persistence.BackupInfo{}, err
	}
	return b.store.BackupCluster(ctx, to, backupPeers{b.node.sys.Router})
}

// Write is part of api.Backups.
func (b *backups) Write(ctx context.Context, dir string) (warning string, err error) {
	folder := persistence.BackupFolder{Dir: dir, KeepFree: uint64(b.node.cfg.DiskReserve) / 2}
	if err := folder.Make(); err != nil {
		return "", err
	}
	if b.supported() != nil {
		return "this backup is not of one moment, because some nodes run an older version: make another one after the upgrade",
			b.node.store.Backup(ctx, dir)
	}
	_, err = b.write(ctx, folder)
	if errors.Is(err, persistence.ErrNoOwner) {
		return api.UnownedWarning(max(b.node.svc.Cluster(ctx).Redundancy.Unowned, 1)), b.node.store.Backup(ctx, dir)
	}
	return "", err
}

// Scheduled is part of api.Backups.
func (b *backups) Scheduled(ctx context.Context) (wire.ScheduledBackups, error) {
	out := wire.ScheduledBackups{Backups: []wire.ScheduledBackup{}}
	if b.destination == nil {
		return out, nil
	}
	st, err := b.Status(ctx)
	if err != nil {
		return out, fmt.Errorf("the state of the backups cannot be read: %w", err)
	}
	shown := func(r backup.Record) wire.ScheduledBackup {
		return wire.ScheduledBackup{Location: b.destination.Location(r.Name), Node: r.Node, StartedAt: r.StartedAt, Bytes: r.Bytes}
	}
	c := b.node.cfg.Backup
	out.Destination, out.Schedule, out.Keep, out.OverdueSeconds = b.destination.String(), c.Schedule, c.Keep, int64(st.Overdue.Seconds())
	for _, r := range st.Backups {
		out.Backups = append(out.Backups, shown(r))
	}
	if st.Running != nil {
		out.Running = new(shown(*st.Running))
	}
	if st.Failure != nil {
		out.Failure = new(wire.BackupFailure(*st.Failure))
	}
	if !st.Next.IsZero() {
		out.NextAt = &st.Next
	}
	return out, nil
}

// metrics are those of the whole cluster on every node, so an alert needs no particular node.
func (b *backups) metrics() []prometheus.Collector {
	gauge := func(name, help string, value func(backup.Status) float64) prometheus.Collector {
		opts := prometheus.GaugeOpts{Name: "autoglm_backup_" + name, Help: help}
		return prometheus.NewGaugeFunc(opts, func() float64 { return value(b.Known()) })
	}
	return []prometheus.Collector{
		gauge("overdue_seconds", "Time since a scheduled backup of the cluster became due, until it is complete. Otherwise 0.",
			func(st backup.Status) float64 { return st.Overdue.Seconds() }),
		gauge("last_success_timestamp_seconds", "Start of the newest complete scheduled backup of the cluster. 0: there is none.",
			func(st backup.Status) float64 {
				if len(st.Backups) == 0 {
					return 0
				}
				return float64(st.Backups[0].StartedAt.Unix())
			}),
		gauge("failed", "1 if the last scheduled backup of the cluster failed, or could not delete an older one.",
			func(st backup.Status) float64 {
				if st.Failure == nil {
					return 0
				}
				return 1
			}),
	}
}

// backupPeers is persistence.BackupPeers over the mesh.
type backupPeers struct{ router *cluster.Router }

func (p backupPeers) Others() (names []string) {
	for _, peer := range p.router.Alive() {
		if peer.Name != p.router.Self() {
			names = append(names, peer.Name)
		}
	}
	return names
}

func (p backupPeers) Call(ctx context.Context, node string, request []byte) ([]byte, error) {
	return p.router.CallNode(ctx, node, opBackup, request)
}
