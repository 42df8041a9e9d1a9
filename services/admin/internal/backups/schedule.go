package backups

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
)

const maxScheduleBytes = 64 << 10

// scheduleDocument, like statusDocument, is not part of backups.
var scheduleDocument = document[adminv2.BackupSchedule]{"schedule", "the backup schedule"}

// Schedule returns the state of scheduled backups.
func (s *Service) Schedule(ctx context.Context) (none adminv2.BackupSchedule, _ error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return none, err
	}
	return scheduleDocument.decode(s.Rows.Get(ctx, scheduleDocument.row()))
}

// UpdateSchedule replaces the schedule by compare-and-set, and returns it with its new revision.
// Errors: Conflict, Invalid.
func (s *Service) UpdateSchedule(ctx context.Context, next adminv2.BackupSchedule) (adminv2.BackupSchedule, error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return next, err
	}

	next.Revision++
	body, err := json.Marshal(next)
	if err != nil || len(body) > maxScheduleBytes || next.NextShare < 0 {
		return next, fault.New(fault.Invalid, "a backup schedule has at most %d bytes, and no negative numbers", maxScheduleBytes)
	}

	return next, scheduleDocument.update(ctx, s.Rows, func(stored *adminv2.BackupSchedule) error {
		if stored.Revision+1 != next.Revision {
			return fault.New(fault.Conflict, "another process has changed the backup schedule")
		}
		*stored = next
		return nil
	})
}
