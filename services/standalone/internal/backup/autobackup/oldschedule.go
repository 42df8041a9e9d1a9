package autobackup

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// verifyShares is the number of parts in which release 1.1 verifies a backup.
const verifyShares = 28

// updateOldSchedule enters a backup to HANGAR_BACKUP_TO into the schedule of releases 1.1 and 1.2, so
// that their processes leave the destination to this one, and continue after a rollback.
func (w *worker) updateOldSchedule(ctx context.Context, began, next time.Time) error {
	s, err := adminclient.GetBackupSchedule.Fetch(ctx, w.api)
	if err != nil || !w.ownsOldSchedule(s) {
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

// ownsOldSchedule is false if the schedule serves another destination of another process, which would
// get no more backups if this process advanced it.
func (w *worker) ownsOldSchedule(s adminv2.BackupSchedule) bool {
	return len(s.Destinations) == 0 || s.Destinations[0] == w.to || s.Preferred == w.self
}

func isUnknownOperation(err error) bool {
	return adminclient.HasStatus(err, http.StatusBadRequest) && strings.Contains(err.Error(), "no such operation")
}

// pollOldSchedule replaces PollBackups for an admin service of release 1.1 or 1.2, which can schedule
// only HANGAR_BACKUP_TO.
func (r *Runner) pollOldSchedule(ctx context.Context, in adminv2.BackupPoll) ([]adminv2.BackupOrder, error) {
	if len(in.Destinations) != 1 || in.Destinations[0].Name != "" {
		return nil, errors.New("HANGAR_BACKUP_DESTINATIONS needs admin processes of release 1.3: upgrade them")
	}
	a := in.Destinations[0]
	if a.Ended && a.Error == "" {
		r.oldNext = a.Next
	}

	now := simtime.Now()
	pending := func(next time.Time) bool { // a later time comes from a wrong clock
		return next.After(now) && next.Before(now.Add(2*day))
	}
	if a.Running || a.Ended || a.Paused || pending(r.oldNext) {
		return nil, nil
	}

	s, err := adminclient.GetBackupSchedule.Fetch(ctx, r.API)
	if err != nil || pending(s.Next) && slices.Index(s.Destinations, r.To) == 0 {
		return nil, err
	}
	return []adminv2.BackupOrder{{Location: a.Location, Time: now}}, nil
}
