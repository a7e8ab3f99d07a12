package process

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The kernel applies weights of cgroups to a disk in two cases, and ignores them on all other disks:
//
//	io.cost.qos of the root cgroup has "MAJOR:MINOR enable=1" ──► io.weight
//	the disk's scheduler is bfq                               ──► io.bfq.weight

// disk is a block device as /sys/block shows it.
type disk struct {
	name      string
	number    string // "8:0"
	scheduler string // "none [mq-deadline] bfq"
}

// weighers are the disks to which the kernel applies weights, by the file that has the weight.
type weighers struct{ cost, bfq []string }

func (w weighers) any() bool { return len(w.cost)+len(w.bfq) > 0 }

// names returns all disks, sorted.
func (w weighers) names() []string {
	all := slices.Concat(w.cost, w.bfq)
	slices.Sort(all)
	return slices.Compact(all)
}

// weighersOf decides it from the disks and the text of io.cost.qos.
func weighersOf(disks []disk, qos string) (w weighers) {
	enabled := map[string]bool{}
	for line := range strings.Lines(qos) {
		if f := strings.Fields(line); len(f) > 1 && slices.Contains(f[1:], "enable=1") {
			enabled[f[0]] = true
		}
	}
	for _, d := range disks {
		if enabled[d.number] {
			w.cost = append(w.cost, d.name)
		}
		if slices.Contains(strings.Fields(d.scheduler), "[bfq]") {
			w.bfq = append(w.bfq, d.name)
		}
	}
	return w
}

// findWeighers reads the disks below sys, which is /sys/block, and io.cost.qos, which only the machine's root cgroup has.
func findWeighers(sys, group string) weighers {
	var disks []disk
	entries, _ := os.ReadDir(sys)
	read := func(parts ...string) string {
		b, _ := os.ReadFile(filepath.Join(parts...)) // what cannot be read says that nothing is applied
		return strings.TrimSpace(string(b))
	}
	for _, e := range entries {
		disks = append(disks, disk{name: e.Name(), number: read(sys, e.Name(), "dev"), scheduler: read(sys, e.Name(), "queue", "scheduler")})
	}
	qos := ""
	for dir := group; qos == "" && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		qos = read(dir, "io.cost.qos")
	}
	return weighersOf(disks, qos)
}

// bfqWeight converts a weight of 1 to 10000 to bfq's 1 to 1000; both have 100 as everybody's.
func bfqWeight(w int) int {
	if w <= 100 {
		return w
	}
	return 100 + (w-100)*(1000-100)/(IOWeightMax-100)
}
