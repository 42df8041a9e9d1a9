package backups

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// rowConcurrency is the number of rows that one request reads or writes concurrently.
	rowConcurrency = 16
	// blockConcurrency is the number of blocks that one request writes concurrently.
	blockConcurrency = 64
	// responseBytes is the size after which no more rows are added to a response.
	responseBytes = 4 << 20
)

// Heads lists the rows of one table and bucket after the given row, without their bodies.
func (s *Service) Heads(ctx context.Context, after metaapi.RowKey) (metaapi.Page, error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return metaapi.Page{}, err
	}
	page, err := s.SurvivingRows.Scan(ctx, metaapi.Range{
		Table: after.Table, Bucket: after.Bucket, FromKey: after.Key, FromSub: after.Sub, FromExcluded: after.Key != "",
		Limit: metaapi.MaxScanLimit,
	})
	if after.Table == metaapi.Objects {
		for i := range page.Entries { // a backup compares these heads with those of the exported rows
			page.Entries[i].Head = record.WithoutPrefixes(page.Entries[i].Head)
		}
	}
	return page, err
}

// ReadRows reads the named rows in order until the response is full, so it may return fewer rows
// than requested. A missing row is nil. For an object, ReadRows reads the version that RowName.Sub
// names, or the current version if Sub is empty.
func (s *Service) ReadRows(ctx context.Context, names []adminapi.RowName) ([]*adminapi.Row, error) {
	if err := ops.NeedRows(s.Rows); err != nil {
		return nil, err
	}
	return readBatch(ctx, names, func(ctx context.Context, name adminapi.RowName) (*adminapi.Row, int, error) {
		row, err := s.exportRow(ctx, name)
		return row, rowSize(row), err
	})
}

// readBatch calls the given function concurrently for the first requests in the list, and stops
// once the results total responseBytes.
func readBatch[In, Out any](ctx context.Context, requests []In, read func(context.Context, In) (Out, int, error)) (out []Out, err error) {
	for size := 0; len(out) < len(requests) && size < responseBytes; {
		some := requests[len(out):min(len(out)+rowConcurrency, len(requests))]
		got, sizes := make([]Out, len(some)), make([]int, len(some))
		g, ctx := errgroup.WithContext(ctx)
		for i := range some {
			g.Go(func() (err error) {
				got[i], sizes[i], err = read(ctx, some[i])
				return err
			})
		}

		if err := g.Wait(); err != nil {
			return nil, err
		}
		for _, n := range sizes {
			size += n
		}
		out = append(out, got...)
	}
	return out, nil
}

func rowSize(r *adminapi.Row) int {
	if r == nil {
		return 0
	}
	return len(r.Key) + len(r.Head) + len(r.Version) + len(r.Body)
}

// RowKey converts an Admin API row name to a metadata row key.
func RowKey(n adminapi.RowName) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Table(n.Table), Bucket: n.Bucket, Key: string(n.Key), Sub: string(n.Sub)}
}

func (s *Service) needBlocks() error {
	if s.Blocks == nil {
		return fault.New(fault.NotImplemented, "this admin service has no connection to the block service")
	}
	return nil
}

// ReadBlock reads a block. Errors: NotFound, also if every replica is corrupt, or after hangar layout
// rescue if no surviving replica has the block.
func (s *Service) ReadBlock(ctx context.Context, h object.Hash) ([]byte, error) {
	if err := s.needBlocks(); err != nil {
		return nil, err
	}
	plain, err := s.Blocks.Get(ctx, h)
	if fault.Is(err, fault.Corrupt) {
		return nil, fault.Wrap(fault.NotFound, err, "every replica is corrupt")
	}
	if fault.Is(err, fault.Unavailable) && s.View().Cluster.Consistency.ReadsOne() && s.OnlyOnDownNodes(ctx, h) {
		return nil, fault.New(fault.NotFound, "block %s is on no node that is up", h)
	}
	return plain, err
}

// Block is a block of a backup.
type Block struct {
	Owner blockapi.Owner
	Plain []byte
}

// RestoreBlocks stores blocks of a backup. They are written concurrently, so that they share syncs.
func (s *Service) RestoreBlocks(ctx context.Context, blocks ...Block) error {
	if err := s.needBlocks(); err != nil {
		return err
	}
	for _, b := range blocks {
		if len(b.Plain) == 0 || len(b.Plain) > blockapi.MaxBlockBytes {
			return fault.New(fault.Invalid, "a block of %d bytes", len(b.Plain))
		}
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(blockConcurrency)
	for _, b := range blocks {
		g.Go(func() error {
			_, err := s.Blocks.Put(ctx, b.Owner, b.Plain)
			return err
		})
	}
	return g.Wait()
}

// ReferenceBlocks adds a manifest's reference to the blocks if all of the blocks exist. If `read`
// is true, it also reads each block, and returns the hashes of the unreadable blocks.
func (s *Service) ReferenceBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash, read bool) (complete bool, missing []object.Hash, err error) {
	if err := s.needBlocks(); err != nil {
		return false, nil, err
	}
	if read { // reading first lets the block nodes discover their corrupt replicas
		if missing, err = s.unreadableBlocks(ctx, hashes); err != nil || len(missing) > 0 {
			return false, missing, err
		}
	}
	err = s.Blocks.Reference(ctx, owner, hashes)
	if fault.Is(err, fault.NotFound) {
		return false, nil, nil
	}
	return err == nil, nil, err
}

// unreadableBlocks returns the blocks that have no intact replica on a reachable node.
func (s *Service) unreadableBlocks(ctx context.Context, hashes []object.Hash) (missing []object.Hash, err error) {
	const concurrency = 8 // bounds the blocks in memory
	bad := make([]bool, len(hashes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(concurrency)
	for i, h := range hashes {
		g.Go(func() error {
			plain, err := s.Blocks.Get(ctx, h)
			if err == nil {
				s.Blocks.Recycle(plain)
			}
			bad[i] = someReplicaLacks(err)
			if bad[i] {
				return nil
			}
			return err
		})
	}

	err = g.Wait()
	for i, h := range hashes {
		if bad[i] {
			missing = append(missing, h)
		}
	}
	return missing, err
}

// someReplicaLacks reports whether a node has answered a failed read that its copy is missing or corrupt.
// A restore then writes the block again, instead of waiting for the nodes that are down.
func someReplicaLacks(err error) bool {
	if fault.Is(err, fault.NotFound) || fault.Is(err, fault.Corrupt) {
		return true
	}

	var replicas interface{ Unwrap() []error }
	return errors.As(err, &replicas) && slices.ContainsFunc(replicas.Unwrap(), someReplicaLacks)
}
