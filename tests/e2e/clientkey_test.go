package e2e

import (
	"encoding/base64"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestClientKeys uses SSE-C over TLS with real clients, and then checks that neither the key nor
// the plaintext appears in the server's files, logs or traces.
func TestClientKeys(t *testing.T) {
	t.Parallel()
	secrets, home := t.TempDir(), t.TempDir()
	if out, err := exec.Command(harness.Bin(t, "hangar"), "init", "secrets", "--data", secrets, "--host", "127.0.0.1").CombinedOutput(); err != nil {
		t.Fatalf("expected the command to succeed, got %v:\n%s", err, out)
	}
	certificate := filepath.Join(secrets, "balancer", "tls.pem")
	authority := filepath.Join(secrets, "ca.crt")
	c := collect(t)
	s := harness.Start(t, append(c.env(), "HANGAR_TLS_CERT="+certificate, "HANGAR_TLS_KEY="+certificate, "HANGAR_LOG_LEVEL=DEBUG", "HANGAR_TRACE_NAMES=true")...)
	endpoint := strings.Replace(s.S3, "http://", "https://", 1)
	const key, mark = "0123456789abcdef0123456789ABCDEF", "nobody else may read this"
	env := harness.ClientEnv(home, endpoint)
	aws := append(env, "AWS_CA_BUNDLE="+authority)

	file, back := filepath.Join(home, "file"), filepath.Join(home, "back")
	writeFile(t, file, append([]byte(strings.Repeat(mark+"\n", 1000)), content(7, 9<<20)...))
	small := filepath.Join(home, "small")
	writeFile(t, small, []byte(mark))
	bucket := "s3://" + harness.Bucket
	for _, f := range []string{file, small} {
		harness.Command(t, aws, "aws", "--endpoint-url", endpoint, "s3", "cp", "--no-progress", "--sse-c", "AES256", "--sse-c-key", key, f, bucket+"/aws")
		if _, err := harness.TryCommand(t, aws, "aws", "--endpoint-url", endpoint, "s3", "cp", "--no-progress", bucket+"/aws", back); err == nil {
			t.Error("aws read without the key")
		}
		harness.Command(t, aws, "aws", "--endpoint-url", endpoint, "s3", "cp", "--no-progress", "--sse-c", "AES256", "--sse-c-key", key, bucket+"/aws", back)
		same(t, f, back)
	}

	rclone := append(env, "RCLONE_CA_CERT="+authority, "RCLONE_CONFIG_HANGAR_SSE_CUSTOMER_ALGORITHM=AES256", "RCLONE_CONFIG_HANGAR_SSE_CUSTOMER_KEY="+key,
		"RCLONE_S3_UPLOAD_CUTOFF=5M", "RCLONE_S3_CHUNK_SIZE=5M")
	remote := "hangar:" + harness.Bucket
	harness.Command(t, rclone, "rclone", "copyto", file, remote+"/rclone")
	harness.Command(t, rclone, "rclone", "copyto", remote+"/rclone", remote+"/copy")
	harness.Command(t, rclone, "rclone", "copyto", remote+"/copy", back)
	same(t, file, back)

	python(t, "testdata/boto3_clientkey.py", append(aws, "BUCKET="+harness.Bucket, "SECRET="+key, "CONTENT="+mark)...)
	if os.Getenv("HANGAR_TEST_ALL_CLIENTS") != "" {
		mcWithKey(t, env, home, endpoint, authority, key, file)
	}

	var b struct{ ID string }
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &b)
	var o struct{ Versions []struct{ Encrypted bool } }
	s.AdminCall(http.MethodGet, "/v2/InspectObject?bucketId="+b.ID+"&key=aws", nil, &o)
	if len(o.Versions) != 1 || !o.Versions[0].Encrypted {
		t.Errorf("operators see %+v", o)
	}

	s.Stop() // flushes files and traces
	for _, secret := range []string{key, base64.StdEncoding.EncodeToString([]byte(key)), mark} {
		if strings.Contains(s.Output(), secret) || strings.Contains(string(c.raw), secret) {
			t.Errorf("%q was logged or traced", secret)
		}
		require.NoError(t, filepath.WalkDir(s.Dir, func(path string, d fs.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			b, err := os.ReadFile(path)
			if strings.Contains(string(b), secret) {
				t.Errorf("%q is in %s", secret, path)
			}
			return err
		}))
	}
	if !strings.Contains(s.Output(), "request failed") || len(c.raw) == 0 {
		t.Error("nothing was logged or traced: the test proves nothing")
	}
}

func mcWithKey(t *testing.T, env []string, home, endpoint, authority, key, file string) {
	t.Helper()
	config := filepath.Join(home, "mc")
	require.NoError(t, os.MkdirAll(filepath.Join(config, "certs", "CAs"), 0o755))
	pem, err := os.ReadFile(authority)
	require.NoError(t, err)

	writeFile(t, filepath.Join(config, "certs", "CAs", "ca.crt"), pem)
	env = append(env, "MC_CONFIG_DIR="+config)
	with := "hangar/" + harness.Bucket + "/=" + base64.RawStdEncoding.EncodeToString([]byte(key))
	at, back := "hangar/"+harness.Bucket+"/mc", filepath.Join(home, "mc-back")
	harness.Command(t, env, "mc", "alias", "set", "hangar", endpoint, harness.AccessKey, harness.SecretKey)
	harness.Command(t, env, "mc", "cp", "--enc-c", with, file, at)
	harness.Command(t, env, "mc", "cp", "--enc-c", with, at, back)
	same(t, file, back)
	if _, err := harness.TryCommand(t, env, "mc", "cat", at); err == nil {
		t.Error("mc read without the key")
	}
}
