// Package pictures takes the screenshots in docs/images from a running cluster. `make pictures`
// runs it.
package pictures

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// machine is a running `hangar server` or `hangar join`, with its addresses.
type machine struct {
	*harness.Server
	t       *testing.T
	cluster string
}

func startMachine(t *testing.T, zone string, env []string, args ...string) machine {
	t.Helper()
	cluster := harness.FreeAddr(t)
	s := harness.NewServer(t, t.TempDir(), "HANGAR_ZONE="+zone, "HANGAR_CLUSTER_ADDR="+cluster, "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=")
	s.Launch(env, args...).AwaitHealthy(s.Admin + "/health")
	return machine{s, t, cluster}
}

func (m machine) hangar(env []string, args ...string) string {
	m.t.Helper()
	env = append(env, "HANGAR_ADMIN_ENDPOINT="+m.Admin, "HANGAR_ADMIN_TOKEN="+harness.AdminToken)
	return harness.Command(m.t, env, harness.Bin(m.t, "hangar"), args...)
}

// fill creates a bucket with objects of the given size.
func (m machine) fill(ctx context.Context, bucket string, objects, size int) {
	m.t.Helper()
	c := harness.SDK(m.S3)
	if _, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket}); err != nil {
		m.t.Fatal(err)
	}
	for i := range objects {
		body := strings.NewReader(strings.Repeat(rand.Text(), size/len(rand.Text())))
		if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: new(fmt.Sprint("file-", i)), Body: body}); err != nil {
			m.t.Fatal(err)
		}
	}
}

// TestConsole shows the overview of three joined machines, after some uploads and a backup.
func TestConsole(t *testing.T) {
	t.Parallel()
	dir := os.Getenv("HANGAR_PICTURES")
	if dir == "" {
		t.Skip("HANGAR_PICTURES is not set: run make pictures")
	}
	first := startMachine(t, "home", []string{
		"HANGAR_ADMIN_TOKEN=" + harness.AdminToken, "HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey,
	}, "server")
	for _, zone := range []string{"office", "cloud"} {
		startMachine(t, zone, nil, strings.Fields(first.hangar(nil, "invite", "--address", first.cluster))[1:]...)
	}
	first.hangar(nil, "layout", "config", "--copies", "3")
	first.hangar(nil, "layout", "apply", "--yes", "--wait")
	first.fill(t.Context(), "photos", 24, 3<<20)
	first.fill(t.Context(), "nextcloud", 90, 200<<10)
	first.fill(t.Context(), "website", 30, 20<<10)
	offsite := harness.Start(t, "HANGAR_DEFAULT_BUCKET=offsite")
	first.hangar([]string{
		"AWS_ENDPOINT_URL=" + offsite.S3, "AWS_REGION=" + harness.Region, "AWS_ACCESS_KEY_ID=" + harness.AccessKey, "AWS_SECRET_ACCESS_KEY=" + harness.SecretKey,
	}, "backup", "s3://offsite/hangar", "--new")

	b := consoletest.Open(t)
	b.SignIn(first.Admin, harness.AdminToken)
	b.Shows("all replicas are in place", "The last backup completed", "Stored")
	b.Eval(`await until(() => document.querySelectorAll('tbody tr').length >= 3 && !document.querySelector('tbody').innerText.includes('…'));`)
	if err := os.WriteFile(filepath.Join(dir, "console.png"), b.Screenshot(1280, 680), 0o644); err != nil {
		t.Fatal(err)
	}
}
