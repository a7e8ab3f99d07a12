package members

import (
	"encoding/json"

	"github.com/hashicorp/memberlist"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

// metaMax is how much memberlist carries with each member, in bytes.
const metaMax = memberlist.MetaMaxSize // 512

// metaFormat is written by this program, and grows with each key that is added. A newer one may add keys, which are
// ignored here, but never change the meaning of one.
const metaFormat = 4

// meta is a Member on the wire, without what memberlist itself carries. Keys are short, since
// metaMax is, and differ without regard to case, as encoding/json matches them so.
type meta struct {
	Format   int    `json:"v"`
	Node     string `json:"n,omitempty"`
	Boot     string `json:"b"`
	Cluster  string `json:"c"`
	Shards   int    `json:"s,omitempty"`
	Founded  bool   `json:"f,omitempty"`
	Raft     string `json:"r,omitempty"`
	Remote   string `json:"a,omitempty"`
	HTTP     string `json:"h,omitempty"`
	Zone     string `json:"z,omitempty"`
	Version  string `json:"p,omitempty"`
	Engines  int    `json:"e,omitempty"`
	Leaving  bool   `json:"l,omitempty"`
	Stopping bool   `json:"o,omitempty"`
	Lineage  string `json:"g,omitempty"`
	Keys     string `json:"k,omitempty"`
	Knows    int    `json:"w,omitempty"`
	Tools    string `json:"t,omitempty"`
}

// encodeMeta is TooLarge when the result would not fit, or would not once the member leaves and stops: that has to be said at the end of a process
// which began with less.
func encodeMeta(m Member) ([]byte, error) {
	all := meta{Format: metaFormat, Node: m.Node, Boot: m.Boot, Cluster: m.Cluster, Shards: m.Shards,
		Founded: m.Founded, Raft: m.Raft, Remote: m.Remote, HTTP: m.HTTP, Zone: m.Zone, Version: m.Version,
		Engines: m.Engines, Leaving: m.Leaving, Stopping: m.Stopping, Lineage: m.Lineage, Keys: m.Keys, Tools: m.Tools, Knows: m.Knows}
	b, err := json.Marshal(all)
	if err != nil {
		return nil, &fault.Error{Op: "members.meta", Key: m.Name, Kind: fault.Invalid, Err: err}
	}
	size := len(b)
	for _, flag := range []struct {
		set  bool
		text string
	}{{m.Leaving, `,"l":true`}, {m.Stopping, `,"o":true`}} {
		if !flag.set {
			size += len(flag.text)
		}
	}
	if size > metaMax {
		return nil, fault.New(fault.TooLarge, "members.meta", m.Name, "the gossip data of this node has up to %d bytes; the limit metaMax is %d",
			size, metaMax).WithRemedy("use a shorter zone, shorter addresses or a shorter cluster id")
	}
	return b, nil
}

// decodeMeta copies everything out of b.
func decodeMeta(name string, b []byte) (Member, error) {
	var m meta
	if err := json.Unmarshal(b, &m); err != nil {
		return Member{}, fault.New(fault.Malformed, "members.meta", name, "%w", err)
	}
	if m.Format < 1 || m.Boot == "" || m.Cluster == "" {
		return Member{}, fault.New(fault.Malformed, "members.meta", name, "format, boot id or cluster is missing")
	}
	return Member{Name: name, Node: m.Node, Boot: m.Boot, Cluster: m.Cluster, Shards: m.Shards, Founded: m.Founded,
		Raft: m.Raft, Remote: m.Remote, HTTP: m.HTTP, Zone: m.Zone, Version: m.Version, Engines: m.Engines, Tools: m.Tools,
		Leaving: m.Leaving, Stopping: m.Stopping, Lineage: m.Lineage, Keys: m.Keys, Knows: m.Knows}, nil
}

// newer tells whether a program with more keys made b, which decodes.
func newer(b []byte) bool {
	var m meta
	return json.Unmarshal(b, &m) == nil && m.Format > metaFormat
}
