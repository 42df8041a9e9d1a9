package autobackup

import (
	"slices"
	"time"

	"hangar.example/hangar.git/services/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// takeoverDelay is how long other processes wait for the preferred process, or for a silent holder.
	takeoverDelay = time.Hour
	renewInterval = takeoverDelay / 6
	// verifyShares is the number of runs that together verify the whole backup. If days were missed,
	// the first run after maxCycle verifies everything.
	verifyShares = 28
	maxCycle     = 30 * 24 * time.Hour
	// maxDestinations bounds BackupSchedule.Destinations.
	maxDestinations = 16
)

// schedule holds the rules by which the processes share the job. They do no I/O.
type schedule adminv2.BackupSchedule

// dueFor returns when a process should start a backup. Times too far ahead to be true were written
// with a wrong clock, and are ignored.
func (s schedule) dueFor(self, destination string, now time.Time) time.Time {
	due := s.Next
	switch {
	case due.IsZero(), due.After(now.AddDate(0, 0, 2)), s.Preferred == self && slices.Index(s.Destinations, destination) != 0:
		due = now
	case s.Preferred != self && s.Preferred != "":
		due = due.Add(takeoverDelay)
	}
	if expiry := s.Renewed.Add(takeoverDelay); s.Holder != "" && s.Holder != self && expiry.After(due) && s.Renewed.Sub(now) < takeoverDelay {
		return expiry
	}
	return due
}

// share returns the part of the backup that a run verifies.
func (s schedule) share(now time.Time) backup.Share {
	if !s.CycleBegan.IsZero() && now.Sub(s.CycleBegan) > maxCycle {
		return backup.Everything
	}
	return backup.Share{Index: s.NextShare % verifyShares, Of: verifyShares}
}

// written records a backup that began at the given time.
func (s *schedule) written(self, destination string, began, next time.Time) {
	verified := s.share(began)
	if verified.Index == 0 {
		s.CycleBegan = began
	}
	s.NextShare, s.Next, s.Preferred = (verified.Index+1)%verifyShares, next, self
	others := slices.DeleteFunc(s.Destinations, func(d string) bool { return d == destination })
	s.Destinations = append([]string{destination}, others[:min(len(others), maxDestinations-1)]...)
}
