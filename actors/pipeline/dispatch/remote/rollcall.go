package remote

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/cluster"
)

// Roll remembers which attempts of a shard were seen under way, and since when. It is pure and belongs to one goroutine.
type Roll struct{ seen map[task.Ref]time.Time }

// Suspects takes in the attempts that are under way now, and returns those seen for age already: their works must have
// arrived by now, or never will. Nothing else is remembered.
func (r *Roll) Suspects(rows []taskactor.UnderWay, now time.Time, age time.Duration) (old []taskactor.UnderWay) {
	seen := make(map[task.Ref]time.Time, len(rows))
	for _, row := range rows {
		if row.Boot == "" {
			continue // an older program's: its owner's change took it back
		}
		since, ok := r.seen[row.Ref()]
		if !ok {
			since = now
		}
		seen[row.Ref()] = since
		if ok && now.Sub(since) >= age {
			old = append(old, row)
		}
	}
	r.seen = seen
	return old
}

type heldAsk struct {
	Boot  string     `json:"boot"`
	Works []task.Ref `json:"works"`
	Ahead bool       `json:"ahead,omitempty"` // say also which wait for a slot
}

type heldAnswer struct {
	Missing []task.Ref `json:"missing"`
	Ahead   []task.Ref `json:"ahead,omitempty"` // where it was asked
}

// Missing asks the node of each attempt whether it has it, all nodes side by side, and calls lost with those that it has
// not, one at a time. A node that does not answer may have all. Attempts of processes that are gone are left
// out: they are found by their boot.
func (f *Service) Missing(suspects []taskactor.UnderWay, lost func(row taskactor.UnderWay, node string)) {
	byBoot := map[string][]taskactor.UnderWay{}
	for _, row := range suspects {
		byBoot[row.Boot] = append(byBoot[row.Boot], row)
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, p := range f.Router.Alive() {
		if rows := byBoot[p.Boot]; len(rows) > 0 {
			wg.Go(func() { f.missingOn(p, rows, &mu, lost) })
		}
	}
	wg.Wait()
}

// missingOn calls lost, under mu, with the rows that a node does not have.
func (f *Service) missingOn(p cluster.Peer, rows []taskactor.UnderWay, mu *sync.Mutex, lost func(taskactor.UnderWay, string)) {
	for part := range slices.Chunk(rows, heldMax) {
		missing, err := f.missing(p.Name, p.Boot, part)
		if err != nil {
			f.Log.Debug("node did not report its attempts", "node", p.Name, "err", err)
			return
		}
		mu.Lock()
		for _, row := range missing {
			lost(row, p.Name)
		}
		mu.Unlock()
	}
}

func (f *Service) missing(node, boot string, rows []taskactor.UnderWay) (missing []taskactor.UnderWay, err error) {
	ask := heldAsk{Boot: boot}
	by := map[task.Ref]taskactor.UnderWay{}
	for _, row := range rows {
		ask.Works = append(ask.Works, row.Ref())
		by[row.Ref()] = row
	}
	var a heldAnswer
	if node == f.Router.Self() {
		a.Missing = f.Held.Missing(ask.Works)
	} else if err := f.call(node, opHeld, ask, &a); err != nil {
		return nil, err
	}
	for _, r := range a.Missing {
		if row, ok := by[r]; ok { // nothing else was asked
			missing = append(missing, row)
		}
	}
	return missing, nil
}

// serveHeld says which works this process does not have: all, when an earlier one is meant.
func (f *Service) serveHeld(_ context.Context, _ string, body []byte) ([]byte, error) {
	var ask heldAsk
	if err := decode(opHeld, body, &ask); err != nil {
		return nil, err
	}
	works := ask.Works[:min(len(ask.Works), heldMax)]
	for _, p := range f.Router.Alive() {
		if p.Name == f.Router.Self() && p.Boot == ask.Boot {
			a := heldAnswer{Missing: f.Held.Missing(works)}
			for _, r := range works {
				if ask.Ahead && f.Held.Ahead(r) {
					a.Ahead = append(a.Ahead, r)
				}
			}
			return encode(a)
		}
	}
	return encode(heldAnswer{Missing: works})
}

// Ahead tells whether a node has an attempt that waits for a slot of its engine there. Where the node does not say, as one of an older program, it
// counts as begun.
func (f *Service) Ahead(node, boot string, r task.Ref) bool {
	if node == f.Router.Self() {
		return f.Held.Ahead(r)
	}
	var a heldAnswer
	if err := f.call(node, opHeld, heldAsk{Boot: boot, Works: []task.Ref{r}, Ahead: true}, &a); err != nil {
		f.Log.Debug("node did not report its attempts", "node", node, "err", err)
		return false
	}
	return slices.Contains(a.Ahead, r)
}

// Abort tells the node of an attempt that its task has ended, so that its engine need not go on. It may not arrive; then the answer
// comes, and is dropped.
func (f *Service) Abort(u taskactor.UnderWay) {
	for _, p := range f.Router.Alive() {
		if p.Boot != u.Boot {
			continue
		}
		if p.Name == f.Router.Self() {
			f.spawn(func() { f.Held.Abort([]task.Ref{u.Ref()}) })
		} else if body, err := encode(heldAsk{Boot: u.Boot, Works: []task.Ref{u.Ref()}}); err == nil { // it is made of plain fields
			f.Router.TellNode(p.Name, opAbort, body)
		}
	}
}

func (f *Service) serveAbort(_ context.Context, _ string, body []byte) ([]byte, error) {
	var ask heldAsk
	if err := decode(opAbort, body, &ask); err != nil {
		return nil, err
	}
	f.Held.Abort(ask.Works[:min(len(ask.Works), heldMax)]) // those of an earlier boot are not held
	return nil, nil
}
