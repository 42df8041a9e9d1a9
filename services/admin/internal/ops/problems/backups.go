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
	// maxBackupSilence exceeds a run's heartbeat interval plus the outage that it waits for.
	maxBackupSilence = 30 * time.Minute
	// damageMemory is how long damage stays a problem if no more is found.
	damageMemory = 30 * 24 * time.Hour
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

// checkBackups reports the problems of each destination. A store that was never backed up has none.
func (h *Health) checkBackups(s *adminv2.BackupStatus, now time.Time) {
	if s == nil {
		return
	}

	for _, d := range s.Destinations {
		// A single run, such as a copy before an upgrade, does not promise further backups.
		superseded := s.LastComplete != nil && s.LastComplete.Ended.After(d.Updated)
		if d.Runs <= 1 && !d.Scheduled && superseded && now.Sub(d.Updated) > maxBackupAge {
			continue
		}

		if d.Running != nil && now.Sub(d.Running.Ended) > maxBackupSilence {
			h.add(BackupStalled, d.ID, "the backup to %s hangs or was killed: it has not advanced since %s", d.Location, d.Running.Ended.Format(time.RFC3339)).Since = d.Running.Ended.Add(maxBackupSilence)
		}
		if d.Damaged > 0 && now.Sub(d.DamageFound) < damageMemory {
			h.add(BackupDamaged, d.ID, "%d of the files in %s were found corrupt or missing, the latest on %s", d.Damaged, d.Location, d.DamageFound.Format(time.DateOnly)).Since = d.DamageFound
		}
		if d.LastComplete != nil && d.LastComplete.Warning != "" {
			h.add(BackupUnsafe, d.ID, "the backups in %s are at risk: %s", d.Location, d.LastComplete.Warning)
		}
		h.checkLastBackup(d, s.Due, now)
	}
}

// checkLastBackup reports a failed or overdue backup.
func (h *Health) checkLastBackup(d adminv2.BackupDestination, due, now time.Time) {
	// Release 1.1 reports neither a location nor whether a run was scheduled.
	scheduled := d.Scheduled || d.Last != nil && d.Last.Location == ""
	switch last := d.Last; {
	case last == nil:
	case last.Result == adminv2.BackupFailed:
		h.add(BackupFailed, d.ID, "the last backup to %s failed: %s", d.Location, last.Error).Since = last.Ended
	case last.Result == adminv2.BackupPartial:
		h.add(BackupFailed, d.ID, "the last backup to %s is incomplete: %s", d.Location, last.Error).Since = last.Ended
	case scheduled && d.Running == nil && due.After(last.Ended) && now.Sub(due) > maxBackupDelay:
		h.add(BackupOverdue, d.ID, "no process with HANGAR_BACKUP_TO has run the backup to %s that was due on %s", d.Location, due.Format(time.DateOnly)).Since = due.Add(maxBackupDelay)
	case now.Sub(last.Ended) > maxBackupAge:
		h.add(BackupOverdue, d.ID, "the last backup to %s was on %s", d.Location, last.Ended.Format(time.DateOnly)).Since = last.Ended.Add(maxBackupAge)
	}
}
