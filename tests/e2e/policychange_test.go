package e2e

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestPolicyChangesDuringAnUpload adds conditions that need a metadata lookup, after the upload was
// authorized without one.
func TestPolicyChangesDuringAnUpload(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	client, bucket, key := harness.SDK(s.S3), harness.Bucket, "k"
	_, err := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Tagging: new("keep=yes")})
	require.NoError(t, err)
	upload, err := client.CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &bucket, Key: &key, Tagging: new("keep=yes")})
	require.NoError(t, err)
	part := "?partNumber=1&uploadId=" + *upload.UploadId

	const uploads = `"Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::` + harness.Bucket + `/*"`
	setPolicy := func(t *testing.T, deny string) {
		t.Helper()
		text := `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",` + uploads + `}` + deny + `]}`
		_, err := client.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: &text})
		require.NoError(t, err)
	}
	for _, c := range []struct {
		name, query, condition string
		want                   int
	}{
		{"object denied", "", `"s3:ExistingObjectTag/keep":"yes"`, http.StatusForbidden},
		{"object allowed", "", `"s3:ExistingObjectTag/keep":"no"`, http.StatusOK},
		{"part denied", part, `"s3:RequestObjectTag/keep":"yes"`, http.StatusForbidden},
		{"part allowed", part, `"s3:RequestObjectTag/keep":"no"`, http.StatusOK},
	} {
		t.Run(c.name, func(t *testing.T) {
			setPolicy(t, "")
			conn, err := net.Dial("tcp", strings.TrimPrefix(s.S3, "http://"))
			require.NoError(t, err)
			defer conn.Close()

			require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
			// The body exceeds the socket buffers, so the handler is running once all but its end is sent.
			const size = 32 << 20
			_, err = fmt.Fprintf(conn, "PUT /%s/%s%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", bucket, key, c.query, size, make([]byte, size-1))
			require.NoError(t, err)

			setPolicy(t, `,{"Effect":"Deny",`+uploads+`,"Condition":{"StringEquals":{`+c.condition+`}}}`)
			_, err = fmt.Fprint(conn, "x")
			require.NoError(t, err)
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			require.NoError(t, err)
			defer resp.Body.Close()
			if resp.StatusCode != c.want {
				t.Errorf("got %s, want %d", resp.Status, c.want)
			}
		})
	}
}
