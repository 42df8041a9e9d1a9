package replicator

import (
	"net/http"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Listings have whole seconds, so only the time of arrival can order a version within the backup's second.
func TestArrivalInTheSecondOfTheBackup(t *testing.T) {
	second := time.Unix(1700000000, 0)
	j := job{session: &session{targetConfig: new(targetConfig), mode: replication.Replicas}}
	j.remote.RestoredFrom = second.Add(500 * time.Millisecond)
	for arrived, want := range map[string]bool{
		second.Add(400 * time.Millisecond).Format(time.RFC3339Nano): false,
		second.Add(600 * time.Millisecond).Format(time.RFC3339Nano): true,
		"": true,
	} {
		head := &remote.Head{Version: remote.Version{Modified: second}, Header: http.Header{"X-Hangar-Arrived": {arrived}}}
		if late, known := j.arrivedSinceBackup(head); late != want || !known {
			t.Errorf("arrived at %q: late %v, known %v", arrived, late, known)
		}
	}
}
