package geo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/harness/geo"
	"hangar.example/hangar.git/tests/harness/netns"
)

// crossedOnce checks that on slow links an upload's content leaves its zone only once, compressed
// if possible, and still reaches all three zones.
func crossedOnce(t *testing.T, c *geo.Cluster) {
	c.Net.LinkZones(netns.Link{Delay: 5 * time.Millisecond, Rate: 10_000_000 / 8})
	defer c.Net.LinkZones(netns.Link{Delay: 10 * time.Millisecond})

	const size = 3 << 20
	photo := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{3}).Read(photo) // never fails
	client := c.S3(1, impatient)
	upload := func(t *testing.T, key string, content []byte, most float64, send func(key string, content []byte) error) {
		t.Helper()
		before := c.Net.Carried(c.Zone(1))
		if err := send(key, content); err != nil {
			t.Fatal(err)
		}
		eventually(t, "three copies of "+key, func(ctx context.Context) error { return copied(ctx, c) })
		crossed := float64(c.Net.Carried(c.Zone(1))-before) / float64(len(content))
		t.Logf("%s: %.2f bytes left the zone for each byte uploaded", key, crossed)
		if crossed > most {
			t.Errorf("%s: %.2f bytes left the zone for each byte uploaded, more than %.1f", key, crossed, most)
		}
	}

	whole := func(key string, content []byte) error { return put(t.Context(), client, key, string(content)) }
	upload(t, "first", photo[:1<<20], 3, whole) // lets the gateway measure the slower links
	upload(t, "photo", photo, 1.4, whole)
	upload(t, "text", bytes.Repeat([]byte("the same again, "), size/16), 0.4, whole)
	upload(t, "parts", photo[1:], 1.4, func(key string, content []byte) error {
		ctx := t.Context()
		made, err := client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: &key})
		if err != nil {
			return err
		}

		part, err := client.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: &key, UploadId: made.UploadId, PartNumber: aws.Int32(1), Body: bytes.NewReader(content)})
		if err != nil {
			return err
		}

		_, err = client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
			Bucket: bucket, Key: &key, UploadId: made.UploadId,
			MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: aws.Int32(1)}}},
		})
		return err
	})
}

var blockFigures = regexp.MustCompile(`(?m)^hangar_blocks_(stored_blocks|resync_queue_length) (\S+)$`)

// copied returns nil once all block nodes hold the same number of blocks and their resync queues
// are empty.
func copied(ctx context.Context, c *geo.Cluster) error {
	zones := map[string][]string{}
	for _, p := range c.Of("blocks") {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.Host.AddrPort(9100)+"/metrics", nil)
		if err != nil {
			return err
		}

		transport := p.Host.Transport() // connects locally, so that the request adds no link traffic
		answer, err := transport.RoundTrip(r)
		if err != nil {
			return err
		}

		text, err := io.ReadAll(answer.Body)
		err = errors.Join(err, answer.Body.Close())
		transport.CloseIdleConnections()
		if err != nil {
			return err
		}

		var figures []string
		for _, m := range blockFigures.FindAllStringSubmatch(string(text), -1) {
			figures = append(figures, m[1]+" "+m[2])
		}
		zones[strings.Join(figures, ", ")] = append(zones[strings.Join(figures, ", ")], p.Name)
	}

	for figures := range zones {
		if len(zones) > 1 || !strings.Contains(figures, "resync_queue_length 0") {
			return fmt.Errorf("not the same everywhere, or waiting: %v", zones)
		}
	}
	return nil
}
