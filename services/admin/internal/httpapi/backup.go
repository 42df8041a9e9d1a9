package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

// backupStatusOperations record and show the outcome of backups.
func backupStatusOperations() []operation {
	return []operation{
		write("RecordBackup", tagBackup, "Records the outcome of a backup; hangar backup calls it after each run. An extension.",
			func(c call, in adminv2.BackupReport) (nothing, error) {
				return nothing{}, c.s.ops.Backups.Record(c.ctx, in)
			}),
		read("GetBackupStatus", tagBackup, "The time and result of the latest backup, and of the latest complete one. An extension.",
			func(c call) (adminv2.BackupStatus, error) { return c.s.ops.Backups.Status(c.ctx) }),
	}
}
