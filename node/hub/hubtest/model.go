package hubtest

import (
	"os"
	"testing"

	"github.com/open-autoglm/autoglm/cluster/testenv"
	"github.com/open-autoglm/autoglm/node/hub"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// The smallest real models.
const (
	Chat      = "HuggingFaceTB/SmolLM2-135M-Instruct"
	Embedding = "sentence-transformers/all-MiniLM-L6-v2"
)

// Model returns a real model, and pulls it first if necessary. It skips the test if the hub is not
// accessible, unless the environment variable CI is set. A child process finds the model under its
// name if it has the variable hub.CacheEnv with the value of Cache.
func Model(t testing.TB, reference string) hub.Model {
	t.Helper()
	m, err := hub.Resolve(t.Context(), reference, hub.Options{Worker: Worker(t)})
	if err != nil && maySkip(err, os.Getenv("CI")) {
		t.Skipf("skipped without access to the model hub: %s", fault.Shown(err))
	}
	if err != nil {
		t.Fatal(fault.Shown(err))
	}
	return m
}

// maySkip accepts the ways in which a missing network, a proxy or a mirror deny access. A failed
// conversion or a wrong checksum always fails the test.
func maySkip(err error, ci string) bool {
	kind := fault.KindOf(err)
	return ci == "" && (kind == fault.Unavailable || kind == fault.NotFound || kind == fault.Malformed)
}

// Cache returns the folder into which Model pulls.
func Cache(t testing.TB) string {
	t.Helper()
	dir, err := hub.CacheDir(hub.Options{})
	if err != nil {
		t.Fatal(fault.Shown(err))
	}
	return dir
}

// Worker returns the path of bin/glm-worker in the checkout.
func Worker(t testing.TB) string {
	t.Helper()
	return testenv.Built(t, "glm-worker")
}
