package registry

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/consul/api"
)

const consulWait = 30 * time.Second // of one query

// consulSource has the settings at a path of the KV store and in the keys below it.
type consulSource struct {
	a      Address
	client *api.Client
	http   *http.Transport
	index  uint64 // of the last answer; 0 before
}

func openConsulSource(a Address) (*consulSource, error) {
	client, t, err := consulClient(a)
	if err != nil {
		return nil, err
	}
	return &consulSource{a: a, client: client, http: t}, nil
}

// read is a blocking query: Consul answers after a change, or after consulWait.
func (c *consulSource) read(ctx context.Context) (map[string]string, string, error) {
	ctx, cancel := context.WithTimeout(ctx, consulWait+callTimeout)
	defer cancel()
	pairs, meta, err := c.client.KV().List(c.a.Path, (&api.QueryOptions{WaitIndex: c.index, WaitTime: consulWait}).WithContext(ctx))
	if err != nil {
		return nil, "", consulFailed("registry.source", c.a, err)
	}
	if c.index = meta.LastIndex; c.index == 0 {
		c.index = 1 // 0 would not wait
	}
	all, newest := map[string]string{}, uint64(0)
	for _, p := range pairs {
		name, below := strings.CutPrefix(strings.TrimPrefix(p.Key, c.a.Path), "/")
		if !below && name != "" || below && (name == "" || strings.HasSuffix(name, "/")) { // of a longer path, or a folder
			continue
		}
		all[name], newest = string(p.Value), max(newest, p.ModifyIndex)
	}
	if len(all) == 0 {
		return nil, "", c.checkReadRights(ctx)
	}
	return all, strconv.FormatUint(newest, 10), nil
}

// checkReadRights returns an error if the token may not read the path. Consul removes such keys
// from a list without an error, but refuses a request for one key, also if the key does not exist.
func (c *consulSource) checkReadRights(ctx context.Context) error {
	for _, key := range []string{c.a.Path, c.a.Path + "/"} {
		_, _, err := c.client.KV().Get(key, (&api.QueryOptions{}).WithContext(ctx))
		if consulForbids(err) {
			return consulLacks("registry.source", c.a, "read the key "+key, consulReadRule("key", c.a.Path),
				consulReadRule("key_prefix", c.a.Path+"/"))
		}
		if err != nil {
			return consulFailed("registry.source", c.a, err)
		}
	}
	return nil
}

// Close ends idle connections.
func (c *consulSource) Close() { c.http.CloseIdleConnections() }
