package control

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestDowngradedCloneGetsTheStricterRule(t *testing.T) {
	clone := &catalog.Bucket{ID: object.NewBucketID(), Sources: []catalog.CloneSource{{ID: object.NewBucketID(), DenialsOnly: true}}}
	stored := Record{Value: require.Value(encodeRecord(clone))(t)}

	for level, limited := range map[feature.Level]bool{feature.ProtectedHistory: true, feature.Choices: false} {
		r, _, err := DowngradeBucket(stored, level)
		require.NoError(t, err)

		b := require.Value(DecodeBucket(r))(t)
		if b.ReadableFrom() != level || b.LimitsOlderKeys() != limited {
			t.Errorf("got level %d and limited = %v, want %d and %v", b.ReadableFrom(), b.LimitsOlderKeys(), level, limited)
		}
	}
}
