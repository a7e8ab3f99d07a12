package taskactor

import (
	"bytes"
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence"
)

// The ordered indexes of tasks, one set a shard; all, ended and trouble one for each tenant, named by tenant.Index, so that a list
// never meets what is another's. Times are big-endian microseconds.
//
//	ready    queue 0 priority visible id → flags, affinity   pending tasks, as they will run
//	running  id               → node, boot …  what a new owner must look at; see UnderWay
//	all      ^created id                      newest first, for lists
//	ended    ended id           → state       final tasks as they ended, for results
//	trouble  state ended id                   failed and cancelled ones: few among many
//
// and the lines of batches, see IndexLine
const (
	IndexReady   = "ready"
	IndexRunning = "running"
	IndexAll     = "all"
	IndexEnded   = "ended"
	IndexTrouble = "trouble"
)

// ReadyKey is a parsed key of IndexReady.
type ReadyKey struct {
	Model    string // the queue: see QueueOf
	Priority int
	Visible  time.Time // not to be claimed before, unless AtOnce
	ID       string
	AtOnce   bool     // in the row's value, not in Bytes: Visible is only its place in the order; see Record. Older programs set it in no row
	Affinity Affinity // in the row's value; zero in those of older programs
	Own      bool     // in the row's value: the task waits for its own model, not for that of a step. Older programs set it in no row
}

// Flags in the first byte of a row's value. Its Affinity follows; an older program's row may be empty.
const (
	readyAtOnce = 1
	readyOwn    = 2
)

// Bytes returns the key as stored; the order of keys is the order of claims.
func (k ReadyKey) Bytes() []byte {
	b := make([]byte, 0, len(k.Model)+len(k.ID)+10)
	b = append(b, k.Model...)
	b = append(b, 0, byte(k.Priority))
	b = binary.BigEndian.AppendUint64(b, uint64(k.Visible.UnixMicro()))
	return append(b, k.ID...)
}

// ParseReadyKey is the inverse of Bytes.
func ParseReadyKey(b []byte) (k ReadyKey, ok bool) {
	i := bytes.IndexByte(b, 0)
	if i < 0 || len(b) < i+10 {
		return k, false
	}
	return ReadyKey{Model: string(b[:i]), Priority: int(b[i+1]), Visible: time.UnixMicro(int64(binary.BigEndian.Uint64(b[i+2:]))), ID: string(b[i+10:])}, true
}

// ParseReady is ParseReadyKey for who has the row's value as well.
func ParseReady(key, value []byte) (k ReadyKey, ok bool) {
	k, ok = ParseReadyKey(key)
	if len(value) > 0 {
		k.AtOnce, k.Own, k.Affinity = value[0]&readyAtOnce != 0, value[0]&readyOwn != 0, parseAffinity(value[1:])
	}
	return k, ok
}

// Queue is where the row stands.
func (k ReadyKey) Queue() QueueName { return QueueName{k.Model, k.Priority} }

// Early tells that the row is due before its time.
func (k ReadyKey) Early(now time.Time) bool { return k.AtOnce && k.Visible.After(now) }

// Value is what the row of the key holds.
func (k ReadyKey) Value() []byte {
	b := make([]byte, 1, 1+affinitySize)
	if k.AtOnce {
		b[0] |= readyAtOnce
	}
	if k.Own {
		b[0] |= readyOwn
	}
	return k.Affinity.append(b)
}

// ReadyPrefix starts all keys of a model and priority.
func ReadyPrefix(model string, priority int) []byte {
	b := append(make([]byte, 0, len(model)+2), model...)
	return append(b, 0, byte(priority))
}

func timeKey(t time.Time, id string) []byte {
	return append(binary.BigEndian.AppendUint64(make([]byte, 0, 8+len(id)), uint64(t.UnixMicro())), id...)
}

// TroublePrefix starts the keys of IndexTrouble of one state.
func TroublePrefix(s task.State) []byte { return []byte{byte(s)} }

