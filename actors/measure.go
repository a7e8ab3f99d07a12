package actors

import (
	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/pipeline/taskactor"
	"github.com/open-autoglm/autoglm/cluster"
)

// measured makes the entities of all kinds count what they do. A kind that is not of package entity stays as it is.
func (s *System) measured(kinds []cluster.Kind) []cluster.Kind {
	all := make([]cluster.Kind, len(kinds))
	for i, k := range kinds {
		all[i] = k
		e, ok := k.(interface {
			Measured(entity.Measure) cluster.Kind
			Outside() ([]string, bool)
		})
		if !ok {
			continue
		}
		open, _ := e.Outside()
		of := s.opt.Meter.Kinds.Of(k.Name(), k.Types(), open)
		count := func(entity.Note) {} // the task's Observer counts
		if k.Name() != taskactor.KindName {
			count = s.observe(k.Name(), nil)
		}
		all[i] = e.Measured(entity.Measure{Handled: of.Handled, Recovered: of.Recovered, Note: func(n entity.Note) {
			if n.What == entity.Committed {
				of.Committed(n.Took)
			}
			count(n)
		}})
	}
	return all
}
