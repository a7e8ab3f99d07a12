package settings

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/entity/driver"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// SourceStatus is the state of a source, as seen by the node that watches it for the cluster.
type SourceStatus struct {
	Source  string    `json:"source"`
	Version string    `json:"version,omitempty"` // of the newest valid set, in terms of the source
	At      time.Time `json:"at,omitzero"`       // when that was read
	Error   string    `json:"error,omitempty"`   // why a newer set, or any set, is not used
}

// ensureSource has the source watched while this node owns the entity. epoch is that of the owner which it was ensured for last.
func (s *Settings) ensureSource(epoch uint64) uint64 {
	if s.o.Source == nil {
		return 0
	}
	o, err := s.o.Router.Owner(s.o.Router.ShardOf(Key))
	if err != nil {
		s.setSource(nil)
		return 0
	}
	if o.Epoch() != epoch {
		s.sources.Ensure(Key.ID, o)
	}
	return o.Epoch()
}

// watch keeps one Watch of the source open. It always ends with an error: the pool calls it again, and it gets the complete set again.
func (s *Settings) watch(ctx context.Context, j *driver.Job) error {
	watching, cancel := context.WithCancel(ctx)
	defer cancel()
	var failed error // of take
	err := s.o.Source.Watch(watching, func(values map[string]string, version string) error {
		if failed == nil {
			if failed = s.take(watching, j, values, version); failed != nil {
				cancel()
			}
		}
		return failed
	})
	switch {
	case ctx.Err() != nil: // this node does not own the entity any more, or stops
		return context.Cause(ctx)
	case fault.KindOf(failed) == fault.Conflict: // a newer driver goes on
		return failed
	case failed != nil:
		err = failed
	case err == nil:
		err = errors.New("the connection was closed")
	}
	err = fault.New(fault.Unavailable, "settings.source", s.o.Source.String(), "%w", err)
	s.sourceFailed(err)
	return err
}

// take makes a revision of what a source has, where that differs. A set that is invalid changes nothing, and is no error: the next one may be valid.
func (s *Settings) take(ctx context.Context, j *driver.Job, values map[string]string, version string) error {
	name := s.o.Source.String()
	if err := s.o.Check(values); err != nil {
		s.sourceFailed(err)
		return nil
	}
	if err := s.o.Rolled(); err != nil {
		return fault.New(fault.Unavailable, "settings.source", "", "%w", err)
	}
	for before := (*Revision)(nil); ; {
		st, err := s.State(ctx)
		if err != nil {
			return err
		}
		now := st.Current()
		if len(changedKeys(now.Values, values)) == 0 {
			break
		}
		m := Change{After: now.Number, Values: values, Source: name, Version: version, Epoch: j.Epoch, URLs: s.urls()}
		err = s.changeAudited(ctx, m, now.Values)
		switch kind := fault.KindOf(err); {
		case err == nil:
		case kind == fault.TooLarge:
			s.sourceFailed(err)
			return nil
		case kind == fault.Conflict && (before == nil || !before.Same(&now)): // another change may have come in between
			before = &now
			continue
		default:
			return err
		}
		break
	}
	s.setSource(&SourceStatus{Source: name, Version: version, At: s.o.Now().UTC()})
	j.Succeeded()
	return nil
}

// changeAudited makes a revision for the source. The audit log gets the keys that change, but no
// values, because these may be secret.
func (s *Settings) changeAudited(ctx context.Context, m Change, before map[string]string) error {
	do := func() error {
		_, err := entity.Answer[Done](s.o.Router.Ask(ctx, Key, m))
		return err
	}
	if s.o.Audit == nil {
		return do()
	}
	keys := changedKeys(before, m.Values)
	for i, key := range keys {
		if _, set := m.Values[key]; !set {
			keys[i] = "-" + key
		}
	}
	detail := strings.Join(keys, " ")
	if m.Version != "" {
		detail += ", version " + m.Version
	}
	entry := audit.Entry{Tenant: tenant.Default, By: "config.source", Remote: m.Source,
		Act: "config.change", Object: "config", Detail: detail}
	return s.o.Audit.Do(ctx, entry, do)
}

func (s *Settings) setSource(st *SourceStatus) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.source = st
}

// sourceFailed keeps what is known of the newest valid set.
func (s *Settings) sourceFailed(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := SourceStatus{Source: s.o.Source.String()}
	if s.source != nil {
		st = *s.source
	}
	text := fault.Shown(err)
	if st.Error != text {
		s.o.Log.Warn("settings of the source are not used; the cluster keeps those that it has", "source", st.Source, "err", err)
	}
	st.Error = text
	s.source = &st
}
