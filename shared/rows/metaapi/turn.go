package metaapi

import "context"

// Queued is implemented by Rows whose replicas may stand behind a slow line.
type Queued interface {
	// Turn waits until a write of so many bytes to a row would not crowd the line. done must
	// follow the write. Errors: Unavailable and that of ctx; nothing was sent then.
	Turn(ctx context.Context, key RowKey, bytes int) (done func(), err error)
}

// Turn is that of Queued, if rows are. It is for clients' content within rows, and comes before
// anything whose time is limited: the wait is as long as the queue.
func Turn(ctx context.Context, rows Rows, key RowKey, bytes int) (done func(), err error) {
	if q, ok := rows.(Queued); ok {
		return q.Turn(ctx, key, bytes)
	}
	return func() {}, nil
}
