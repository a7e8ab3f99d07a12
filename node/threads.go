package node

import (
	"os"
	"runtime"
	"sync"
)

// compactionThreads is the minimum of GOMAXPROCS while the store compacts. Badger then runs up to ten busy goroutines, and has no setting
// for fewer. Go runs each of them for 10 ms before a goroutine that has just woken up, so with few threads every step of a request waits
// for all of them. With a thread for each, the kernel decides, and it prefers threads that have slept.
const compactionThreads = 16

// raisedThreads is shared by all nodes of a process, as GOMAXPROCS is.
var raisedThreads struct {
	sync.Mutex
	users  int
	before int
}

// raiseThreads raises GOMAXPROCS to compactionThreads until restore is called. The environment variable GOMAXPROCS has precedence.
func raiseThreads() (restore func()) {
	t := &raisedThreads
	t.Lock()
	defer t.Unlock()
	if t.users == 0 {
		if os.Getenv("GOMAXPROCS") != "" || runtime.GOMAXPROCS(0) >= compactionThreads {
			return func() {}
		}
		t.before = runtime.GOMAXPROCS(compactionThreads)
	}
	t.users++
	return restoreThreads
}

func restoreThreads() {
	t := &raisedThreads
	t.Lock()
	defer t.Unlock()
	if t.users--; t.users > 0 {
		return
	}
	runtime.SetDefaultGOMAXPROCS() // the default follows later changes of a container's limit
	if runtime.GOMAXPROCS(0) != t.before {
		runtime.GOMAXPROCS(t.before) // the program had its own value
	}
}
