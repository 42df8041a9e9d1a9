package auditor

import (
	"encoding/json"
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestChangedEntriesOfALargeMapAreListed(t *testing.T) {
	grants := map[string]any{}
	for i := range 2000 {
		grants[fmt.Sprintf("GK%024d", i)] = map[string]bool{"read": true}
	}
	record := func() json.RawMessage { return require.Value(json.Marshal(map[string]any{"keys": grants}))(t) }

	w := written{key: "bucket.1", before: record()}
	delete(grants, fmt.Sprintf("GK%024d", 7))
	grants["new"] = map[string]any{"owner": true, "Secret": "text"}
	w.after = record()

	var got string
	for _, c := range w.changes() {
		got += fmt.Sprintln(c.Field, c.Before, c.After)
	}
	want := "keys.GK000000000000000000000007 map[read:true] <nil>\nkeys.new <nil> map[Secret:(hidden) owner:true]\n"
	if got != want {
		t.Errorf("changes: got %.500q, want %q", got, want)
	}
}
