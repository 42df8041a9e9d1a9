package blocks_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// corruptBlock is a block whose only copy is corrupt, on the first node of a cluster.
type corruptBlock struct {
	*cluster
	owner   blockapi.Owner
	content []byte
	hash    object.Hash
}

func withCorruptBlock(t *testing.T, nodes int) corruptBlock {
	b := corruptBlock{cluster: newCluster(t, nodes, 1), owner: blocktest.Owner(), content: blocktest.Random(5000)}
	b.hash = b.put(b.owner, b.content)
	b.stop(b.ids[0])
	b.start(b.ids[0])
	b.damage(b.ids[0])
	return b
}

// moveTo changes the layout, so that the given node replaces the block's replica.
func (b corruptBlock) moveTo(receiver object.NodeID) { b.change(nil, func(string) {}, receiver) }

func (b corruptBlock) delete(owner blockapi.Owner) {
	b.meta.kill(owner)
	b.Release(b.t.Context(), blockapi.Released{Bucket: owner.Bucket, Key: owner.Key, Version: owner.Version, Manifest: owner.Manifest})
}

func (b corruptBlock) awaitReferences(node object.NodeID, want int64) {
	b.t.Helper()
	require.Eventually(b.t, "the references are as expected", func() error {
		got := b.all(node).Refs
		return require.That(got == want, "got %d references, want %d", got, want)
	}, require.Within(90*time.Minute))
}

func (b corruptBlock) awaitEmptyQueue(node object.NodeID) {
	b.t.Helper()
	require.Eventually(b.t, "the repair ends", func() error {
		return require.That(b.count(node, "hangar_blocks_resync_done_total") > 0, "it is still queued")
	}, require.Within(90*time.Minute))
}

func TestUploadRepairsACorruptBlockOfARemovedNodePermanently(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		b := withCorruptBlock(t, 2)
		receiver := b.ids[1]
		b.moveTo(receiver)
		b.stop(b.ids[0])

		time.Sleep(sevenAttempts)
		failed, done := b.count(receiver, "hangar_blocks_resync_failed_total"), b.count(receiver, "hangar_blocks_resync_done_total")
		if failed == 0 || done != 0 {
			t.Errorf("got %v failed attempts and %v finished repairs, want only failures", failed, done)
		}

		again := blocktest.Owner()
		b.put(again, b.content)
		b.awaitEmptyQueue(receiver)
		b.awaitReferences(receiver, 2)
		b.delete(again)
		b.awaitReferences(receiver, 1)
		require.NoError(t, b.holds(receiver, b.hash, b.content))
	})
}

func TestRepairOfACorruptBlockEndsWithItsObject(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		b := withCorruptBlock(t, 2)
		receiver := b.ids[1]
		b.moveTo(receiver)
		b.stop(b.ids[0])

		b.delete(b.owner)
		b.awaitReferences(receiver, 0)
		b.awaitEmptyQueue(receiver)
	})
}

// The receiver has not filled the partition from the former member, and first meets the block when that
// node hands it over.
func TestCorruptionFoundDuringTheHandOverIsReported(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		b := withCorruptBlock(t, 2)
		former, receiver := b.ids[0], b.ids[1]
		b.ctl.set(everywhere(2, receiver))
		b.awaitReferences(receiver, 1)
		b.stop(former)

		time.Sleep(sevenAttempts)
		b.awaitLossReported(receiver, true)
	})
}

func TestReferencesOfALostBlockFollowALayoutChange(t *testing.T) {
	rpctest.OnFakeClock(t, func(t *testing.T) {
		b := withCorruptBlock(t, 3)
		b.moveTo(b.ids[1])
		b.stop(b.ids[0])
		b.moveTo(b.ids[2])
		b.awaitReferences(b.ids[1], 0)
		b.awaitReferences(b.ids[2], 1)
	})
}
