package table_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// addedUp scans the store and returns the sums of all buckets' counters by table and partition, the
// number of valueless rows, and the number of rows covered by digests.
func (n *node) addedUp() (live map[metaapi.Table]map[layout.Partition]metaapi.Counters, vacant map[metaapi.Table]int64, rows int64, err error) {
	live, vacant = map[metaapi.Table]map[layout.Partition]metaapi.Counters{}, map[metaapi.Table]int64{}
	err = n.store.View(func(r kv.Reader) error {
		counters := r.Iterate(record.CounterPrefix())
		defer counters.Close()

		for counters.Next() {
			of, name, err := record.ParseCounterKey(counters.Key())
			if err != nil {
				return err
			}

			b, err := counters.Value()
			if err != nil {
				return err
			}

			c, err := record.DecodeCounters(b)
			if err != nil {
				return err
			}
			if live[of] == nil {
				live[of] = map[layout.Partition]metaapi.Counters{}
			}
			live[of][layout.Partition(name)] = live[of][layout.Partition(name)].Plus(c)
		}

		listed := r.Iterate(record.VacantPrefix())
		defer listed.Close()

		for listed.Next() {
			_, rk, err := record.ParseVacantKey(listed.Key())
			if err != nil {
				return err
			}
			key, err := record.ParseRowKey(rk)
			if err != nil {
				return err
			}
			vacant[key.Table]++
		}

		for slice := range 1 << record.SliceBits {
			b, found, err := r.Get(record.DigestKey(uint16(slice)))
			if err != nil {
				return err
			}
			if !found {
				continue
			}
			d, err := record.DecodeDigest(b)
			if err != nil {
				return err
			}
			rows += int64(d.Rows)
		}
		return errors.Join(counters.Err(), listed.Err())
	})
	return live, vacant, rows, err
}

// checkTotals compares the totals that the node reports with its stored counters. No writes may run
// concurrently.
func (n *node) checkTotals() error {
	live, vacant, rows, err := n.addedUp()
	if err != nil {
		return err
	}

	sizes, err := n.Sizes(context.Background())
	if err != nil {
		return err
	}
	if sizes.Rows != rows {
		return fmt.Errorf("there are %d rows, told is %d", rows, sizes.Rows)
	}

	maps.DeleteFunc(sizes.Vacant, func(_ metaapi.Table, n int64) bool { return n == 0 })
	if !maps.Equal(sizes.Vacant, vacant) {
		return fmt.Errorf("without a value are %v, told is %v", vacant, sizes.Vacant)
	}

	for of := metaapi.Objects; of <= metaapi.Versions; of++ {
		told, err := n.Counters(context.Background(), of, object.BucketID{})
		if err != nil {
			return err
		}

		var sum metaapi.Counters
		for _, c := range told {
			sum = sum.Plus(c.Counters)
			if c.Counters != live[of][c.Partition] {
				return fmt.Errorf("table %d has %+v in partition %d, told is %+v", of, live[of][c.Partition], c.Partition, c.Counters)
			}
		}

		if sum != sizes.Live[of] {
			return fmt.Errorf("table %d has %+v in all partitions, told is %+v", of, sum, sizes.Live[of])
		}
	}
	return nil
}

// TestTotals checks that the reported totals equal the sum of the stored counters under a mix of
// writes, collected tombstones, dropped rows, failed commits, concurrent scans, corrected counters,
// a split and restarts.
func TestTotals(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	dir := t.TempDir()
	epoch := uint64(1)
	at := int64(1)

	for round := range 6 {
		disk := openStore(t, dir)
		disk.fail = new(failing)
		n := start(t, disk)
		ctx, stop := context.WithCancel(t.Context())
		var writing sync.WaitGroup

		for w := range 8 {
			from := at + int64(w)
			writing.Go(func() {
				r := rand.New(rand.NewPCG(seed, uint64(round*8+w)))
				for i := from; ctx.Err() == nil; i += 8 {
					if err := n.writeSomething(r, epoch, i); err != nil && !fault.Is(err, fault.Internal) {
						t.Error(err)
						return
					}
				}
			})
		}

		for range 20 {
			n.Uncounted(false) // invalidates the totals
			if err := n.Total(t.Context(), quick); err != nil {
				t.Error(err)
			}
			failures := n.writer.Stats().Failures.Load()
			disk.fail.limited.Store(true) // the next commit fails, with nothing written
			require.Until(t, "a failed write", func() bool { return n.writer.Stats().Failures.Load() != failures }, require.Every(100*time.Microsecond))
			disk.fail.limited.Store(false)
		}

		stop()
		writing.Wait()
		at += 1 << 30
		if err := n.checkTotals(); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}

		switch round {
		case 1:
			wrong := record.CounterKey(metaapi.Objects, bucket, 3)
			if err := n.writer.Update(t.Context(), func(tx *kv.Tx) error {
				tx.Set(wrong, record.EncodeCounters(metaapi.Counters{Count: 1000}))
				return nil
			}); err != nil {
				t.Fatal(err)
			}
		case 3:
			const more = bits + 2
			epoch = 2
			if err := n.Settle(t.Context(), epoch, more, record.EncodeMembers(make([]record.Holding, 1<<more)), nil); err != nil {
				t.Fatal(err)
			}
		}

		if round%2 == 1 {
			if _, err := n.Recount(t.Context(), table.Sums, quick); err != nil {
				t.Fatal(err)
			}
		}
		if err := n.checkTotals(); err != nil {
			t.Fatalf("after round %d: %v", round, err)
		}
		n.stop()
	}
}

