package adminv2

import "time"

// BackupSchedule is the state that the processes with HANGAR_BACKUP_TO share. It contains no
// instructions: each process takes the destination from its own settings.
type BackupSchedule struct {
	Revision uint64    `json:"revision" jsonschema:"UpdateBackupSchedule fails with 409 unless this is the stored revision"`
	Next     time.Time `json:"next,omitzero" jsonschema:"when the next backup is due; absent if none is scheduled"`
	// Preferred keeps the job on one machine, whose disk the destination may be.
	Preferred    string    `json:"preferred,omitempty" jsonschema:"the process that wrote the last backup"`
	Holder       string    `json:"holder,omitempty" jsonschema:"the process that is backing up now"`
	Renewed      time.Time `json:"renewed,omitzero" jsonschema:"the last sign of life of a holder"`
	Destinations []string  `json:"destinations,omitempty" jsonschema:"the initialized destinations, most recently used first"`
	NextShare    int       `json:"nextShare,omitempty" jsonschema:"the part of the backup that the next run verifies"`
	CycleBegan   time.Time `json:"cycleBegan,omitzero" jsonschema:"when part 0 was verified"`
}
