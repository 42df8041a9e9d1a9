package store

import (
	"os"
	"runtime"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

func (w *world) missing(t testing.TB) []object.Hash {
	t.Helper()
	hashes, err := w.Inventory.Missing(object.Hash{}, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return hashes
}

func (w *world) isDistrusted() bool {
	return len(w.idx.Damage()) > 0
}

// withSilentCorruption returns a store whose only block is corrupt, and has not been read since.
func withSilentCorruption(t *testing.T) (*simulation, simObject) {
	s := newSimulation(t, 0)
	require.NoError(s.t, s.upload(s.newBlocks(1, 5000)))
	s.corrupt()
	return s, s.objects[0]
}

func TestPutReplacesASilentlyCorruptCopy(t *testing.T) {
	s, o := withSilentCorruption(t)
	require.NoError(s.t, s.upload(o.blocks))
	s.mustRead(o.blocks[0])
	if missing := s.missing(t); len(missing) > 0 {
		t.Errorf("still missing: %v", missing)
	}
}

func TestConfirmRefusesASilentlyCorruptCopy(t *testing.T) {
	s, o := withSilentCorruption(t)
	require.NoError(s.t, s.Partitions.Follow(t.Context(), &layout.Ring{Epoch: 1, Bits: 1, Nodes: []object.NodeID{testNode}, Assign: [][]uint16{{0}, {0}}}, testNode))
	leaving := object.NewNodeID()
	lacking, err := s.Peer.Confirm(t.Context(), 1, leaving, []blockapi.Entry{{Hash: o.blocks[0].Hash, Owners: []blockapi.Owner{o.owner}}})
	if err != nil || len(lacking) != 1 {
		t.Fatalf("the other node may delete the last good copy: lacking %v, %v", lacking, err)
	}
	if due, _, err := s.Resync.Due(9); err != nil || len(due) != 1 || due[0].From != leaving || !due[0].Suspect {
		t.Errorf("the repair is not queued: %+v, %v", due, err)
	}
}

func TestFetchNoticeVerifiesTheLocalCopy(t *testing.T) {
	s, o := withSilentCorruption(t)
	require.NoError(s.t, s.Fetch(t.Context(), epoch, blocktest.Owner(), o.hashes(), object.NewNodeID()))
	if s.Resync.Wanted() != 1 {
		t.Error("the block is not fetched")
	}
}

func TestMissingBlockStaysListedUntilItIsDeleted(t *testing.T) {
	s, o := withSilentCorruption(t)
	s.check()
	_, _, err := s.Resync.Unwant(t.Context(), object.Hash{}, 9)
	require.NoError(s.t, err)
	s.reboot(true)
	require.NoError(s.t, s.Resync.QueueMissing(t.Context()))
	if !slices.Equal(s.missing(t), o.hashes()) || s.Resync.Wanted() != 1 {
		t.Fatalf("after clearing the queue and a restart: missing %v, %d queued", s.missing(t), s.Resync.Wanted())
	}
	require.NoError(s.t, s.delete())
	if missing := s.missing(t); len(missing) > 0 {
		t.Errorf("after the deletion: missing %v", missing)
	}
}

func TestPutDoesNotRelyOnAVanishedDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: it removes a directory with open files")
	}

	s := newSimulation(t, 0)
	for range 9 {
		require.NoError(s.t, s.upload(s.newBlocks(1, 1000)))
	}

	require.NoError(s.t, os.RemoveAll(s.path(1)))
	if s.storage.Volumes.Rescue() == nil {
		t.Fatal("the loss of the directory was not noticed")
	}

	for _, o := range s.objects {
		require.NoError(s.t, s.upload(o.blocks))
	}
	s.use[1] = "=lost"
	delete(s.disk.dirs, volume.SegmentsOf(s.path(1)))
	s.reboot(true)
	s.check()
}

