package meta_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// damage overwrites 64 bytes of a node's largest Badger table file. The parameter `at` is the
// offset, as a fraction of the file size. If that fraction is 0, damage truncates the file to half
// its size instead.
func damage(t *testing.T, cfg meta.Config, at float64) {
	t.Helper()
	tables, err := glob.In(cfg.Dir, "rows", "*.sst")
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}

	var largest string
	var size int64
	for _, path := range tables {
		if info, err := os.Stat(path); err == nil && info.Size() > size {
			largest, size = path, info.Size()
		}
	}

	if at == 0 {
		if err := os.Truncate(largest, size/2); err != nil {
			t.Fatal(err)
		}
		return
	}

	f, err := os.OpenFile(largest, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	noise := make([]byte, 64)
	for i := range noise {
		noise[i] = byte(0xa5 + 31*i)
	}

	if _, err := f.WriteAt(noise, int64(at*float64(size))); err != nil {
		t.Fatal(err)
	}
}

// fillRows writes n rows with values that do not compress well.
func fillRows(t *testing.T, rows metaapi.Rows, n int) (want func(i int) string) {
	t.Helper()
	want = func(i int) string { return fmt.Sprintf("%x", i*i*i*7919) }
	each(t, n, func(ctx context.Context, k metaapi.RowKey, i int) error {
		_, err := rows.Put(ctx, k, &metaapi.Value{Head: []byte(want(i)), Body: []byte(fmt.Sprintf("%0300x", i*7919)), Count: 1})
		return err
	})
	return want
}

// TestCorruptNodeIsRepaired corrupts a table file on each of three nodes in turn. A lost row must
// never read as absent, and must be restored from the other nodes.
func TestCorruptNodeIsRepaired(t *testing.T) {
	t.Parallel()
	const n = 600
	c := newTrio(t, time.Hour)
	want := fillRows(t, c.rows, n)
	check := func() {
		each(t, n, func(ctx context.Context, k metaapi.RowKey, i int) error {
			row, err := c.rows.Get(ctx, k)
			if err == nil && (row.Value == nil || string(row.Value.Head) != want(i)) {
				t.Errorf("row %d reads %+v", i, row)
			}
			return err
		})
	}

	for i, at := range []float64{0.8, 0, 0.3} {
		if err := c.running[i].stop(); err != nil {
			t.Fatal(err)
		}

		damage(t, c.configs[i], at)
		c.start(t, i)
		if lost := metric(t, c.running[i], "hangar_meta_lost_ranges"); lost == 0 && at != 0.3 {
			t.Errorf("node %d does not tell of its damage", i)
		}

		check()
		require.Eventually(t, fmt.Sprintf("node %d is repaired", i), func() error {
			lost := metric(t, c.running[i], "hangar_meta_lost_ranges")
			return require.That(lost <= 0, "%v ranges are lost: %v", lost, c.running[i].telemetry.Health.Warnings())
		})
		c.await(t, n)
	}
	check()
}

// Bit rot keeps a file's time, so the store opens without finding it. The node's own records come first.
func TestNodeStartsAlthoughItReadsACorruptTable(t *testing.T) {
	t.Parallel()
	nats, control, cfg := rpctest.NATS(t), newControl(), settings(t, t.TempDir())
	control.set(ringOf(1, require.Value(meta.Identify(cfg.Dir))(t)))
	r := run(t, nats, control, cfg)
	fillRows(t, client(t, nats, control), 600)
	require.NoError(t, r.stop())

	table := require.Value(glob.In(cfg.Dir, "rows", "*.sst"))(t)[0]
	before := require.Value(os.Stat(table))(t)
	data := require.Value(os.ReadFile(table))(t)
	for at := 100; at < len(data)*3/4; at += 500 { // not the last block and the index, which Open verifies
		data[at] ^= 1
	}
	require.NoError(t, os.WriteFile(table, data, 0o600))
	require.NoError(t, os.Chtimes(table, time.Time{}, before.ModTime()))

	if lost := metric(t, run(t, nats, control, cfg), "hangar_meta_lost_ranges"); lost == 0 {
		t.Error("the node reports no lost ranges")
	}
}

