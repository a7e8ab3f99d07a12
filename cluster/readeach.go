package cluster

import (
	"context"
	"errors"
	"sync"

	"github.com/open-autoglm/autoglm/persistence"
)

// ShardReader reads the journals of one shard together; *Router is one.
type ShardReader interface {
	ReadUpTo(ctx context.Context, shard int, keys []persistence.Key, size int) ([]persistence.Log, error)
	ShardOf(key persistence.Key) int
}

// ReadEach reads journals as ReadUpTo does, in all shards at once and about size bytes at a time.
// It calls f with the position of each key and its journal, from one goroutine for each shard.
func ReadEach(ctx context.Context, r ShardReader, keys []persistence.Key, size int, f func(i int, log persistence.Log) error) error {
	byShard := map[int][]int{}
	for i, key := range keys {
		shard := r.ShardOf(key)
		byShard[shard] = append(byShard[shard], i)
	}
	read := func(shard int, at []int) error {
		some := make([]persistence.Key, len(at))
		for n, i := range at {
			some[n] = keys[i]
		}
		for len(some) > 0 {
			logs, err := r.ReadUpTo(ctx, shard, some, size/len(byShard))
			if err != nil {
				return err
			}
			for n, log := range logs {
				if err := f(at[n], log); err != nil {
					return err
				}
			}
			some, at = some[len(logs):], at[len(logs):]
		}
		return nil
	}
	var wg sync.WaitGroup
	errs, n := make([]error, len(byShard)), 0
	for shard, at := range byShard {
		result := &errs[n]
		wg.Go(func() { *result = read(shard, at) })
		n++
	}
	wg.Wait()
	return errors.Join(errs...)
}
