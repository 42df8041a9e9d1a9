package upgrade

import (
	"crypto/sha512"
	"encoding/base64"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/tests/harness"
)

// TestRollbackThroughBackup continues the backups of an earlier release, which must still read its own,
// and carries an object with a newer feature back to that release.
func TestRollbackThroughBackup(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	for release, commit := range map[string]string{"0.3": "aa9e205", "1.0": "78a1c6f"} {
		t.Run(release, func(t *testing.T) {
			ctx := harness.Context(t)
			dir := released(t, commit)
			nightly := t.TempDir()
			rollback := t.TempDir()
			old := harness.StartClusterOf(t, dir, nil, "--meta", "3", "--blocks", "3", "--gateways", "1")
			upgraded := harness.Start(t)
			run := func(binary, admin string, args ...string) {
				harness.Command(t, []string{"HANGAR_ADMIN_ENDPOINT=" + admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, binary, args...)
			}
			oldBinary, newBinary := filepath.Join(dir, "hangar"), harness.Bin(t, "hangar")
			run(oldBinary, old.Admin, "backup", nightly, "--new")
			run(newBinary, upgraded.Admin, "restore", nightly)
			if err := keepVersions(ctx, upgraded.S3); err != nil {
				t.Fatal(err)
			}
			bucket, key := aws.String(harness.Bucket), aws.String("checked")
			for _, content := range []string{"first", "second"} {
				sum := sha512.Sum512([]byte(content))
				if _, err := harness.SDK(upgraded.S3).PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: strings.NewReader(content)},
					func(o *s3.Options) { o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired },
					s3.WithAPIOptions(smithyhttp.SetHeaderValue("X-Amz-Checksum-Sha512", base64.StdEncoding.EncodeToString(sum[:])))); err != nil {
					t.Fatal(err)
				}
			}
			run(newBinary, upgraded.Admin, "backup", nightly, "--verify")
			run(newBinary, upgraded.Admin, "backup", rollback, "--new", "--for-release", release)

			run(oldBinary, old.Admin, "restore", nightly)
			if err := keepVersions(ctx, old.S3[0]); err != nil {
				t.Fatal(err)
			}
			run(oldBinary, old.Admin, "restore", rollback)
			got, err := harness.SDK(old.S3[0]).GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key})
			if err != nil {
				t.Fatal(err)
			}
			defer got.Body.Close()
			if content, err := io.ReadAll(got.Body); err != nil || string(content) != "second" {
				t.Errorf("after the rollback the object is %q: %v", content, err)
			}
		})
	}
}
