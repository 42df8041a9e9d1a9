package backup

import (
	"encoding/json"
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
)

func TestBackupForThePreviousReleaseLeavesOutNewerRecords(t *testing.T) {
	policy := func(name string, format feature.Level) control.Record {
		return control.Record{Key: "policy." + name, Value: json.RawMessage(fmt.Sprintf(`{"format":%d,"data":{}}`, format))}
	}
	run := backupRun{session: newSession(nil), options: Options{Level: feature.Oldest}, names: require.Value(namesOf(nil))(t)}

	kept := run.downgradeRecords([]control.Record{policy("old", feature.Oldest), policy("new", feature.Newest)})
	if len(kept) != 1 || kept[0].Key != "policy.old" {
		t.Errorf("kept %s, want only policy.old", kept)
	}
	if left := run.log.Report().Of(tooNew); left.Count != 1 {
		t.Errorf("reported %v as left out, want policy.new", left.Names())
	}
}
