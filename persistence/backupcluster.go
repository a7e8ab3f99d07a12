package persistence

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// A backup of a cluster copies each shard from its owner, so it needs no node with all shards, and
// a replica that lags does not delay it. The node that writes the backup leads these steps:
//
//	owners  every node reports the shards that it owns, with their epochs
//	pause   every owner delays new writes; T is the moment when all have confirmed it
//	pin     every owner passes a Barrier, pins its shards, and resumes its writes
//	read    the pinned shards are copied while the cluster works
//
// An owner refuses to pin if its pause has ended or an epoch has changed. Therefore each write in
// the backup began before T. A write that was acknowledged before such a write began was committed
// before T, and the Barrier includes it. No clocks are compared.
const (
	pauseMax       = 2 * time.Second  // an owner resumes its writes by itself after this time
	pinAttemptsMax = 8                // pauses for one backup
	pinRetryWait   = time.Second      // minimum time between two attempts, in which writes run
	ownersWithin   = 20 * time.Second // for all shards to have an owner; longer than a failover
	backupCallMax  = 10 * time.Second // of one request to a node
	readTriesMax   = 3                // for one chunk of a stream
)

// ErrNoOwner is the cause of a failed BackupCluster if a shard had no reachable owner.
var ErrNoOwner = errors.New("a shard has no reachable owner")

// BackupPeers connects a backup with the other nodes of the cluster.
type BackupPeers interface {
	// Others returns the names of the other living nodes.
	Others() []string
	// Call passes a request to ServeBackup of another node, and returns its response.
	Call(ctx context.Context, node string, request []byte) ([]byte, error)
}

// ClusterBackuper is a Store that takes part in backups of a whole cluster. Open returns one.
type ClusterBackuper interface {
	// BackupCluster writes a causally consistent backup of all shards: with a write, it has every
	// write that was acknowledged before that one began. A store without a Network ignores peers.
	BackupCluster(ctx context.Context, to BackupFiles, peers BackupPeers) (BackupInfo, error)
	// ServeBackup answers a request that BackupCluster of another node has sent.
	ServeBackup(ctx context.Context, request []byte) ([]byte, error)
}

var _ ClusterBackuper = (*store)(nil)

// thisNode is the name of the node that writes the backup, in a clusterBackup.
const thisNode = ""

// clusterBackup is one attempt to pin and copy all shards.
type clusterBackup struct {
	store  *store
	peers  BackupPeers
	id     string
	owners []string                  // by shard
	epochs map[string]map[int]uint64 // by owner and shard
}

// BackupCluster is part of ClusterBackuper.
func (s *store) BackupCluster(ctx context.Context, to BackupFiles, peers BackupPeers) (BackupInfo, error) {
	if s.opts.Network == nil {
		return s.backupReplicas(ctx, to)
	}
	b, err := s.pinCluster(ctx, peers)
	if err != nil {
		return BackupInfo{}, err
	}
	defer b.end(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		for sleep(ctx, sessionIdleMax/6) {
			_ = b.callOwners(ctx, stepKeep, backupCallMax) // a lost session fails its next read
		}
	})
	return s.writeBackup(ctx, to, true, func(shard int, w io.Writer) (streamInfo, error) { return b.copy(ctx, shard, w) })
}

// pinCluster has all shards pinned by their owners. It tries again while owners change.
func (s *store) pinCluster(ctx context.Context, peers BackupPeers) (*clusterBackup, error) {
	s.pinning.Lock()
	defer s.pinning.Unlock()
	for attempt := 1; ; attempt++ {
		b := &clusterBackup{store: s, peers: peers, id: uuid.NewString()}
		if err := b.awaitOwners(ctx); err != nil {
			return nil, err
		}
		err := b.callOwners(ctx, stepPause, s.pauseMax)
		if err == nil {
			err = b.callOwners(ctx, stepPin, backupCallMax)
		}
		if err == nil {
			return b, nil
		}
		b.end(ctx)
		if attempt == pinAttemptsMax || !sleep(ctx, pinRetryWait+rand.N(pinRetryWait)) {
			return nil, fault.New(fault.Unavailable, "store.backup", "", "the shards could not be captured at one moment: %w", err).
				WithRemedy("check the nodes with autoglm cluster status, and try again")
		}
	}
}

