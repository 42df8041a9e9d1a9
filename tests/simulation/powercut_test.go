package simulation

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// sample is the content of the object with the given number. The first ones are stored inline.
func sample(number int) []byte {
	content := make([]byte, 100+number*20_000)
	rand.NewChaCha8([32]byte{byte(number)}).Read(content)
	return content
}

const samples = 6

func putSamples(t *testing.T, client *s3.Client) {
	t.Helper()
	for i := range samples {
		in := &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new(fmt.Sprint(i)), Body: bytes.NewReader(sample(i))}
		require.Value(client.PutObject(t.Context(), in))(t)
	}
}

func readSamples(t *testing.T, client *s3.Client) error {
	for i := range samples {
		out, err := client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: new(harness.Bucket), Key: new(fmt.Sprint(i))})
		if err != nil {
			return err
		}
		if got := require.Value(io.ReadAll(out.Body))(t); !bytes.Equal(got, sample(i)) {
			t.Errorf("object %d has the wrong content", i)
		}
	}
	return nil
}

// The case without syncs shows that a simulated power cut does lose data.
func TestPowerCutKeepsOnlySyncedWrites(t *testing.T) {
	for _, synced := range []bool{true, false} {
		setting := fmt.Sprint("HANGAR_META_SYNC=", synced)
		t.Run(setting, func(t *testing.T) {
			simcluster.Run(t, simcluster.Options{Env: []string{setting}}, func(t *testing.T, c *simcluster.Cluster) {
				putSamples(t, c.S3(0))
				c.Crash(c.Nodes()...)
				for _, n := range c.Nodes() {
					n.Launch()
				}
				c.Gateways[0].Start()
				c.AwaitHealthy()

				if err := readSamples(t, c.S3(0)); (err == nil) != synced {
					t.Errorf("reading after the power cut: got %v, want success: %t", err, synced)
				}
			})
		})
	}
}

func TestWipedNodesAreReplaced(t *testing.T) {
	simcluster.Run(t, simcluster.Options{}, func(t *testing.T, c *simcluster.Cluster) {
		putSamples(t, c.S3(0))
		for _, n := range []*simcluster.Node{c.Meta[1], c.Blocks[1]} {
			removal := n.Removal()
			n.Wipe()
			n.Start()
			require.NoError(t, c.ChangeLayout(removal, n.Role()))
			c.AwaitHealthy()
		}

		c.Isolate(c.Meta[0])
		c.Kill(c.Blocks[0], c.Blocks[2])
		require.NoError(t, readSamples(t, c.S3(0)))
	})
}
