package features

import (
	"bytes"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"

	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// testEncryption searches a backup for plaintext. A backup copies blocks as they are stored, so the
// test needs no access to the deployment's volumes.
func testEncryption(f *fixture) {
	content, out := f.put("secret")
	if out.ServerSideEncryption != types.ServerSideEncryptionAes256 {
		f.t.Errorf("the object's encryption is %q, want AES256", out.ServerSideEncryption)
	}

	require.NoError(f.t, CheckObject(f.ctx, f.s3, f.bucket, "secret", content))
	dir := f.t.TempDir()
	searched := 0
	f.hangar("backup", dir, "--new")
	require.NoError(f.t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		stored, err := os.ReadFile(path)
		if bytes.Contains(stored, content[:64]) {
			f.t.Errorf("%s contains the object in plaintext", path)
		}
		searched += len(stored)
		return err
	}))
	if searched < len(content) {
		f.t.Errorf("the backup has %d bytes, fewer than the object", searched)
	}
}

func testReplication(f *fixture) {
	host, _, err := net.SplitHostPort(f.receiver.Addr)
	require.NoError(f.t, err)
	_, port, err := net.SplitHostPort(harness.FreeAddr(f.t))
	require.NoError(f.t, err)
	addr := net.JoinHostPort(host, port)
	harness.Start(f.t, "HANGAR_S3_ADDR="+addr)
	target := harness.SDK("http://" + addr)

	objects := map[string][]byte{}
	objects["existing"], _ = f.put("existing")
	f.hangar("replicate", "add", f.bucket, "http://"+addr+"/"+harness.Bucket, "--name", "target", "--accept-plaintext") // it has no root key
	objects["new"], _ = f.put("new")
	for key, content := range objects {
		require.Eventually(f.t, key+" is replicated", func() error { return CheckObject(f.ctx, target, harness.Bucket, key, content) }, require.Within(deliveryTimeout))
	}
	f.hangar("replicate", "remove", f.bucket, "target", "--yes")
}

func testEvents(f *fixture) {
	_, err := f.s3.PutBucketNotificationConfiguration(f.ctx, &s3.PutBucketNotificationConfigurationInput{
		Bucket: &f.bucket,
		NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{{
			QueueArn: new("arn:hangar:sqs::features:webhook"), Events: []types.Event{"s3:ObjectCreated:*", "s3:ObjectRemoved:*"},
		}}},
	})
	require.NoError(f.t, err)
	f.put("order")
	f.delete("order")
	f.awaitPrefixes(f.receiver.receivedEvents, "ObjectCreated:Put "+f.bucket+"/order", "ObjectRemoved:Delete "+f.bucket+"/order")
}

// testIPPolicy checks that policies see the client's address: not a load balancer's, and not one
// that the client claims in a header.
func testIPPolicy(f *fixture) {
	const statement = `{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/%s", "Condition": {%q: {"aws:SourceIp": %q}}}`
	policy := fmt.Sprintf(`{"Version": "2012-10-17", "Statement": [%s, %s]}`,
		fmt.Sprintf(statement, f.bucket, "this-client", "IpAddress", f.ClientIP),
		fmt.Sprintf(statement, f.bucket, "other-clients", "NotIpAddress", f.ClientIP))
	_, err := f.s3.PutBucketPolicy(f.ctx, &s3.PutBucketPolicyInput{Bucket: &f.bucket, Policy: &policy})
	require.NoError(f.t, err)

	for key, want := range map[string]int{"this-client": http.StatusOK, "other-clients": http.StatusForbidden} {
		f.put(key)
		for _, header := range []http.Header{{}, {"X-Forwarded-For": {"192.0.2.7"}}} {
			url := *f.s3.Options().BaseEndpoint + "/" + f.bucket + "/" + key
			if got, _ := f.getAnonymously(url, func(r *http.Request) { r.Header = header }); got != want {
				f.t.Errorf("GET %s from %s with headers %v: status %d, want %d", key, f.ClientIP, header, got, want)
			}
		}
	}
}

func testWebsite(f *fixture) {
	index, _ := f.put("index.html")
	notFound, _ := f.put("404.html")
	f.hangar("bucket", "website", f.bucket, "--allow", "--error-document", "404.html")
	for _, want := range []struct {
		path   string
		status int
		body   []byte
	}{{"/", http.StatusOK, index}, {"/missing", http.StatusNotFound, notFound}} {
		status, body := f.getAnonymously(f.Web+want.path, func(r *http.Request) { r.Host = f.bucket })
		if status != want.status || !bytes.Equal(body, want.body) {
			f.t.Errorf("GET %s: status %d and %.80q, want %d and the uploaded page", want.path, status, body, want.status)
		}
	}
}

func testBackup(f *fixture) {
	deleted, _ := f.put("deleted")
	overwritten, _ := f.put("overwritten")
	dir := f.t.TempDir()
	f.hangar("backup", dir, "--new")
	f.delete("deleted")
	f.put("overwritten")
	f.hangar("restore", dir, "--bucket", f.bucket, "--overwrite")
	require.NoError(f.t, CheckObject(f.ctx, f.s3, f.bucket, "deleted", deleted))
	require.NoError(f.t, CheckObject(f.ctx, f.s3, f.bucket, "overwritten", overwritten))
}

// testTrace finds an upload's trace by its request id, with spans of all three services.
func testTrace(f *fixture) {
	_, out := f.put("traced")
	id, _ := middleware.GetRequestIDMetadata(out.ResultMetadata)
	f.receiver.AwaitTrace(f.t, id)
}
