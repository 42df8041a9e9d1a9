package adminv2

import "time"

// BackupSettings describes a destination that a process is configured with. It holds no credentials, and
// no process takes its settings from the store.
type BackupSettings struct {
	Name         string `json:"name,omitempty" jsonschema:"absent for HANGAR_BACKUP_TO"`
	Location     string `json:"location" jsonschema:"the absolute path, or the s3:// URL with its server"`
	EverySeconds int64  `json:"everySeconds" jsonschema:"the interval between backups"`
	At           string `json:"at" jsonschema:"the local time of day of a backup, or off"`
	KeepSeconds  int64  `json:"keepSeconds" jsonschema:"how long backups are kept"`
	KeyFile      string `json:"keyFile,omitempty" jsonschema:"the path of the encryption key"`
}

// BackupRunner is a process that is configured with a destination.
type BackupRunner struct {
	Process string `json:"process"`
	Host    string `json:"host"`
	BackupSettings
}

// BackupPlan says which backups a destination is meant to get.
type BackupPlan struct {
	Runners         []BackupRunner `json:"runners,omitempty" jsonschema:"the processes that are configured with the destination; one of them writes each backup"`
	DeclaredSeconds int64          `json:"declaredSeconds,omitempty" jsonschema:"the interval of DeclareBackupDestination"`
	Next            time.Time      `json:"next,omitzero" jsonschema:"when the next scheduled backup is due"`
	Initialized     bool           `json:"initialized,omitempty" jsonschema:"whether a runner has written a backup"`
	Preferred       string         `json:"preferred,omitempty" jsonschema:"the process that wrote the last scheduled backup"`
	Holder          string         `json:"holder,omitempty" jsonschema:"the process that is backing up now"`
	Renewed         time.Time      `json:"renewed,omitzero" jsonschema:"the holder's last heartbeat"`
	Jobs            []BackupJob    `json:"jobs,omitempty" jsonschema:"the recent requests of StartBackup"`
}

// BackupDeclaration is the body of DeclareBackupDestination.
type BackupDeclaration struct {
	Location     string `json:"location" jsonschema:"the location of a destination in GetBackupStatus"`
	EverySeconds int64  `json:"everySeconds" jsonschema:"the interval at which backups are expected"`
}

// BackupRequest is the body of StartBackup. It cannot change a destination or its retention.
type BackupRequest struct {
	ID       string `json:"id" jsonschema:"the id of a configured destination in GetBackupStatus"`
	Host     string `json:"host,omitempty" jsonschema:"only a runner on this host may write the backup"`
	Verify   bool   `json:"verify,omitempty" jsonschema:"as hangar backup --verify"`
	New      bool   `json:"new,omitempty" jsonschema:"as hangar backup --new"`
	TakeOver bool   `json:"takeOver,omitempty" jsonschema:"continue the backups of the store from which release 1.3 or older restored this one; a store in standby needs PromoteStore instead"`
}

// The states of a BackupJob.
const (
	BackupJobQueued  = "queued"
	BackupJobRunning = "running"
	BackupJobEnded   = "ended"
	// BackupJobExpired means that no runner has taken the job, and none will.
	BackupJobExpired = "expired"
)

// BackupJob is a requested backup.
type BackupJob struct {
	ID      string        `json:"id"`
	Request BackupRequest `json:"request"`
	State   string        `json:"state" jsonschema:"queued, running, ended, or expired if no runner took it"`
	Updated time.Time     `json:"updated"`
	BackupOutput
}

// BackupOutput is the progress or the result of a run.
type BackupOutput struct {
	Error  string `json:"error,omitempty" jsonschema:"why no backup was written"`
	Output string `json:"output,omitempty" jsonschema:"the counts and the ledger, as JSON for hangar backup"`
}

// BackupPoll is the body of PollBackups: all destinations of one process.
type BackupPoll struct {
	Process      string           `json:"process" jsonschema:"identifies the process, also after a restart"`
	Host         string           `json:"host"`
	Destinations []BackupActivity `json:"destinations,omitempty"`
}

// BackupActivity is the state of one destination in a process.
type BackupActivity struct {
	BackupSettings
	Running bool      `json:"running,omitempty"`
	Ended   bool      `json:"ended,omitempty" jsonschema:"a run has ended since the last answered poll"`
	Paused  bool      `json:"paused,omitempty" jsonschema:"the process waits after a failure, and takes only requested backups"`
	Next    time.Time `json:"next,omitzero" jsonschema:"the first scheduled time after the run that has ended"`
	BackupOutput
}

// BackupOrder tells a process to back up to one of its destinations.
type BackupOrder struct {
	Location    string         `json:"location"`
	Time        time.Time      `json:"time" jsonschema:"the store's time"`
	Initialized bool           `json:"initialized,omitempty" jsonschema:"as in the destination's plan"`
	Request     *BackupRequest `json:"request,omitempty" jsonschema:"absent for a scheduled backup"`
}

// The states of a BackupSummary without a problem, besides BackupRunning.
const (
	BackupOK      = "ok"
	BackupWaiting = "waiting"
)

// BackupSummary is the line of a destination in hangar status and in the console.
type BackupSummary struct {
	ID           string    `json:"id"`
	Name         string    `json:"name,omitempty"`
	Location     string    `json:"location"`
	State        string    `json:"state" jsonschema:"ok, running, waiting for the first backup, or its problem: failed, overdue, stalled, damaged or unsafe"`
	Active       bool      `json:"active,omitempty" jsonschema:"whether a backup is running or requested"`
	Hosts        []string  `json:"hosts,omitempty" jsonschema:"the hosts that are configured with the destination"`
	LastComplete time.Time `json:"lastComplete,omitzero"`
	Next         time.Time `json:"next,omitzero" jsonschema:"the next scheduled backup; absent if it is due"`
}
