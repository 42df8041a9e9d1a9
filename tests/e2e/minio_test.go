package e2e

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestMinIODropInReplacement starts Hangar like a Compose file written for MinIO: under the name minio, with
// MinIO's flags and variables, on a directory with one subdirectory per bucket.
func TestMinIODropInReplacement(t *testing.T) {
	t.Parallel()
	ctx, dir, home := harness.Context(t), t.TempDir(), t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "photos"), 0o755))
	program := filepath.Join(home, "minio")
	require.NoError(t, os.Symlink(harness.Bin(t, "hangar"), program))
	addr, console := harness.FreeAddr(t), harness.FreeAddr(t)
	run := func(user, password string) *harness.Process {
		t.Helper()
		p := harness.Run(t, []string{"HOME=" + home, "MINIO_ROOT_USER=" + user, "MINIO_ROOT_PASSWORD=" + password, "MINIO_UPDATE=off"},
			program, "server", dir, "--console-address", console, "--address", addr)
		p.AwaitHealthy("http://" + addr + "/minio/health/cluster")
		return p
	}
	works := func(user, password string) bool {
		_, err := harness.SDKWithKey("http://"+addr, user, password).HeadBucket(ctx, &s3.HeadBucketInput{Bucket: aws.String("photos")})
		return err == nil
	}

	p := run("bob", "password")
	c := harness.SDKWithKey("http://"+addr, "bob", "password")
	_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String("photos"), Key: aws.String("k"), Body: bytes.NewReader([]byte("x")), ACL: types.ObjectCannedACLPublicRead})
	require.NoError(t, err)
	resp, err := http.Get("http://" + addr + "/photos/k")
	require.NoError(t, err)
	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("an upload with public-read is open: %s", resp.Status)
	}
	asBrowser, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr, nil)
	require.NoError(t, err)
	asBrowser.Header.Set("Accept", "text/html,*/*")
	resp, err = http.DefaultClient.Do(asBrowser) // redirected to the console
	require.NoError(t, err)
	resp.Body.Close()
	if resp.Request.URL.Path != "/console/" || resp.StatusCode != http.StatusOK {
		t.Errorf("the console: %s, %s", resp.Request.URL, resp.Status)
	}
	if out := p.Output(); !strings.Contains(out, "Ignored by Hangar: MINIO_UPDATE") {
		t.Errorf("the log does not name what means nothing:\n%s", out)
	}
	p.Stop()

	p = run("bob", "another-password")
	if works("bob", "password") || !works("bob", "another-password") {
		t.Error("a changed password is not taken")
	}
	p.Stop()
	p = run("eve", "password")
	if works("bob", "another-password") || !works("eve", "password") {
		t.Error("a changed user is not taken")
	}
	p.Stop()
}
