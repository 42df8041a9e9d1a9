package store

import (
	"context"
	"fmt"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/indexing"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// withRedoRecords returns a store whose next uploads need no index commit.
func withRedoRecords(t *testing.T, seed uint64, options ...func(*simulation)) *simulation {
	s := newSimulation(t, seed, append([]func(*simulation){slowMainDirectory}, options...)...)
	s.uploadOne()
	s.disk.syncs, s.disk.extensions, s.disk.commits = 0, 0, 0
	return s
}

func largeSegments(s *simulation) { s.opts.Segments.SegmentBytes = 16 << 20 }

func (s *simulation) uploadOne() { require.NoError(s.t, s.upload(s.newBlocks(1, 1000))) }

// checkAfterPowerLoss also checks the references, and that they came back without a rebuild.
func (s *simulation) checkAfterPowerLoss() {
	s.t.Helper()
	s.stop(true)
	rebuilds := s.idx.rebuilds
	require.NoError(s.t, s.open())
	if s.idx.rebuilds > rebuilds {
		s.t.Fatal("the index was rebuilt, want only a replay")
	}

	s.idx.full = nil
	s.check()
	for _, o := range s.objects {
		if missing := require.Value(s.Stager.Commit(s.t.Context(), s.Epoch(), o.owner, o.hashes()))(s.t); len(missing) > 0 {
			s.t.Fatalf("unreferenced blocks: got %v, want none", missing)
		}
	}
}

// appendBlock appends the only block of a new object.
func (s *simulation) appendBlock(lane segment.Lane) (simObject, indexing.Pending) {
	o := simObject{blocktest.Owner(), s.newBlocks(1, 20_000)}
	at := require.Value(s.storage.Volumes.Append(o.blocks[0], volume.Placement{Lane: lane}))(s.t)
	s.storage.Volumes.Settle(at)
	return o, indexing.NewPending(o.owner, o.blocks[0], at)
}

// overwrite changes durable bytes of a file.
func (s *simulation) overwrite(path string, offset int64, data []byte) {
	n := s.disk.inode(path)
	copy(n.durable[offset:], data)
	require.Value(n.pin.WriteAt(data, offset))(s.t)
}

// tearOff loses the last sector of a record, as a power loss does before the record is synced.
func (s *simulation) tearOff(path string, at segment.Location) {
	s.overwrite(path, at.End()-512, make([]byte, 512))
}

func TestUploadToASlowDiskTakesOneSync(t *testing.T) {
	const uploads = 250
	s := withRedoRecords(t, 0, largeSegments)
	for range uploads / 2 {
		s.uploadOne()
		s.uploadInterleaved(1, 2)
	}

	if d := s.disk; d.syncs != uploads || d.extensions != 0 || d.commits != 2 {
		t.Errorf("got %d syncs, %d of them of a longer file, and %d commits; want %d, 0, and 2 for one full buffer", d.syncs, d.extensions, d.commits, uploads)
	}
	s.checkAfterPowerLoss()
}

func TestConcurrentUploadsSurvivePowerLoss(t *testing.T) {
	s := withRedoRecords(t, 0)
	var wg sync.WaitGroup
	for range 8 {
		o := simObject{blocktest.Owner(), s.newBlocks(20, 1000)}
		s.acknowledge(o)
		wg.Go(func() {
			for _, b := range o.blocks {
				s.disk.report(s.Put(t.Context(), epoch, o.owner, b))
			}
		})
	}
	wg.Wait()
	s.checkAfterPowerLoss()
}

func TestCloseFlushesTheIndexAndFreesTheZeros(t *testing.T) {
	s := withRedoRecords(t, 0)
	s.uploadOne()
	path, at := s.locate(s.randomBlock())
	require.NoError(t, s.Close())

	size := require.Value(os.Stat(path))(t).Size()
	if u := require.Value(index.NewBuffer(s.idx))(t).DurableUsage(at.Segment); u.LiveBlocks != 2 || u.End != size {
		t.Errorf("the index has %d blocks up to offset %d, want 2 up to the file's end at %d", u.LiveBlocks, u.End, size)
	}
}

func TestRedoRecordBehindTheIndexedEndIsCommitted(t *testing.T) {
	s := withRedoRecords(t, 0)
	o, block := s.appendBlock(0)
	redo := s.indexer.LogRedo(0, block)
	s.uploadOne() // overtakes it
	require.NoError(t, s.storage.SaveClock(t.Context()))

	require.NoError(t, s.indexer.IndexRecords(t.Context(), s.storage.Committer.Update, redo, block))
	s.acknowledge(o)
	s.checkAfterPowerLoss()
}

func TestFirstRedoRecordOfASegmentIsCommitted(t *testing.T) {
	s := newSimulation(t, 0, slowMainDirectory)
	o, block := s.appendBlock(0) // without a redo record, as before the disk became slow
	require.NoError(t, s.storage.Volumes.Sync(block.Location))
	require.NoError(t, s.indexer.IndexRecords(t.Context(), s.Fence.Fenced(epoch), indexing.NoRedo, block))
	s.acknowledge(o)

	s.uploadOne()
	s.checkAfterPowerLoss()
}

func TestEpochOfALoggedUploadIsDurable(t *testing.T) {
	s := withRedoRecords(t, 0)
	require.NoError(t, s.Put(t.Context(), epoch+1, blocktest.Owner(), s.newBlocks(1, 1000)[0]))
	s.checkAfterPowerLoss()
	if got := s.Epoch(); got != epoch+1 {
		t.Errorf("epoch: got %d, want %d", got, epoch+1)
	}
}

func TestReplacementOfACopyIsCommitted(t *testing.T) {
	s := withRedoRecords(t, 0)
	require.NoError(t, s.Writer.Take(t.Context(), blocktest.Owner(), s.objects[0].blocks[0]))
	if s.disk.commits != 1 {
		t.Errorf("got %d commits, want 1 before the old copy can be freed", s.disk.commits)
	}
}

func TestReplayDoesNotReviveDeletedBlocks(t *testing.T) {
	s := withRedoRecords(t, 0)
	s.uploadOne()
	require.NoError(t, s.delete())
	require.NoError(t, s.delete())
	s.checkAfterPowerLoss()
	if u := require.Value(s.Usage())(t); u.Blocks != 0 {
		t.Errorf("got %d blocks, want none", u.Blocks)
	}
}

func TestLostFileWithOnlyNewBlocksIsNoticed(t *testing.T) {
	s := withRedoRecords(t, 0)
	require.NoError(t, s.delete())
	s.uploadOne()
	s.misplaceFile()
}

func TestReplayNeedsNoFreeSpace(t *testing.T) {
	s := withRedoRecords(t, 0)
	s.uploadOne()
	for i := 1; i < len(s.use); i++ {
		s.use[i] = unlisted // each start records the listed directories in the index
	}
	s.reboot(false)
	s.uploadOne()
	s.uploadOne()

	s.idx.full = fault.New(fault.StorageFull, "no space")
	s.checkAfterPowerLoss()
}

// A gateway may repeat its commit after the node has restarted. If that succeeds, the blocks must be
// durable, although the first sync has failed or never ran.
func TestReplayIndexesOnlyDurableBlocks(t *testing.T) {
	for seed := range uint64(18) {
		s := withRedoRecords(t, seed)
		s.appendBlock(1) // Open itself checks and syncs only the last file
		o, block := s.appendBlock(0)
		s.disk.failAfter(1, []error{errHalted, errHalted, syscall.EIO}[seed%3]) // the sync
		s.indexer.LogRedo(0, block)

		s.stop(seed%3 == 0)
		s.disk.failAfter(0, nil)
		require.NoError(t, s.open())
		if missing := require.Value(s.Stager.Commit(t.Context(), epoch, o.owner, o.hashes()))(t); len(missing) == 0 {
			s.acknowledge(o)
		}
		s.checkAfterPowerLoss()
	}
}

func TestUploadAfterTheGapOfAFailedSyncIsCommitted(t *testing.T) {
	s := withRedoRecords(t, 0)
	_, block := s.appendBlock(0)
	s.disk.failAfter(0, syscall.EIO)
	if err := s.storage.Volumes.Sync(block.Location); err == nil {
		t.Fatal("the sync succeeded, want EIO")
	}

	s.stop(false)
	require.NoError(t, s.open())
	s.uploadOne()
	s.checkAfterPowerLoss()
}

func TestNoHoleIsPunchedBeforeANeededRedoRecord(t *testing.T) {
	s := withRedoRecords(t, 0)
	_, dead := s.appendBlock(0)
	s.uploadOne()
	require.NoError(t, s.Compactor.Give(t.Context(), dead.Segment))

	s.stop(false)
	require.NoError(t, s.open())
	s.check()
}

func TestReadErrorAtStartupLosesNoUpload(t *testing.T) {
	rebuilds := 0
	for operation := range 24 {
		s := withRedoRecords(t, 0)
		s.uploadOne()
		s.stop(true)

		s.disk.failAfter(operation, syscall.EIO)
		err := s.open()
		s.disk.failAfter(0, nil)
		if err != nil {
			s.reboot(true)
		}
		s.mustRead(s.objects[1].blocks[0])
		rebuilds += s.idx.rebuilds
	}
	if rebuilds == 0 {
		t.Error("no error hit the replay, want at least one")
	}
}

func TestRebuildFindsUploadsAfterTheStartOfTheReplayIsLost(t *testing.T) {
	s := withRedoRecords(t, 0)
	s.uploadOne()
	s.stop(true)

	const usageOfFirstSegment = "s\x00\x00\x00\x00\x00\x00\x00\x01"
	var b kv.Batch
	b.Delete([]byte(usageOfFirstSegment))
	require.NoError(t, s.idx.Commit(&b))
	require.NoError(t, s.open())

	lost := rebuild.Lost{Key: func(key []byte) bool { return string(key) == usageOfFirstSegment }}
	require.NoError(t, s.Rebuilder.Search(t.Context(), lost, func(context.Context, time.Duration) error { return nil }))
	s.mustRead(s.objects[1].blocks[0])
}

// A redo record names the blocks that the scan has just found. They are no second copies.
func TestRebuildCommitsUploadsInBatches(t *testing.T) {
	const uploads = 50
	s := withRedoRecords(t, 0, largeSegments)
	var b kv.Batch
	for range uploads {
		s.uploadOne()
		hash := s.objects[len(s.objects)-1].blocks[0].Hash
		b.Delete(append([]byte("b"), hash[:]...))
	}
	require.NoError(t, s.storage.Index.Commit(&b))

	batches := 0
	began := time.Now()
	require.NoError(t, s.Rebuilder.Search(t.Context(), rebuild.Lost{Key: func([]byte) bool { return true }}, func(context.Context, time.Duration) error {
		batches++
		return nil
	}))
	if want := len(s.storage.Volumes.Segments()) + int(time.Since(began)/rebuild.SearchSlice); batches > want {
		t.Errorf("got %d batches, want at most %d: one for each file and time slice", batches, want)
	}
	s.mustRead(s.objects[uploads].blocks[0])
}

func TestRebuildPrefersTheIntactCopyToATornOne(t *testing.T) {
	s := withRedoRecords(t, 0, largeSegments)
	o, torn := s.appendBlock(0)
	s.uploadOne()
	path, _ := s.locate(s.randomBlock())
	s.tearOff(path, torn.Location)
	s.checkAfterPowerLoss()

	block := o.blocks[0]
	require.NoError(t, s.Put(t.Context(), epoch, o.owner, block))
	var b kv.Batch
	b.Delete(append([]byte("b"), block.Hash[:]...))
	require.NoError(t, s.storage.Index.Commit(&b))

	lost := rebuild.Lost{Key: func([]byte) bool { return true }}
	require.NoError(t, s.Rebuilder.Search(t.Context(), lost, func(context.Context, time.Duration) error { return nil }))
	s.mustRead(block)
}

func TestReplaySkipsTornBlocks(t *testing.T) {
	s := withRedoRecords(t, 0)
	s.appendBlock(1) // Open itself truncates only the last file
	_, block := s.appendBlock(0)
	s.indexer.LogRedo(0, block)
	path, _ := s.locate(s.randomBlock())
	s.tearOff(path, block.Location)

	s.checkAfterPowerLoss()
	if u := require.Value(s.Usage())(t); u.Blocks != 1 {
		t.Errorf("got %d blocks, want only the acknowledged one", u.Blocks)
	}
}

// recordParts are offsets in an upload of one block, which its redo record follows.
var recordParts = map[string]func(block segment.Location) int64{
	"block header": func(block segment.Location) int64 { return block.Offset - 20 },
	"block":        func(block segment.Location) int64 { return block.Offset },
	"redo header":  func(block segment.Location) int64 { return block.End() + 20 },
	"redo record":  func(block segment.Location) int64 { return block.Offset + block.RecordBytes() + 10 },
}

func TestFlippedBitCostsNoUpload(t *testing.T) {
	for name, offset := range recordParts {
		for _, later := range []int{0, 2} {
			t.Run(fmt.Sprintf("%s before %d uploads", name, later), func(t *testing.T) {
				s := withRedoRecords(t, 0, largeSegments)
				s.uploadOne()
				path, block := s.locate(s.objects[1].blocks[0].Hash)
				for range later {
					s.uploadOne()
				}

				s.disk.flipBit(path, offset(block))
				s.checkAfterPowerLoss()
			})
		}
	}
}

func TestCorruptionIsNotSkippedAsTorn(t *testing.T) {
	for name, offset := range recordParts {
		for _, lanes := range []int{1, 2} {
			t.Run(fmt.Sprintf("%s in one of %d files", name, lanes), func(t *testing.T) {
				s := withRedoRecords(t, 0, largeSegments)
				s.uploadOne()
				hash := s.objects[1].blocks[0].Hash
				path, block := s.locate(hash)
				if lanes > 1 {
					s.appendBlock(1) // Open itself truncates only the last file
				}
				s.overwrite(path, offset(block), []byte("bit rot"))

				for start := range 2 {
					s.stop(true)
					require.NoError(t, s.open())
					if s.idx.rebuilds != 1 {
						t.Fatalf("got %d rebuilds after start %d, want 1", s.idx.rebuilds, start+1)
					}
				}
				if known := require.Value(s.Inventory.Describe(hash, 0))(t); known.References != 1 {
					t.Errorf("got %d references to the acknowledged block, want 1", known.References)
				}
			})
		}
	}
}

func TestReplayKeepsAnIndexedCopy(t *testing.T) {
	s := withRedoRecords(t, 0)
	block := s.objects[0].blocks[0]
	_, want := s.locate(block.Hash)
	again := require.Value(s.storage.Volumes.Append(block, volume.Placement{}))(t)
	s.indexer.LogRedo(0, indexing.NewPending(blocktest.Owner(), block, again))

	s.checkAfterPowerLoss()
	if _, got := s.locate(block.Hash); got != want {
		t.Errorf("location: got %v, want %v", got, want)
	}
}

func TestRedoRecordNeedsOneOwnerAndOneSegment(t *testing.T) {
	s := withRedoRecords(t, 0)
	_, first := s.appendBlock(0)
	_, otherOwner := s.appendBlock(0)
	_, otherSegment := s.appendBlock(1)
	otherSegment.Owner = first.Owner

	for i, records := range [][]indexing.Pending{{first, otherOwner}, {first, otherSegment}, {otherSegment}} {
		if got := s.indexer.LogRedo(0, records...); got != indexing.NoRedo {
			t.Errorf("case %d: got a redo record at %v, want none", i, got)
		}
	}
}

func TestRedoRecordIsSyncedAlthoughItsBlocksAreDurable(t *testing.T) {
	s := withRedoRecords(t, 0)
	_, block := s.appendBlock(0)
	require.NoError(t, s.storage.Volumes.Sync(block.Location)) // as by a concurrent upload
	s.indexer.LogRedo(0, block)
	if s.disk.syncs != 2 {
		t.Errorf("got %d syncs, want 2", s.disk.syncs)
	}
}
