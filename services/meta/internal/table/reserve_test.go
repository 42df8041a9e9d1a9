package table_test

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	objectrecord "hangar.example/hangar.git/shared/rows/record"
)

func TestOnlyHistoryChangesUseTheReserve(t *testing.T) {
	for free, roomForHistory := range map[int64]bool{7 << 20: true, 4 << 20: false} {
		options := segment.Options{SegmentBytes: 64 << 10, ReserveBytes: 8 << 20, FreeBytes: func(string) (int64, error) { return free, nil }}
		n := startWith(t, openStore(t, t.TempDir()), options)
		row := func(a objectrecord.Attributes, size int) *metaapi.Value {
			o := objectrecord.Object{ObjectHead: objectrecord.ObjectHead{Modified: time.UnixMilli(1), Attributes: a}, Content: make([]byte, size)}
			return o.Value()
		}

		for _, c := range []struct {
			key     metaapi.RowKey
			value   *metaapi.Value
			history bool
		}{
			{objectKey("rewound"), row(objectrecord.Attributes{Serial: 1, Named: true, Apart: true}, 4096), true},
			{objectKey("deleted"), row(objectrecord.Attributes{Serial: 1, Named: true, Marker: true}, 0), true},
			{objectrecord.PageKey(bucket, "page", objectrecord.PageID{}), value("page", ""), true},
			{objectKey("uploaded"), row(objectrecord.Attributes{}, 4096), false},
			{objectrecord.ContentOf(bucket, "content", object.NewVersionID()), value("content", ""), false},
		} {
			_, err := n.Handle(t.Context(), c.key, register.Request{Kind: register.Apply, Row: register.Row{Tag: tag(1), Op: tag(1), Value: c.value}})
			if want := c.history && roomForHistory; want && err != nil || !want && !fault.Is(err, fault.StorageFull) {
				t.Errorf("%s with %d bytes free: got %v, want accepted = %v", c.key.Key, free, err, want)
			}
		}
	}
}
