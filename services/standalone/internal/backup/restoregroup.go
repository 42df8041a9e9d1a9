package backup

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/cluster/adminapi"
)

// The blocks of a group are unprotected until its rows are written, so a group may take no longer
// than a photo. Only a group of one object can be larger.
const maxGroupObjects, maxGroupBytes = 64, 4 << 20

// restoreGroup holds consecutive rows whose blocks are sent concurrently, and which are then written
// in one request. So they share the store's syncs.
type restoreGroup struct {
	rows []*pendingRow
	// objects and bytes count only the rows that have blocks to send.
	objects int
	bytes   int64
}

func (g *restoreGroup) hasRoom(row *pendingRow) bool {
	return len(row.lists) == 0 || g.objects == 0 || g.objects < maxGroupObjects && g.bytes+row.Bytes <= maxGroupBytes
}

func (g *restoreGroup) add(row *pendingRow) {
	g.rows = append(g.rows, row)
	if len(row.lists) > 0 {
		g.objects++
		g.bytes += row.Bytes
	}
}

// restoreGroup sends the blocks of a group, and writes the rows whose blocks have all arrived.
func (r *restoreRun) restoreGroup(ctx context.Context, g restoreGroup) error {
	var mu sync.Mutex // guards the three variables below
	failed := map[*pendingRow]bool{}
	var claims []adminapi.Row
	var small []smallBlock

	record := func(row *pendingRow, err error) error {
		mu.Lock()
		defer mu.Unlock()
		failed[row] = err != nil
		if err := r.recordFailure(r.names.row(&row.Row), err); err != nil {
			return fmt.Errorf("%q: %w", row.Key, err)
		}
		return nil
	}

	withBlocks := slices.DeleteFunc(slices.Clone(g.rows), func(row *pendingRow) bool { return len(row.lists) == 0 })
	err := forEach(ctx, maxGroupObjects, withBlocks, func(ctx context.Context, row *pendingRow) (err error) {
		var claimed []adminapi.Row
		var unsent []smallBlock
		if row.isSmall() {
			unsent, err = r.loadMissing(ctx, row)
		} else {
			claimed, err = r.sendBlocks(ctx, row.Bytes, row.lists)
		}

		mu.Lock()
		claims = append(claims, claimed...)
		small = append(small, unsent...)
		mu.Unlock()
		return record(row, err)
	})
	if err != nil {
		return err
	}
	if err := r.sendSmall(ctx, small, record); err != nil {
		return err
	}

	if err := r.write(ctx, slices.DeleteFunc(g.rows, func(row *pendingRow) bool { return failed[row] })...); err != nil {
		return err
	}
	if len(claims) == 0 {
		return nil
	}
	return r.recordFailure(r.names.row(&withBlocks[0].Row), r.endClaims(ctx, claims)) // an object with claims is alone
}
