package autobackup

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/internal/adminclient"
)

// verifyShares is the number of parts in which release 1.1 verifies a backup.
const verifyShares = 28

// updateOldSchedule enters a backup to HANGAR_BACKUP_TO into the schedule of releases 1.1 and 1.2, so
// that their processes leave the destination to this one, and continue after a rollback.
func (w *worker) updateOldSchedule(ctx context.Context, began, next time.Time) error {
	s, err := adminclient.GetBackupSchedule.Fetch(ctx, w.api)
	if err != nil {
		return err
	}

	// Release 1.1 reads the whole backup if its cycle looks overdue.
	if s.NextShare == 0 {
		s.CycleBegan = began
	}
	s.NextShare = (s.NextShare + 1) % verifyShares

	s.Next = next
	s.Preferred = w.self
	others := slices.DeleteFunc(s.Destinations, func(to string) bool { return to == w.to })
	s.Destinations = append([]string{w.to}, others[:min(len(others), maxDestinations-1)]...)
	return adminclient.UpdateBackupSchedule(s).Send(ctx, w.api)
}
