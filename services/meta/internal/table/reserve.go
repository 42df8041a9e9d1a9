package table

import (
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/rows/metaapi"
	objectrecord "hangar.example/hangar.git/shared/rows/record"
)

// checkRoom refuses a value for which the disk has no room. Errors: StorageFull.
func (t *Table) checkRoom(c *change) error {
	err := t.bodies.Writable()
	if err != nil && mayUseReserve(c) {
		return t.bodies.WritableUrgently()
	}
	return err
}

// mayUseReserve reports whether a write only changes the version history of an object, as a rewind
// or a deletion does. Both must work on a full disk. An upload is still refused, because it has to
// write its content row first.
func mayUseReserve(c *change) bool {
	switch c.key.Table {
	case metaapi.Objects:
		head, err := objectrecord.DecodeObjectHead(c.q.Row.Value.Head)
		return err == nil && (head.Apart || head.Marker)
	case metaapi.Versions:
		return !objectrecord.IsContentSub(c.key.Sub)
	default:
		return pointintime.IsRecord(c.key)
	}
}
