package chaos

import (
	"bytes"
	"context"
	"errors"
	"os"
)

// fillDisk leaves less than half of what a node keeps in reserve: from there on it accepts no writes. A compaction of Badger may still
// need more space, and then ends the process. docs/guarantees.md allows only this crash, and says that a new start repairs it.
func fillDisk(ctx context.Context, e *Env, i int) error {
	d := e.moment(cutMin, cutMax)
	e.Log("the disk of %s is full for %v", e.name(i), d)
	path := e.Cluster.Nodes()[i].Log
	before, err := os.Stat(path)
	if err != nil {
		return err
	}
	if err := e.Disks.Fill(i, diskLeft); err != nil {
		return err
	}
	if err := errors.Join(e.hold(ctx, d), e.Disks.Free(i)); err != nil {
		return err
	}
	log, err := os.ReadFile(path)
	if err != nil || !compactionFilledDisk(log[min(before.Size(), int64(len(log))):]) {
		return err
	}
	e.Log("a compaction found no space and ended %s; it is started again", e.name(i))
	gone, err := e.Cluster.Gone(e.name(i))
	if err != nil {
		return err
	}
	select {
	case <-gone:
		return e.start(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// compactionFilledDisk tells whether a log has a SIGBUS of a compaction that wrote a table. Go prints the stack of the failed goroutine first.
func compactionFilledDisk(log []byte) bool {
	_, stacks, _ := bytes.Cut(log, []byte("[signal SIGBUS"))
	_, failed, _ := bytes.Cut(stacks, []byte("\ngoroutine "))
	failed, _, _ = bytes.Cut(failed, []byte("\ngoroutine "))
	return bytes.Contains(failed, []byte("table.CreateTable(")) && bytes.Contains(failed, []byte(".subcompact"))
}
