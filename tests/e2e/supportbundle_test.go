package e2e

import (
	"archive/zip"
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/tests/harness"
)

func TestSupportBundleHoldsNoSecret(t *testing.T) {
	t.Parallel()
	// Each secret that the test chooses contains this word. The server chooses the others.
	const planted = "PLANTED"
	rootKey, nobody := newRootKey(t), harness.FreeAddr(t)
	env := []string{
		"HANGAR_SEAL_KEY=" + rootKey, "HANGAR_METRICS_TOKEN=PLANTED-metrics-token", "HANGAR_AUDIT_TARGETS=hook", "HANGAR_SLOW_REQUEST=3s",
		"HANGAR_EVENT_TARGETS=hook=http://" + nobody + "/PLANTED-path?key=PLANTED-query PLANTED-bearer;bus=nats://user:PLANTED-password@" + nobody + "/subject",
		"HANGAR_ALERT_URL=http://" + nobody + "/PLANTED-topic", "HANGAR_HEARTBEAT_URL=http://" + nobody + "/PLANTED-check",
		"OTEL_EXPORTER_OTLP_HEADERS=authorization=PLANTED-collector",
	}
	s, target := harness.Start(t, env...), harness.Start(t)
	ctx := harness.Context(t)

	var key, rotated struct{ AccessKeyID, SecretAccessKey string }
	var token struct{ SecretToken string }
	s.AdminCall(http.MethodPost, "/v2/CreateKey", map[string]any{"name": "app"}, &key)
	s.AdminCall(http.MethodPost, "/v2/RenewKey?id="+key.AccessKeyID, map[string]any{}, &rotated)
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "on-call", "scope": []string{catalog.ScopeReadOnly}}, &token)
	imported := map[string]any{"accessKeyId": "imported-key", "secretAccessKey": "PLANTED-imported-secret", "name": "imported"}
	s.AdminCall(http.MethodPost, "/v2/ImportKey", imported, nil)
	target.AdminCall(http.MethodPost, "/v2/ImportKey", imported, nil)
	target.Hangar("bucket", "allow", harness.Bucket, "imported", "--read", "--write")
	var bucket struct{ ID string }
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket)
	s.AdminCall(http.MethodPost, "/v2/SetReplicationTarget?bucketId="+bucket.ID,
		map[string]any{"url": target.S3 + "/" + harness.Bucket, "name": "offsite", "acceptPlaintext": true, "accessKeyId": "imported-key", "secretAccessKey": "PLANTED-imported-secret"}, nil)

	require.Value(harness.SDK(s.S3).PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: new(harness.Bucket), Policy: new(`{"Statement":[{"Effect":"Allow","Principal":"*",
		"Action":"s3:GetObject","Resource":"arn:aws:s3:::` + harness.Bucket + `/*","Condition":{"StringEquals":{"aws:UserAgent":"PLANTED-agent"}}}]}`)}))(t)
	object := s.S3 + "/" + harness.Bucket + "/k"
	sendSigned(t, "s3", harness.SecretKey, http.MethodPut, object, []byte("PLANTED-content"), "X-Amz-Meta-Note", "PLANTED-metadata")
	_, failed := sendSigned(t, "s3", "", http.MethodPut, object+"?X-Amz-Signature=PLANTED-signature", nil,
		"User-Agent", "PLANTED-agent", "X-Amz-Security-Token", "PLANTED-session", "X-Amz-Server-Side-Encryption-Customer-Key", "PLANTED-ssec")
	awaitRecorded(t, s.Admin, failed)
	require.Eventually(t, "a failed delivery to the webhook", func() error {
		var routes json.RawMessage
		s.AdminCall(http.MethodGet, "/v2/ListEventRoutes", nil, &routes)
		return require.That(strings.Contains(string(routes), `"problem"`), "got %s", routes)
	})

	for _, credential := range []string{harness.AdminToken, token.SecretToken} {
		file := filepath.Join(t.TempDir(), "support.zip")
		command := harness.Run(t, append(env, "HANGAR_ADMIN_ENDPOINT="+s.Admin, "HANGAR_ADMIN_TOKEN="+credential), harness.Bin(t, "hangar"), "support-bundle", file)
		if exit, err := command.Wait(time.Minute); exit != 0 || err != nil {
			t.Errorf("exit code %d, %v:\n%s", exit, err, command.Output())
		}

		files := unzip(t, file)
		for name, text := range files {
			for _, secret := range []string{planted, rootKey, harness.AdminToken, harness.SecretKey, key.SecretAccessKey, rotated.SecretAccessKey, token.SecretToken} {
				if i := strings.Index(text, secret); i >= 0 {
					t.Errorf("%s has the secret %q: %.200s", name, secret, text[max(i-100, 0):])
				}
			}
		}
		for name, want := range map[string]string{
			"health.json": "healthy", "buckets.json": "s3:GetObject", "keys.json": "imported-key", "requests-failed.json": failed, "changes.json": "RenewKey",
			"events.json": "hook", "metrics.txt": "hangar_s3_requests_total", "settings.txt": "HANGAR_SLOW_REQUEST=3s",
		} {
			if !strings.Contains(files[name], want) {
				t.Errorf("%s lacks %q: %.500s\n%s", name, want, files[name], files["missing.txt"])
			}
		}
	}
}

// unzip returns the content of each file in an archive.
func unzip(t *testing.T, path string) map[string]string {
	t.Helper()
	archive := require.Value(zip.OpenReader(path))(t)
	defer archive.Close()
	files := map[string]string{}
	for _, f := range archive.File {
		files[f.Name] = string(require.Value(io.ReadAll(require.Value(f.Open())(t)))(t))
	}
	return files
}
