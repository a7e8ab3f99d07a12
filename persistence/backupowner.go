package persistence

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// This file is the part of an owner in a backup of the cluster; see backupcluster.go.
const (
	sessionIdleMax = time.Minute // without a request, the node that writes the backup is gone
	sessionsMax    = 16          // backups for which a node keeps pinned shards
	chunkBytesMax  = 256 << 10
	chunkWait      = 2 * time.Second // after this time, a read returns an empty chunk
)

// The steps of a backupRequest. Nodes of different versions exchange them, so they never change.
const (
	stepOwners = "owners" // the response is a JSON object with the epoch of each owned shard
	stepPause  = "pause"
	stepPin    = "pin"
	stepRead   = "read" // the response is chunkMore or chunkLast, then bytes of the stream
	stepKeep   = "keep"
	stepEnd    = "end"
)

const (
	chunkMore = iota
	chunkLast
)

type backupRequest struct {
	Backup string         `json:"backup"`
	Step   string         `json:"step"`
	Epochs map[int]uint64 `json:"epochs,omitempty"` // by shard, for stepPin
	Shard  int            `json:"shard,omitempty"`  // for stepRead
	Chunk  int            `json:"chunk,omitempty"`  // counts from 0; the last one may be repeated
}

// backupSessions are the backups in which this node takes part.
type backupSessions struct {
	mu     sync.Mutex
	byID   map[string]*backupSession
	closed bool
	wg     sync.WaitGroup // counts sessions until their views are closed
}

// backupSession is the state of one backup on one owner.
type backupSession struct {
	pause  *writePause
	idle   *time.Timer
	ctx    context.Context
	cancel context.CancelFunc
	verify func() error // reads the tables of the store, once

	mu      sync.Mutex // held during a request
	pins    map[int]*pinned
	streams map[int]*chunkStream
	writers sync.WaitGroup // of streams
}

// ServeBackup is part of ClusterBackuper.
func (s *store) ServeBackup(ctx context.Context, request []byte) ([]byte, error) {
	var r backupRequest
	if err := json.Unmarshal(request, &r); err != nil {
		return nil, fault.New(fault.Invalid, "store.backup", "", "the request cannot be decoded: %w", err)
	}
	return s.serveBackup(ctx, r)
}

func (s *store) serveBackup(ctx context.Context, r backupRequest) ([]byte, error) {
	switch r.Step {
	case stepOwners:
		return json.Marshal(s.ownedEpochs())
	case stepPause:
		return nil, s.beginSession(r.Backup)
	}
	s.sessions.mu.Lock()
	x := s.sessions.byID[r.Backup]
	s.sessions.mu.Unlock()
	if x == nil {
		return nil, errSessionEnded
	}
	x.idle.Reset(sessionIdleMax)
	switch r.Step {
	case stepPin:
		return nil, s.pinOwned(ctx, x, r.Epochs)
	case stepRead:
		return x.read(ctx, r.Shard, r.Chunk)
	case stepKeep:
		return nil, nil
	case stepEnd:
		x.pause.end()
		x.cancel()
		return nil, nil
	}
	return nil, fault.New(fault.Invalid, "store.backup", "", "the step %.20q is unknown", r.Step)
}

var errSessionEnded = fault.New(fault.Unavailable, "store.backup", "", "a node stopped or lost contact during the backup").
	WithRemedy("try again")

// ownedEpochs returns the shards that this node leads under an epoch that it has acquired.
func (s *store) ownedEpochs() map[int]uint64 {
	epochs := map[int]uint64{}
	for i, h := range s.shards {
		if epoch := h.acquired.Load(); epoch != 0 && epoch == h.sm.epoch.Load() && s.leads.leading(i) != nil {
			epochs[i] = epoch
		}
	}
	return epochs
}

// beginSession pauses the writes of this node for at most pauseMax.
func (s *store) beginSession(id string) error {
	all := &s.sessions
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed {
		return errSessionEnded
	}
	x := &backupSession{streams: map[int]*chunkStream{}}
	if len(all.byID) < sessionsMax && all.byID[id] == nil {
		x.pause = s.gate.pause(s.pauseMax)
	}
	if x.pause == nil {
		return fault.New(fault.Unavailable, "store.backup", "", "other backups are in progress")
	}
	x.ctx, x.cancel = context.WithCancel(context.Background())
	x.idle = time.AfterFunc(sessionIdleMax, x.cancel)
	x.verify = sync.OnceValue(func() error { return verifyLive(s.badger, x.ctx.Done()) })
	all.byID[id] = x
	all.wg.Go(func() {
		<-x.ctx.Done()
		x.release()
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(all.byID, id)
	})
	return nil
}

