package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Key is the one entity that journals the scheduled backups of a cluster.
var Key = persistence.Key{Kind: "backup", ID: "schedule"}

const (
	tick       = 5 * time.Second
	errorMax   = 1024 // bytes of a journaled error
	nameLayout = "20060102T150405Z"
)

var kind = &entity.Kind[State, report]{
	Name:  Key.Kind,
	Apply: State.apply,
	Behave: func(State) entity.Behavior[State, report] {
		return func(c *entity.Context[State, report]) {
			r, ok := c.Message().(report)
			switch {
			case !ok:
			case r.Epoch != c.Epoch():
				c.Refuse(fault.New(fault.Conflict, "backup.report", r.Backup.Name, "another node makes the backups now"))
			default:
				c.Commit(r)
				c.ReplyWith(func(s State) any { return s })
			}
		}
	},
	SnapshotEvery: 32,
	Truncate:      true,
	Nap:           true,
	Types:         cluster.NewTypes().Add("report", report{}).Add("state", State{}),
}

// Kind is to be registered with the cluster.
func Kind() cluster.Kind { return kind.Register() }

// Options of a Scheduler.
type Options struct {
	Router      *cluster.Router
	Destination *Destination // nil: there are no scheduled backups
	Times       *schedule.Timetable
	Keep        int // complete backups, at least 1
	// Write makes one backup of the cluster.
	Write func(ctx context.Context, to persistence.BackupFiles) (persistence.BackupInfo, error)
	Now   func() time.Time
	Log   *slog.Logger
}

