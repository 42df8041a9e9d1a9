package problems

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// maxBackupAge allows for weekly backups that take up to a day.
	maxBackupAge = 8 * 24 * time.Hour
	// maxBackupDelay leaves another machine the time to take over a scheduled backup.
	maxBackupDelay = 3 * time.Hour
	// backupReadTimeout keeps a hanging metadata node from delaying the list of problems.
	backupReadTimeout = 2 * time.Second
)

// RefreshBackups reads the backup status. If that fails, the last known status stays in effect, so
// that an outage does not end a backup problem.
func (o *Ops) RefreshBackups(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, backupReadTimeout)
	defer cancel()
	status, err := o.BackupStatus(ctx)
	if err != nil {
		o.Log.DebugContext(ctx, "cannot read the backup status", "error", err)
		return
	}
	o.backups.Store(&status)
}

// checkBackups reports a failed or overdue backup. A store that was never backed up has neither.
func (h *Health) checkBackups(s *adminv2.BackupStatus, now time.Time) {
	if s == nil || s.Last == nil {
		return
	}
	switch last := s.Last; {
	case last.Result == adminv2.BackupFailed:
		h.add("backup-failed", "", "the last backup to %s failed: %s", last.Destination, last.Error).Since = last.Ended
	case last.Result == adminv2.BackupPartial:
		h.add("backup-failed", "", "the last backup to %s is incomplete: %s", last.Destination, last.Error).Since = last.Ended
	case s.Due.After(last.Ended) && now.Sub(s.Due) > maxBackupDelay:
		h.add("backup-overdue", "", "no process with HANGAR_BACKUP_TO has run the backup that was due on %s", s.Due.Format(time.DateOnly)).Since = s.Due.Add(maxBackupDelay)
	case now.Sub(last.Ended) > maxBackupAge:
		h.add("backup-overdue", "", "the last backup, to %s, was on %s", last.Destination, last.Ended.Format(time.DateOnly)).Since = last.Ended.Add(maxBackupAge)
	}
}
