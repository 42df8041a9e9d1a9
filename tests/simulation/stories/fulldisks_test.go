package stories

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// Only one replica stores the first change, and the second change gives that value a new tag on the other.
// A read then needs the first replica to accept the new tag, although it has no room for changes.
func TestUndecidedRowIsReadOnFullDisks(t *testing.T) {
	const free = 300 << 20 // between half and five eighths of the metadata reserve
	play(t, simcluster.Options{Storage: 3}, func(t *testing.T, c *cluster) {
		client := c.S3(0)
		require.NoError(t, c.put(client, "a", inline))
		c.Kill(c.Meta[2])

		for _, n := range c.Meta[:2] {
			n.Disk.SetFree(free)
			if _, err := client.DeleteObjectTagging(t.Context(), &s3.DeleteObjectTaggingInput{Bucket: new(harness.Bucket), Key: new("a")}); err == nil {
				t.Fatalf("expected a change to fail once %s is full", n)
			}
		}
		require.NoError(t, c.model.CheckListing(t.Context(), client))
	})
}
