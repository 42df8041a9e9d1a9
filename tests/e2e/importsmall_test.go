package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// told returns an object's HeadObject response and tags as JSON.
func told(ctx context.Context, t *testing.T, c *s3.Client, bucket, key string) string {
	t.Helper()
	head, err := c.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	tags, err := c.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	head.ResultMetadata = middleware.Metadata{}
	text, err := json.Marshal([]any{head, tags.TagSet})
	require.NoError(t, err)
	return string(text)
}

// TestImportSmall checks that small objects with unusual keys are imported with all their metadata,
// using one GET and one PUT each.
func TestImportSmall(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	old, now := harness.SDK(from.S3), harness.SDK(to.S3)
	keys := []string{"plain", "a//b", "folder/", "ü +%&=?#\"'<>", "100%25", " x ", "tab\tand\nline", "(*)!~;:@$,", "tagged"}

	for i, key := range keys {
		in := &s3.PutObjectInput{
			Bucket: &bucket, Key: &key, Body: strings.NewReader(strings.Repeat(key, i)), ContentType: aws.String("text/x; a=b"),
			CacheControl: aws.String("no-cache"), ContentDisposition: aws.String(`attachment; filename="a  b"`), ContentEncoding: aws.String("x-own"),
			ContentLanguage: aws.String("de"), Expires: aws.Time(time.Unix(1, 0)), WebsiteRedirectLocation: aws.String("/there"),
			Metadata: map[string]string{"One": "a  b", "two-2": "ü", "three": ""},
		}
		if key == "tagged" {
			in.Tagging = aws.String("a=b%20c&d=")
		}
		_, err := old.PutObject(ctx, in)
		require.NoError(t, err)
	}

	var mu sync.Mutex
	asked := map[string]int{}
	count := func(r *http.Request) bool {
		if _, key, ok := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/"); ok && key != "" && !r.URL.Query().Has("tagging") {
			mu.Lock()
			defer mu.Unlock()
			asked[r.Method+" "+key]++
		}
		return true
	}

	if got := moveFrom(t, inFront(t, from.S3, count), to, 0, bucket, "--s3", inFront(t, to.S3, count)); got != (moved{Objects: int64(len(keys)), Copied: int64(len(keys))}) {
		t.Errorf("got %+v, want all objects copied", got)
	}
	hangarOn(t, to, 0, "bucket", "allow", bucket, harness.AccessKey, "--read", "--write", "--owner")
	sameObjects(t, "the copy", everything(ctx, t, now, bucket), everything(ctx, t, old, bucket))

	for _, key := range keys {
		if got, want := told(ctx, t, now, bucket, key), told(ctx, t, old, bucket, key); got != want {
			t.Errorf("%q is\n%s, was\n%s", key, got, want)
		}
		for _, method := range []string{http.MethodGet, http.MethodPut} {
			if n := asked[method+" "+key]; n != 1 {
				t.Errorf("%d times %s %q", n, method, key)
			}
		}
	}

	if len(asked) != 2*len(keys) {
		t.Error("there were other requests:", asked)
	}
}

// TestImportHidesUnsolicitedResponseLogs checks that net/http's "Unsolicited response" log line does not
// appear in the progress output.
func TestImportHidesUnsolicitedResponseLogs(t *testing.T) {
	t.Parallel()
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		const answer = "HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"
		fmt.Fprint(conn, answer+answer)
	}))
	defer source.Close()

	const failed = 1
	if out := hangarOn(t, sharedServer(t), failed, "import", source.URL); strings.Contains(out, "Unsolicited") {
		t.Error(out)
	}
}

// TestImportErrorMessages checks the error messages and exit codes for invalid arguments.
func TestImportErrorMessages(t *testing.T) {
	t.Parallel()
	s, source := sharedServer(t), harness.Start(t)
	const failed, usage = 1, 2
	for _, c := range []struct {
		exit int
		args []string
		want string
	}{
		{failed, []string{source.S3, "no-such-bucket", "--s3", s.S3}, "hangar: bucket no-such-bucket: the source has no such bucket\n"},
		{usage, []string{s.S3, "--parallel", "-3"}, "--parallel cannot be less than 1"},
		{usage, []string{"ftp://old"}, `"ftp://old" is not a URL such as http://old:9000`},
	} {
		if out := hangarOn(t, s, c.exit, append([]string{"import"}, c.args...)...); !strings.Contains(out, c.want) {
			t.Errorf("hangar import %v says\n%s\nwant %s", c.args, out, c.want)
		}
	}
}
