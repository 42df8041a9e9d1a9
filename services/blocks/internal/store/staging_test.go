package store

import (
	"context"
	"slices"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
)

// withLargeSegments returns a store that has adopted its epoch, and has an open segment on each disk.
func withLargeSegments(t *testing.T) *simulation {
	s := newSimulation(t, 0)
	s.opts.Segments.SegmentBytes = 4 << 20
	s.reboot(false)
	for range s.use {
		require.NoError(s.t, s.upload(s.newBlocks(1, 100)))
	}
	s.disk.syncs, s.disk.commits = 0, 0
	return s
}

// uploadInterleaved stages the blocks of several objects in turn, and commits them.
func (s *simulation) uploadInterleaved(objects, blocks int) {
	var all []simObject
	for range objects {
		all = append(all, simObject{blocktest.Owner(), s.newBlocks(blocks, 1000)})
	}

	for i := range blocks {
		for _, o := range all {
			require.NoError(s.t, s.Stager.Stage(s.t.Context(), epoch, o.owner, o.blocks[i]))
		}
	}

	for _, o := range all {
		if missing, err := s.Stager.Commit(s.t.Context(), epoch, o.owner, o.hashes()); err != nil || len(missing) > 0 {
			s.t.Fatalf("%d blocks are missing: %v", len(missing), err)
		}
		s.acknowledge(o)
	}
}

func TestUploadTakesOneSyncAndOneCommit(t *testing.T) {
	s := withLargeSegments(t)
	s.uploadInterleaved(1, 64)
	if s.disk.syncs != 1 || s.disk.commits != 1 {
		t.Errorf("%d syncs and %d commits", s.disk.syncs, s.disk.commits)
	}
	s.reboot(true)
	s.check()
}

func TestRefillTakesOneSyncPerDiskAndBatch(t *testing.T) {
	s := withLargeSegments(t)
	require.NoError(s.t, s.Writer.TakeMany(t.Context(), func(take requests.TakeFunc) error {
		for _, b := range s.newBlocks(500, 100) {
			o := simObject{blocktest.Owner(), []blockapi.Block{b}}
			require.NoError(s.t, take(t.Context(), o.owner, b))
			s.acknowledge(o)
		}
		return nil
	}))
	if s.disk.syncs != 6 || s.disk.commits != 2 {
		t.Errorf("%d syncs and %d commits", s.disk.syncs, s.disk.commits)
	}
	s.reboot(true)
	s.check()
}

func TestConcurrentUploadsStayContiguous(t *testing.T) {
	s := withLargeSegments(t)
	check := func(when string) {
		for _, o := range s.objects {
			_, last := s.locate(o.blocks[0].Hash)
			for _, h := range o.hashes()[1:] {
				_, at := s.locate(h)
				if at.Segment != last.Segment || at.End()-at.RecordBytes() != last.End() {
					t.Fatalf("%s: a block at %+v follows one at %+v", when, at, last)
				}
				last = at
			}
		}
	}

	for range 4 {
		s.uploadInterleaved(8, 10)
	}
	check("after the upload")
	for range 12 {
		require.NoError(s.t, s.delete())
	}

	require.NoError(s.t, s.Compactor.Compact(t.Context()))
	if s.storage.Counters.BytesMoved.Load() == 0 {
		t.Fatal("nothing was compacted")
	}

	check("after compaction")
	s.use[1] = "=ro"
	s.reboot(true)
	require.NoError(s.t, s.Balancer.Drain(t.Context()))
	check("after draining")
}

func TestPartsShareADiskUntilItIsFull(t *testing.T) {
	w := newWorld(t, spread(t, "%a=16MB,%b=16MB"))
	part := blocktest.Owner()
	var disks []volume.Slot
	for range 20 {
		part.Part++
		b, _, err := w.storage.Find(w.put(t, part, blocktest.Random(1_000_000)))
		if err != nil {
			t.Fatal(err)
		}
		disks = append(disks, volume.SlotOf(b.Segment))
	}

	if runs := slices.Compact(slices.Clone(disks)); len(runs) != 2 || disks[14] != disks[0] {
		t.Errorf("the parts are on the disks %v", disks)
	}
}

func TestAbortedUploadIsCollected(t *testing.T) {
	s := withLargeSegments(t)
	require.NoError(s.t, s.stage())
	s.objects = s.staged
	require.NoError(s.t, s.delete())
	if u, err := s.Usage(); err != nil || u.Blocks != 3 || s.Stager.Uploads() > 0 {
		t.Errorf("%d blocks and %d uploads are left: %v", u.Blocks, s.Stager.Uploads(), err)
	}
}

func TestRebuildDoesNotIndexUnsyncedRecords(t *testing.T) {
	s := withLargeSegments(t)
	for range 6 {
		require.NoError(s.t, s.stage())
	}
	require.NoError(s.t, s.Rebuilder.Search(t.Context(), rebuild.Lost{Key: func([]byte) bool { return true }}, func(context.Context, time.Duration) error { return nil }))
	require.NoError(s.t, s.upload(s.staged[0].blocks))
	s.reboot(true)
	s.check()
}

func TestFailedSyncMovesAnUploadToAnotherDirectory(t *testing.T) {
	s := withLargeSegments(t)
	o := simObject{blocktest.Owner(), s.newBlocks(5, 1000)}
	for _, b := range o.blocks {
		require.NoError(t, s.Stager.Stage(t.Context(), epoch, o.owner, b))
	}

	s.disk.failAfter(0, syscall.EIO)
	if missing, err := s.Stager.Commit(t.Context(), epoch, o.owner, o.hashes()); err != nil || len(missing) > 0 {
		t.Fatalf("got %d missing blocks and %v, want a complete upload", len(missing), err)
	}

	s.acknowledge(o)
	s.reboot(true)
	s.check()
}

func TestRepeatedUploadTakesOneCommit(t *testing.T) {
	for _, collected := range []bool{false, true} {
		s := withLargeSegments(t)
		s.objects = nil
		s.uploadInterleaved(1, 64)
		s.disk.syncs, s.disk.commits = 0, 0

		o := simObject{blocktest.Owner(), s.objects[0].blocks}
		for _, b := range o.blocks {
			require.NoError(t, s.Stager.Stage(t.Context(), epoch, o.owner, b))
		}
		if collected {
			require.NoError(t, s.delete())
		}

		if missing, err := s.Stager.Commit(t.Context(), epoch, o.owner, o.hashes()); err != nil || len(missing) > 0 {
			t.Fatalf("first owner collected: %t: got %d missing blocks and %v, want none", collected, len(missing), err)
		}
		if !collected && (s.disk.syncs != 0 || s.disk.commits != 1) {
			t.Errorf("got %d syncs and %d commits, want 0 and 1", s.disk.syncs, s.disk.commits)
		}
		s.acknowledge(o)
		s.reboot(true)
		s.check()
	}
}
