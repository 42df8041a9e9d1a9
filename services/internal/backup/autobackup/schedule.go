package autobackup

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// takeoverDelay is how long other processes wait for the preferred process, or for a silent holder.
	takeoverDelay = time.Hour
	renewInterval = takeoverDelay / 6
	// verifyShares is the number of parts in which release 1.1 verifies a backup.
	verifyShares = 28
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

// written records a backup that began at the given time.
func (s *schedule) written(self, destination string, began, next time.Time) {
	// A process of release 1.1 that takes over reads the whole backup if its cycle looks overdue.
	if s.NextShare == 0 {
		s.CycleBegan = began
	}
	s.NextShare = (s.NextShare + 1) % verifyShares

	s.Next = next
	s.Preferred = self
	others := slices.DeleteFunc(slices.Clone(s.Destinations), func(d string) bool { return d == destination })
	s.Destinations = append([]string{destination}, others[:min(len(others), maxDestinations-1)]...)
}