// TestSingleReplicaRefusesReadsOfLostRows checks that a single node with a corrupt table file warns
// about the loss, refuses reads of the lost rows, serves all other rows, and accepts new rows.
func TestSingleReplicaRefusesReadsOfLostRows(t *testing.T) {
	t.Parallel()
	const n = 600
	nats, control, cfg := rpctest.NATS(t), newControl(), settings(t, t.TempDir())
	node, err := meta.Identify(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}

	control.set(ringOf(1, node))
	r := run(t, nats, control, cfg)
	rows := client(t, nats, control)
	want := fillRows(t, rows, n)
	if err := r.stop(); err != nil {
		t.Fatal(err)
	}

	damage(t, cfg, 0.8)
	r = run(t, nats, control, cfg)
	lost := 0
	for i := range n {
		row, err := rows.Get(t.Context(), key(fmt.Sprintf("k%05d", i)))
		if err != nil {
			lost++
		} else if row.Value == nil || string(row.Value.Head) != want(i) {
			t.Fatalf("row %d reads %+v", i, row)
		}
	}
	if lost == 0 || lost > 60 {
		t.Errorf("%d of %d rows are refused", lost, n)
	}

	t.Logf("%d rows are refused", lost)
	if w := r.telemetry.Health.Check(t.Context()).Warnings["meta"]; len(w) != 1 {
		t.Errorf("warnings %v", w)
	}
	if _, err := rows.Put(t.Context(), key("k00750x"), &metaapi.Value{Head: []byte("new"), Count: 1}); err != nil {
		t.Errorf("a new row: %v", err)
	}
}

// The copy to the new node needs the lost rows, so their repair must not wait for the layout change.
func TestRebuildEndsWithOneDeadAndOneCorruptNode(t *testing.T) {
	t.Parallel()
	const n, corrupt, dead = 600, 0, 1
	f := newFleet(t, 4, 3)
	rows := f.client()
	require.NoError(t, f.runs[dead].stop()) // first, so that the intact node misses no write
	want := fillRows(t, rows, n)

	require.NoError(t, f.runs[corrupt].stop())
	damage(t, settings(t, f.dirs[corrupt]), 0.8)
	f.start(corrupt)

	f.begin(f.even(0, 2, 3))
	f.takeLows()
	var disk nodeapi.Disk
	require.Until(t, "the node asks to accept a loss", func() bool {
		f.runs[corrupt].describeDisk(&disk)
		return disk.CorruptRanges != ""
	})
	f.layout.Loss = &catalog.Loss{GivenUpRows: map[string]string{f.nodes[corrupt].String(): disk.CorruptRanges}}
	f.announce()
	f.copy(nil)
	f.end(false)

	each(t, n, func(ctx context.Context, k metaapi.RowKey, i int) error {
		row, err := rows.Get(ctx, k)
		return errors.Join(err, require.That(row.Value != nil && string(row.Value.Head) == want(i), "got %+v, want %q", row, want(i)))
	})
}

func TestTwoNodesWithDifferentCorruptRowsRepairEachOther(t *testing.T) {
	t.Parallel()
	const n = 600
	c := newTrio(t, time.Hour)
	fillRows(t, c.rows, n)
	c.await(t, n)
	c.stop(t)

	damage(t, c.configs[0], 0.7)
	damage(t, c.configs[1], 0.85)
	for i := range c.running {
		c.start(t, i)
	}
	for _, node := range c.running {
		require.Eventually(t, "the node is repaired", func() error {
			return require.That(metric(t, node, "hangar_meta_lost_ranges") == 0, "%v", node.telemetry.Health.Warnings())
		})
	}
	c.await(t, n)
}
