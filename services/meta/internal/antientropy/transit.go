package antientropy

import (
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
)

// skipInTransit filters out the rows that may differ from node n only because their write is still
// crossing a slow link, and returns their slices too. It records in w.arrival when to compare them
// again. A repair would send such a row over the link a second time.
//
// The time of a row's write is taken from the timestamp in the row's register.Tag. At worst, a
// wrong clock causes a second transfer or a bounded delay.
func (w *Worker) skipInTransit(n object.NodeID, rows []Row) (rest []Row, skipped metaapi.Slices) {
	if w.Far == nil || !w.Far(n) {
		return rows, skipped
	}

	rest = slices.DeleteFunc(rows, func(row Row) bool {
		transit := metafar.TransitTime(row.Size)
		age := w.Now().Sub(time.UnixMicro(row.Tag.Time))
		if age.Abs() >= transit {
			return false
		}
		if at := simtime.Now().Add(transit - age); at.After(w.arrival) {
			w.arrival = at
		}
		skipped.Add(record.Slice(row.Key.Bucket, row.Key.Key))
		return true
	})
	return rest, skipped
}
