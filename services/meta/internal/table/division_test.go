package table_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

var quick = func(ctx context.Context, _ time.Duration) error { return ctx.Err() }

// counted returns the sum of the counters that the node reports, and whether the counters refer to
// the new partitions that the split created.
func (n *node) counted(t testing.TB) (sum metaapi.Counters, split bool) {
	t.Helper()
	all, err := n.Counters(t.Context(), metaapi.Objects, bucket)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range all {
		sum.Count, sum.Bytes = sum.Count+c.Count, sum.Bytes+c.Bytes
		split = split || c.Partition >= 1<<bits
	}
	return sum, split
}

// TestSplit splits partitions while rows are written. The row counters must be correct at all
// times, and a partition's lowest accepted tag (low mark) must apply to all parts of the partition.
// The counters and the low marks must survive a restart during the split.
func TestSplit(t *testing.T) {
	dir := t.TempDir()
	n := start(t, openStore(t, dir))
	for i := range 300 {
		n.apply(t, objectKey(fmt.Sprint("row ", i)), tag(10), value("head", "12345"))
	}
	n.apply(t, objectKey("gone"), tag(10), nil)
	n.handle(t, objectKey("gone"), register.Request{Kind: register.Forget, Row: register.Row{Tag: tag(10)}, Low: tag(1000)})
	slice := layout.Partition(record.Slice(bucket, "gone"))
	members := record.EncodeMembers(make([]record.Holding, 1<<layout.MaxBits))
	if err := n.Settle(t.Context(), 2, layout.MaxBits, members, map[layout.Partition]register.Tag{slice ^ 1: tag(2000)}); err != nil {
		t.Fatal(err)
	}
	marks := func() {
		t.Helper()
		for p, want := range map[layout.Partition]register.Tag{slice: tag(1000), slice ^ 1: tag(2000), slice ^ 2: tag(1000), slice ^ 1<<8: {}} {
			if low := n.Low(p, layout.MaxBits); low != want {
				t.Errorf("the low mark of part %d is %v, want %v", p, low, want)
			}
		}
	}
	marks()
	write := func(i int, v *register.Value) {
		q := register.Request{Kind: register.Apply, Epoch: 2, Row: register.Row{Tag: tag(int64(10_000 + i)), Op: tag(int64(10_000 + i)), Value: v}}
		n.handle(t, objectKey(fmt.Sprint("row ", i%400)), q)
	}
	for i := range 400 { // rows 0 to 99 are deleted, 300 to 399 are new
		write(i, value("head", "1234567"))
		if i < 100 {
			write(400+i, nil)
		}
	}
	want := metaapi.Counters{Count: 300, Bytes: 300 * 7}
	if got, split := n.counted(t); got != want || split || n.Counted() {
		t.Errorf("before they are counted anew there are %+v, %v", got, split)
	}
	n.stop()
	n = start(t, openStore(t, dir))
	marks()

	ctx, stop := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	for w := range 4 {
		writing.Go(func() {
			for i := w; ctx.Err() == nil; i += 4 { // each row alternates between a 7-byte value and a tombstone
				v := value("head", "1234567")
				if i/400%2 == 1 {
					v = nil
				}
				write(1000+i, v)
			}
		})
	}
	if _, err := n.Recount(t.Context(), table.Sums, quick); err != nil || !n.Counted() {
		t.Fatalf("counted: %v, %v", n.Counted(), err)
	}
	stop()
	writing.Wait()
	if wrong, err := n.Recount(t.Context(), table.Sums, quick); err != nil || wrong != 0 {
		t.Errorf("%d counters were wrong: %v", wrong, err)
	}
	for i := range 400 {
		write(1<<30+i, value("head", "1"))
	}
	want = metaapi.Counters{Count: 400, Bytes: 400}
	if got, split := n.counted(t); got != want || !split {
		t.Errorf("counted anew there are %+v, %v", got, split)
	}
	n.stop()
	n = start(t, openStore(t, dir))
	if got, split := n.counted(t); got != want || !split || !n.Counted() {
		t.Errorf("after a restart there are %+v, %v", got, split)
	}
	marks()
	err := n.store.View(func(r kv.Reader) error {
		it := r.Iterate(record.CounterPrefix())
		defer it.Close()
		for it.Next() {
			if _, name, err := record.ParseCounterKey(it.Key()); err != nil || name < 1<<bits {
				t.Errorf("counters of partition %d are left: %v", name, err)
			}
		}
		return it.Err()
	})
	if err != nil {
		t.Error(err)
	}
}
