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
