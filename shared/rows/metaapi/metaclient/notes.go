package metaclient

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// writeNotes stores the outbox records (notes) of a committed write with separate writes. Separate
// writes are needed if some replicas may have received the value from another coordinator, which
// rewrites the value without its outbox records. Errors: Indeterminate.
func (c *Client) writeNotes(ctx context.Context, key *metaapi.RowKey, row *register.Row, notes metaapi.Notes) error {
	for _, n := range notes(row.Value) {
		at, value := metaapi.NoteRow(*key, row.Tag, n)
		o := &operation{Client: c, key: &at, co: register.NewPut(c.clock, c.timing, value), authorized: true}
		if _, err := o.run(ctx); err != nil {
			return fault.New(fault.Indeterminate, "the row was written, but its change could not be queued for event notification or replication: %v", err)
		}
	}
	return nil
}
