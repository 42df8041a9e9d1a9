package e2e

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestFormsOfBoto3(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	python(t, "testdata/form_client.py", append(harness.ClientEnv(t.TempDir(), s.S3), "BUCKET="+newBucket(t, s))...)
}

// TestFormsOfMinIO signs a POST policy with minio-go and uploads with curl, as `mc share upload`
// instructs.
func TestFormsOfMinIO(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	bucket := newBucket(t, s)
	c, err := minio.New(s.S3[len("http://"):], &minio.Options{Creds: credentials.NewStaticV4(harness.AccessKey, harness.SecretKey, ""), Region: harness.Region})
	require.NoError(t, err)

	policy := minio.NewPostPolicy()
	require.NoError(t, policy.SetBucket(bucket))
	require.NoError(t, policy.SetKeyStartsWith("share/"))
	require.NoError(t, policy.SetExpires(time.Now().Add(time.Hour)))
	url, fields, err := c.PresignedPostPolicy(t.Context(), policy)
	require.NoError(t, err)

	file := filepath.Join(t.TempDir(), "large.bin")
	writeFile(t, file, content(1, 3<<20)) // large enough for curl to send Expect: 100-continue
	args := []string{"-sS", "-w", "%{http_code}", url.String()}
	for name, value := range fields {
		if name != "key" {
			args = append(args, "-F", name+"="+value)
		}
	}

	if out := harness.Command(t, nil, "curl", append(args, "-F", "key=share/${filename}", "-F", "file=@"+file)...); out != "204" {
		t.Fatalf("curl printed %s", out)
	}
	back := filepath.Join(t.TempDir(), "back.bin")
	require.NoError(t, c.FGetObject(t.Context(), bucket, "share/large.bin", back, minio.GetObjectOptions{}))
	same(t, file, back)
}
