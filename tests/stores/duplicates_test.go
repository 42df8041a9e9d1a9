package stores

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/require"
)

// interruptedCopies lists, oldest first, the copies that a replication session can leave behind if
// the store reorders the writes of the versions "first" and "second".
var interruptedCopies = map[string][]string{
	"ended-before-repeating": {"second", "first"},
	"ended-twice":            {"second", "second", "first"},
	"ended-before-removing":  {"second", "first", "second"},
}

// interrupt prepares the source and the store as if an earlier replication had been interrupted.
func (s *store) interrupt(t *testing.T, c *s3.Client, from, to string) {
	t.Helper()
	for key, copies := range interruptedCopies {
		s.writeCopies(t, c, from, to, key, copies)
	}

	// These copies record that "second" was deleted, so none of them is redundant.
	s.writeCopies(t, c, from, to, "reverted", []string{"first", "second", "first"})
	_, err := c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &from, Key: new("reverted"), VersionId: head(t, c, from, "reverted").VersionId})
	require.NoError(t, err)
}

// wantNoDuplicates checks that replication has removed exactly the redundant copies that interrupt
// wrote.
func (s *store) wantNoDuplicates(t *testing.T, bucket string) {
	t.Helper()
	for key := range interruptedCopies {
		s.wantVersions(t, bucket, key, 2, "second")
	}
	s.wantVersions(t, bucket, "reverted", 3, "first")
}

// writeCopies writes the versions "first" and "second" to the source, and the given copies of them
// to the store.
func (s *store) writeCopies(t *testing.T, c *s3.Client, from, to, key string, copies []string) {
	t.Helper()
	ids := map[string]string{}
	for _, text := range []string{"first", "second"} {
		put(t, c, from, key, []byte(text))
		ids[text] = *head(t, c, from, key).VersionId
	}
	for _, text := range copies {
		put(t, s.direct, to, key, []byte(text), func(in *s3.PutObjectInput) { in.Metadata = map[string]string{"hangar-version": ids[text]} })
	}
}

func (s *store) wantVersions(t *testing.T, bucket, key string, count int, content string) {
	t.Helper()
	current, _ := get(t, s.direct, bucket, key)
	if n := strings.Count(strings.Join(s.inventory(t, bucket), " "), key); n != count || string(current) != content {
		t.Errorf("the target has %d versions of %s and the current one is %q, want %d and %q", n, key, current, count, content)
	}
}
