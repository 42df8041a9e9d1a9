package expirer

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// The sender of a replicated version chooses that version's modification time, so this time must
// not make any noncurrent version expire early.
func TestNoncurrentDaysCountFromArrival(t *testing.T) {
	w := newWorld(t)
	b := w.bucket(setting.Enabled, setting.LifecycleRule{ID: "old", Enabled: true, NoncurrentDays: 30})
	receive := func(key string, daysAgo int, marker bool) {
		h := record.ObjectHead{Version: object.NewVersionID(), Modified: w.now.AddDate(0, 0, -daysAgo)}
		h.Attributes = record.Attributes{Named: true, Replica: true, Marker: marker, Serial: uint64(h.Modified.UnixMicro())}
		w.change(b, key, func(c *versions.Change) error {
			if marker {
				return c.Insert(h, nil)
			}
			return c.Insert(h, record.ObjectBody{Kind: record.Inline}.Append(nil, record.NoChecksum))
		})
	}

	for _, key := range []string{"replaced", "deleted", "late"} {
		w.put(b, key)
	}
	w.run(100)
	receive("replaced", 99, false)
	receive("deleted", 99, true)
	receive("late", 101, false)
	w.run(30)
	w.want("replaced 30 days ago", w.left(b, "replaced"), "129 130")
	w.want("deleted 30 days ago", w.left(b, "deleted"), "129x 130")
	w.want("arrived 30 days ago", w.left(b, "late"), "130 131")
	w.run(1)
	w.want("replaced 31 days ago", w.left(b, "replaced"), "130")
	w.want("deleted 31 days ago", w.left(b, "deleted"), "130x")
	w.want("arrived 31 days ago", w.left(b, "late"), "131")
}
