package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestEventsParseWithPowertools: AWS's parser accepts the events of empty, encrypted, tagged, deleted
// and expired objects, and an encrypted object's event has its real ETag.
func TestEventsParseWithPowertools(t *testing.T) {
	t.Parallel()
	ctx, messages := harness.Context(t), make(chan []byte)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, err := io.ReadAll(r.Body); err == nil {
			select {
			case messages <- body:
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(webhook.Close)
	s := harness.Start(t, "HANGAR_EVENT_TARGETS=orders="+webhook.URL, "HANGAR_SEAL_KEY="+newRootKey(t))
	c := harness.SDK(s.S3)
	q := queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*", "s3:LifecycleExpiration:*")
	q.Filter = &types.NotificationConfigurationFilter{Key: &types.S3KeyFilter{FilterRules: []types.FilterRule{{Name: "Prefix", Value: new("new+files/")}}}}
	require.NoError(t, notify(ctx, c, q))
	etags := causeEvents(ctx, t, c)
	hangarOn(t, s, 0, "repair", "lifecycle")

	var lines [][]byte
	for len(etags) > 0 {
		select {
		case <-ctx.Done():
			t.Fatalf("these events are missing: %v", etags)
		case body := <-messages:
			var m struct{ Records []record }
			require.NoError(t, json.Unmarshal(body, &m))
			name := m.Records[0].Name
			if want, pending := etags[name]; pending && m.Records[0].S3.Object.ETag != strings.Trim(want, `"`) {
				t.Errorf("want the ETag %s in %s", want, body)
			}
			delete(etags, name)
			lines = append(lines, body)
		}
	}
	libraries := filepath.Join(tools, "python", "powertools")
	needLibraries(t, libraries)
	parser := exec.CommandContext(ctx, filepath.Join(libraries, "bin", "python"), "-B", "../clients/python/events.py")
	parser.Stdin = bytes.NewReader(bytes.Join(lines, []byte("\n")))
	if out, err := parser.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != strconv.Itoa(len(lines)) {
		t.Errorf("of %d events: %v\n%s", len(lines), err, out)
	}
}

// causeEvents triggers one event of each kind, and returns the expected ETags by event name.
func causeEvents(ctx context.Context, t *testing.T, c *s3.Client) map[string]string {
	bucket, empty, parts := new(harness.Bucket), new("new files/empty"), new("new files/parts")
	written, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: empty})
	require.NoError(t, err)
	upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: parts})
	require.NoError(t, err)

	part, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: parts, UploadId: upload.UploadId, PartNumber: new(int32(1)), Body: strings.NewReader("part")})
	require.NoError(t, err)
	completed, err := c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: bucket, Key: parts, UploadId: upload.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: new(int32(1)), ETag: part.ETag}}}})
	require.NoError(t, err)

	copied, err := c.CopyObject(ctx, &s3.CopyObjectInput{Bucket: bucket, Key: new("new files/old"), CopySource: new(harness.Bucket + "/new%20files/parts")})
	require.NoError(t, err)
	_, err = c.PutObjectTagging(ctx, &s3.PutObjectTaggingInput{Bucket: bucket, Key: empty, Tagging: &types.Tagging{TagSet: []types.Tag{{Key: new("k"), Value: new("v")}}}})
	require.NoError(t, err)
	_, err = c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: parts})
	require.NoError(t, err)

	_, err = c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{
		Rules: []types.LifecycleRule{{Status: "Enabled", Filter: &types.LifecycleRuleFilter{Prefix: new("new files/old")},
			Expiration: &types.LifecycleExpiration{Date: new(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))}}}}})
	require.NoError(t, err)
	return map[string]string{
		"ObjectCreated:Put": *written.ETag, "ObjectTagging:Put": *written.ETag, "ObjectCreated:CompleteMultipartUpload": *completed.ETag,
		"ObjectCreated:Copy": *copied.CopyObjectResult.ETag, "ObjectRemoved:Delete": "", "LifecycleExpiration:Delete": "",
	}
}
