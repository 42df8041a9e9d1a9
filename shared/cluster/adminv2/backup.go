package adminv2

import "time"

// The results of a backup.
const (
	BackupComplete = "complete"
	// BackupPartial is a backup that was written, but lacks objects that the store has lost.
	BackupPartial = "partial"
	BackupFailed  = "failed"
	// BackupRunning reports the start or the progress of a run.
	BackupRunning = "running"
	// BackupRetired deletes the record of a destination.
	BackupRetired = "retired"
)

// BackupReport is the body of RecordBackup: the outcome of one run of hangar backup.
type BackupReport struct {
	Result      string `json:"result" jsonschema:"complete, partial (written, but objects are missing) or failed; in a request also running, or retired to delete the record"`
	Destination string `json:"destination" jsonschema:"the directory or s3:// URL"`
	Objects     int64  `json:"objects,omitempty" jsonschema:"current objects in the backup"`
	Bytes       int64  `json:"bytes,omitempty" jsonschema:"size of the backed-up data"`
	Error       string `json:"error,omitempty" jsonschema:"why the backup is partial or failed"`
	BackupDetails
}

// BackupDetails holds the fields of a BackupReport that release 1.2 has added.
type BackupDetails struct {
	Location       string    `json:"location,omitempty" jsonschema:"the absolute path, or the s3:// URL with its server; the default is destination"`
	Owner          string    `json:"owner,omitempty" jsonschema:"the cluster that the destination belongs to"`
	Scheduled      bool      `json:"scheduled,omitempty" jsonschema:"whether a process that is configured with the destination made the run"`
	Steps          int64     `json:"steps,omitempty" jsonschema:"a number that grows while a running backup advances; 0 at its start"`
	Damaged        int64     `json:"damaged,omitempty" jsonschema:"files that the run found corrupt, unreadable or missing"`
	VerifiedAll    bool      `json:"verifiedAll,omitempty" jsonschema:"whether the run has read every file back"`
	CyclePercent   int       `json:"cyclePercent,omitempty" jsonschema:"the progress of the scheduled verification"`
	CycleCompleted time.Time `json:"cycleCompleted,omitzero" jsonschema:"when the scheduled verification last completed a cycle"`
	Warning        string    `json:"warning,omitempty" jsonschema:"why the backup protects less than it seems to"`
}

// BackupDestination is the record of one destination. All backup problems derive from these records.
type BackupDestination struct {
	ID           string     `json:"id" jsonschema:"the subject of the destination's problems"`
	Location     string     `json:"location" jsonschema:"the absolute path, or the s3:// URL with its server"`
	Owner        string     `json:"owner,omitempty" jsonschema:"the cluster that the destination belongs to"`
	Scheduled    bool       `json:"scheduled,omitempty" jsonschema:"whether the latest scheduled run used this destination"`
	Runs         int64      `json:"runs" jsonschema:"the number of runs that have ended"`
	Updated      time.Time  `json:"updated" jsonschema:"the time of the latest report"`
	Last         *BackupRun `json:"last,omitempty" jsonschema:"the latest run that has ended"`
	LastComplete *BackupRun `json:"lastComplete,omitempty" jsonschema:"the latest complete backup"`
	Running      *BackupRun `json:"running,omitempty" jsonschema:"the latest progress of a run that has not ended"`
	Damaged      int64      `json:"damaged,omitempty" jsonschema:"damaged files found since the last verification of all files that found none"`
	DamageFound  time.Time  `json:"damageFound,omitzero" jsonschema:"when the latest of them was found"`
	Worked       bool       `json:"worked,omitempty" jsonschema:"whether a backup was ever written"`

	// The fields below are not stored in the record.
	Plan     *BackupPlan `json:"plan,omitempty" jsonschema:"absent unless the destination is configured or declared"`
	Deadline time.Time   `json:"deadline,omitzero" jsonschema:"when the destination becomes overdue; absent if it cannot"`
	InUse    bool        `json:"inUse,omitempty" jsonschema:"whether more backups are expected, or the last one is recent"`
}

// Runners returns the processes that are configured with the destination.
func (d BackupDestination) Runners() []BackupRunner {
	if d.Plan == nil {
		return nil
	}
	return d.Plan.Runners
}

// BackupRun is a report with the time at which the cluster received it.
type BackupRun struct {
	BackupReport
	Ended time.Time `json:"ended"`
}

// BackupStatus is the answer of GetBackupStatus.
type BackupStatus struct {
	Last         *BackupRun          `json:"last" jsonschema:"the latest run, whatever its result; null if none was recorded"`
	LastComplete *BackupRun          `json:"lastComplete" jsonschema:"the latest complete backup; null if none was recorded"`
	Due          time.Time           `json:"due,omitzero" jsonschema:"when the next scheduled backup is due, or when the running one was last seen alive"`
	Destinations []BackupDestination `json:"destinations,omitempty" jsonschema:"one record per destination, most recently used first"`
}

// BackupSchedule is the state that processes of releases 1.1 and 1.2 with HANGAR_BACKUP_TO share. It
// contains no instructions: each process takes the destination from its own settings.
type BackupSchedule struct {
	Revision uint64    `json:"revision" jsonschema:"UpdateBackupSchedule fails with 409 unless this is the stored revision"`
	Next     time.Time `json:"next,omitzero" jsonschema:"when the next backup is due; absent if none is scheduled"`
	// Preferred keeps the job on one machine, whose disk the destination may be.
	Preferred    string    `json:"preferred,omitempty" jsonschema:"the process that wrote the last backup"`
	Holder       string    `json:"holder,omitempty" jsonschema:"the process that is backing up now"`
	Renewed      time.Time `json:"renewed,omitzero" jsonschema:"the last heartbeat of the process that holds the job"`
	Destinations []string  `json:"destinations,omitempty" jsonschema:"the initialized destinations, most recently used first"`
	NextShare    int       `json:"nextShare,omitempty" jsonschema:"the part of the backup that the next run of release 1.1 verifies"`
	CycleBegan   time.Time `json:"cycleBegan,omitzero" jsonschema:"when part 0 was verified"`
}
