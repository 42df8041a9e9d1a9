package backups

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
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
	if err := ops.NeedRows(s.Rows); err != nil {
		return err
	}

	for _, text := range []*string{&r.Destination, &r.Location, &r.Owner, &r.Error, &r.Warning} {
		if len(*text) > maxReportText {
			*text = strings.ToValidUTF8((*text)[:maxReportText], "") + "…"
		}
	}

	if r.Result == adminv2.BackupRetired {
		return s.retire(ctx, r)
	}

	run := &adminv2.BackupRun{BackupReport: r, Ended: s.Now().UTC()}
	var all plans
	err := s.changePlans(ctx, func(current plans) error { // stores the inherited plans before the first run
		all = current
		return nil
	})
	if err == nil {
		err = s.changeStatus(ctx, func(status *adminv2.BackupStatus) {
			apply(status, run)
			evict(status, all)
		})
	}
	if err != nil {
		s.unsaved.add(run)
	}
	return err
}

// changeStatus saves the unsaved reports, and a change.
func (s *Service) changeStatus(ctx context.Context, change func(*adminv2.BackupStatus)) error {
	earlier := s.unsaved.list()
	err := statusDocument.update(ctx, s.Rows, func(status *adminv2.BackupStatus) error {
		catchUp(status, earlier)
		change(status)
		return nil
	})
	if err == nil {
		s.unsaved.remove(earlier)
	}
	return err
}

// retire deletes the record and the plan of a destination. A process that is still configured with it
// registers it again, and must not take an empty mount point for a new destination then.
func (s *Service) retire(ctx context.Context, r adminv2.BackupReport) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	location, err := findRetired(&status, r)
	if err != nil {
		return err
	}

	if err := s.changePlans(ctx, func(all plans) error {
		if p := all.ByLocation[location]; p != nil {
			*p = plan{Initialized: p.Initialized}
		}
		return nil
	}); err != nil {
		return err
	}
	return s.changeStatus(ctx, func(status *adminv2.BackupStatus) { remove(status, location) })
}

// Status returns the record, the plan and the deadline of each destination.
func (s *Service) Status(ctx context.Context) (adminv2.BackupStatus, error) {
	all, _, err := s.loadPlans(ctx) // first, so that the record of an ended job is there
	if err != nil {
		return adminv2.BackupStatus{}, err
	}
	status, err := statusDocument.decode(s.Rows.Get(ctx, statusDocument.row()))
	if err != nil {
		return adminv2.BackupStatus{}, err
	}
	catchUp(&status, s.unsaved.list())

	schedule, err := s.Schedule(ctx)
	status.Due = latest(schedule.Next, schedule.Renewed)
	addPlans(&status, all, s.Now())
	return status, err
}
