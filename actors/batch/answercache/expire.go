package answercache

import (
	"context"
	"time"

	"github.com/open-autoglm/autoglm/actors/entity"
	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/persistence"
)

const pageRows = 512 // entries that are deleted together

// Expire erases the entries of a tenant in a shard that were written before a time, and the marks
// of deleted entries. The caller has checked that the shard may erase journals.
func Expire(ctx context.Context, r Router, tenantName string, shard int, before time.Time) (erased int, err error) {
	c := &Cache{router: r, tenant: tenantName, now: time.Now}
	end := uint64(max(before.UnixMicro(), microDeleted+1))
	err = c.pages(ctx, shard, microDeleted, timeKey(end), func(ids []string) error {
		olds, err := c.read(ctx, ids)
		if err != nil {
			return err
		}
		var writes []persistence.Write
		for i, old := range olds {
			switch {
			case old.last == 0 || old.Micro >= end: // It has changed since the scan.
				continue
			case old.size > persistence.EraseBody: // The next call erases the mark.
				writes = append(writes, c.write(ids[i], old, nil))
			default:
				writes = append(writes, persistence.Write{Key: c.key(ids[i]), After: old.last, Data: []byte("{}"), Erase: true,
					Index: []persistence.Index{c.indexRow(ids[i], old, true)},
					Count: []persistence.Count{entity.CountBytes(c.tenant, -old.bytes())}})
			}
			if old.Entry != nil {
				erased++
			}
		}
		return firstFailure(r.Create(ctx, writes))
	})
	return erased, err
}

// Clear deletes all entries, the permanent ones only if they are included. It returns their number.
func (c *Cache) Clear(ctx context.Context, permanent bool) (deleted int, err error) {
	end := timeKey(microPermanent)
	if permanent {
		end = nil
	}
	for shard := 0; shard < c.router.Shards() && err == nil; shard++ {
		err = c.pages(ctx, shard, microDeleted+1, end, func(ids []string) error {
			deleted += len(ids)
			return c.Update(ctx, ids, func(int, *Entry) *Entry { return nil })
		})
	}
	return deleted, err
}

// pages passes the ids in a range of a shard's index to f.
func (c *Cache) pages(ctx context.Context, shard int, micro uint64, to []byte, f func(ids []string) error) error {
	for from := timeKey(micro); ; {
		page, err := c.router.Scan(ctx, shard, tenant.Index(indexName, c.tenant), from, to, pageRows)
		if err != nil || len(page.Rows) == 0 {
			return err
		}
		ids := make([]string, len(page.Rows))
		for i, row := range page.Rows {
			_, ids[i], _ = entity.ParseTimeKey(row.Key)
		}
		if err := f(ids); err != nil || page.Ended {
			return err
		}
		from = append(page.Rows[len(ids)-1].Key, 0)
	}
}
