package process

import (
	"context"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// ComeUp returns once every worker is ready, or a fault as soon as one of them has ended: for who has another pool to go on with, and need
// not wait until it works at last.
func (p *Pool) ComeUp(ctx context.Context) error {
	for {
		p.mu.Lock()
		changed := p.changed
		p.mu.Unlock()
		ready, words := 0, ""
		for _, s := range p.Status() {
			switch {
			case s.State == Ready:
				ready++
			case p.o.Command == nil && refusal(s.Stderr) != "":
				return fault.New(fault.Invalid, "process.pool", "", "%s", refusal(s.Stderr))
			case s.LastExit != "":
				return fault.New(fault.Unavailable, "process.pool", p.o.Model, "worker %s ended: %s%s", s.Name, s.LastExit, said(s.Stderr)).WithRemedy("%s", p.remedy())
			default:
				words = said(s.Stderr)
			}
		}
		if ready == len(p.children) {
			return nil
		}
		select {
		case <-changed:
			continue
		case <-ctx.Done():
		case <-p.ctx.Done():
		}
		return fault.New(fault.Timeout, "process.pool", p.o.Model, "%d of %d workers were ready in time%s", ready, len(p.children), words).WithRemedy("increase model.load_timeout for a large model")
	}
}