// index returns the rows that change when a task goes from one record to another.
func index(id string, before, after task.Record) (rows []persistence.Index) {
	put := func(name string, key, value []byte) {
		rows = append(rows, persistence.Index{Name: name, Key: key, Value: value})
	}
	del := func(name string, key []byte) {
		rows = append(rows, persistence.Index{Name: name, Key: key, Delete: true})
	}
	was, is := before.State, after.State
	if was == is {
		return nil // a callback's progress; timers are the entity's business
	}
	if is == task.None { // it is erased
		return unindexed(&before, id)
	}
	rows = make([]persistence.Index, 0, 3) // the rows of the old state, the new state and the usage
	listed := after.Parent == nil
	if was == task.None && listed {
		put(indexOf(IndexAll, id), entity.NewestKey(after.CreatedAt, id), nil)
	}
	if was == task.Pending {
		del(IndexReady, readyKeyOf(&before, id).Bytes())
	}
	if is == task.Pending {
		k := readyKeyOf(&after, id)
		k.Affinity, k.Own = AffinityOf(&after), after.Lane().Model == after.Model
		put(IndexReady, k.Bytes(), k.Value())
	}
	if was == task.Running {
		del(IndexRunning, []byte(id))
	}
	if is == task.Running {
		put(IndexRunning, []byte(id), underWayOf(&after).value())
	}
	if is.Final() && listed {
		put(indexOf(IndexEnded, id), timeKey(after.EndedAt, id), []byte{byte(is)})
		if is != task.Completed {
			put(indexOf(IndexTrouble, id), append(TroublePrefix(is), timeKey(after.EndedAt, id)...), nil)
		}
		if after.Line != nil {
			rows = append(rows, lineRows(&after, id)...)
		}
	}
	return rows
}

// indexOf is the index of the tenant that a task belongs to.
func indexOf(name, id string) string { return tenant.Index(name, tenant.Of(id)) }

// UnderWay is a parsed row of IndexRunning: where an attempt is.
type UnderWay struct {
	ID      string
	Node    string // name; "" with Boot in a row of an older program
	Boot    string
	Attempt uint32
	Epoch   uint64
}

// Ref names the attempt.
func (r UnderWay) Ref() task.Ref { return task.Ref{ID: r.ID, Attempt: r.Attempt} }

func underWayOf(r *task.Record) UnderWay {
	return UnderWay{Node: nodeOf(r), Boot: r.Boot, Attempt: r.Attempt, Epoch: r.Epoch}
}

// value is node, 0, boot, 0, attempt, epoch. An attempt whose process is not known leaves it empty.
func (r UnderWay) value() []byte {
	if r.Boot == "" {
		return nil
	}
	b := append(make([]byte, 0, len(r.Node)+len(r.Boot)+16), r.Node...)
	b = append(b, 0)
	b = append(b, r.Boot...)
	b = append(b, 0)
	b = binary.AppendUvarint(b, uint64(r.Attempt))
	return binary.AppendUvarint(b, r.Epoch)
}

// ParseUnderWay is the inverse of value; a row that it does not know has no Boot.
func ParseUnderWay(id, value []byte) UnderWay {
	r := UnderWay{ID: string(id)}
	node, rest, ok := bytes.Cut(value, []byte{0})
	boot, rest, ok2 := bytes.Cut(rest, []byte{0})
	attempt, n := binary.Uvarint(rest)
	if !ok || !ok2 || n <= 0 || attempt > math.MaxUint32 {
		return r
	}
	epoch, m := binary.Uvarint(rest[n:])
	if m <= 0 {
		return r
	}
	r.Node, r.Boot, r.Attempt, r.Epoch = string(node), string(boot), uint32(attempt), epoch
	return r
}

func readyKeyOf(r *task.Record, id string) ReadyKey {
	return ReadyKey{Model: r.Queue(id), Priority: r.Spec.PriorityOr(), Visible: r.Place(), ID: id, AtOnce: r.AtOnce}
}

// Before returns the ranges of keys of IndexReady that are claimed before a pending task: of its queue, what may be claimed at now, better
// priorities first. Rows that a clock ahead of now wrote are left out.
func Before(r *task.Record, id string, now time.Time) (ranges [][2][]byte) {
	for p := 0; p <= r.Spec.PriorityOr(); p++ {
		k := ReadyKey{Model: r.Queue(id), Priority: p, Visible: now}
		if p == r.Spec.PriorityOr() {
			k = readyKeyOf(r, id)
		}
		ranges = append(ranges, [2][]byte{ReadyPrefix(k.Model, p), k.Bytes()})
	}
	return ranges
}

// Counter names: "tasks/<state>" of all tasks, "tenant/<name>/<state>" of a tenant's, and "ready/<priority>/<model>" for the queues.
// "bytes/<tenant>" is what a tenant's tasks keep: see Record.Kept. The default tenant has what the others leave, but of bytes, which are each one's own. "tasks/deleted" is how many there were that are deleted.
const (
	countTasks  = "tasks/"
	countTenant = "tenant/"
	countReady  = "ready/"
)

