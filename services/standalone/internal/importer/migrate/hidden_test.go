package migrate

import (
	"fmt"
	"testing"
)

// TestVisibilityIsTrackedPerFolder checks that visibility is tracked for each top-level folder and each kind of data.
func TestVisibilityIsTrackedPerFolder(t *testing.T) {
	var s visibility
	s.confirm(hiddenTags, "a/b/c")
	for key, want := range map[string]bool{"a/d": true, "b/d": false, "a": false, "": false} {
		if s.confirmed(hiddenTags, key) != want {
			t.Errorf("%q is known: %t", key, !want)
		}
	}
	for i := range maxFolders {
		s.confirm(hiddenTags, fmt.Sprint(i, "/k"))
	}
	if !s.confirmed(hiddenTags, "another/k") || s.confirmed(hiddenLocks, "a/d") {
		t.Error("so many folders say all of tags, and nothing of locks")
	}
}
