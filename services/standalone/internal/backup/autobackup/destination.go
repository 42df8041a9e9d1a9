package autobackup

import (
	"time"

	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
)

const day = 24 * time.Hour

// destination holds the validated settings of one destination.
type destination struct {
	name    string // empty for HANGAR_BACKUP_TO
	to      string
	env     func(string) string // supplies the AWS variables
	every   time.Duration
	at      work.Window
	keep    time.Duration
	budget  backup.Budget
	keyFile string
}

func (d destination) location() string { return backup.Locate(d.to, d.env) }

func (d destination) settings() adminv2.BackupSettings {
	return adminv2.BackupSettings{
		Name: d.name, Location: d.location(), KeyFile: d.keyFile,
		EverySeconds: int64(d.every.Seconds()), At: d.at.String(), KeepSeconds: int64(d.keep.Seconds()),
	}
}

func (d destination) open() (backup.Repository, error) {
	repository, err := backup.OpenRepository(d.to, d.env)
	if err != nil || d.keyFile == "" {
		return repository, err
	}
	return backup.Encrypt(repository, d.keyFile)
}

// next returns the time of the backup that follows one which has ended at the given time.
func (d destination) next(ended time.Time) time.Time {
	next := d.at.Next(ended)
	if d.every >= day {
		return next.AddDate(0, 0, int(d.every/day)-1)
	}
	for next.Add(-d.every).After(ended) {
		next = next.Add(-d.every)
	}
	return next
}
