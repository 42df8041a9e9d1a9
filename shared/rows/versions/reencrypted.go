package versions

import (
	"errors"
	"maps"
	"slices"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// keepPlaintext withdraws the verdict Dead from the former blocks of a re-encrypted version, unless all
// replicas store the version's new rows. A replica that has missed the re-encryption still references
// those blocks, and would lose the version if it were the only survivor of a later failure.
//
// The unused parts of an encrypted upload look the same, so they also wait for all replicas.
func (v *Verifier) keepPlaintext(c *verification) []blockapi.Judged {
	waiting := map[metaapi.RowKey][]int{} // the owners that depend on each row
	for i := range c.owners {
		if c.judged[i].Verdict != blockapi.Dead {
			continue
		}
		keys, err := v.reencryptedRows(c, i)
		if err != nil {
			c.judged[i] = blockapi.Judged{Err: err}
		}
		for _, key := range keys {
			waiting[key] = append(waiting[key], i)
		}
	}

	keys := slices.Collect(maps.Keys(waiting))
	errs := make([]error, len(keys))
	parallel.For(maxParallel, len(keys), func(n int) { errs[n] = v.rows.ReplicateFully(c.ctx, keys[n]) })
	for n, err := range errs {
		if err == nil {
			continue
		}
		for _, i := range waiting[keys[n]] {
			c.judged[i] = blockapi.Judged{Err: err}
		}
	}
	return c.judged
}

// reencryptedRows returns the rows that describe the encrypted form of a dead owner's version. It returns
// nil if the version is deleted or in plaintext.
func (v *Verifier) reencryptedRows(c *verification, i int) ([]metaapi.RowKey, error) {
	owner := &c.owners[i]
	at := Location{owner.Bucket, owner.Key}
	if c.encrypted[i] { // a version with an id keeps its content id
		return []metaapi.RowKey{at.row(), record.ContentOf(at.Bucket, at.Key, owner.Version)}, nil
	}

	object, err := Store{Rows: v.rows, Now: v.now}.begin(c.ctx, at, c.objectRows[i])
	if err != nil {
		return nil, err
	}
	null, err := object.find(record.VersionName{})
	switch {
	case errors.Is(err, ErrNoSuchVersion):
		return nil, nil
	case err != nil:
		return nil, err
	case null.Seal == record.SealID{} || !record.SameOrigin(null.Version, owner.Version):
		return nil, nil
	case null.Apart:
		return []metaapi.RowKey{at.row(), record.ContentOf(at.Bucket, at.Key, null.Version)}, nil
	}
	return []metaapi.RowKey{at.row()}, nil
}
