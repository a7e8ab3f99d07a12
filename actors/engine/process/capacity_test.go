package process

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestCapacity(t *testing.T) {
	const (
		version2 = "30 20 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"
		version1 = "31 20 0:27 /docker/a /cg/memory rw - cgroup cgroup rw,memory\n32 20 0:28 /docker/a /cg/cpu rw - cgroup " +
			"cgroup rw,cpu,cpuacct\n"
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  Capacity
	}{
		"no cgroup":  {nil, Capacity{1024000, 819200, 8}},
		"root group": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "5000\n"}, Capacity{5000, 5000, 8}},
		"no /proc":   {map[string]string{"proc/meminfo": ""}, Capacity{0, 0, 8}},
		"without limit": {map[string]string{"sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/b/cpu.max": "max 100000\n"},
			Capacity{1024000, 819200, 8}},
		"limits of an ancestor": {map[string]string{"sys/fs/cgroup/a/memory.max": "5000\n", "sys/fs/cgroup/a/memory.current": "3000\n",
			"sys/fs/cgroup/a/memory.stat": "anon 1000\nactive_file 1500\ninactive_file 500\n",
			"sys/fs/cgroup/a/cpu.max":     "200000 100000\n"},
			Capacity{5000, 4000, 2}},
		"full is not unknown": {map[string]string{"sys/fs/cgroup/memory.high": "5000\n", "sys/fs/cgroup/memory.current": "6000\n",
			"sys/fs/cgroup/cpu.max": "10000 100000\n"}, Capacity{5000, 1, 1}},
		"version 1 in a container": {map[string]string{"proc/self/mountinfo": version1,
			"proc/self/cgroup":                "4:memory:/docker/a\n2:cpu,cpuacct:/docker/a\n",
			"cg/memory/memory.limit_in_bytes": "5000\n", "cg/memory/memory.usage_in_bytes": "3000\n",
			"cg/memory/memory.stat":   "total_inactive_file 1000\n",
			"cg/cpu/cpu.cfs_quota_us": "300000\n", "cg/cpu/cpu.cfs_period_us": "100000\n"}, Capacity{5000, 3000, 3}},
		"version 1 without limit": {map[string]string{"proc/self/mountinfo": version1,
			"proc/self/cgroup":                "4:memory:/docker/a\n2:cpu,cpuacct:/docker/a\n",
			"cg/memory/memory.limit_in_bytes": "9223372036854771712\n", "cg/cpu/cpu.cfs_quota_us": "-1\n",
			"cg/cpu/cpu.cfs_period_us": "100000\n"},
			Capacity{1024000, 819200, 8}},
	} {
		root := fstest.MapFS{
			"proc/meminfo":        {Data: []byte("MemTotal:  1000 kB\nMemFree:  100 kB\nMemAvailable:  800 kB\n")},
			"proc/self/mountinfo": {Data: []byte(version2)},
			"proc/self/cgroup":    {Data: []byte("0::/a/b\n")},
		}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		require.Equal(t, c.want, linuxCapacity(root, 8), name)
	}
}
