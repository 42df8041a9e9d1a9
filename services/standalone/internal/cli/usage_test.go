package cli

import (
	"maps"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestKeyLabels(t *testing.T) {
	got := keyLabels([]adminv2.UsageRow{
		{KeyID: "GK1", KeyName: "backup"},
		{KeyID: "GK2", KeyName: "backup"},
		{KeyID: "GK3", KeyName: "app", Bucket: "photos"},
		{KeyID: "GK3", KeyName: "app", Bucket: "logs"},
		{KeyID: "GK4"},
		{},
	})
	want := map[string]string{"GK1": "backup (GK1)", "GK2": "backup (GK2)", "GK3": "app", "GK4": "GK4", "": "(anonymous)"}
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
