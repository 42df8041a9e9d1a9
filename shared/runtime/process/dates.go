package process

import (
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/clockguard"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

const (
	// dateTolerance is how far in the future a file's modification time may be.
	dateTolerance = time.Minute
	// dateWarningPeriod is how long after startup the process warns about files with a modification
	// time in the future. The period is limited because a clock that was once ahead also leaves such
	// files.
	dateWarningPeriod = 24 * time.Hour
)

// WarnOfDates registers a health warning for a wall clock that is behind the newest file in dirs,
// as on a machine with a dead clock battery. Call WarnOfDates before the process writes to the
// directories. Empty directory names are skipped.
func WarnOfDates(h *telemetry.Health, now func() time.Time, dirs ...string) {
	started, newest, where := time.Now(), time.Time{}, ""
	for _, dir := range dirs {
		if dir == "" {
			continue
		}
		if t := clockguard.NewestFile(dir); t.After(newest) {
			newest, where = t, dir
		}
	}
	h.Warn("dates", func() []string {
		clock := now()
		if !newest.After(clock.Add(dateTolerance)) || time.Since(started) > dateWarningPeriod {
			return nil
		}
		return []string{fmt.Sprintf("the clock says %s, but files in %s are dated %s: set the clock if it is behind; if it was ahead once, this warning ends a day after the start",
			clock.UTC().Format(time.DateTime), where, newest.UTC().Format(time.DateTime))}
	})
}
