package registry

import (
	"context"
	"strconv"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcdSource has the settings at a path and in the keys below it.
type etcdSource struct {
	*etcdConn
	revision int64 // of the store at the last read; 0 before
}

func openEtcdSource(a Address) (*etcdSource, error) {
	c, err := newEtcdConn(a, "read the key "+a.Path+" and the prefix "+a.Path+"/")
	if err != nil {
		return nil, err
	}
	return &etcdSource{etcdConn: c}, nil
}

// read reads everything again after each change. So it sees the keys of a transaction together, and needs no history: compaction, or a store that
// was replaced by another one, do not matter.
func (e *etcdSource) read(ctx context.Context) (map[string]string, string, error) {
	c, err := e.client()
	if err != nil {
		return nil, "", err
	}
	if e.revision > 0 {
		e.wait(ctx, c)
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := c.Txn(ctx).Then(clientv3.OpGet(e.a.Path), clientv3.OpGet(e.a.Path+"/", clientv3.WithPrefix(), clientv3.WithLimit(entriesMax+1))).Commit()
	if err != nil {
		return nil, "", e.failed("registry.source", err)
	}
	e.revision = r.Header.Revision
	all, newest := map[string]string{}, int64(0)
	for _, part := range r.Responses {
		for _, kv := range part.GetResponseRange().Kvs {
			name := strings.TrimPrefix(strings.TrimPrefix(string(kv.Key), e.a.Path), "/")
			all[name], newest = string(kv.Value), max(newest, kv.ModRevision)
		}
	}
	return all, strconv.FormatInt(newest, 10), nil
}

// wait returns after a change since the last read, when the watch fails, or after checkEvery: a store that was replaced has lower revisions, and
// tells of no change.
func (e *etcdSource) wait(ctx context.Context, c *clientv3.Client) {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), checkEvery)
	defer cancel()
	// One range from the path to the end of the prefix would also contain keys such as PATH-old,
	// and etcd refuses a watch unless the user may read its whole range.
	from := clientv3.WithRev(e.revision + 1)
	document, keys := c.Watch(ctx, e.a.Path, from), c.Watch(ctx, e.a.Path+"/", from, clientv3.WithPrefix())
	for {
		var r clientv3.WatchResponse
		var open bool
		select {
		case r, open = <-document:
		case r, open = <-keys:
		}
		switch {
		case len(r.Events) > 0 || r.CompactRevision != 0:
			return
		case !open || r.Err() != nil:
			pause(ctx, pollEvery) // without a watch, the source is polled
			return
		}
	}
}
