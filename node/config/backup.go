package config

import (
	"errors"
	"strings"
	"time"

	"github.com/open-autoglm/autoglm/actors/admin/backup"
	"github.com/open-autoglm/autoglm/actors/schedule"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// BackupConfig says where and when the cluster backs itself up.
type BackupConfig struct {
	URL         string `koanf:"url" doc:"Absolute path or S3 URL for scheduled backups, the same on all nodes. Empty: none."`
	Schedule    string `koanf:"schedule" doc:"Times of the backups as a cron expression in UTC, like 30 2 * * * or @hourly."`
	Keep        int    `koanf:"keep" doc:"Number of complete scheduled backups to keep, 1 to 1000. Older ones are deleted."`
	PasswordEnv string `koanf:"password_env" doc:"Environment variable (SINK_…) with the secret of the access key id in url."`
}

// Parse returns the destination and the times of scheduled backups. Without a URL, the destination
// is nil.
func (c BackupConfig) Parse() (destination *backup.Destination, times *schedule.Timetable, err error) {
	var w wrong
	if c.URL != "" {
		destination, err = backup.ParseDestination(c.URL, c.PasswordEnv)
		w.addFrom("backup.url", err)
	}
	times, err = schedule.Parse(c.Schedule, schedule.ZoneDefault)
	if err != nil {
		w.add(fault.New(fault.Invalid, "config", "backup.schedule", "%s", strings.TrimPrefix(fault.Plain(err), "cron ")).
			WithRemedy("use five fields in UTC, like 30 2 * * *, or @hourly, @daily or @weekly"))
	}
	w.when(err == nil && times.Next(time.Now()).IsZero(), "backup.schedule", c.Schedule, "use a date that exists")
	w.when(c.Keep < 1 || c.Keep > backup.KeepMax, "backup.keep", c.Keep, "use 1 to %d", backup.KeepMax)
	return destination, times, errors.Join(w...)
}

func (c *Config) checkBackup(w *wrong) {
	_, _, err := c.Backup.Parse()
	w.add(err)
}
