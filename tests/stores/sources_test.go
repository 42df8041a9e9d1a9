package stores

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

var markerElement = regexp.MustCompile(`(?s)<DeleteMarker>.*?</DeleteMarker>`)

// listsMarkersLast moves the delete markers to the end of a listing, and gives versions ids that
// Hangar cannot keep.
func listsMarkersLast(x *exchange, next func() reply) reply {
	if id, ok := strings.CutPrefix(x.query.Get("versionId"), "v_"); ok {
		x.query.Set("versionId", id)
	}
	out := next()
	if x.query.Has("versions") {
		text := strings.ReplaceAll(string(out.body), "<VersionId>", "<VersionId>v_")
		const end = "</ListVersionsResult>"
		out.body = []byte(strings.Replace(markerElement.ReplaceAllString(text, ""), end, strings.Join(markerElement.FindAllString(text, -1), "")+end, 1))
	}
	return out
}

// archivesAndTranscodes refuses versions with the content "archived", and decompresses as R2 does.
func archivesAndTranscodes(x *exchange, next func() reply) reply {
	x.Header.Del("Range")
	out := next()
	if string(out.body) == "archived" {
		return refuse(http.StatusForbidden, "InvalidObjectState", "")
	}
	if out.header.Get("Content-Encoding") == "gzip" && x.Header.Get("Accept-Encoding") != "gzip" {
		out.header.Del("Content-Encoding")
		out.header.Set("Etag", "W/"+out.header.Get("Etag"))
		out.body = []byte("decompressed")
	}
	return out
}

func TestImportFromUnusualSource(t *testing.T) {
	t.Parallel()
	from := harness.Start(t)
	to := harness.Start(t)
	ctx := harness.Context(t)
	bucket := "unusual"
	source := standIn(t, from.S3, listsMarkersLast, archivesAndTranscodes)
	old := harness.SDK(from.S3)
	makeBucket(t, old, bucket, true, false)
	env := []string{"AWS_ACCESS_KEY_ID=" + harness.AccessKey, "AWS_SECRET_ACCESS_KEY=" + harness.SecretKey, "XDG_STATE_HOME=" + t.TempDir()}

	// Each write is KEY=CONTENT, or a bare key for a delete marker.
	for _, round := range []struct {
		writes string
		copied int
	}{
		{"a=archived a=1 b=1 b=archived b=2 deleted=1 deleted gzip=packed live=1 live live=2", 9}, {"a=2 b=3", 2},
	} {
		for write := range strings.FieldsSeq(round.writes) {
			var err error
			if key, content, ok := strings.Cut(write, "="); ok {
				_, err = old.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(content), ContentEncoding: &key})
			} else {
				_, err = old.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
			}
			require.NoError(t, err)
		}

		out, err := harness.TryCommand(t, env, harness.Bin(t, "hangar"), "import", source, bucket, "--data", to.Dir, "--json")
		var got []struct{ Copied, Failed int }
		require.NoError(t, json.Unmarshal([]byte(out), &got))
		if err == nil || got[0].Failed != 2 || got[0].Copied != round.copied {
			t.Fatalf("after %s: %v\n%s", round.writes, err, out)
		}

		harness.Command(t, nil, harness.Bin(t, "hangar"), "bucket", "allow", bucket, harness.AccessKey, "--read", "--data", to.Dir)
		var current [2]string
		for i, c := range []*s3.Client{old, harness.SDK(to.S3)} {
			list, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &bucket})
			require.NoError(t, err)
			for _, o := range list.Contents {
				current[i] += *o.Key + *o.ETag
			}
		}

		if current[0] != current[1] {
			t.Errorf("the source has %s, and Hangar %s", current[0], current[1])
		}
	}
}
