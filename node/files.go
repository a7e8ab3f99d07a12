package node

import (
	"context"

	"github.com/open-autoglm/autoglm/actors/file"
	"github.com/open-autoglm/autoglm/actors/file/blob"
	"github.com/open-autoglm/autoglm/node/member"
)

// openFiles makes the library of the cluster's files.
func (n *Node) openFiles() {
	n.files = file.NewLibrary(n.sys.Router, blob.New(n.sys.Router), n.now, file.WithBytesMax(int64(n.settings().Files.BytesMax)), file.WithStaleAfter(n.settings().Files.StaleAfter))
	n.files.Reserves(func() bool {
		return n.member == nil || member.VersionGate(n.member.Known(), member.LevelReservations, "a reservation of bytes") == nil
	})
	n.files.Admits(n.admitBytes)
}

// admitBytes is the file.Admit of the quotas.
func (n *Node) admitBytes(ctx context.Context, whose string, bytes int64) (func(bool), error) {
	err := n.sys.Quota.Admit(ctx, whose, 0, 0, int(bytes))
	n.svc.Limited(whose, err)
	if err != nil {
		return nil, err
	}
	return func(kept bool) {
		fresh := 0
		if kept {
			fresh = int(bytes)
		}
		n.sys.Quota.Settled(whose, 0, 0, int(bytes), fresh)
	}, nil
}
