package settings

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/persistence"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	askEvery    = time.Second      // a node that missed a change hears of it so soon
	loadWithin  = 5 * time.Second  // for reading the revisions, or it is tried again
	applyWithin = time.Minute      // for Options.Apply
	againAfter  = 30 * time.Second // a revision that could not be applied is tried again: a file may be there by then
)

const opNewer = "settings.newer" // of the owner; its name and body are for ever

// follow hears of each new revision. The watch tells of it at once; the question does where that was cut off.
func (s *Settings) follow() {
	changed, stop := s.o.Router.Watch(Key)
	defer stop()
	t := time.NewTicker(askEvery)
	defer t.Stop()
	var seen, epoch uint64
	for {
		look := false
		select {
		case <-s.ctx.Done():
			return
		case <-changed:
			look = true
		case <-t.C:
			look = s.retries() || s.last(seen) != seen
		}
		epoch = s.ensureSource(epoch)
		if look {
			ctx, cancel := context.WithTimeout(s.ctx, loadWithin)
			st, seq, err := s.load(ctx)
			cancel()
			if err == nil { // else the next question finds that there is something
				seen = seq
				s.offer(st)
			}
		}
	}
}

// offer has a state handled. What is under way for another revision is broken off: it may be what somebody wants to undo.
func (s *Settings) offer(st State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, before := st.Current(), s.offered.Current()
	if !now.Same(&before) && s.interrupt != nil {
		s.interrupt(errNewer)
	}
	s.offered = st
	select {
	case s.fresh <- struct{}{}:
	default: // the newest one is taken
	}
}

var errNewer = errors.New("there is a newer revision")

// apply handles the newest state that was offered, again and again.
func (s *Settings) apply() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.fresh:
			s.handle()
		}
	}
}

// last asks the owner for the end of the journal; without an answer nothing is new. It costs one message between nodes, and no look at the disk.
func (s *Settings) last(seen uint64) uint64 {
	ctx, cancel := context.WithTimeout(s.ctx, askEvery)
	defer cancel()
	body, err := json.Marshal(seen)
	if err != nil {
		return seen
	}
	last := seen
	out, err := s.o.Router.CallOwner(ctx, s.o.Router.ShardOf(Key), opNewer, body, func(_ context.Context, o *cluster.Owner) error {
		l, err := o.Read(Key, seen)
		if err == nil {
			last = l.Last
		}
		return err
	})
	if err != nil || out != nil && json.Unmarshal(out, &last) != nil {
		return seen
	}
	return last
}

func (s *Settings) serveNewer(_ context.Context, from string, o *cluster.Owner, body []byte) ([]byte, error) {
	var seen uint64
	if err := json.Unmarshal(body, &seen); err != nil {
		return nil, fault.New(fault.Invalid, opNewer, from, "%w", err)
	}
	l, err := o.Read(Key, seen)
	if err != nil {
		return nil, err
	}
	return json.Marshal(l.Last)
}

// retries tells whether it is time to try a revision again that could not be applied.
func (s *Settings) retries() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied.Error != "" && s.o.Now().After(s.triedAt.Add(againAfter))
}

// handle applies the revision that is in force, unless this node uses it already or could not a moment ago.
func (s *Settings) handle() {
	ctx, cancel := context.WithTimeout(s.ctx, applyWithin)
	defer cancel()
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	s.mu.Lock()
	st := s.offered
	r := st.Current()
	known := r.Same(&s.inForce)
	failed := s.applied.Error != "" && r.Same(&s.tried) && !s.o.Now().After(s.triedAt.Add(againAfter))
	s.interrupt = interrupt
	s.mu.Unlock()
	if failed {
		return
	}
	var err error
	if !known {
		err = s.o.Apply(ctx, r.Values)
		if s.ctx.Err() != nil || err != nil && errors.Is(context.Cause(ctx), errNewer) {
			return
		}
		s.log(&r, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state, s.tried, s.triedAt = st, r, s.o.Now()
	s.applied.Tried, s.applied.Error = r.Number, ""
	if err != nil {
		s.applied.Error = fault.Shown(err)
	} else {
		s.inForce, s.applied.Revision = r, r.Number
	}
	close(s.news)
	s.news = make(chan struct{})
}

func (s *Settings) log(r *Revision, err error) {
	if err != nil {
		if s.Applied().Tried != r.Number { // not at each try
			s.o.Log.Error("changed settings could not be applied on this node: it keeps its values", "revision", r.Number, "err", err)
		}
		return
	}
	s.o.Log.Info("settings changed", "revision", r.Number, "changed", r.Changed)
	if err := save(s.o.File, r); err != nil {
		s.o.Log.Warn("changed settings could not be written to the data directory: without a quorum, this node starts with older ones", "file", s.o.File, "err", err)
	}
}

func save(path string, r *Revision) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	return persistence.ReplaceSecretFile(path, append(b, '\n'))
}

// Saved reads the revision that this node applied last, from Options.File; without a file it is the zero one.
func Saved(path string) (r Revision, err error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &r)
	}
	if err != nil {
		return Revision{}, fault.New(fault.Corrupt, "settings.saved", path, "%w", err).WithRemedy("delete the file: the node then reads the settings from the cluster")
	}
	return r, nil
}
