package backup

import (
	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/control"
)

// downgradeRecords leaves out the records that exceed Options.Level, because the previous release
// would refuse the whole backup.
func (t *backupRun) downgradeRecords(all []control.Record) (kept []control.Record) {
	for _, r := range all {
		if r.Level() > t.options.Level {
			t.log.Record(tooNew, ledger.Item{Name: t.names.record(r.Key)})
		} else {
			kept = append(kept, r)
		}
	}
	return kept
}
