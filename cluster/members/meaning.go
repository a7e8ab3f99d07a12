package members

import (
	"slices"
	"strings"
)

// meaning says what a person can do about a complaint of memberlist's or of the network's, "" where the text says it all. memberlist tells
// only in words what went wrong, and a peer that refuses this node only hangs up.
func meaning(text string) string {
	text = strings.ToLower(text)
	for _, m := range meanings {
		if containsAny(text, m.parts...) {
			return m.means
		}
	}
	return ""
}

// absent reports whether an error is what a node that has not started yet causes: its name, its
// machine or its port does not answer.
func absent(text string) bool {
	return containsAny(text, "no such host", "the name has no address", "connection refused", "i/o timeout", "no route to host")
}

func containsAny(text string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(text, part) })
}

var meanings = []struct {
	parts []string // in small letters
	means string
}{
	{[]string{"unacceptable label", "unexpected double label", "belongs to cluster"},
		"the other node belongs to another cluster: compare cluster.json in the identity folders of both nodes"},
	{[]string{"no installed keys could decrypt"},
		"the other node has another gossip key: compare gossip.key in the identity folders of both nodes"},
	{[]string{"is not encrypted", "invalid packet type", "received invalid msgtype"},
		"the service at this address is not the gossip port of a node: use the port of its cluster.listen (default 7946), not that of its API"},
	{[]string{"no such host", "server misbehaving", "temporary failure in name resolution", "the name has no address"},
		"the name has no address: check its spelling, and DNS or /etc/hosts on this machine"},
	{[]string{"connection refused"},
		"no service is listening there: check that the node is running, and that this is the address and port of its cluster.listen"},
	{[]string{"i/o timeout", "no route to host", "network is unreachable", "deadline exceeded"},
		"the node is unreachable: check the address, and that the network allows the port of its cluster.listen (TCP and UDP; default 7946) and the next two ports"},
	{[]string{"eof", "connection reset", "broken pipe"},
		"the connection was closed. The other node may have another gossip key or belong to another cluster: compare gossip.key and cluster.json. Or the port is not that of its cluster.listen"},
}
