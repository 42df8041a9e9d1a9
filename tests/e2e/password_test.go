package e2e

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/harness"
)

// TestChangedSecretTakesEffect restarts a store with a new secret for its default key. For `hangar
// minio server` see TestMinIODropInReplacement.
func TestChangedSecretTakesEffect(t *testing.T) {
	t.Parallel()
	changed := strings.Repeat("c", 64)
	for name, start := range map[string]func(t *testing.T, dir, secret string) (endpoint string, stop func()){
		"server": func(t *testing.T, dir, secret string) (string, func()) {
			s := harness.StartOn(t, dir, "HANGAR_DEFAULT_SECRET_KEY="+secret)
			return s.S3, s.Stop
		},
		"dev": func(t *testing.T, dir, secret string) (string, func()) {
			c := harness.StartClusterOn(t, dir, []string{"HANGAR_DEFAULT_SECRET_KEY=" + secret}, "--meta", "1", "--blocks", "1", "--gateways", "1", "--replication-factor", "1")
			return c.S3[0], c.Stop
		},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, dir := harness.Context(t), t.TempDir()
			_, stop := start(t, dir, harness.SecretKey)
			stop()
			endpoint, _ := start(t, dir, changed)
			for secret, works := range map[string]bool{harness.SecretKey: false, changed: true} {
				_, err := harness.SDKWithKey(endpoint, harness.AccessKey, secret).ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket)})
				if (err == nil) != works {
					t.Errorf("with the secret %.8s…: %v", secret, err)
				}
			}
		})
	}
}
