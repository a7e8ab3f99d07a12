package doctor

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// kinds of file systems that checkDisk knows, by their magic numbers.
var kinds = map[uint32]string{
	unix.TMPFS_MAGIC: "tmpfs", unix.RAMFS_MAGIC: "ramfs", unix.OVERLAYFS_SUPER_MAGIC: "overlay", unix.NFS_SUPER_MAGIC: "nfs", unix.SMB_SUPER_MAGIC: "smb",
	unix.CIFS_SUPER_MAGIC: "smb", unix.SMB2_SUPER_MAGIC: "smb", unix.V9FS_MAGIC: "9p", unix.CEPH_SUPER_MAGIC: "ceph", unix.FUSE_SUPER_MAGIC: "fuse",
}

func fileSystem(path string) (kind string, free uint64, err error) {
	var s unix.Statfs_t
	if err := unix.Statfs(path, &s); err != nil {
		return "", 0, &os.PathError{Op: "statfs", Path: path, Err: err}
	}
	return kinds[uint32(s.Type)], s.Bavail * uint64(s.Bsize), nil
}

// clockOf asks the kernel, which knows from whatever sets the clock.
func clockOf() synchronised {
	var t unix.Timex // without modes it only reads
	state, err := unix.Adjtimex(&t)
	switch {
	case err != nil:
		return syncUnknown
	case state == unix.TIME_ERROR || t.Status&unix.STA_UNSYNC != 0:
		return syncNo
	}
	return syncYes
}

// machineOf tells what a process may use: pid, or this one if it is 0.
func machineOf(pid int) machine {
	m := machine{Processors: runtime.GOMAXPROCS(0)} // regards a limit of the cgroup
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return m
	}
	if info, err := proc.Meminfo(); err == nil && info.MemTotalBytes != nil {
		m.Memory = *info.MemTotalBytes
	}
	if pid == 0 {
		pid = os.Getpid()
	}
	p, err := proc.Proc(pid)
	if err != nil {
		return m
	}
	if l, err := p.Limits(); err == nil {
		m.OpenFiles = l.OpenFiles
	}
	if groups, err := p.Cgroups(); err == nil {
		for _, g := range groups {
			if g.HierarchyID == 0 { // version 2
				m.Memory = lowest(m.Memory, "/sys/fs/cgroup", g.Path)
			}
		}
	}
	return m
}

// lowest is the lowest memory limit of a cgroup and those above it, or memory if that is lower.
func lowest(memory uint64, root, path string) uint64 {
	for ; ; path = filepath.Dir(path) {
		if b, err := os.ReadFile(filepath.Join(root, path, "memory.max")); err == nil {
			if n, err := strconv.ParseUint(string(bytes.TrimSpace(b)), 10, 64); err == nil { // else it is "max"
				memory = min(memory, n)
			}
		}
		if path == "/" || path == "." {
			return memory
		}
	}
}

// portOwner names the program that uses an address, if this user may know it.
func portOwner(network, address string) (name string, pid int) {
	_, number, err := net.SplitHostPort(address)
	port, bad := strconv.ParseUint(number, 10, 16)
	proc, noProc := procfs.NewDefaultFS()
	if err != nil || bad != nil || noProc != nil {
		return "", 0
	}
	sockets := socketsOf(proc, network, port)
	all, err := proc.AllProcs()
	if err != nil || len(sockets) == 0 {
		return "", 0
	}
	for _, p := range all {
		files, _ := p.FileDescriptorTargets() // those of other users are hidden
		if slices.ContainsFunc(files, func(f string) bool { return slices.Contains(sockets, f) }) {
			comm, _ := p.Comm()
			return fmt.Sprintf("%s (process %d)", strings.TrimSpace(comm), p.PID), p.PID
		}
	}
	return "", 0
}

const tcpListen = 10 // state of a socket in /proc/net/tcp

// socketsOf lists the sockets on a port as /proc/PID/fd shows them.
func socketsOf(proc procfs.FS, network string, port uint64) (all []string) {
	add := func(local, state, inode uint64) {
		if local == port && (network == "udp" || state == tcpListen) {
			all = append(all, fmt.Sprintf("socket:[%d]", inode))
		}
	}
	if network == "udp" {
		for _, read := range []func() (procfs.NetUDP, error){proc.NetUDP, proc.NetUDP6} {
			lines, _ := read()
			for _, l := range lines {
				add(l.LocalPort, l.St, l.Inode)
			}
		}
		return all
	}
	for _, read := range []func() (procfs.NetTCP, error){proc.NetTCP, proc.NetTCP6} { //nolint:staticcheck // deprecated in favour of netlink, whose messages we would have to decode
		lines, _ := read()
		for _, l := range lines {
			add(l.LocalPort, l.St, l.Inode)
		}
	}
	return all
}
