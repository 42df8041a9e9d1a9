package objects

import (
	"context"
	"sync"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// cleanupBatch collects the blind writes of versionChange.cleanUp, which needs none of their
// results, until flush. All other row operations run at once.
type cleanupBatch struct {
	metaapi.Rows
	settings *settings

	mu   sync.Mutex
	puts map[metaapi.RowKey]*metaapi.Value // guarded by mu
}

func newCleanupBatch(internal *storage) *cleanupBatch {
	return &cleanupBatch{Rows: &internal.rows, settings: internal.settings, puts: map[metaapi.RowKey]*metaapi.Value{}}
}

// Put queues a write.
func (b *cleanupBatch) Put(_ context.Context, key metaapi.RowKey, value *metaapi.Value) (metaapi.Written, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.puts[key] = value
	return metaapi.Written{}, nil
}

// flush writes the queued rows, and logs failures. It must not run concurrently with Put.
func (b *cleanupBatch) flush(ctx context.Context) {
	changes := make([]metaapi.Change, 0, len(b.puts))
	for key, value := range b.puts {
		changes = append(changes, metaapi.Change{Key: key, Blind: true, Value: value})
	}

	clean, done := cleanupContext(ctx)
	defer done()
	for i, result := range b.UpdateMany(clean, changes) {
		message := erasureFailed
		if changes[i].Value == nil {
			message = tidyFailed
		}
		b.settings.logCleanup(ctx, message, result.Err)
	}
}
