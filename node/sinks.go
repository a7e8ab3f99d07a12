package node

import (
	"math/rand/v2"
	"path/filepath"

	"github.com/open-autoglm/autoglm/actors/broker"
	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/dest"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/node/member"
)

// openSinks makes the sinks.
func (n *Node) openSinks() {
	p := dest.Policy{Allow: n.cfg.Sink.Allow, SecretsDir: n.cfg.Sink.SecretsDir, GroupRead: n.cfg.Sink.GroupRead, Log: n.log}
	for _, d := range n.cfg.Sink.AllowedDirs {
		p.AllowedDirs = append(p.AllowedDirs, filepath.Clean(d))
	}
	n.sinks = sinkactor.New(sinkactor.Options{
		Router: n.sys.Router, Results: n.svc.ForSink, Try: p.Try, Open: p.Open, Produce: p.Produce, Jitter: rand.Float64, Failed: n.meter.SinkFailed.Inc,
		Now: n.now, Log: n.log,
		Check: func(d *sink.Definition) error {
			if err := p.Check(d); err != nil || !broker.IsURL(d.URL) {
				return err
			}
			return member.VersionGate(n.svc.members(), member.LevelBrokers, "a sink for a broker")
		},
	})
}
