package node

import (
	"github.com/open-autoglm/autoglm/actors/outbound/egress"
	"github.com/open-autoglm/autoglm/actors/outbound/fetch"
	"github.com/open-autoglm/autoglm/node/config"
)

func (n *Node) newFetcher() (*fetch.Fetcher, error) {
	s, l := n.settings().Source, fetchLimits(n.settings())
	nets, err := config.ParseNets("source.allowed_nets", s.AllowedNets)
	if err != nil {
		return nil, err
	}
	return fetch.New(fetch.Options{AllowedDirs: s.AllowedDirs, SizeMax: l.SizeMax, Timeout: l.Timeout, RedirectsMax: l.RedirectsMax,
		Egress: egress.Policy{AllowPrivate: s.AllowPrivate, Allow: nets}})
}
