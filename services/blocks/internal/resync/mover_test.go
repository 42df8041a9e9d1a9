package resync

import (
	"reflect"
	"testing"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
)

// TestProgressIsOfTheWholeChange: an order names only the partitions that are not done yet, and two
// are filled at a time. The figures still count what is done, and expect what is to come.
func TestProgressIsOfTheWholeChange(t *testing.T) {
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
