package adminv2

import "time"

// The results of a backup.
const (
	BackupComplete = "complete"
	// BackupPartial is a backup that was written, but lacks objects that the store has lost.
	BackupPartial = "partial"
	BackupFailed  = "failed"
)

// BackupReport is the body of RecordBackup: the outcome of one run of hangar backup.
type BackupReport struct {
	Result      string `json:"result" jsonschema:"complete, partial (written, but objects are missing) or failed"`
	Destination string `json:"destination" jsonschema:"the directory or s3:// URL"`
	Objects     int64  `json:"objects,omitempty" jsonschema:"current objects in the backup"`
	Bytes       int64  `json:"bytes,omitempty" jsonschema:"size of the backed-up data"`
	Error       string `json:"error,omitempty" jsonschema:"why the backup is partial or failed"`
}

// BackupRun is a report with the time at which the cluster received it.
type BackupRun struct {
	BackupReport
	Ended time.Time `json:"ended"`
}

// BackupStatus is the answer of GetBackupStatus.
type BackupStatus struct {
	Last         *BackupRun `json:"last" jsonschema:"the latest run, whatever its result; null if none was recorded"`
	LastComplete *BackupRun `json:"lastComplete" jsonschema:"the latest complete backup; null if none was recorded"`
	Due          time.Time  `json:"due,omitzero" jsonschema:"when the next scheduled backup is due, or when the running one was last seen alive"`
}

// BackupSchedule is the state that the processes with HANGAR_BACKUP_TO share. It contains no
// instructions: each process takes the destination from its own settings.
type BackupSchedule struct {
	Revision uint64    `json:"revision" jsonschema:"UpdateBackupSchedule fails with 409 unless this is the stored revision"`
	Next     time.Time `json:"next,omitzero" jsonschema:"when the next backup is due; absent if none is scheduled"`
	// Preferred keeps the job on one machine, whose disk the destination may be.
	Preferred    string    `json:"preferred,omitempty" jsonschema:"the process that wrote the last backup"`
	Holder       string    `json:"holder,omitempty" jsonschema:"the process that is backing up now"`
	Renewed      time.Time `json:"renewed,omitzero" jsonschema:"the last heartbeat of the process that holds the job"`
	Destinations []string  `json:"destinations,omitempty" jsonschema:"the initialized destinations, most recently used first"`
	NextShare    int       `json:"nextShare,omitempty" jsonschema:"the part of the backup that the next run verifies"`
	CycleBegan   time.Time `json:"cycleBegan,omitzero" jsonschema:"when part 0 was verified"`
}
