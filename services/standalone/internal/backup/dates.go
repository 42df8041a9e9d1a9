package backup

import (
	"slices"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/cluster/adminapi"
)

const (
	// maxClockSkew is the difference between the clocks of two backups that does not count as an error.
	maxClockSkew = time.Minute
	// maxClockStep is the largest step backwards that a store's clock guard accepts without evidence.
	maxClockStep = 3 * day
)

// followStoreClock makes the store's guarded clock date the run.
func (t *backupRun) followStoreClock(store adminapi.ControlRecords) {
	if store.TimeInDoubt {
		t.log.Record(dateInDoubt, ledger.Item{Name: "see hangar status"})
	}

	t.now = t.options.Now
	if t.now == nil {
		received := simtime.Now()
		t.now = func() time.Time { return store.Time.Add(simtime.Since(received)) }
	}
}

// misdated reports whether a backup may be newer than its date: the store doubted its clock, or an
// earlier backup has a later date that has passed, and is not known to be the wrong one.
func (h *history) misdated(x *index, now time.Time) bool {
	return x.DateInDoubt || x.err == nil && slices.ContainsFunc(h.backups, func(earlier *index) bool {
		renumbered := x.hidden() && earlier.legacy() // see precedesRollback
		precedes := earlier.Number < x.Number && earlier.Lineage == x.Lineage && !renumbered
		contradicts := precedes && !earlier.DateInDoubt && earlier.Began.Sub(x.Began) > maxClockSkew && earlier.Began.Before(now)
		return contradicts && (!x.DateConfirmed || !h.wasAhead(earlier))
	})
}

// wasAhead reports whether the store's clock was corrected after it had dated x. After a step back beyond
// maxClockStep, a store confirms its time only if the step has undone an earlier one, or if the operator
// has confirmed the date.
func (h *history) wasAhead(x *index) bool {
	return slices.ContainsFunc(h.backups, func(later *index) bool {
		return later.Number > x.Number && later.DateConfirmed && later.Cluster == x.Cluster && x.Began.Sub(later.Began) > maxClockStep
	})
}

// startTimes returns the dates by which backups age. A doubtful date is at most that of the next
// backup with a certain one, so that a clock which was years ahead does not keep a backup for years.
func startTimes(backups []*index) []time.Time {
	began := make([]time.Time, len(backups))
	var limit time.Time
	for i, x := range slices.Backward(backups) {
		began[i] = x.Began
		if !x.DateInDoubt {
			limit = x.Began
		} else if !limit.IsZero() && x.Began.After(limit) {
			began[i] = limit
		}
	}
	return began
}
