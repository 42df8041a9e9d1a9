package backups

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const maxScheduleBytes = 64 << 10

// scheduleRow holds an adminv2.BackupSchedule. Like backupStatusRow, it is not part of backups.
var scheduleRow = metaapi.RowKey{Table: metaapi.Logs, Bucket: backupStatusRow.Bucket, Key: "schedule"}

// Schedule returns the state of scheduled backups.
func (s *Service) Schedule(ctx context.Context) (none adminv2.BackupSchedule, _ error) {
	if err := s.needBackupStatus(); err != nil {
		return none, err
	}
	row, err := s.Rows.Get(ctx, scheduleRow)
	if err != nil {
		return none, err
	}
	return decodeSchedule(row)
}

// UpdateSchedule replaces the schedule by compare-and-set, and returns it with its new revision.
// Errors: Conflict, Invalid.
func (s *Service) UpdateSchedule(ctx context.Context, next adminv2.BackupSchedule) (adminv2.BackupSchedule, error) {
	if err := s.needBackupStatus(); err != nil {
		return next, err
	}
	next.Revision++
	body, err := json.Marshal(next)
	if err != nil || len(body) > maxScheduleBytes || next.NextShare < 0 {
		return next, fault.New(fault.Invalid, "a backup schedule has at most %d bytes, and no negative numbers", maxScheduleBytes)
	}
	_, err = s.Rows.Update(ctx, scheduleRow, func(row metaapi.Row) (*metaapi.Value, error) {
		stored, err := decodeSchedule(row)
		if err == nil && stored.Revision+1 != next.Revision {
			err = fault.New(fault.Conflict, "another process has changed the backup schedule")
		}
		return &metaapi.Value{Head: []byte("{}"), Body: body}, err
	})
	return next, err
}

func decodeSchedule(row metaapi.Row) (schedule adminv2.BackupSchedule, err error) {
	if row.Value != nil {
		err = json.Unmarshal(row.Value.Body, &schedule)
	}
	return schedule, fault.Wrap(fault.Corrupt, err, "the backup schedule")
}
