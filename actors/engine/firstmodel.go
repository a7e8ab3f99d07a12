package engine

import (
	"slices"
	"sync"
)

// firstModel keeps an engine's first model the first: it answers tasks that name none, and some engines list the one that changed last before the others.
// It is safe for many goroutines.
type firstModel struct {
	mu   sync.Mutex
	name string
}

// keep returns the names with the first one of before at the front, as long as it is among them.
func (f *firstModel) keep(names []string) []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := slices.Index(names, f.name); i > 0 {
		names = slices.Insert(slices.Delete(slices.Clone(names), i, i+1), 0, f.name)
	}
	if len(names) > 0 {
		f.name = names[0]
	}
	return names
}
