package api

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/open-autoglm/autoglm/actors/tenant"
	"github.com/open-autoglm/autoglm/node/access"
	"github.com/open-autoglm/autoglm/node/api/wire"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Backups makes backups of the whole cluster. Without it, a backup is that of Service.Backup.
type Backups interface {
	// Write backs up all shards at one moment into dir, a new folder on the node's machine. If that
	// is impossible, it copies the replicas of this node, and the warning says why.
	Write(ctx context.Context, dir string) (warning string, err error)
	// Scheduled returns the state of the scheduled backups.
	Scheduled(ctx context.Context) (wire.ScheduledBackups, error)
}

// WithBackups serves backups of the whole cluster, and GET /v1/admin/backups.
func WithBackups(b Backups) Option { return func(s *Server) { s.backups = b } }

// UnownedWarning is the warning of a backup that one node made alone, because shards had no owner.
func UnownedWarning(shards int) string {
	return fmt.Sprintf("%d shards have no owner: this backup is not of one moment, and may lack the latest data of other nodes. "+
		"If those nodes are lost permanently, stop this node and run autoglm backup --data-dir: "+
		"that backup has all data that this node received", shards)
}

// unownedAudit is how long a backup waits for its entry in the audit log if shards have no owner.
const unownedAudit = 5 * time.Second

type backupInput struct {
	Body wire.Backup
}

type backupOutput struct {
	Body wire.Backup
}

type scheduledBackupsOutput struct {
	Body wire.ScheduledBackups
}

func (s *Server) backupRoutes(api huma.API) {
	tags, local := []string{"node"}, huma.Middlewares{s.localOnly}
	huma.Register(api, huma.Operation{OperationID: "backup", Method: "POST", Path: "/v1/admin/backup", Tags: tags,
		Summary:     "Create a backup",
		Description: "Writes a copy of all shards, as of one moment, to a folder on the node's machine. The cluster continues to work.",
		Middlewares: local, Errors: []int{403, 409, 422, 503, 507}}, s.backup)
	if s.backups != nil {
		huma.Register(api, huma.Operation{OperationID: "list-backups", Method: "GET", Path: "/v1/admin/backups", Tags: tags,
			Summary: "Get the scheduled backups and their last error", Middlewares: local, Errors: []int{403, 503}}, s.scheduledBackups)
	}
}

func (s *Server) backup(ctx context.Context, in *backupInput) (*backupOutput, error) {
	if !filepath.IsAbs(in.Body.Dir) {
		return nil, s.problem(ctx, invalid("dir", "is %q: use an absolute path on the node's machine", in.Body.Dir))
	}
	dir, out := filepath.Clean(in.Body.Dir), &backupOutput{Body: wire.Backup{Dir: in.Body.Dir}}
	unowned := s.svc.Cluster(ctx).Redundancy.Unowned
	local := func() error {
		if unowned > 0 {
			out.Body.Warning = UnownedWarning(unowned)
		}
		return s.svc.Backup(ctx, dir)
	}
	brief, cancel := ctx, context.CancelFunc(func() {})
	if unowned > 0 {
		brief, cancel = context.WithTimeout(ctx, unownedAudit)
	}
	defer cancel()
	begun := false
	err := s.audited(brief, "backup", dir, tenant.Default, "", func() (err error) {
		if begun = true; s.backups == nil {
			return local()
		}
		out.Body.Warning, err = s.backups.Write(ctx, dir)
		return err
	})
	if kind := fault.KindOf(err); !begun && unowned > 0 && (kind == fault.Unavailable || kind == fault.Timeout) {
		// Most nodes are unreachable, perhaps permanently. This copy may be all that is left.
		s.log.Warn("backup without an audit log entry: most nodes are unreachable",
			"dir", dir, "by", access.From(ctx).Key, "remote", remote(ctx))
		err = local()
		out.Body.Warning += ". The audit log has no entry for this backup"
	}
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return out, nil
}

func (s *Server) scheduledBackups(ctx context.Context, _ *struct{}) (*scheduledBackupsOutput, error) {
	st, err := s.backups.Scheduled(ctx)
	if err != nil {
		return nil, s.problem(ctx, err)
	}
	return &scheduledBackupsOutput{Body: st}, nil
}
