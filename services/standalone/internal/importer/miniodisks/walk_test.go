package miniodisks

import (
	"strings"
	"testing"
)

func TestUnionMergesSortedListings(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"", "a b", "a b"},
		{"a b", "", "a b"},
		{"a b", "a b", "a b"},
		{"a c e f", "b c d", "a b c d e f"},
		{"b", "a b c", "a b c"},
	} {
		got := strings.Join(union(strings.Fields(c.a), strings.Fields(c.b)), " ")
		if got != c.want {
			t.Errorf("union of %q and %q: got %q, want %q", c.a, c.b, got, c.want)
		}
	}
}
