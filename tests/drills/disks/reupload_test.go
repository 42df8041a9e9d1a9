package disks

import (
	"bytes"
	"encoding/json"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// Garbage collection keeps a block while any version references it, so the repaired object must be
// among the owners as soon as the upload has returned.
func TestUploadRepairsALostObjectPermanently(t *testing.T) {
	t.Parallel()
	m, paths := startArray(t, 3, "HANGAR_DISK_COPIES=1")
	m.writeBlocks(4)
	block := m.facts.Objects()["photo-000"]
	dead := holders(t, paths, block)[0]
	unplug(t, dead)
	m.refuses("no online disk has", "disk", "replace", dead)
	m.followAdvice("cannot be read from any attached disk")
	m.wantProblem("data is lost")
	require.Eventually(t, "no disk waits for the lost blocks", func() error { return drills.DisksRedundant(m.Admin) })

	require.NoError(t, m.facts.Put(t.Context(), m.client(), "again", block))
	require.NoError(t, drills.Expect(t.Context(), m.client(), "photo-000", block, ""))

	var bucket struct{ ID string }
	m.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	var again struct {
		Versions []struct{ Blocks []struct{ Hash string } }
	}
	m.AdminCall("GET", "/v2/InspectObject?key=again&bucketId="+bucket.ID, nil, &again)
	var info json.RawMessage
	m.AdminCall("POST", "/v2/GetBlockInfo?node=*", map[string]string{"blockHash": again.Versions[0].Blocks[0].Hash}, &info)
	if !bytes.Contains(info, []byte(`"photo-000"`)) {
		t.Errorf("got the owners %s, want photo-000 among them", info)
	}
}
