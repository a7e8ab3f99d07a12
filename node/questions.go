package node

import (
	"context"
	"fmt"

	"github.com/open-autoglm/autoglm/actors/task"
	"github.com/open-autoglm/autoglm/actors/tool/searchtool"
	"github.com/open-autoglm/autoglm/node/member"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// admitCollection refuses a question about a collection that does not exist. It also refuses it
// while a live node would ignore the field.
func (n *Node) admitCollection(ctx context.Context, name string) error {
	if n.member != nil {
		if err := member.VersionGate(n.svc.members(), member.LevelCollections, "a question about a collection"); err != nil {
			return err
		}
	}
	version, err := n.collectionVersion(ctx, name)
	if err == nil && version == "" {
		return task.InvalidField("collection", "is %.80q, which does not exist", name).
			WithRemedy("create it with autoglm collection add, or see the names with autoglm collection list")
	}
	return err
}

// collectionVersion returns "" for a collection that does not exist.
func (n *Node) collectionVersion(ctx context.Context, name string) (string, error) {
	version, err := n.collections.Version(ctx, name)
	if kind := fault.KindOf(err); kind == fault.NotFound || kind == fault.Invalid {
		return "", nil
	}
	return version, err
}

// collectionVersions implements batch.Options.Versions.
func (n *Node) collectionVersions(ctx context.Context, s *task.Spec) (all string, err error) {
	var names []string
	if s.Collection != "" {
		names = append(names, s.Collection)
	}
	for _, t := range s.Tools() {
		if search, ok := t.(*searchtool.Step); ok {
			names = append(names, search.Collection)
		}
	}
	for _, name := range names {
		version, err := n.collectionVersion(ctx, name)
		if err != nil {
			return "", err
		}
		all += fmt.Sprintf("%s=%s;", name, version)
	}
	return all, nil
}
