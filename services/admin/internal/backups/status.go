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

// Record updates the record of a destination. Errors: Invalid, NotFound.
func (s *Service) Record(ctx context.Context, r adminv2.BackupReport) error {
	if !slices.Contains([]string{adminv2.BackupComplete, adminv2.BackupPartial, adminv2.BackupFailed, adminv2.BackupRunning, adminv2.BackupRetired}, r.Result) {
		return fault.New(fault.Invalid, "the result of a backup is complete, partial, failed, running or retired")
	}
	if r.Destination == "" || r.Objects < 0 || r.Bytes < 0 || r.Damaged < 0 {
		return fault.New(fault.Invalid, "a backup report needs a destination, and counts that are not negative")
	}
	if err := s.needBackupStatus(); err != nil {
		return err
	}

	for _, text := range []*string{&r.Destination, &r.Location, &r.Owner, &r.Error, &r.Warning} {
		if len(*text) > maxReportText {
			*text = strings.ToValidUTF8((*text)[:maxReportText], "") + "…"
		}
	}

	run := &adminv2.BackupRun{BackupReport: r, Ended: s.Now().UTC()}
	earlier := s.unsaved.list()
	err := statusDocument.update(ctx, s.Rows, func(status *adminv2.BackupStatus) error {
		catchUp(status, earlier)
		if r.Result == adminv2.BackupRetired {
			return retire(status, r)
		}
		apply(status, run)
		return nil
	})

	if err == nil {
		s.unsaved.remove(earlier)
	} else if r.Result != adminv2.BackupRetired {
		s.unsaved.add(run)
	}
	return err
}

// Status returns the records that Record has made.
func (s *Service) Status(ctx context.Context) (adminv2.BackupStatus, error) {
	if err := s.needBackupStatus(); err != nil {
		return adminv2.BackupStatus{}, err
	}
	status, err := statusDocument.decode(s.Rows.Get(ctx, statusDocument.row()))
	if err != nil {
		return adminv2.BackupStatus{}, err
	}
	catchUp(&status, s.unsaved.list())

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