// close ends all sessions, and returns when none of them uses the store.
func (all *backupSessions) close() {
	all.mu.Lock()
	all.closed = true
	for _, x := range all.byID {
		x.cancel()
	}
	all.mu.Unlock()
	all.wg.Wait()
}

// release frees what an ended session has.
func (x *backupSession) release() {
	x.pause.end()
	x.idle.Stop()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.writers.Wait()
	unpin(x.pins)
}

// pinOwned pins the shards of epochs, and resumes the writes.
func (s *store) pinOwned(ctx context.Context, x *backupSession, epochs map[int]uint64) error {
	const op = "store.backup"
	defer x.pause.end()
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.ctx.Err() != nil || x.pins != nil {
		return errSessionEnded
	}
	ctx, cancel := context.WithTimeout(ctx, s.pauseMax)
	defer cancel()
	defer context.AfterFunc(x.ctx, cancel)()
	pins, err := s.pinShards(slices.Collect(maps.Keys(epochs)), func(shard int) error {
		if shard < 0 || shard >= len(s.shards) {
			return fault.New(fault.Invalid, op, "", "shard %d does not exist", shard)
		}
		_, err := s.shards[shard].Barrier(ctx)
		return err
	})
	if err == nil && x.pause.ended.Load() {
		err = fault.New(fault.Timeout, op, "", "writes may pause for at most %v", s.pauseMax)
	}
	for shard, p := range pins {
		if err == nil && p.meta.epoch != epochs[shard] {
			err = fault.New(fault.Unavailable, op, "", "shard %d has a new owner", shard)
		}
	}
	if err != nil {
		unpin(pins)
		return err
	}
	x.pins = pins
	return nil
}

// pinShards pins shards in parallel, each after before has returned for it. The caller unpins the
// result, also after an error.
func (s *store) pinShards(shards []int, before func(shard int) error) (map[int]*pinned, error) {
	pins := map[int]*pinned{}
	var mu sync.Mutex
	var all errgroup.Group
	for _, shard := range shards {
		all.Go(func() error {
			if err := before(shard); err != nil {
				return err
			}
			if s.aroundPin != nil {
				defer s.aroundPin(shard)()
			}
			p, err := s.machines[shard].pinApplied()
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				pins[shard] = p
			}
			return err
		})
	}
	err := all.Wait()
	return pins, err
}

func unpin(pins map[int]*pinned) {
	for _, p := range pins {
		p.view.close()
	}
}

// chunkStream passes the stream of a pinned shard from its writer to read requests.
type chunkStream struct {
	ctx    context.Context
	chunks chan []byte // closed after err is set
	err    error

	served   int    // number of chunks returned so far
	previous []byte // the last of them, for a request whose response was lost
}

// Write is called by the goroutine that reads the shard.
func (c *chunkStream) Write(b []byte) (int, error) {
	for part := range slices.Chunk(b, chunkBytesMax) {
		select {
		case c.chunks <- append([]byte{chunkMore}, part...):
		case <-c.ctx.Done():
			return 0, errSessionEnded
		}
	}
	return len(b), nil
}

// read returns the next chunk of a shard's stream.
func (x *backupSession) read(ctx context.Context, shard, chunk int) ([]byte, error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.pins[shard]
	if x.ctx.Err() != nil || p == nil {
		return nil, errSessionEnded
	}
	c := x.streams[shard]
	if c == nil {
		c = &chunkStream{ctx: x.ctx, chunks: make(chan []byte, 1)}
		x.streams[shard] = c
		x.writers.Go(func() {
			defer close(c.chunks)
			if c.err = x.verify(); c.err == nil {
				_, c.err = writeStream(c, shard, p.view, p.meta, x.ctx.Done())
			}
		})
	}
	if chunk == c.served-1 {
		return c.previous, nil
	}
	if chunk != c.served {
		return nil, fault.New(fault.Invalid, "store.backup", "", "chunk %d was requested, but %d is next", chunk, c.served)
	}
	select {
	case body, more := <-c.chunks:
		if !more && c.err != nil {
			return nil, c.err
		}
		if c.previous = body; !more {
			c.previous = []byte{chunkLast}
		}
	case <-time.After(chunkWait):
		c.previous = []byte{chunkMore}
	case <-ctx.Done():
		return nil, &fault.Error{Op: "store.backup", Kind: fault.Timeout, Err: ctx.Err()}
	}
	c.served++
	return c.previous, nil
}
