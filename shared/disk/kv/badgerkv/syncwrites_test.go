package badgerkv

import "testing"

// The block store's power-loss simulation assumes that a commit is durable when it returns.
func TestCommitsAreSyncedByDefault(t *testing.T) {
	s, err := Open(t.TempDir(), Options{MemTableBytes: 8 << 20, ReserveBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if !s.db.Load().Opts().SyncWrites {
		t.Error("Badger does not sync its write-ahead log")
	}
}
