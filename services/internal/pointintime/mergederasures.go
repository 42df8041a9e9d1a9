package pointintime

import (
	"cmp"
	"context"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// erasureShards is the number of rows per bucket, so that concurrent deletions rarely conflict. It
	// is part of the stored format.
	erasureShards    = 64
	erasuresPerShard = 8
)

// MergedErasure is the form in which feature level 19 records objects that have lost all their
// versions. It is bounded, and therefore imprecise. It is written only while processes of release 1.2
// may have to read it; later levels write an Erasure.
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

// AddMergedErasure records that an object has lost all its versions.
func (r Records) AddMergedErasure(ctx context.Context, key string, gap record.Gap) error {
	shard := int(crc32.ChecksumIEEE([]byte(key)) % erasureShards)
	return updateList(ctx, r.Rows, r.erasureRow(shard), func(all []MergedErasure) []MergedErasure {
		all = append(all, MergedErasure{Key: key, Gap: gap})
		if len(all) > erasuresPerShard {
			return mergeClosest(all)
		}
		return all
	})
}

// mergeClosest merges two erasures. The result casts doubt on all keys with their common prefix, and
// on all times between their gaps, so the choice keeps both small.
func mergeClosest(all []MergedErasure) []MergedErasure {
	slices.SortStableFunc(all, func(a, b MergedErasure) int { return cmp.Compare(a.Gap.Deleted, b.Gap.Deleted) })

	i, j, prefix := closestPair(all, func(older, newer MergedErasure) bool { return newer.Gap.Oldest <= older.Gap.Deleted })
	if prefix == "" { // most rewinds go to a recent time, so the newer half stays precise
		i, j, prefix = closestPair(all[:len(all)/2+1], func(_, _ MergedErasure) bool { return true })
	}

	a, b := all[i], all[j]
	all[i] = MergedErasure{Key: prefix, IsPrefix: a.IsPrefix || b.IsPrefix || a.Key != b.Key, Gap: a.Gap.Union(b.Gap)}
	return slices.Delete(all, j, j+1)
}

// closestPair returns the eligible pair with the longest common prefix, or the first two erasures if
// no such pair has one.
func closestPair(all []MergedErasure, eligible func(older, newer MergedErasure) bool) (first, second int, prefix string) {
	second = 1
	for j, newer := range all {
		for i, older := range all[:j] {
			if common := commonPrefix(older.Key, newer.Key); len(common) > len(prefix) && eligible(older, newer) {
				first, second = i, j
				prefix = common
			}
		}
	}
	return first, second, prefix
}

func compareKeys(a, b MergedErasure) int { return strings.Compare(a.Key, b.Key) }

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return strings.ToValidUTF8(a[:n], "") // n may be within a character
}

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
