package stores

import (
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
)

// histories describes what an earlier replication may have left at a store, if the source has the
// versions "first" and "second". The copies are listed oldest first. The copy "edited" has the mark
// of "second" but other content, and "" is a delete marker.
var histories = []struct {
	key    string
	copies []string
	// reverted means that "second" has been deleted from the source.
	reverted bool
	// The field `versions` is the number of versions and delete markers that must remain.
	versions int
	current  string
}{
	{key: "ended-before-repeating", copies: []string{"second", "first"}, versions: 2, current: "second"},
	{key: "ended-twice", copies: []string{"second", "second", "first"}, versions: 2, current: "second"},
	{key: "ended-before-removing", copies: []string{"second", "first", "second"}, versions: 2, current: "second"},
	{key: "reverted", copies: []string{"first", "second", "first"}, reverted: true, versions: 3, current: "first"},
	{key: "undeleted", copies: []string{"first", "second", "", "second"}, versions: 4, current: "second"},
	{key: "edited", copies: []string{"second", "first", "edited"}, versions: 3, current: "edited"},
}

// writeHistories writes the histories to the source and the store.
func (s *store) writeHistories(t *testing.T, c *s3.Client, from, to string) {
	t.Helper()
	for _, h := range histories {
		ids := map[string]string{}
		for _, text := range []string{"first", "second"} {
			put(t, c, from, h.key, []byte(text))
			ids[text] = *head(t, c, from, h.key).VersionId
			time.Sleep(time.Millisecond) // marks order versions only by their millisecond
		}
		ids["edited"] = ids["second"]
		if h.reverted {
			require.Value(c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &from, Key: &h.key, VersionId: new(ids["second"])}))(t)
		}

		for _, text := range h.copies {
			if text == "" {
				require.Value(s.direct.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &to, Key: &h.key}))(t)
				continue
			}
			put(t, s.direct, to, h.key, []byte(text), func(in *s3.PutObjectInput) { in.Metadata = map[string]string{"hangar-version": ids[text]} })
		}
	}
}

// wantNoDuplicates checks that replication has removed exactly the redundant copies of the histories.
func (s *store) wantNoDuplicates(t *testing.T, bucket string) {
	t.Helper()
	for _, h := range histories {
		s.wantVersions(t, bucket, h.key, h.versions, h.current)
	}
}

func (s *store) wantVersions(t *testing.T, bucket, key string, count int, content string) {
	t.Helper()
	current, _ := get(t, s.direct, bucket, key)
	if n := strings.Count(strings.Join(s.inventory(t, bucket), " "), key); n != count || string(current) != content {
		t.Errorf("the target has %d versions of %s and the current one is %q, want %d and %q", n, key, current, count, content)
	}
}
