package backup

import (
	"context"
	"errors"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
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

	plain, err := r.loadBlock(ctx, hash)
	if err != nil {
		return nil, err
	}
	return []smallBlock{{row, plain}}, nil
}

// sendSmall sends blocks in one request. If the store refuses that, because of one block or because the
// token lacks the scope, each block is sent alone, and its result goes to record.
func (r *restoreRun) sendSmall(ctx context.Context, small []smallBlock, record func(*pendingRow, error) error) error {
	r.lock.renew(ctx)
	blocks := make([]adminapi.OwnedBlock, len(small))
	for i, b := range small {
		blocks[i] = adminapi.OwnedBlock{Owner: ownerToAPI(b.row.lists[0].owner), Data: b.plain}
	}

	err := r.to.putBlocks(ctx, blocks)
	if e, ok := errors.AsType[*adminclient.Error](err); !ok || !e.Refused() && !concernsItem(err) {
		return err
	}
	return forEach(ctx, maxGroupObjects, small, func(ctx context.Context, b smallBlock) error {
		return record(b.row, r.to.putBlock(ctx, b.row.lists[0].owner, b.plain))
	})
}
