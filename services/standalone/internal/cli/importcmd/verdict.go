package importcmd

import (
	"errors"
	"slices"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/importer/garage"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
)

// passResult is the outcome of comparing everything once.
type passResult struct {
	buckets []migrate.Copied
	// all sums up the buckets and the outcomes that belong to no bucket.
	all ledger.Report
}

// failed counts the items that another attempt may copy.
func (r passResult) failed() int64 {
	return r.all.Count(ledger.Failed) - r.all.Of(migrate.SettingMissing).Count
}

// unapplied counts the changes in the source that the target has not followed.
func (r passResult) unapplied() int64 {
	return migrate.Unapplied(r.all) + r.all.Of(garage.ItemSourceDeleted).Count
}

// newer counts the changes that were made in the target alone.
func (r passResult) newer() int64 { return migrate.Newer(r.all) + r.all.Of(garage.ItemExtra).Count }

// verdict derives the exit code from the ledger of the whole import.
func (m *importer) verdict(r passResult) error {
	// With --back, the other store's lack of a feature is expected.
	essential := m.garageAdmin != "" || !m.back && slices.ContainsFunc(r.buckets, migrate.LacksEssentials)
	accepted := m.acceptMissing || m.partial

	var text string
	switch missing := r.all.Of(migrate.SettingMissing).Count; {
	case r.failed() > 0:
		text = "not everything was copied: see above, and repeat the command"
	case r.unapplied() > 0:
		text = "the target has not followed every change in the source: see above"
	case missing > 0 && m.strict:
		text = "some settings or data were not taken over: see above"
	case missing > 0 && essential && !accepted:
		text = "some settings or data were not taken over: see above. If you do not need them, pass --accept-missing"
	case r.all.Of(userUnexplained).Count > 0 && !m.acceptUsers:
		text = "Hangar has users that MinIO lacks, and cannot rule out that they were imported and then revoked there: see above. " +
			"Delete those, and pass --accept-users if the others are intended"
	case r.newer() > 0 && m.stateLost:
		text = "Hangar lacks the state of the earlier import, so the differences above may be deletions in the source: check each of them"
	case r.newer() > 0 && !m.acceptNewer:
		text = "the target has all of the source's changes, but also differences of its own: see above. If they are intended, pass --accept-newer"
	default:
		return nil
	}
	return command.PartialError(errors.New(text))
}

// proof describes a result that verdict has accepted.
func (r passResult) proof() string {
	for _, g := range r.all {
		if g.Status != ledger.Done {
			return "Verified: the target equals the source, except as listed above."
		}
	}
	return "Verified: the target equals the source."
}
