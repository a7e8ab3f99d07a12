package node

import (
	"context"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/audit"
	"github.com/open-autoglm/autoglm/actors/admin/session"
	"github.com/open-autoglm/autoglm/actors/admin/settings"
	"github.com/open-autoglm/autoglm/cluster"
	"github.com/open-autoglm/autoglm/cluster/coordinator"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/node/config"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	revisionFile = "settings.json" // in the data directory: the newest revision that this node has applied
	viewWithin   = 2 * time.Second // for GET /v1/config: then it shows what this node knows
)

// essentialKinds are the journals that a node may have to create before it can take back a change
// of disk_reserve.
var essentialKinds = []string{settings.KindName, audit.KindName, session.KindName, coordinator.Key.Kind, cluster.EncryptionKind}

// WithSettingsSource has a configuration centre decide the settings that change while the cluster runs. All nodes need the same one.
func WithSettingsSource(s settings.Source) Option { return func(n *Node) { n.settingsSource = s } }

// savedSettings has the node begin with the changed settings that it had. Call it before Start makes anything.
func (n *Node) savedSettings(ctx context.Context) settings.Revision {
	saved, err := settings.Saved(n.dataPath(revisionFile))
	if err == nil && saved.Number > 0 {
		err = n.applySettings(ctx, saved.Values)
	}
	if err != nil {
		n.log.Error("settings that were changed at run time are not used until the cluster can be read", "err", err)
		return settings.Revision{}
	}
	return saved
}

// openRevisions makes the settings of the cluster, of which this node uses a revision already. Call it when all parts that use settings are there.
func (n *Node) openRevisions(saved settings.Revision) {
	n.revisions = settings.New(settings.Options{
		Router: n.sys.Router, Source: n.settingsSource, Apply: n.applySettings, File: n.dataPath(revisionFile), Saved: saved,
		Check: func(values map[string]string) error { _, err := n.cfg.With(values); return err }, Known: knownKey,
		Rolled: func() error {
			return member.VersionGate(n.svc.members(), member.LevelSettings, "a change of settings at run time")
		},
		URLs: func() []string { return n.settings().Webhook.URLs }, Post: n.poster.Post, Next: n.callAgain,
		Audit: audit.New(n.sys.Router), Now: n.now, Log: n.log,
	})
}

// knownKey refuses what is no setting. Quotas have their own actor, and so their own commands.
func knownKey(key string) error {
	if strings.HasPrefix(key, "quotas.") {
		return fault.New(fault.Invalid, "config", key, "is a quota and not a setting").WithRemedy("use autoglm quota apply, or PUT /v1/quotas")
	}
	return config.CheckKey(key)
}

// clusterConfig is api.Config.
type clusterConfig struct{ n *Node }

// Config shows the settings of this node, after it has heard of the newest revision.
func (c clusterConfig) Config(ctx context.Context, revision uint64, wait time.Duration) (wire.Config, error) {
	rs := c.n.revisions
	within, cancel := context.WithTimeout(ctx, viewWithin)
	defer cancel()
	st, err := rs.State(within)
	if err != nil { // without a quorum
		st, _ = rs.Handled()
	}
	out := wire.Config{Node: c.n.id, Revision: st.Current().Number, Settings: []wire.Setting{}, Nodes: []wire.ConfigNode{}}
	rs.Tried(within, out.Revision)
	for _, a := range rs.Nodes(ctx, revision, wait) {
		x := wire.ConfigNode{Node: a.Node, Revision: a.Revision, Error: a.Error}
		switch {
		case fault.KindOf(a.Err) == fault.Invalid: // an older version
			x.Error = fault.Shown(a.Err)
		case a.Err != nil:
			x.Error = "no response: " + fault.Shown(a.Err)
		}
		out.Nodes = append(out.Nodes, x)
		if s := a.Source; s != nil {
			out.Source = &wire.ConfigSource{Source: s.Source, Version: s.Version, Error: s.Error}
			if !s.At.IsZero() {
				out.Source.At = &s.At
			}
		}
	}
	if s := c.n.settingsSource; s != nil && out.Source == nil {
		out.Source = &wire.ConfigSource{Source: s.String(), Error: "no running node reads it at the moment"}
	}
	used := rs.Used()
	for _, s := range c.n.settings().Shown() {
		x := wire.Setting{Key: s.Key, Value: s.Text, Source: "file", Dynamic: s.Dynamic, Doc: s.Doc}
		if _, changed := used.Values[s.Key]; changed {
			x.Source = "cluster"
			if used.Source != "" {
				x.Source = "external"
			}
		} else if s.Default {
			x.Source = "default"
		}
		out.Settings = append(out.Settings, x)
	}
	return out, nil
}

// ChangeConfig is part of api.Config.
func (c clusterConfig) ChangeConfig(ctx context.Context, e settings.Edit) (wire.ConfigRevision, error) {
	for key := range e.Set {
		if strings.HasPrefix(key, "quotas.") {
			return wire.ConfigRevision{}, knownKey(key)
		}
	}
	r, err := c.n.revisions.Edit(ctx, e)
	return revisionOf(&r), err
}

// RevertConfig is part of api.Config.
func (c clusterConfig) RevertConfig(ctx context.Context, revision uint64, e settings.Edit) (wire.ConfigRevision, error) {
	r, err := c.n.revisions.Revert(ctx, revision, e)
	return revisionOf(&r), err
}

// ConfigHistory is part of api.Config.
func (c clusterConfig) ConfigHistory(ctx context.Context) ([]wire.ConfigRevision, error) {
	st, err := c.n.revisions.State(ctx)
	return revisionsOf(&st), err
}

// ConfigHandled is part of api.Config.
func (c clusterConfig) ConfigHandled() ([]wire.ConfigRevision, <-chan struct{}) {
	st, news := c.n.revisions.Handled()
	return revisionsOf(&st), news
}

func revisionsOf(st *settings.State) []wire.ConfigRevision {
	all := make([]wire.ConfigRevision, len(st.Revisions))
	for i := range st.Revisions {
		all[i] = revisionOf(&st.Revisions[i])
	}
	return all
}

// revisionOf shows a revision without secrets.
func revisionOf(r *settings.Revision) wire.ConfigRevision {
	x := wire.ConfigRevision{Revision: r.Number, At: r.At, By: r.By, Note: r.Note, Source: r.Source, Version: r.Version, Changed: r.Changed, Values: map[string]string{}}
	if x.Changed == nil {
		x.Changed = []string{}
	}
	for key, text := range r.Values {
		x.Values[key] = config.ShownText(key, text)
	}
	return x
}
