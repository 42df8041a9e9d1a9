package table

import (
	"context"
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
)

// A partition split changes little in the stored data. Rows and digests are keyed by slice, a fixed
// part of the hash space that is no larger than a partition. A partition's low mark, the lowest
// register.Tag that the node still accepts after collecting tombstones, stays valid for all parts
// of the partition. Only the row counters must be recomputed. Until the recount ends, writes update
// the counters of both the old and the new partitions, and the node reports the counters of the old
// partitions.

// partition returns the partition that contains the given slice of the hash space, in the last
// applied layout.
func (t *Table) partition(slice uint16) layout.Partition {
	return layout.Partition(slice >> (record.SliceBits - t.division.Load().Bits))
}

// low returns the low mark for the rows in a slice of the hash space: the node refuses writes with
// a lower register.Tag.
func (t *Table) low(slice uint16) register.Tag {
	if low := t.lows[slice].Load(); low != nil {
		return *low
	}
	return register.Tag{}
}

// Low returns the low mark of partition p, out of 1<<bits partitions: the node refuses writes with
// a lower register.Tag.
func (t *Table) Low(p layout.Partition, bits uint8) (low register.Tag) {
	first, last := slicesOf(p, bits)
	for slice := first; slice <= last; slice++ {
		low = low.Max(t.low(slice))
	}
	return low
}

func slicesOf(p layout.Partition, bits uint8) (first, last uint16) {
	run := uint16(1) << (record.SliceBits - bits)
	return uint16(p) * run, uint16(p)*run + run - 1
}

// raiseLow raises the lowest accepted register.Tag (the low mark) of partition p, out of 1<<bits
// partitions. It writes the new value to the store even if the in-memory copy is already as high,
// because that copy may come from a failed commit. raiseLow must run on the goroutine that commits
// the store's writes.
func (t *Table) raiseLow(tx *kv.Tx, p layout.Partition, bits uint8, low register.Tag) {
	first, last := slicesOf(p, bits)
	tx.Set(record.LowKey(t.division.Load().Name(first, bits)), record.EncodeTag(low))
	t.raiseSlices(first, last, low)
}

func (t *Table) raiseSlices(first, last uint16, low register.Tag) {
	for slice := first; slice <= last; slice++ {
		t.lows[slice].Store(new(low.Max(t.low(slice))))
	}
}

// loadLows reads the lowest accepted register.Tag (the low mark) of each of 1<<bits partitions.
func (t *Table) loadLows(r kv.Reader, bits uint8) error {
	for p := range layout.Partition(1) << bits {
		first, last := slicesOf(p, bits)
		low, err := get(r, record.LowKey(t.division.Load().Name(first, bits)), record.DecodeTag)
		if err != nil {
			return err
		}
		t.raiseSlices(first, last, low)
	}
	return nil
}

// Counted reports whether the row counters are complete for the current partitions. It returns
// false between a partition split and the end of the recount.
func (t *Table) Counted() bool {
	d := t.division.Load()
	return d.Counted == d.Bits
}

// flush waits until all earlier updates are committed.
func (t *Table) flush(ctx context.Context) error {
	return t.writer.Update(ctx, func(*kv.Tx) error { return nil })
}

// finishRecount switches the node to the counters of d's partitions after a recount has completed
// these counters. It also deletes the counters from before the partition split.
func (t *Table) finishRecount(ctx context.Context, d record.Division, rest Rest) error {
	if d.Bits == d.Born {
		return nil
	}

	if d.Counted != d.Bits {
		d.Counted = d.Bits
		err := t.writer.Update(ctx, func(tx *kv.Tx) error {
			tx.Set(record.BitsKey(), record.EncodeDivision(d))
			return nil
		})
		if err != nil {
			return err
		}
		t.division.Store(&d)
	}

	for at := record.CounterPrefix(); at != nil; {
		began := time.Now()
		var old [][]byte
		var err error
		if old, at, err = t.oldCounters(at, d); err != nil {
			return err
		}

		if len(old) > 0 {
			err = t.writer.Update(ctx, func(tx *kv.Tx) error {
				for _, key := range old {
					tx.Delete(key)
				}
				return nil
			})
		}

		if err == nil {
			err = rest(ctx, time.Since(began))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// oldCounters returns a batch of keys of counters from before the partition split, starting at the
// given key. The result `next` is the key to continue from, or nil after the last batch.
func (t *Table) oldCounters(at []byte, d record.Division) (old [][]byte, next []byte, err error) {
	err = t.store.View(func(r kv.Reader) error {
		it := r.Iterate(record.CounterPrefix())
		defer it.Close()

		visited := 0
		for more := it.Seek(at); more; more = it.Next() {
			visited++
			if visited > recountLooks || len(old) == recountGroup {
				next = append(next, it.Key()...)
				return nil
			}
			_, name, err := record.ParseCounterKey(it.Key())
			if err != nil {
				return err
			}
			if !d.Has(name, d.Bits) {
				old = append(old, append([]byte(nil), it.Key()...))
			}
		}
		return it.Err()
	})
	return old, next, err
}
