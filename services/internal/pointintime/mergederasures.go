package pointintime

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// erasureShards is the number of rows per bucket. It is part of the stored format.
const erasureShards = 64

// MergedErasure is the form in which feature level 19 records objects that have lost all their
// versions. It is bounded, and therefore imprecise. It is only read: later releases write an Erasure.
type MergedErasure struct {
	Key string `json:"key"`
	// IsPrefix is set if the erasure stands for several objects, whose keys begin with Key.
	IsPrefix bool       `json:"isPrefix,omitempty"`
	Gap      record.Gap `json:"gap"`
}

// Matches reports whether the erasure may stand for the object with the given key.
func (e MergedErasure) Matches(key string) bool {
	return key == e.Key || e.IsPrefix && strings.HasPrefix(key, e.Key)
}

func (r Records) erasureRow(shard int) metaapi.RowKey { return r.row("erased " + strconv.Itoa(shard)) }

func (r Records) erasureRows() (all []metaapi.RowKey) {
	for shard := range erasureShards {
		all = append(all, r.erasureRow(shard))
	}
	return all
}

func compareKeys(a, b MergedErasure) int { return strings.Compare(a.Key, b.Key) }

// MergedErasures returns the erased objects under a prefix that may have existed at time t, sorted by key.
func (r Records) MergedErasures(ctx context.Context, prefix string, t time.Time) ([]MergedErasure, error) {
	var found []MergedErasure
	for _, got := range r.Rows.GetMany(ctx, r.erasureRows()) {
		all, err := decodeList[MergedErasure](got.Row, got.Err)
		if err != nil {
			return nil, err
		}

		for _, e := range all {
			if e.Gap.Hides(uint64(t.UnixMicro()), nil) && (strings.HasPrefix(e.Key, prefix) || e.Matches(prefix)) {
				found = append(found, e)
			}
		}
	}

	slices.SortFunc(found, compareKeys)
	return found, nil
}
