package backup

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
)

func TestOnlyAWholeRestoreContinuesLegacyBackups(t *testing.T) {
	store := func(keyCreated string, ids ...object.BucketID) *bucketNames {
		return &bucketNames{ids: ids, keysCreated: map[string]string{"GK1": keyCreated}}
	}
	a, b := object.BucketID{1}, object.BucketID{2}
	for name, c := range map[string]struct {
		store *bucketNames
		want  bool
	}{
		"all buckets":                     {store("later", a, b), true},
		"a bucket deleted since":          {store("then", a), true},
		"one bucket and a configured key": {store("later", a), false},
		"no bucket":                       {store("then"), false},
	} {
		if got := c.store.descendsFrom(store("then", a, b)); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
