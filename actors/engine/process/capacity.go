package process

import (
	"io/fs"
	"math"
	"path"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// Capacity is what this process and its children can use of the machine, within the limits of
// their cgroups.
type Capacity struct {
	Total     int64 // bytes of memory; 0 if unknown
	Available int64 // bytes of Total that are unused or only cache files
	CPUs      int   // processors, at least 1
}

// ReadCapacity returns the capacity at this moment.
func ReadCapacity() Capacity { return systemCapacity(runtime.NumCPU()) }

// AvailableMemory returns the bytes that a new process can use without swapping, within the limits
// of this process' cgroups. It returns 0 if the system does not tell.
func AvailableMemory() int64 { return ReadCapacity().Available }

// linuxCapacity reads /proc and the cgroups of version 1 and 2 from root, the root of the file
// system.
func linuxCapacity(root fs.FS, cpus int) Capacity {
	read := func(names ...string) string {
		b, _ := fs.ReadFile(root, strings.TrimPrefix(path.Join(names...), "/")) // a missing file sets no limit
		return string(b)
	}
	info := read("proc/meminfo")
	c := Capacity{Total: statValue(info, "MemTotal:") << 10, Available: statValue(info, "MemAvailable:") << 10, CPUs: cpus}
	limitMemory := func(limit, usage string, cached int64) {
		if n := number(limit); n > 0 && n < c.Total {
			c.Total = n
		}
		if n := number(limit); n > 0 {
			c.Available = min(c.Available, max(1, n-max(0, number(usage)-cached)))
		}
	}
	limitCPU := func(quota, period string) {
		if q, p := number(quota), number(period); q > 0 && p > 0 {
			c.CPUs = limitCPUs(c.CPUs, float64(q)/float64(p))
		}
	}
	mounts, own := read("proc/self/mountinfo"), read("proc/self/cgroup")
	for _, dir := range groupFolders(mounts, own, "") {
		stat := read(dir, "memory.stat")
		for _, limit := range []string{"memory.max", "memory.high"} {
			limitMemory(read(dir, limit), read(dir, "memory.current"), statValue(stat, "active_file")+statValue(stat, "inactive_file"))
		}
		quota, period, _ := strings.Cut(read(dir, "cpu.max"), " ")
		limitCPU(quota, period)
	}
	for _, dir := range groupFolders(mounts, own, "memory") {
		stat := read(dir, "memory.stat")
		cached := statValue(stat, "total_active_file") + statValue(stat, "total_inactive_file")
		limitMemory(read(dir, "memory.limit_in_bytes"), read(dir, "memory.usage_in_bytes"), cached)
	}
	for _, dir := range groupFolders(mounts, own, "cpu") {
		limitCPU(read(dir, "cpu.cfs_quota_us"), read(dir, "cpu.cfs_period_us"))
	}
	return c
}

// limitCPUs returns how many of cpus processors a quota keeps busy. A quota of 0 is no limit.
func limitCPUs(cpus int, quota float64) int {
	if quota > 0 {
		cpus = min(cpus, int(math.Round(quota)))
	}
	return max(cpus, 1)
}

// groupFolders returns the folder of this process' cgroup, followed by the folders of its visible
// ancestors. mounts and own are the contents of /proc/self/mountinfo and /proc/self/cgroup.
// controller selects a hierarchy of version 1; the empty string selects version 2.
func groupFolders(mounts, own, controller string) (dirs []string) {
	group := ""
	for line := range strings.Lines(own) {
		f := strings.SplitN(strings.TrimSuffix(line, "\n"), ":", 3) // id, controllers, path
		if len(f) == 3 && slices.Contains(strings.Split(f[1], ","), controller) {
			group = f[2]
		}
	}
	for line := range strings.Lines(mounts) {
		front, back, _ := strings.Cut(line, " - ")
		mount, system := strings.Fields(front), strings.Fields(back) // id, parent, device, root, mount point; type, source, options
		if group == "" || len(mount) < 5 || len(system) < 3 {
			continue
		}
		version1 := system[0] == "cgroup" && slices.Contains(strings.Split(system[2], ","), controller)
		below, inside := strings.CutPrefix(group+"/", strings.TrimSuffix(mount[3], "/")+"/")
		if !inside || !version1 && (controller != "" || system[0] != cgroup2Magic) {
			continue
		}
		top := strings.ReplaceAll(mount[4], `\040`, " ")
		for below = path.Clean("/" + below); below != "/"; below = path.Dir(below) {
			dirs = append(dirs, path.Join(top, below))
		}
		return append(dirs, top)
	}
	return nil
}

// statValue returns the number after key in a file with one key and value on each line, or 0.
func statValue(text, key string) int64 {
	for line := range strings.Lines(text) {
		if f := strings.Fields(line); len(f) >= 2 && f[0] == key {
			return number(f[1])
		}
	}
	return 0
}

// number returns the integer in text, or 0 for other text such as "max".
func number(text string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil {
		return 0
	}
	return n
}