func count(id string, before, after task.Record) (cs []persistence.Count) {
	was, is := before.State, after.State
	if was != is {
		cs = make([]persistence.Count, 0, 3) // enough for the default tenant
	}
	if n := after.Kept - before.Kept; n != 0 {
		cs = append(cs, entity.CountBytes(tenant.Of(id), int64(n)))
	}
	if was == is {
		return cs
	}
	move := func(prefix string) {
		if was != task.None {
			cs = append(cs, persistence.Count{Name: prefix + was.String(), Delta: -1})
		}
		if is != task.None {
			cs = append(cs, persistence.Count{Name: prefix + is.String(), Delta: 1})
		}
	}
	if before.Parent == nil && after.Parent == nil { // A subtask counts only in its queue.
		move(countTasks)
		if is == task.None {
			cs = append(cs, persistence.Count{Name: countDeleted, Delta: 1})
		}
		if whose := tenant.Of(id); whose != tenant.Default {
			move(countTenant + whose + "/")
		}
	}
	if was == task.Pending {
		cs = append(cs, persistence.Count{Name: counterOf(&before, id), Delta: -1})
	}
	if is == task.Pending {
		cs = append(cs, persistence.Count{Name: counterOf(&after, id), Delta: 1})
	}
	return cs
}

func counterOf(r *task.Record, id string) string {
	return countReady + strconv.Itoa(r.Spec.PriorityOr()) + "/" + r.Queue(id)
}

// Tally is what the counters of shards say about tasks.
type Tally struct {
	ByState map[task.State]int64
	Deleted int64                           // were, and are not any more
	Tenants map[string]map[task.State]int64 // of all but the default one
	Bytes   map[string]int64                // that tenants keep, in tasks and files
	Waiting map[QueueName]int64             // pending tasks; only queues that are not empty
}

// Of is ByState of one tenant.
func (t *Tally) Of(name string) map[task.State]int64 {
	if name != tenant.Default {
		return t.Tenants[name]
	}
	own := maps.Clone(t.ByState)
	for _, other := range t.Tenants {
		for s, n := range other {
			own[s] -= n
		}
	}
	return own
}

// QueueName names one queue.
type QueueName struct {
	Model    string // see QueueOf
	Priority int    // AnyPriority stands for all
}

// AnyPriority is what nodes of before the queues were told apart ask for and tell of: the best that waits.
const AnyPriority = -1

// Each returns the queues that the name stands for, better priorities first.
func (n QueueName) Each() iter.Seq[QueueName] {
	return func(yield func(QueueName) bool) {
		if n.Priority != AnyPriority {
			yield(n)
			return
		}
		for p := 0; p <= task.PriorityMax && yield(QueueName{n.Model, p}); p++ {
		}
	}
}

// Queues is Waiting by model and priority, all endpoints and tenants together.
func (t *Tally) Queues() map[QueueName]int64 {
	all := map[QueueName]int64{}
	for q, n := range t.Waiting {
		model := task.SplitQueue(q.Model).Model
		all[QueueName{model, q.Priority}] += n
	}
	return all
}

// Add adds the counters of one shard.
func (t *Tally) Add(counters map[string]int64) {
	if t.ByState == nil {
		t.ByState, t.Tenants, t.Waiting, t.Bytes = map[task.State]int64{}, map[string]map[task.State]int64{}, map[QueueName]int64{}, map[string]int64{}
	}
	for name, n := range counters {
		if s, ok := strings.CutPrefix(name, countTasks); ok {
			if state, ok := task.ParseState(s); ok {
				t.ByState[state] += n
			} else if name == countDeleted {
				t.Deleted += n
			}
		} else if of, ok := strings.CutPrefix(name, countTenant); ok {
			whose, s, _ := strings.Cut(of, "/")
			if state, ok := task.ParseState(s); ok {
				if t.Tenants[whose] == nil {
					t.Tenants[whose] = map[task.State]int64{}
				}
				t.Tenants[whose][state] += n
			}
		} else if whose, ok := strings.CutPrefix(name, entity.BytesCounter); ok {
			t.Bytes[whose] += n
		} else if q, ok := strings.CutPrefix(name, countReady); ok {
			p, model, _ := strings.Cut(q, "/")
			if prio, err := strconv.Atoi(p); err == nil && n != 0 {
				t.Waiting[QueueName{model, prio}] += n
			}
		}
	}
}

// EndedKey is a key of IndexEnded.
func EndedKey(ended time.Time, id string) []byte { return timeKey(ended, id) }

// EndedBound is the first key of IndexEnded that is not before t.
func EndedBound(t time.Time) []byte { return timeKey(t, "") }

// Scan is persistence.Journal.Scan of the shard.
type Scan func(index string, from, to []byte, f func(key, value []byte) bool) error
