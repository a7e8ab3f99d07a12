package wire

import "time"

// ScheduledBackups answers GET /v1/admin/backups.
type ScheduledBackups struct {
	Destination    string            `json:"destination,omitempty" doc:"Folder or S3 URL. Missing if backups are not scheduled."`
	Schedule       string            `json:"schedule,omitempty" doc:"Cron expression, in UTC."`
	Keep           int               `json:"keep,omitempty" doc:"Number of complete backups that are kept."`
	NextAt         *time.Time        `json:"next_at,omitempty" doc:"Time of the next attempt."`
	OverdueSeconds int64             `json:"overdue_seconds" doc:"Time since a backup became due, until it is complete."`
	Running        *ScheduledBackup  `json:"running,omitempty" doc:"The backup that is being written."`
	Failure        *BackupFailure    `json:"failure,omitempty" doc:"The newest failure since the last complete backup."`
	Backups        []ScheduledBackup `json:"backups" doc:"The complete backups, newest first."`
}

// ScheduledBackup is one backup that the cluster wrote by itself.
type ScheduledBackup struct {
	Location  string    `json:"location" doc:"Path or URL for autoglm restore."`
	Node      string    `json:"node,omitempty" doc:"The node that wrote the backup."`
	StartedAt time.Time `json:"started_at"`
	Bytes     int64     `json:"bytes"`
}

// BackupFailure is why a scheduled backup, or the deletion of an older one, failed.
type BackupFailure struct {
	At    time.Time `json:"at"`
	Node  string    `json:"node"`
	Error string    `json:"error"`
}
