package answercache

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	kindName  = "answer"
	indexName = "answers" // of a tenant: time of the write, id
	saltID    = "salt"

	conflictsMax = 20      // rounds of a write that others precede
	readBytes    = 4 << 20 // of the journals that are read at a time
)

// Router is what the cache needs of the cluster; *cluster.Router is one.
type Router interface {
	cluster.ShardReader
	Create(ctx context.Context, writes []persistence.Write) []error
	Read(ctx context.Context, key persistence.Key, after uint64) (persistence.Log, error)
	Scan(ctx context.Context, shard int, index string, from, to []byte, limit int) (cluster.Page, error)
	Shards() int
}

// Entry is a stored answer.
type Entry struct {
	Text       string   `json:"text,omitempty"`
	Job        string   `json:"job,omitempty"`        // that asked for it
	Identities []string `json:"identities,omitempty"` // of the models that wrote it
	Permanent  bool     `json:"permanent,omitempty"`  // A person wrote it, so it does not expire.
	Versions   string   `json:"versions,omitempty"`   // of the collections that the question searches
	Sources    string   `json:"sources,omitempty"`    // the places of its citations
	Replaced   []string `json:"replaced,omitempty"`   // of a correction: a hash of each value that the model had written

	// What the answer took, for estimates.
	PromptTokens int     `json:"in,omitempty"`
	OutputTokens int     `json:"out,omitempty"`
	Seconds      float64 `json:"seconds,omitempty"`
}

// stored is the newest row of a journal.
type stored struct {
	Entry *Entry `json:"entry,omitempty"` // nil: it was deleted
	Micro uint64 `json:"at"`              // its time in the index

	last uint64 // sequence number; 0: there is no journal
	size int    // of the row
}

// Times in the index that are no times. Expire takes deleted entries first, and permanent ones
// never.
const (
	microDeleted   = 0
	microPermanent = 1<<63 - 1
)

// Cache is the cache of one tenant. It is safe for many goroutines.
type Cache struct {
	router Router
	tenant string
	now    func() time.Time
	salt   string
}

// Open returns the cache of a tenant. The first call creates its salt.
func Open(ctx context.Context, r Router, tenantName string, now func() time.Time) (*Cache, error) {
	c := &Cache{router: r, tenant: tenantName, now: now}
	for key := c.key(saltID); ; {
		log, err := r.Read(ctx, key, 0)
		if err != nil {
			return nil, err
		}
		if len(log.Rows) > 0 {
			c.salt = string(log.Rows[0].Data)
			return c, nil
		}
		err = r.Create(ctx, []persistence.Write{{Key: key, Data: []byte(rand.Text())}})[0]
		if err != nil && fault.KindOf(err) != fault.Conflict {
			return nil, err
		}
	}
}

// ID returns the id of the entry for a request.
func (c *Cache) ID(parts ...string) string {
	b := []byte(c.salt)
	for _, p := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(p))), p...)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:16])
}

// Get returns the entry of each id, or nil.
func (c *Cache) Get(ctx context.Context, ids []string) ([]*Entry, error) {
	all, err := c.read(ctx, ids)
	entries := make([]*Entry, len(all))
	for i := range all {
		entries[i] = all[i].Entry
	}
	return entries, err
}

// Update replaces entries. change gets the position of an id and its entry, or nil. It returns the
// new entry, nil to delete the old one, or the old one to keep it. After a concurrent write, change
// is called again.
func (c *Cache) Update(ctx context.Context, ids []string, change func(i int, old *Entry) *Entry) error {
	return c.update(ctx, ids, func(i int, old stored) *Entry { return change(i, old.Entry) })
}

// Add stores entries under the ids that have never had one. It does not restore a deleted entry.
func (c *Cache) Add(ctx context.Context, ids []string, entries []*Entry) error {
	return c.update(ctx, ids, func(i int, old stored) *Entry {
		if old.last > 0 {
			return old.Entry
		}
		return entries[i]
	})
}

func (c *Cache) update(ctx context.Context, ids []string, change func(i int, old stored) *Entry) error {
	open := make([]int, len(ids))
	for i := range open {
		open[i] = i
	}
	for range conflictsMax {
		some := make([]string, len(open))
		for n, i := range open {
			some[n] = ids[i]
		}
		olds, err := c.read(ctx, some)
		if err != nil {
			return err
		}
		var writes []persistence.Write
		var written []int
		for n, i := range open {
			if e := change(i, olds[n]); e != olds[n].Entry {
				writes, written = append(writes, c.write(ids[i], olds[n], e)), append(written, i)
			}
		}
		open = open[:0]
		for n, err := range c.router.Create(ctx, writes) {
			if fault.KindOf(err) == fault.Conflict {
				open = append(open, written[n])
			} else if err != nil {
				return err
			}
		}
		if len(open) == 0 {
			return nil
		}
	}
	return fault.New(fault.Unavailable, "answers.write", "", "others change the same answers at the moment").WithRemedy("try again")
}

func (c *Cache) key(id string) persistence.Key {
	return persistence.Key{Kind: kindName, ID: tenant.Join(c.tenant, id)}
}

func (c *Cache) read(ctx context.Context, ids []string) ([]stored, error) {
	keys := make([]persistence.Key, len(ids))
	for i, id := range ids {
		keys[i] = c.key(id)
	}
	all := make([]stored, len(ids))
	return all, cluster.ReadEach(ctx, c.router, keys, readBytes, func(i int, log persistence.Log) error {
		row := log.Snap
		if n := len(log.Rows); n > 0 {
			row = log.Rows[n-1].Data
		}
		if all[i].last, all[i].size = log.Last, len(row); log.Last == 0 {
			return nil
		}
		if err := json.Unmarshal(row, &all[i]); err != nil {
			return fault.New(fault.Corrupt, "answers.read", ids[i], "%w", err)
		}
		return nil
	})
}

// write replaces old with e, or with the mark of a deleted entry.
func (c *Cache) write(id string, old stored, e *Entry) persistence.Write {
	next := stored{Entry: e, Micro: uint64(c.now().UnixMicro())}
	if e == nil {
		next.Micro = microDeleted
	} else if e.Permanent {
		next.Micro = microPermanent
	}
	data, _ := json.Marshal(next) // It has only texts and finite numbers.
	w := persistence.Write{Key: c.key(id), After: old.last, Data: data}
	if old.last > 0 {
		w.Snap = &persistence.Snapshot{State: data, Truncate: true}
		if old.Micro != next.Micro {
			w.Index = append(w.Index, c.indexRow(id, old, true))
		}
	}
	w.Index = append(w.Index, c.indexRow(id, next, false))
	if grown := next.bytes() - old.bytes(); grown != 0 {
		w.Count = []persistence.Count{entity.CountBytes(c.tenant, grown)}
	}
	return w
}

// bytes is what the entry counts in the quota of its tenant.
func (s stored) bytes() int64 {
	if s.Entry == nil {
		return 0
	}
	return int64(len(s.Entry.Text))
}

func (c *Cache) indexRow(id string, s stored, remove bool) persistence.Index {
	return persistence.Index{Name: tenant.Index(indexName, c.tenant), Key: append(timeKey(s.Micro), id...), Delete: remove}
}

func timeKey(micro uint64) []byte { return binary.BigEndian.AppendUint64(nil, micro) }

// firstFailure returns an error of errs that is no Conflict.
func firstFailure(errs []error) error {
	for _, err := range errs {
		if err != nil && fault.KindOf(err) != fault.Conflict {
			return err
		}
	}
	return nil
}
