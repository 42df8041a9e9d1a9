package bodies

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/segment"
)

func TestRecentRecordsKeepTheNewestWithinTheirBytes(t *testing.T) {
	const size, added = 33 << 10, maxRecentRecords
	r := require.Value(newRecentRecords(1))(t)
	data := make([]byte, size)
	for i := range int64(added) {
		r.add(segment.Location{Offset: i}, data)
		r.add(segment.Location{Offset: i}, data)
	}

	if got, want := r.records.Len(), maxRecentBytes/size; got != want {
		t.Errorf("cached records: got %d, want %d", got, want)
	}
	if !r.records.Contains(segment.Location{Offset: added - 1}) {
		t.Error("the newest record is not cached")
	}
}
