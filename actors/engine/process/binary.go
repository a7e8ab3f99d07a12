package process

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/cpu"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// FindWorker returns the glm-worker beside this executable that suits this processor.
func FindWorker() (string, error) {
	self, err := os.Executable()
	if err == nil {
		self, err = filepath.EvalSymlinks(self)
	}
	if err != nil {
		return "", fault.New(fault.NotFound, "process.worker", "", "%w", err).WithRemedy("set the path of the glm-worker binary")
	}
	dir := filepath.Dir(self)
	for _, name := range workerNames(hasV3()) {
		path := filepath.Join(dir, name)
		if st, err := os.Stat(path); err == nil && st.Mode().IsRegular() {
			return path, nil
		}
	}
	return "", fault.New(fault.NotFound, "process.worker", dir, "there is no glm-worker next to this executable").WithRemedy("copy glm-worker into this folder (`make build` compiles it), or start the node with another engine: --engine http://HOST:PORT/v1")
}

// V3 is the instruction set level that most processors since 2015 have.
const V3 = "x86-64-v3"

// Level is the level to build a worker for on this machine.
func Level() string {
	if hasV3() {
		return V3
	}
	return "x86-64"
}

// workerNames is the order in which to look. A v3 binary is 5 to 10 times faster and dies of
// SIGILL on an older processor; the plain name is what `make build` made for this machine.
func workerNames(v3 bool) []string {
	if v3 {
		return []string{"glm-worker-v3", "glm-worker", "glm-worker-v1"}
	}
	return []string{"glm-worker-v1", "glm-worker"}
}

// hasV3 tells whether the processor runs a worker of x86-64-v3, which is built without LZCNT. F16C and MOVBE, which the level also
// needs, came no later than AVX2 in every processor; the worker checks F16C itself.
func hasV3() bool {
	x := &cpu.X86
	return x.HasAVX && x.HasAVX2 && x.HasFMA && x.HasBMI1 && x.HasBMI2 && x.HasPOPCNT
}