// awaitOwners finds the owners of all shards.
func (b *clusterBackup) awaitOwners(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, ownersWithin)
	defer cancel()
	for {
		missing := b.assign(b.askOwned(ctx))
		if missing < 0 {
			return nil
		}
		if !sleep(ctx, pinRetryWait/4) {
			return fault.New(fault.Unavailable, "store.backup", shardName(missing), "%w", ErrNoOwner).
				WithRemedy("start the nodes that autoglm cluster status shows as down")
		}
	}
}

// askOwned returns the epochs of the shards that each node claims. A silent node claims none.
func (b *clusterBackup) askOwned(ctx context.Context) map[string]map[int]uint64 {
	ctx, cancel := context.WithTimeout(ctx, backupCallMax/2)
	defer cancel()
	claims := map[string]map[int]uint64{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, node := range append([]string{thisNode}, b.peers.Others()...) {
		wg.Go(func() {
			var epochs map[int]uint64
			if body, err := b.call(ctx, node, backupRequest{Step: stepOwners}); err == nil && json.Unmarshal(body, &epochs) == nil {
				mu.Lock()
				defer mu.Unlock()
				claims[node] = epochs
			}
		})
	}
	wg.Wait()
	return claims
}

// assign gives each shard to the node with its highest epoch. It returns a shard that no node
// claims, or -1.
func (b *clusterBackup) assign(claims map[string]map[int]uint64) (missing int) {
	b.owners, b.epochs = make([]string, b.store.Shards()), map[string]map[int]uint64{}
	for shard := range b.owners {
		highest := uint64(0)
		for node, epochs := range claims {
			if epochs[shard] > highest {
				highest, b.owners[shard] = epochs[shard], node
			}
		}
		if highest == 0 {
			return shard
		}
		if b.epochs[b.owners[shard]] == nil {
			b.epochs[b.owners[shard]] = map[int]uint64{}
		}
		b.epochs[b.owners[shard]][shard] = highest
	}
	return -1
}

// callOwners sends a step to all owners in parallel, and waits for all of them.
func (b *clusterBackup) callOwners(ctx context.Context, step string, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var calls errgroup.Group
	for _, node := range slices.Sorted(maps.Keys(b.epochs)) {
		calls.Go(func() error {
			_, err := b.call(ctx, node, backupRequest{Step: step, Epochs: b.epochs[node]})
			return err
		})
	}
	return calls.Wait()
}

// end releases the pauses and pinned shards. An owner that misses the request does so by itself.
func (b *clusterBackup) end(ctx context.Context) {
	_ = b.callOwners(context.WithoutCancel(ctx), stepEnd, pauseMax)
}

func (b *clusterBackup) call(ctx context.Context, node string, r backupRequest) ([]byte, error) {
	r.Backup = b.id
	if node == thisNode {
		return b.store.serveBackup(ctx, r)
	}
	request, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}
	body, err := b.peers.Call(ctx, node, request)
	if err != nil {
		return nil, fault.New(fault.KindOf(err), "store.backup", "node "+node, "%w", err)
	}
	return body, nil
}

// copy writes the stream of a shard to w, and verifies it on the way.
func (b *clusterBackup) copy(ctx context.Context, shard int, w io.Writer) (streamInfo, error) {
	stream := &chunkReader{next: func(chunk int) (body []byte, err error) {
		for range readTriesMax {
			try, cancel := context.WithTimeout(ctx, backupCallMax)
			body, err = b.call(try, b.owners[shard], backupRequest{Step: stepRead, Shard: shard, Chunk: chunk})
			cancel()
			if err == nil || !fault.KindOf(err).Retryable() || !sleep(ctx, pinRetryWait) {
				break
			}
		}
		return body, err
	}}
	in := &failureReader{r: io.TeeReader(stream, w)}
	info, err := readStream(in, ctx.Done(), func(_, _ []byte) error { return nil })
	return info, in.cause(err)
}

// chunkReader joins the responses to stepRead.
type chunkReader struct {
	next  func(chunk int) ([]byte, error)
	chunk int
	rest  []byte
	last  bool
}

func (r *chunkReader) Read(p []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.last {
			return 0, io.EOF
		}
		body, err := r.next(r.chunk)
		if err != nil {
			return 0, err
		}
		if len(body) == 0 {
			return 0, io.ErrUnexpectedEOF
		}
		r.chunk, r.last, r.rest = r.chunk+1, body[0] == chunkLast, body[1:]
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}

// sleep waits for d, and tells whether ctx still lives.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}
