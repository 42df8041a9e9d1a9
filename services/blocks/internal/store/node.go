package store

import (
	"context"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

var _ blockapi.Node = (*Store)(nil)

// Put implements blockapi.Node.
func (s *Store) Put(ctx context.Context, epoch uint64, owner blockapi.Owner, b blockapi.Block) error {
	return s.Writer.Put(ctx, epoch, owner, b)
}

// Get implements blockapi.Node.
func (s *Store) Get(ctx context.Context, h object.Hash) (blockapi.Block, error) {
	return s.Reader.Get(ctx, h)
}

// Reference implements blockapi.Node.
func (s *Store) Reference(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash) ([]object.Hash, error) {
	return s.Writer.Reference(ctx, epoch, owner, hashes)
}

// Epoch implements blockapi.Node.
func (s *Store) Epoch() uint64 { return s.Fence.Epoch() }

// Missed implements blockapi.Node.
func (s *Store) Missed(context.Context) { s.Resync.RequestComparison() }

// Fetch implements blockapi.Node. The owner is believed for a while, for nothing refers to
// the blocks before all of them are written.
func (s *Store) Fetch(ctx context.Context, epoch uint64, owner blockapi.Owner, hashes []object.Hash, from object.NodeID) error {
	missing, err := s.Writer.ReferenceIntact(ctx, epoch, owner, hashes)
	if err != nil || len(missing) == 0 {
		return err
	}
	s.Collector.RecordWrite(owner.Version)
	want := make([]index.Wanted, len(missing))
	for i, h := range missing {
		want[i] = index.Wanted{Hash: h, From: from}
	}
	return s.Resync.WantAt(ctx, want, 0)
}

// Release implements blockapi.Node.
func (s *Store) Release(_ context.Context, r blockapi.Released) {
	s.Collector.Release(r)
}

// Reading implements blockapi.Node.
func (s *Store) Reading(_ context.Context, versions []object.VersionID) {
	s.Collector.RecordReads(versions)
}

// GetRange implements blockapi.RangeNode.
func (s *Store) GetRange(ctx context.Context, h object.Hash, r blockapi.Range) (blockapi.Block, bool, error) {
	return s.Reader.GetRange(ctx, h, r)
}
