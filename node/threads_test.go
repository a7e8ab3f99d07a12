package node

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThreadsAreRaisedUntilTheLastCompactionEnds(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for name, c := range map[string]struct {
		env            string
		before, during int
	}{
		"two processors":         {before: 2, during: compactionThreads},
		"a value of the program": {before: 3, during: compactionThreads},
		"many processors":        {before: 20, during: 20},
		"the environment":        {env: "2", before: 2, during: 2},
	} {
		t.Setenv("GOMAXPROCS", c.env)
		runtime.GOMAXPROCS(c.before)
		first, second := raiseThreads(), raiseThreads()
		first()
		require.Equal(t, c.during, runtime.GOMAXPROCS(0), name)
		second()
		require.Equal(t, c.before, runtime.GOMAXPROCS(0), name)
	}
}
