package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// maxReportText is the length in bytes at which the texts of a backup report are truncated.
const maxReportText = 1000

// backupStatusRow is the key of the row that holds an adminv2.BackupStatus: see
// docs/format/audit.md. The row is not part of backups, so a restored cluster does not claim to
// have been backed up.
var backupStatusRow = metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("backups"), Key: "status"}

// Record stores the result of the latest backup. Errors: Invalid.
func (s *Service) Record(ctx context.Context, r adminv2.BackupReport) error {
	if !slices.Contains([]string{adminv2.BackupComplete, adminv2.BackupPartial, adminv2.BackupFailed}, r.Result) {
		return fault.New(fault.Invalid, "the result of a backup is complete, partial or failed")
	}
	if r.Destination == "" || r.Objects < 0 || r.Bytes < 0 {
		return fault.New(fault.Invalid, "a backup report needs a destination, and counts that are not negative")
	}
	if err := s.needBackupStatus(); err != nil {
		return err
	}
	for _, text := range []*string{&r.Destination, &r.Error} {
		if len(*text) > maxReportText {
			*text = strings.ToValidUTF8((*text)[:maxReportText], "") + "…"
		}
	}
	run := &adminv2.BackupRun{BackupReport: r, Ended: s.Now().UTC()}
	_, err := s.Rows.Update(ctx, backupStatusRow, func(row metaapi.Row) (*metaapi.Value, error) {
		status, err := decodeBackupStatus(row)
		if err != nil {
			return nil, err
		}
		if status.Last = run; r.Result == adminv2.BackupComplete {
			status.LastComplete = run
		}
		body, err := json.Marshal(status)
		return &metaapi.Value{Head: []byte("{}"), Body: body}, err
	})
	return err
}

// Status returns the latest backup and the latest complete backup that Record has stored.
func (s *Service) Status(ctx context.Context) (adminv2.BackupStatus, error) {
	if err := s.needBackupStatus(); err != nil {
		return adminv2.BackupStatus{}, err
	}
	row, err := s.Rows.Get(ctx, backupStatusRow)
	if err != nil {
		return adminv2.BackupStatus{}, err
	}
	status, decodeErr := decodeBackupStatus(row)
	schedule, err := s.Schedule(ctx)
	if status.Due = schedule.Next; schedule.Renewed.After(status.Due) {
		status.Due = schedule.Renewed
	}
	return status, cmp.Or(decodeErr, err)
}

// needBackupStatus checks that every metadata node knows the table of backupStatusRow.
func (s *Service) needBackupStatus() error {
	if err := s.needRows(); err != nil {
		return err
	}
	return s.View().Cluster.Require(feature.Replicas, "The backup status")
}

func decodeBackupStatus(row metaapi.Row) (status adminv2.BackupStatus, err error) {
	if row.Value == nil {
		return status, nil
	}
	err = json.Unmarshal(row.Value.Body, &status)
	return status, fault.Wrap(fault.Corrupt, err, "the backup status")
}
