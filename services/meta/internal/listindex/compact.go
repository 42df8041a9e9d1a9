package listindex

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
)

// compact copies the live entries of range i to a new key prefix (sheet). It merges small
// neighbouring ranges into the copy, so that nearly empty ranges do not accumulate.
func (r *Index) compact(tx *kv.Tx, i int) error {
	entries, cut, bytes, err := r.readRange(tx, i, r.budget)
	if err != nil {
		return err
	}

	first, last, live := i, i, len(entries)
	for _, next := range []int{-1, 1} {
		for cut == nil {
			j := first - 1
			if next > 0 {
				j = last + 1
			}
			if j < 0 || j == len(r.ranges) || live+r.ranges[j].Live > r.sizes.MaxMerged {
				break
			}

			more, over, size, err := r.readRange(tx, j, r.budget-bytes)
			if err != nil {
				return err
			}
			if over != nil || live+len(more) > r.sizes.MaxMerged {
				break
			}

			entries = append(entries, more...)
			bytes = bytes + size
			live = live + len(more)
			first, last = min(first, j), max(last, j)
		}
	}

	r.state.Sheet++
	for _, e := range entries {
		tx.Delete(e.Key)
		tx.Set(record.EntryKey(r.state.Sheet, record.EntryPosition(e.Key)), e.Value)
	}

	fresh := []keyRange{{end: r.ranges[last].end, Sheet: record.Sheet{Number: r.state.Sheet, Live: live}}}
	if cut != nil {
		rest := r.ranges[i]
		rest.Live = max(0, rest.Live-live)
		rest.Dead = min(rest.Dead, 2*rest.Live+r.sizes.DeadSlack) // the remainder is compacted only after further deletes
		fresh[0].end = cut
		fresh = append(fresh, rest)
	}
	r.replace(tx, first, last+1, fresh)
	return nil
}

// readRange reads the entries of range i. If the entries exceed the byte budget, readRange stops
// early, and the result `cut` is the first position that was not read.
func (r *Index) readRange(tx *kv.Tx, i, budget int) (entries []kv.Op, cut []byte, size int, err error) {
	s := &r.ranges[i]
	from := record.EntryKey(s.Number, r.start(i))
	to := record.EntryKey(s.Number, s.end)
	err = tx.Walk(from[:9], from, to, func(key, value []byte) (bool, error) {
		if len(value) == 0 {
			return false, corrupt("the listing index has an end marker inside a range")
		}
		size += 2*(len(key)+opBytes) + len(value)
		if len(entries) > 0 && size > budget {
			cut = bytes.Clone(record.EntryPosition(key))
			return false, nil
		}
		entries = append(entries, kv.Op{Key: bytes.Clone(key), Value: bytes.Clone(value)})
		return true, nil
	})
	return entries, cut, size, err
}

// opBytes is the approximate overhead of one operation in a store batch, excluding its key and
// value.
const opBytes = 128

// replace replaces r.ranges[from:to] with the given ranges, and updates the end markers (fences)
// around the new ranges.
func (r *Index) replace(tx *kv.Tx, from, to int, fresh []keyRange) {
	low, high := max(0, from-1), min(len(r.ranges), to+1)
	before := fences(r.ranges[low:high])
	for _, s := range r.ranges[from:to] {
		tx.Delete(record.SheetKey(r.state.Number, s.end))
	}

	high += len(fresh) - (to - from)
	r.ranges = slices.Replace(r.ranges, from, to, fresh...)
	for i := range fresh {
		r.persistRange(tx, &r.ranges[from+i])
	}

	after := fences(r.ranges[low:high])
	for key := range before {
		if !after[key] {
			tx.Delete([]byte(key))
		}
	}

	for key := range after {
		if !before[key] {
			tx.Set([]byte(key), nil)
		}
	}
	r.saveState(tx)
}

// fences returns the keys of the end markers (fences) that the given ranges need. A range needs an
// end marker if the next range is stored under another key prefix (sheet).
func fences(ranges []keyRange) map[string]bool {
	keys := map[string]bool{}
	for i := 1; i < len(ranges); i++ {
		if ranges[i-1].Number != ranges[i].Number {
			keys[string(record.EntryKey(ranges[i-1].Number, ranges[i-1].end))] = true
		}
	}
	return keys
}
