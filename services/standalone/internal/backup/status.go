package backup

import (
	"context"
	"math"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// heartbeatEvery is the interval at which a run that advances tells the store so.
const heartbeatEvery = 5 * time.Minute

// Record updates the store's record of a destination, even after an interrupt.
func (s Store) Record(ctx context.Context, r adminv2.BackupReport) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()

	return adminclient.RecordBackup(r).Send(ctx, s.API)
}

// Status returns the store's records of all destinations.
func (s Store) Status(ctx context.Context) (adminv2.BackupStatus, error) {
	return call(ctx, s, adminclient.GetBackupStatus)
}

func (t *backupRun) newReport(result string) adminv2.BackupReport {
	return adminv2.BackupReport{
		Result: result, Destination: t.repository.String(),
		BackupDetails: adminv2.BackupDetails{Location: t.repository.Location(), Scheduled: t.options.Scheduled},
	}
}

// startHeartbeat reports the start of the run, and then its progress. A run that hangs falls silent.
func (t *backupRun) startHeartbeat(ctx context.Context) (stop func()) {
	sent := int64(-1)
	send := func(p Progress) {
		r := t.newReport(adminv2.BackupRunning)
		r.Objects, r.Bytes = p.Objects, p.Bytes
		r.Steps = t.steps.Load()
		// A failure is retried at the next interval. If it lasts, the final report shows it.
		if r.Steps != sent && t.from.Record(ctx, r) == nil {
			sent = r.Steps
		}
	}

	send(Progress{})
	return report(heartbeatEvery, send, t.progress)
}

// finalReport describes a run that has ended with err.
func (t *backupRun) finalReport(err error) adminv2.BackupReport {
	outcomes := t.log.Report()
	r := t.newReport(adminv2.BackupFailed)
	r.Owner = t.owner
	r.Damaged = outcomes.Of(fileDamaged).Count
	if err != nil {
		r.Error = err.Error()
		return r
	}

	r.Result = adminv2.BackupComplete
	if err := outcomes.Err(); err != nil {
		r.Result = adminv2.BackupPartial
		r.Error = err.Error()
	}
	r.Objects, r.Bytes = t.written.Objects, t.written.Bytes
	r.VerifiedAll = t.options.Verify == Everything
	r.CyclePercent = int(t.verified.Next / (math.MaxUint64 / 100))
	r.CycleCompleted = t.verified.Completed

	if items := outcomes.Of(insideStore).Items; len(items) > 0 {
		r.Warning = "the " + insideStore.Reason + ": " + items[0].Detail
	}
	return r
}
