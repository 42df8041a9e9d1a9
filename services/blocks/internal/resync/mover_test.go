package resync

import (
	"reflect"
	"testing"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
)

// TestProgressCoversTheWholeChange checks that the reported progress covers a whole layout change,
// including finished partitions and an estimate for pending partitions. A transfer request lists
// only unfinished partitions, and only two partitions are copied at a time.
func TestProgressCoversTheWholeChange(t *testing.T) {
	m := &Mover{filled: map[layout.Partition]*fill{
		0: {items: 10, total: 10, bytes: 1000, totalBytes: 1000},
		1: {items: 5, total: 30, bytes: 500, totalBytes: 3000},
	}}
	var got nodeapi.Progress
	m.sum(&got, 8)
	if want := (nodeapi.Progress{Items: 15, ItemsTotal: 200, Bytes: 1500, BytesTotal: 20_000}); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}
