package backups

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// maxDestinations bounds the plans, and the records that have none.
	maxDestinations = 32
	// maxUnsavedRuns bounds the reports that wait in memory.
	maxUnsavedRuns = 1024
)

// destinationID returns an id that metrics can show, because it does not reveal the location.
func destinationID(location string) string {
	sum := sha256.Sum256([]byte(location))
	return hex.EncodeToString(sum[:4])
}

// hasWorked also recognizes the records of release 1.2, which lack the field Worked.
func hasWorked(d adminv2.BackupDestination) bool {
	return d.Worked || d.LastComplete != nil || d.Last != nil && d.Last.Result == adminv2.BackupPartial
}

// indexOf returns the index of a location's record, or -1.
func indexOf(s *adminv2.BackupStatus, location string) int {
	return slices.IndexFunc(s.Destinations, func(d adminv2.BackupDestination) bool { return d.Location == location })
}

// findDestination returns the index of the record that a report belongs to, or -1.
func findDestination(s *adminv2.BackupStatus, r adminv2.BackupReport) int {
	if i := indexOf(s, cmp.Or(r.Location, r.Destination)); i >= 0 {
		return i
	}

	// Releases up to 1.1 report only the destination as it was typed.
	return slices.IndexFunc(s.Destinations, func(d adminv2.BackupDestination) bool {
		return d.Last != nil && d.Last.Destination == r.Destination && (d.Last.Location == "" || r.Location == "")
	})
}

// apply enters a report into the record of its destination, and moves the record to the front.
func apply(s *adminv2.BackupStatus, run *adminv2.BackupRun) {
	var d adminv2.BackupDestination
	if i := findDestination(s, run.BackupReport); i >= 0 {
		d = s.Destinations[i]
		s.Destinations = slices.Delete(s.Destinations, i, i+1)
	}
	updateDestination(&d, run)

	if run.Scheduled {
		for i := range s.Destinations {
			s.Destinations[i].Scheduled = false
		}
	}
	s.Destinations = slices.Insert(s.Destinations, 0, d)

	if run.Result != adminv2.BackupRunning {
		s.Last = run
	}
	if run.Result == adminv2.BackupComplete {
		s.LastComplete = run
	}
}

func updateDestination(d *adminv2.BackupDestination, run *adminv2.BackupRun) {
	d.Location = cmp.Or(run.Location, d.Location, run.Destination)
	d.ID = cmp.Or(d.ID, destinationID(d.Location))
	d.Owner = cmp.Or(run.Owner, d.Owner)
	d.Scheduled = d.Scheduled || run.Scheduled
	d.Updated = run.Ended

	if run.Result == adminv2.BackupRunning {
		if d.Running == nil || run.Steps > 0 { // a run that is killed and restarted has not advanced
			d.Running = run
		}
		return
	}

	d.Worked = hasWorked(*d) || run.Result != adminv2.BackupFailed
	d.Runs++
	d.Running = nil
	d.Last = run
	if run.Result == adminv2.BackupComplete {
		d.LastComplete = run
	}

	if run.Damaged > 0 {
		d.Damaged += run.Damaged
		d.DamageFound = run.Ended
	} else if run.VerifiedAll {
		d.Damaged = 0
	}
}

// evict removes the oldest records beyond the limit, except those of watched destinations and of the
// newest backup.
func evict(s *adminv2.BackupStatus, all plans) {
	unwatched := 0
	s.Destinations = slices.DeleteFunc(s.Destinations, func(d adminv2.BackupDestination) bool {
		if all.ByLocation[d.Location].watched() || hasNewestBackup(s, d) {
			return false
		}
		unwatched++
		return unwatched > maxDestinations
	})
}

func hasNewestBackup(s *adminv2.BackupStatus, d adminv2.BackupDestination) bool {
	return d.LastComplete != nil && s.LastComplete != nil && d.LastComplete.Ended.Equal(s.LastComplete.Ended)
}

// findRetired returns the location that a report names, also by an id or a name. Errors: NotFound.
func findRetired(s *adminv2.BackupStatus, r adminv2.BackupReport) (string, error) {
	i := slices.IndexFunc(s.Destinations, func(d adminv2.BackupDestination) bool {
		named := slices.ContainsFunc(d.Runners(), func(runner adminv2.BackupRunner) bool { return runner.Name == r.Destination })
		return named || d.ID == r.Destination || d.Location == r.Destination
	})
	if i < 0 {
		i = findDestination(s, r)
	}
	if i < 0 {
		return "", fault.New(fault.NotFound, "no backup to %q is recorded: give a location or an id from hangar status", cmp.Or(r.Location, r.Destination))
	}
	return s.Destinations[i].Location, nil
}

// remove deletes the record of a location.
func remove(s *adminv2.BackupStatus, location string) {
	s.Destinations = slices.DeleteFunc(s.Destinations, func(d adminv2.BackupDestination) bool { return d.Location == location })

	s.Last, s.LastComplete = nil, nil
	for _, d := range s.Destinations {
		s.Last = later(s.Last, d.Last)
		s.LastComplete = later(s.LastComplete, d.LastComplete)
	}
}

func later(a, b *adminv2.BackupRun) *adminv2.BackupRun {
	if a == nil || b != nil && b.Ended.After(a.Ended) {
		return b
	}
	return a
}

// catchUp derives the records of a status that an earlier release has stored, and adds unsaved reports.
func catchUp(s *adminv2.BackupStatus, unsaved []*adminv2.BackupRun) {
	applyNewer := func(runs ...*adminv2.BackupRun) {
		for _, run := range runs {
			if i := findDestination(s, run.BackupReport); i < 0 || run.Ended.After(s.Destinations[i].Updated) {
				apply(s, run)
			}
		}
	}

	if len(s.Destinations) == 0 && s.Last != nil {
		applyNewer(cmp.Or(s.LastComplete, s.Last), s.Last)
	}
	applyNewer(unsaved...)
}

// unsavedRuns holds the reports that the store has refused, for example because it is full. This process
// shows them, and saves them with a later report.
type unsavedRuns struct {
	mu   sync.Mutex
	runs []*adminv2.BackupRun // guarded by mu
}

func (u *unsavedRuns) list() []*adminv2.BackupRun {
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.Clone(u.runs)
}

func (u *unsavedRuns) add(run *adminv2.BackupRun) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.runs = append(u.runs[max(0, len(u.runs)+1-maxUnsavedRuns):], run)
}

func (u *unsavedRuns) remove(saved []*adminv2.BackupRun) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.runs = slices.DeleteFunc(u.runs, func(run *adminv2.BackupRun) bool { return slices.Contains(saved, run) })
}