func TestReferenceDoesNotRelyOnAVanishedDirectory(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("needs Unix: it removes a directory with open files")
	}

	s := newSimulation(t, 0)
	for range 9 {
		require.NoError(t, s.upload(s.newBlocks(1, 1000)))
	}
	require.NoError(t, os.RemoveAll(s.path(1)))
	if s.storage.Volumes.Rescue() == nil {
		t.Fatal("the loss of the directory was not noticed")
	}

	var refused []object.Hash
	for _, o := range s.objects {
		refused = append(refused, require.Value(s.Reference(t.Context(), epoch, blocktest.Owner(), o.hashes()))(t)...)
	}

	s.use[1] = "=lost"
	delete(s.disk.dirs, volume.SegmentsOf(s.path(1)))
	s.reboot(true)
	slices.SortFunc(refused, func(a, b object.Hash) int { return slices.Compare(a[:], b[:]) })
	if lost := s.missing(t); len(lost) == 0 || !slices.Equal(refused, lost) {
		t.Errorf("refused blocks: got %v, want the lost ones, %v", refused, lost)
	}
}

// A bit flip before the checksum was computed leaves a copy that only its hash exposes.
func TestCopyThatFailedItsHashIsNotServed(t *testing.T) {
	s := newSimulation(t, 0)
	b := s.newBlocks(1, 5000)[0]
	b.Data[0]++
	b.Hashed = true
	require.NoError(t, s.Put(t.Context(), epoch, blocktest.Owner(), b))
	if require.Value(s.Reader.Check(t.Context(), b.Hash))(t) {
		t.Fatal("the corrupt copy has passed verification")
	}

	if _, _, err := s.GetRange(t.Context(), b.Hash, blockapi.Range{Length: 10}); !fault.Is(err, fault.Corrupt) {
		t.Errorf("GetRange: got %v, want Corrupt", err)
	}
	if _, err := s.Get(t.Context(), b.Hash); !fault.Is(err, fault.Corrupt) {
		t.Errorf("Get: got %v, want Corrupt", err)
	}
	if _, err := s.Reader.Open(t.Context(), b.Hash); !fault.Is(err, fault.Corrupt) {
		t.Errorf("Open: got %v, want Corrupt", err)
	}
}

// The index knows nothing of the blocks on the returning disk, as after release 1.0 declared it lost.
func TestLostDiskReturnsAfterAnIndexRebuild(t *testing.T) {
	s := newSimulation(t, 0)
	for range 12 {
		require.NoError(s.t, s.uploadNew())
	}

	s.takeAway(s.path(1))
	s.use[1] = "=lost"
	s.idx = &simIndex{disk: s.disk, distrusted: true}
	s.boot()
	if n := len(s.missing(t)); n == 0 || n != len(s.absent) {
		t.Fatalf("the rebuild lists %d of %d blocks as missing", n, len(s.absent))
	}

	s.check()
	s.returnDisk()
	s.check()
	require.NoError(s.t, s.compact())
	s.check()
}

func TestCorruptRecordHeaderLosesNoBlock(t *testing.T) {
	s := newSimulation(t, 0)
	for range 12 {
		require.NoError(s.t, s.upload(s.newBlocks(1, 1000)))
	}

	for _, o := range s.objects[:3] { // the first record of each directory
		path, at := s.locate(o.blocks[0].Hash)
		s.disk.flipBit(path, at.Offset-20)
	}

	o := s.objects[0]
	if good, err := s.Reader.Check(t.Context(), o.blocks[0].Hash); good || err != nil {
		t.Fatalf("the corrupt header passes verification: %v", err)
	}
	if repaired, err := s.Writer.RepairHeader(t.Context(), o.owner, o.blocks[0].Hash); !repaired || err != nil || len(s.missing(t)) > 0 {
		t.Errorf("the header is not repaired: %v", err)
	}

	s.use[1] = "=ro"
	s.reboot(true)
	require.NoError(s.t, s.Balancer.Drain(t.Context()))
	if d := s.directory(t, "b"); d.State != volume.Empty {
		t.Errorf("the drain stops at the corrupt header: %+v", d)
	}
	s.check()
}
