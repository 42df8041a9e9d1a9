package recovery

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// ring returns the cluster's current encryption keys.
func (o *Ops) ring() *seal.Ring { return seal.Follow(o.View().Seals) }

// decodeItem returns the values of a K2V item. Errors: Corrupt, also if the store lacks the item's key.
func decodeItem(ring *seal.Ring, key metaapi.RowKey, value *metaapi.Value) (causal.Set, error) {
	set, err := ring.DecodeItem(key, value)
	if errors.Is(err, seal.ErrNoKey) {
		err = fault.New(fault.Corrupt, "the K2V item cannot be decrypted: %v", err)
	}
	return set, err
}

// mergeItem adds the values that the store has missed to a K2V item, as siblings of its own values.
func (r *rowMerge) mergeItem(ctx context.Context) error {
	var sources []*history
	for _, c := range r.copies {
		sources = append(sources, &c.history)
	}

	merged := r.store.values
	action := ""
	offered := map[string]bool{}
	for _, c := range r.copies {
		missing, result := r.store.missingValues(&c.history, sources)
		result = r.qualify(result, c)
		if len(missing) == 0 || result == obsolete {
			continue
		}

		replaced := c.replacedValues(&r.store)
		joined, fits := withSiblings(merged, replaced, missing)
		if !fits || result == doubtful {
			conflict := r.itemConflict(c, fits)
			if offered[conflict.ID] {
				continue
			}
			offered[conflict.ID] = true
			if !fits || !r.chosen(conflict) {
				r.report(conflict)
				continue
			}
		}

		merged = joined
		if len(replaced) > 0 {
			action = adminv2.MergeReplace
		} else if action == "" {
			action = adminv2.MergeRestore
		}
	}
	if action == "" {
		return nil
	}

	if r.Apply {
		if err := r.writeItem(ctx, merged); err != nil {
			return err
		}
	}
	r.reportVersion(action, nil)
	return nil
}

func (r *rowMerge) itemConflict(c *sourceRow, fits bool) adminv2.MergeItem {
	reason := adminv2.ConflictMaybeDeleted
	if !fits {
		reason = adminv2.ConflictItemFull
	}
	conflict := r.conflict(reason, nil, c.values.Context())
	conflict.Content = r.contentRef(c, nil)
	return conflict
}

func (r *rowMerge) writeItem(ctx context.Context, set causal.Set) error {
	if err := r.ensureBucket(ctx, r.key.Bucket); err != nil {
		return err
	}
	value, err := r.ring().EncodeItem(r.key, set)
	if err != nil {
		return err
	}

	_, err = r.Loss.Rows.Update(ctx, r.key, func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Op != r.store.op {
			return nil, errChanged
		}
		return value, nil
	})
	return err
}
