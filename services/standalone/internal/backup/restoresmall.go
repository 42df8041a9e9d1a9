package backup

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxSmallBytes is the size up to which a request and its syncs cost more than encoding a block as JSON.
const maxSmallBytes = 256 << 10

// smallBlock is the only block of an object. The small blocks of a group are sent in one request.
type smallBlock struct {
	row   *pendingRow
	plain []byte
}

// isSmall reports whether the row itself lists the object's content, as one small block.
func (p *pendingRow) isSmall() bool {
	return p.Bytes <= maxSmallBytes && len(p.lists) == 1 && p.lists[0].hashes.Len() == 1
}

// loadMissing reads the block of a small object from the backup, unless the store can reference it.
func (r *restoreRun) loadMissing(ctx context.Context, row *pendingRow) ([]smallBlock, error) {
	l := row.lists[0]
	hash := l.hashes.At(0)
	missing, err := r.to.reference(ctx, l.owner, []object.Hash{hash})
	if err != nil || len(missing) == 0 {
		return nil, err
	}

	plain, err := readBlock(ctx, r.from, blockFile(hash))
	if err != nil {
		return nil, err
	}
	r.copied.Add(int64(len(plain)))
	return []smallBlock{{row, plain}}, nil
}

func (r *restoreRun) sendSmall(ctx context.Context, small []smallBlock) error {
	r.lock.renew(ctx)
	blocks := make([]adminapi.OwnedBlock, len(small))
	for i, b := range small {
		blocks[i] = adminapi.OwnedBlock{Owner: ownerToAPI(b.row.lists[0].owner), Data: b.plain}
	}
	return r.to.putBlocks(ctx, blocks)
}
