package backups

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

const (
	// defaultInterval is how often a store without a configured or declared destination needs a backup.
	defaultInterval = 7 * day
	// maxDelay leaves another machine the time to take over a scheduled backup.
	maxDelay = 3 * time.Hour
	// maxClockStep is the largest step backwards that the clock guard accepts.
	maxClockStep = 3 * day
)

// addPlans completes the stored records with their plans and deadlines, and adds the configured
// destinations that have had no run. On entry, s.Due is that of a runner of release 1.2.
func addPlans(s *adminv2.BackupStatus, all plans, now time.Time) {
	var scheduled []time.Time
	watchesAny := false
	for _, location := range all.locations() {
		p := all.ByLocation[location]
		if len(p.Runners) > 0 && indexOf(s, location) < 0 {
			s.Destinations = append(s.Destinations, adminv2.BackupDestination{ID: destinationID(location), Location: location})
		}
		i := indexOf(s, location)
		if i < 0 || !p.watched() {
			continue
		}

		watchesAny = true
		p.expire(now)
		d := &s.Destinations[i]
		d.Plan = (*adminv2.BackupPlan)(p)
		switch {
		case len(p.Runners) > 0:
			d.Deadline = p.deadline(d.Last, now)
			scheduled = append(scheduled, latest(p.Next, p.Renewed))
		case d.Scheduled && d.Last != nil && s.Due.After(d.Last.Ended):
			d.Deadline = s.Due.Add(maxDelay)
		case d.Last != nil:
			d.Deadline = deadlineAfter(d.Last, seconds(p.DeclaredSeconds), now)
		}
	}
	if len(scheduled) > 0 {
		s.Due = slices.MinFunc(scheduled, time.Time.Compare)
	}

	for i := range s.Destinations {
		d := &s.Destinations[i]
		d.Worked = hasWorked(*d)
		if hasNewestBackup(s, *d) && !watchesAny { // otherwise the operator has said how old the newest backup may be
			d.Deadline = deadlineAfter(d.LastComplete, defaultInterval, now)
		}
		d.InUse = d.Plan != nil || !d.Deadline.IsZero() || d.Worked && now.Sub(d.Updated) <= defaultInterval+day
	}
}

// deadline returns when a configured destination becomes overdue. A backup from the command line
// stands in for a scheduled one.
func (p *plan) deadline(last *adminv2.BackupRun, now time.Time) time.Time {
	if p.Next.IsZero() { // the clock has been in doubt since the destination was added
		return time.Time{}
	}
	due := latest(p.Next, p.Renewed)
	if last != nil && last.Ended.After(due) && !last.Ended.After(now) {
		due = last.Ended.Add(p.interval())
	}
	return due.Add(maxDelay)
}

// deadlineAfter allows the next run to take up to a day. A run that a wrong clock has dated in the
// future has an unknown age, and postpones nothing.
func deadlineAfter(last *adminv2.BackupRun, interval time.Duration, now time.Time) time.Time {
	if last.Ended.After(now.Add(maxClockStep)) {
		return now
	}
	return last.Ended.Add(interval + min(interval, day))
}

func latest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
