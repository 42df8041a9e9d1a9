package backup

import (
	"strings"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// rowLevel returns the feature level that a store needs to restore a version, as far as it exceeds
// that of release 0.3.
func rowLevel(h *record.ObjectHead) feature.Level {
	if h.Checksum > record.SHA256 {
		return feature.Checksums
	}
	return feature.Released
}

// downgradeRecords leaves out the records and bucket settings that exceed Options.Level, because an
// older release would refuse the whole backup.
func (t *backupRun) downgradeRecords(all []control.Record) (kept []control.Record) {
	for _, r := range all {
		if r.Level() > t.options.Level && control.IsBucket(r.Key) {
			older, removed, err := control.DowngradeBucket(r, t.options.Level)
			if err != nil {
				t.log.Record(tooNew, failure(t.names.record(r.Key), err))
				continue
			}
			r = older
			if len(removed) > 0 {
				t.log.Record(tooNew, ledger.Item{Name: strings.Join(removed, ", ") + " of " + t.names.record(r.Key)})
			}
		}
		if r.Level() > t.options.Level {
			t.log.Record(tooNew, ledger.Item{Name: t.names.record(r.Key)})
		} else {
			kept = append(kept, r)
		}
	}
	return kept
}

// downgradeRow removes a checksum that exceeds Options.Level from the row of a current object. It
// returns nil for an encrypted object, whose row cannot be rewritten without its key.
func (t *backupRun) downgradeRow(r *adminapi.Row) (*adminapi.Row, error) {
	if r == nil || t.options.Level == 0 || metaapi.Table(r.Table) != metaapi.Objects {
		return r, nil
	}

	o, err := record.DecodeObject(&metaapi.Value{Head: r.Head, Body: r.Body})
	if err != nil || rowLevel(&o.ObjectHead) <= t.options.Level {
		return r, err
	}

	body, err := o.Body()
	if err != nil {
		return nil, err
	}
	if body.Metadata.Lock+body.Metadata.Seal != "" {
		t.log.Record(tooNew, ledger.Item{Name: t.names.row(r)})
		return nil, nil
	}

	o.Checksum, o.Composite, body.Checksum = record.NoChecksum, false, nil
	for i := range body.Parts {
		body.Parts[i].Checksum = nil
	}

	v := o.Alone(body.Append(nil, record.NoChecksum))
	r.Head, r.Body, r.Version = v.Head, v.Body, nil
	return r, nil
}
