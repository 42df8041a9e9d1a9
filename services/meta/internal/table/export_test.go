package table

import "context"

// Adopt lets tests adopt an epoch without a request.
func (t *Table) Adopt(ctx context.Context, epoch uint64) error { return t.adopt(ctx, epoch) }
