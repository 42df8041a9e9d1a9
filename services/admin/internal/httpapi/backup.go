package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

// backupStatusOperations record and show the outcome of backups.
func backupStatusOperations() []operation {
	return []operation{
		write("RecordBackup", tagBackup, "Records the outcome of a backup; hangar backup calls it after each run. An extension.",
			func(c call, in adminv2.BackupReport) (nothing, error) {
				defer c.s.ops.Problems.RefreshBackups(c.ctx)
				return nothing{}, c.s.ops.Backups.Record(c.ctx, in)
			}),
		read("GetBackupStatus", tagBackup, "The time and result of the latest backup, and of the latest complete one. An extension.",
			func(c call) (adminv2.BackupStatus, error) { return c.s.ops.Backups.Status(c.ctx) }),
		read("GetBackupSchedule", tagBackup, "When the next scheduled backup is due, and which process runs it. An extension.",
			func(c call) (adminv2.BackupSchedule, error) { return c.s.ops.Backups.Schedule(c.ctx) }),
		write("UpdateBackupSchedule", tagBackup, "Replaces that state by compare-and-set; processes with HANGAR_BACKUP_TO call it. An extension.",
			func(c call, in adminv2.BackupSchedule) (adminv2.BackupSchedule, error) {
				return c.s.ops.Backups.UpdateSchedule(c.ctx, in)
			}),
	}
}
