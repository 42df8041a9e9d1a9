package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// shareWith sets a CORS rule that lets pages of an origin read from and upload to a bucket.
func shareWith(t *testing.T, c *s3.Client, bucket, origin string) {
	t.Helper()
	_, err := c.PutBucketCors(t.Context(), &s3.PutBucketCorsInput{Bucket: &bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: []types.CORSRule{{
		AllowedOrigins: []string{origin}, AllowedMethods: []string{"GET", "PUT", "POST"}, AllowedHeaders: []string{"*"}, ExposeHeaders: []string{"ETag"},
	}}}})
	require.NoError(t, err)
}

// evaluate runs a script in the page and returns the value of its promise.
func evaluate[T any](p page, script string) (got T) {
	p.t.Helper()
	encoded := p.tab.Eval("return JSON.stringify(await (" + script + "));")
	require.NoError(p.t, json.Unmarshal([]byte(encoded), &got))
	return got
}

// TestPageWithPresignedURLsAndForms checks that a browser can use the presigned URLs and POST forms that
// the AWS SDK for JavaScript creates with its defaults.
func TestPageWithPresignedURLsAndForms(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	maker := node(t, "links.mjs")
	p := openPage(t)
	maker.Env = append(programEnv(t, s, bucket), "PAGE="+p.origin)
	maker.Stderr = os.Stderr
	links, err := maker.Output()
	require.NoError(t, err)

	shareWith(t, harness.SDK(s.S3), bucket, p.origin)
	script, err := os.ReadFile(filepath.Join(javascript, "page.js"))
	require.NoError(t, err)
	got := evaluate[map[string]any](p, fmt.Sprintf("(%s)(%s)", script, links))
	want := map[string]any{
		"after": "/after", "told": map[string]any{"a": "b", "bucket": bucket, "key": "submitted", "etag": `"ca071943e5acd1c8bcfbe0d2ee36fec2"`},
		"put": 200.0, "get": "of a page", "parts": []any{200.0, 200.0}, "complete": 200.0, "whole": true,
		"form": 201.0, "location": s.S3 + "/" + bucket + "/forms%2F%C3%A4%20b.txt", "stored": "by a form", "tooLarge": "EntityTooLarge",
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestUppy uploads from a browser with Uppy and its signing server Companion: small files as POST
// forms, and large files as multipart uploads.
func TestUppy(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	s := sharedServer(t)
	bucket := newBucket(t, s)
	app := node(t, "uppy/app.mjs")
	app.Env, app.Stderr = programEnv(t, s, bucket), os.Stderr
	input, err := app.StdinPipe()
	require.NoError(t, err)

	output, err := app.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, app.Start())
	t.Cleanup(func() {
		input.Close()
		if err := app.Wait(); err != nil {
			t.Error(err)
		}
	})

	address := ""
	for lines := bufio.NewScanner(output); !strings.HasPrefix(address, "http://") && lines.Scan(); {
		address = lines.Text()
	}

	p := openPage(t)
	p.tab.Navigate(address)
	c := harness.SDK(s.S3)
	shareWith(t, c, bucket, address)
	files := map[string]int{"small ä.txt": 5, "large.txt": 12 << 20}
	names, err := json.Marshal(files)
	require.NoError(t, err)

	type result struct{ Done, Failed []string }
	if got := evaluate[result](p, fmt.Sprintf("upload(%s)", names)); len(got.Done) != len(files) || len(got.Failed) > 0 {
		t.Errorf("got %+v, want all files uploaded", got)
	}

	for name, size := range files {
		head, err := c.HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &bucket, Key: aws.String("uppy/" + name)})
		if err != nil || *head.ContentLength != int64(size) || *head.ContentType != "text/plain" || len(head.Metadata) == 0 {
			t.Errorf("%s: %+v, %v", name, head, err)
		}
	}
}
