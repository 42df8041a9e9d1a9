package backups

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// maxReportText is the length in bytes at which the texts of a backup report are truncated.
const maxReportText = 1000

// statusDocument is described in docs/format/audit.md. It is not part of backups, so a restored
// cluster does not claim to have been backed up.
var statusDocument = document[adminv2.BackupStatus]{"status", "the backup status"}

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
	return statusDocument.update(ctx, s.Rows, func(status *adminv2.BackupStatus) error {
		status.Last = run
		if r.Result == adminv2.BackupComplete {
			status.LastComplete = run
		}
		return nil
	})
}

// Status returns the latest backup and the latest complete backup that Record has stored.
func (s *Service) Status(ctx context.Context) (adminv2.BackupStatus, error) {
	if err := s.needBackupStatus(); err != nil {
		return adminv2.BackupStatus{}, err
	}
	status, err := statusDocument.decode(s.Rows.Get(ctx, statusDocument.row()))
	if err != nil {
		return adminv2.BackupStatus{}, err
	}
	schedule, err := s.Schedule(ctx)
	status.Due = schedule.Next
	if schedule.Renewed.After(status.Due) {
		status.Due = schedule.Renewed
	}
	return status, err
}

// needBackupStatus checks that every metadata node knows the table of statusDocument.
func (s *Service) needBackupStatus() error {
	if err := ops.NeedRows(s.Rows); err != nil {
		return err
	}
	return s.View().Cluster.Require(feature.Replicas, "The backup status")
}