// writeSomething makes a random row change that affects the counters.
func (n *node) writeSomething(r *rand.Rand, epoch uint64, at int64) error {
	key := metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{byte(r.IntN(5))}, Key: fmt.Sprint(r.IntN(100))}
	if r.IntN(4) == 0 {
		key.Table, key.Sub = metaapi.Parts, "part"
	}

	q := register.Request{Kind: register.Apply, Epoch: epoch, Row: register.Row{Tag: tag(at), Op: tag(at)}}
	if r.IntN(3) > 0 {
		q.Row.Value = value("head", fmt.Sprint(r.IntN(1e6)))
	}

	switch r.IntN(10) {
	case 0:
		held, err := n.Handle(context.Background(), key, register.Request{Kind: register.Read, Epoch: epoch})
		if err != nil || held.Row.Value != nil || held.Row.Tag.IsZero() {
			return err
		}
		_, err = n.Forget(context.Background(), metaapi.ForgetRequest{Epoch: epoch, Rows: []metaapi.ForgetRow{{Key: key, Tag: held.Row.Tag}}})
		return err
	case 1:
		var some metaapi.Slices
		some.AddPartition(layout.Partition(r.IntN(1<<bits)), bits)
		_, _, _, err := n.Drop(context.Background(), nil, &some, 3)
		return err
	case 2:
		rows := make([]metaapi.RowRequest, 5)
		for i := range rows {
			rows[i] = metaapi.RowRequest{Key: key, Request: q}
			rows[i].Key.Key = fmt.Sprint(key.Key, i)
		}
		for _, reply := range n.HandleMany(context.Background(), rows) {
			if reply.Err != nil {
				return reply.Err
			}
		}
		return nil
	}
	_, err := n.Handle(context.Background(), key, q)
	return err
}

// TestTotalsRespectTheDeadline checks that a caller of Total returns at the caller's deadline, even if another
// caller's scan of the counters is still running.
func TestTotalsRespectTheDeadline(t *testing.T) {
	dir := t.TempDir()
	n := start(t, openStore(t, dir))
	for i := range 2000 {
		n.apply(t, metaapi.RowKey{Table: metaapi.Objects, Bucket: object.BucketID{byte(i), byte(i >> 8)}, Key: "a"}, tag(1), value("head", ""))
	}

	n.stop()
	n = start(t, openStore(t, dir))
	walking, release := make(chan struct{}), make(chan struct{})
	walk := sync.OnceFunc(func() { close(walking) })
	taken := make(chan error, 1)

	go func() {
		taken <- n.Total(t.Context(), func(context.Context, time.Duration) error {
			walk()
			<-release
			return nil
		})
	}()

	<-walking
	n.apply(t, objectKey("during"), tag(1), value("head", "")) // the scan does not block writes
	if _, err := n.Held(); !fault.Is(err, fault.Unavailable) {
		t.Errorf("what is not known was told: %v", err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()

	if _, err := n.Counters(ctx, metaapi.Objects, object.BucketID{}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("counted before they are taken: %v", err)
	}
	close(release)
	if err := <-taken; err != nil {
		t.Fatal(err)
	}
	if held, err := n.Held(); err != nil || held[metaapi.Objects].Count != 2001 {
		t.Errorf("told are %+v, %v", held, err)
	}
}

// TestTotalsOnAFullDisk checks that a node that starts with a full disk reports correct totals,
// both while the disk is full and after writes resume.
func TestTotalsOnAFullDisk(t *testing.T) {
	dir := t.TempDir()
	n := start(t, openStore(t, dir))
	n.apply(t, objectKey("a"), tag(1), value("head", ""))
	n.stop()
	disk := openStore(t, dir)
	disk.fail = new(failing)
	disk.fail.full.Store(true)
	n = start(t, disk)
	n.verify(t)
	disk.fail.full.Store(false)
	n.apply(t, objectKey("b"), tag(1), value("head", ""))
	if _, err := n.Held(); !fault.Is(err, fault.Unavailable) {
		t.Errorf("what was taken without the writer is told after a write: %v", err)
	}

	n.verify(t)
	n.apply(t, objectKey("c"), tag(1), value("head", ""))
	if held, err := n.Held(); err != nil || held[metaapi.Objects].Count != 3 {
		t.Errorf("told are %+v, %v", held, err)
	}
}
