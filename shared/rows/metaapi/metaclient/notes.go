package metaclient

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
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

// outboxesToCopy returns the tables that copyNotes must search before a request is sent.
func (o *operation) outboxesToCopy(e register.Effect) []metaapi.Table {
	if e.Minority.Holders == 0 || o.key.Table != metaapi.Objects || o.outboxes == nil {
		return nil
	}
	return o.outboxes(o.key.Bucket, o.key.Key)
}

// copyNotes prepares the write-back of another coordinator's write, which may have failed after it
// reached a minority. It copies the write's outbox records from there to a quorum, so that the write
// cannot take effect without them.
//
// Any holder will do: either it has accepted the value together with the records, or it has the value
// from a write-back that has copied them.
func (o *operation) copyNotes(ctx context.Context, e register.Effect) (err error) {
	tables := o.outboxesToCopy(e)
	if len(tables) == 0 {
		return nil
	}
	ctx, cancel := o.within(ctx, operationTimeout)
	defer cancel()

	for i, holder := range o.slot.target.Nodes {
		if !e.Minority.Holders.Has(i) {
			continue
		}
		err = together(tables, func(_ int, table metaapi.Table) error {
			first := metaapi.NoteKey(*o.key, e.Minority.Tag, register.Note{List: uint8(table)})
			return o.copyNotesFrom(ctx, holder, e.Request.Epoch, first)
		})
		if err == nil {
			break
		}
	}
	return err
}

// copyNotesFrom copies a node's outbox records whose row keys begin with the given key.
func (c *Client) copyNotesFrom(ctx context.Context, node object.NodeID, epoch uint64, first metaapi.RowKey) error {
	q := metaapi.ScanRequest{
		Epoch: epoch, Table: first.Table, Bucket: first.Bucket, Key: first.Key,
		FromKey: first.Key, FromSub: first.Sub, UntilSub: first.Sub + afterNoteNames, Limit: metaapi.MaxScanRows,
	}
	for {
		page, err := c.scanAt(ctx, node, &q)
		if err == nil && page.Old {
			err = fault.New(fault.Unavailable, "metadata node %s has a newer layout", node)
		}
		if err != nil {
			return err
		}

		for _, row := range page.Rows {
			q.FromSub = row.Sub + "\x00"
			if row.Deleted {
				continue
			}
			key := first
			key.Sub = row.Sub
			if err := c.createNote(ctx, key, row.Head); err != nil {
				return err
			}
		}
		if page.Exhausted {
			return nil
		}
	}
}

// afterNoteNames sorts after every register.Note.Name.
const afterNoteNames = "\xff\xff\xff\xff\xff\xff\xff"

var errNoteExists = errors.New("the outbox record exists or was delivered")

// createNote stores an outbox record at a quorum, unless its consumer has deleted it already.
func (c *Client) createNote(ctx context.Context, key metaapi.RowKey, text []byte) error {
	create := c.update(func(current metaapi.Row) (*metaapi.Value, error) {
		if !current.Op.IsZero() {
			return nil, errNoteExists
		}
		return metaapi.NoteValue(text), nil
	})

	o := &operation{Client: c, key: &key, co: create, authorized: true}
	_, err := o.run(ctx)
	switch {
	case err == nil, errors.Is(err, errNoteExists):
		return nil
	case fault.Is(o.err, fault.StorageFull):
		return o.err
	}
	return err
}

// skipWriteBack ends the round of a write-back whose outbox records could not be copied. Replicas without
// room for them count as refusing the value, so that the coordinator continues with the value that they store.
func (o *operation) skipWriteBack(e register.Effect, cause error) register.Effect {
	o.err = cause
	if !fault.Is(cause, fault.StorageFull) {
		return o.co.Timeout(e.Round)
	}

	for i := range o.slot.target.Nodes {
		if e.Minority.Holders.Has(i) {
			continue
		}
		if next := o.co.Fail(e.Round, i, register.Refusing); next.Do != register.Wait {
			return next
		}
	}
	return o.co.Timeout(e.Round)
}