// Scheduler runs on every node, and makes the backups on the one that owns the shard of Key.
type Scheduler struct {
	o       Options
	started time.Time
	pool    *driver.Pool
	known   atomic.Pointer[State] // as last read

	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// Status is what an operator can know about the scheduled backups.
type Status struct {
	Backups []Record      // the complete ones that are kept, newest first
	Running *Record       // begun, and neither completed nor failed
	Failure *Failure      // the newest one since the last complete backup
	Next    time.Time     // the next attempt; zero: none
	Overdue time.Duration // since the first planned time that has no complete backup
}

// New returns a scheduler that works from Start to Stop.
func New(o Options) *Scheduler {
	s := &Scheduler{o: o, started: o.Now()}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.pool = driver.New(driver.Options{Kind: Key.Kind, Work: s.work, Log: o.Log})
	s.known.Store(&State{})
	return s
}

// Start begins to follow the schedule. Call it once.
func (s *Scheduler) Start() {
	if s.o.Destination == nil {
		return
	}
	s.pool.Start()
	s.wg.Go(func() {
		for running := true; running; running = cluster.Sleep(s.ctx, tick) {
			if owner, err := s.o.Router.Owner(s.o.Router.ShardOf(Key)); err == nil {
				s.pool.Ensure(Key.ID, owner)
			}
			_, _ = s.load(s.ctx) // without a quorum the known state stays, and becomes overdue
		}
	})
}

// Stop interrupts a running backup and returns after it. It is safe to call twice.
func (s *Scheduler) Stop() {
	s.cancel()
	s.pool.Stop()
	s.wg.Wait()
}

// Status reads the state from its owner.
func (s *Scheduler) Status(ctx context.Context) (Status, error) {
	if s.o.Destination != nil {
		if _, err := s.load(ctx); err != nil {
			return Status{}, err
		}
	}
	return s.Known(), nil
}

// Known returns the status that this node read last, without waiting.
func (s *Scheduler) Known() Status {
	if s.o.Destination == nil {
		return Status{}
	}
	st, destination := s.known.Load(), s.o.Destination.String()
	due := st.due(destination, s.o.Times, s.started)
	complete := st.at(destination, true)
	out := Status{Backups: complete[:min(len(complete), s.o.Keep)], Failure: st.Failure, Next: st.next(due, s.started)}
	if !due.IsZero() {
		out.Overdue = max(s.o.Now().Sub(due), 0)
	}
	if len(st.Backups) > 0 {
		last := st.Backups[len(st.Backups)-1]
		if !last.Complete && !last.Abandoned && (st.Failure == nil || st.Failure.At.Before(last.StartedAt)) {
			out.Running = &last
		}
	}
	return out
}

func (s *Scheduler) load(ctx context.Context) (State, error) {
	st, _, err := kind.Load(cluster.Reader{Context: ctx, Router: s.o.Router}, Key.ID)
	if err == nil {
		s.known.Store(&st)
	}
	return st, err
}

// attempt is one call of work.
type attempt struct {
	*Scheduler
	epoch uint64
	state State // as of the last report
}

// work makes a backup if one is due. It journals a failure instead of returning it, because the
// delay before the next attempt must hold for the whole cluster.
func (s *Scheduler) work(ctx context.Context, job *driver.Job) (err error) {
	a := &attempt{Scheduler: s, epoch: job.Epoch}
	if a.state, err = s.load(ctx); err != nil || !a.isDue() {
		return err
	}
	if err = a.run(ctx); err == nil || ctx.Err() != nil {
		return nil
	}
	s.o.Log.Warn("a scheduled backup failed", "destination", s.o.Destination.String(), "err", err)
	text := fault.Shown(err)
	text = strings.ToValidUTF8(text[:min(len(text), errorMax)], "")
	return a.report(ctx, report{What: failed, Failure: &Failure{At: s.o.Now().UTC(), Node: s.o.Router.Self(), Error: text}})
}

func (a *attempt) isDue() bool {
	next := a.state.next(a.state.due(a.o.Destination.String(), a.o.Times, a.started), a.started)
	return !next.IsZero() && !next.After(a.o.Now())
}

func (a *attempt) run(ctx context.Context) error {
	store, err := a.o.Destination.Open(ctx)
	if err != nil {
		return err
	}
	defer store.Close()
	// A request of an abandoned backup can arrive after its files were deleted. So they are deleted
	// a second time, one backup later.
	old := a.state.forgettable(a.o.Destination.String())
	cleaning := a.examineUnfinished(ctx, store) // an old backup must not prevent a new one
	if a.isDue() {
		if err := a.write(ctx, store); err != nil {
			_ = a.examineUnfinished(ctx, store) // frees the space; the next attempt repeats it
			return err
		}
	}
	for _, b := range append(old, a.state.expired(a.o.Destination.String(), a.o.Keep)...) {
		cleaning = cmp.Or(cleaning, a.delete(ctx, store, b))
	}
	if cleaning != nil {
		return fault.New(fault.Unavailable, "backup.delete", "",
			"the backup is complete, but an older one could not be deleted: %w", cleaning)
	}
	return nil
}

// examineUnfinished decides about backups whose end is not journaled. One that has a manifest is
// complete: its node stopped before the report, or the cluster was restored from this very backup.
func (a *attempt) examineUnfinished(ctx context.Context, store Store) error {
	for _, b := range a.state.at(a.o.Destination.String(), false) {
		if b.Abandoned {
			continue
		}
		info, err := persistence.InspectBackup(ctx, store.Files(b.Name))
		switch kind := fault.KindOf(err); {
		case err == nil:
			err = a.report(ctx, report{What: completed, Backup: Record{Name: b.Name, Bytes: info.Bytes}})
		case kind == fault.NotFound || kind == fault.Corrupt:
			// The report is first, so a former owner cannot delete what the current one writes.
			if err = a.report(ctx, report{What: abandoned, Backup: Record{Name: b.Name}}); err == nil {
				_, err = store.Delete(ctx, b.Name, persistence.BackupFileNames(a.o.Router.Shards()))
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) write(ctx context.Context, store Store) error {
	now := a.o.Now().UTC()
	name := now.Format(nameLayout) + "-" + strings.ToLower(rand.Text()[:6]) // clusters may share a destination
	b := Record{Name: name, Destination: a.o.Destination.String(), Node: a.o.Router.Self(), StartedAt: now}
	if err := a.report(ctx, report{What: begun, Backup: b}); err != nil {
		return err
	}
	if err := store.Make(name); err != nil {
		return err
	}
	info, err := a.o.Write(ctx, store.Files(name))
	if err != nil {
		return err
	}
	if err := a.report(ctx, report{What: completed, Backup: Record{Name: name, Bytes: info.Bytes}}); err != nil {
		return err
	}
	a.o.Log.Info("scheduled backup written", "location", a.o.Destination.Location(name), "bytes", info.Bytes)
	return nil
}

// delete removes a backup and its record. A backup in a folder that only another node can see keeps
// its record, so that the other node deletes it when it makes the backups again.
func (a *attempt) delete(ctx context.Context, store Store, b Record) error {
	visible, err := store.Delete(ctx, b.Name, persistence.BackupFileNames(a.o.Router.Shards()))
	if err != nil || !visible && b.Node != a.o.Router.Self() {
		return err
	}
	return a.report(ctx, report{What: deleted, Backup: Record{Name: b.Name}})
}

func (a *attempt) report(ctx context.Context, r report) error {
	r.Epoch = a.epoch
	st, err := entity.Answer[State](a.o.Router.Ask(ctx, Key, r))
	if err == nil {
		a.state = st
		a.known.Store(&st)
	}
	return err
}
