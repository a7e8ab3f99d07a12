package engine

import (
	"testing"

	"go.uber.org/goleak"
)

// TestMain fails the package when a goroutine outlives its test.
func TestMain(m *testing.M) {
	// Idle goroutines of cluster.Dispatcher stay for some seconds.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/open-autoglm/autoglm/cluster.(*pool).work"))
}
