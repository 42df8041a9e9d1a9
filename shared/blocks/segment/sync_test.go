package segment

import (
	"path/filepath"
	"testing"
)

// The power-loss simulations replace both kinds of sync. The real ones must reach the operating
// system, which only their errors can show.
func TestDefaultSyncsReachTheSystem(t *testing.T) {
	opts, dir := Options{}.withDefaults(), t.TempDir()
	f, err := opts.OpenFile(filepath.Join(dir, "file"), true)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	if f.Sync() == nil {
		t.Error("a closed file was synced")
	}
	if opts.SyncDir(filepath.Join(dir, "absent")) == nil {
		t.Error("an absent directory was synced")
	}
}
