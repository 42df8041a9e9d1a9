// Package features is the feature suite that runs unchanged against one server, Docker Compose and
// Kubernetes. It uses only the public endpoints and the command line.
//
// The caller starts a Receiver, configures the deployment with a root key, EventTargets and
// TraceSettings, and calls Run.
package features

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// deliveryTimeout ends the wait for an event, a span or a replica that never arrives.
const deliveryTimeout = 2 * time.Minute

// Deployment describes how to reach a running store.
type Deployment struct {
	// Data is the directory with credentials.json, as for hangar --data.
	Data string
	// Web is the URL of the website endpoint.
	Web string
	// ClientIP is the test's own address, which policies must see as aws:SourceIp.
	ClientIP string
}

// Client returns an S3 client with the deployment's first access key. It never retries.
func (d Deployment) Client(t *testing.T) *s3.Client {
	t.Helper()
	var access struct{ S3Endpoint, Region, AccessKey, SecretKey, CA string }
	text, err := os.ReadFile(filepath.Join(d.Data, "credentials.json"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &access))
	roots := x509.NewCertPool()
	if access.CA != "" {
		ca, err := os.ReadFile(filepath.Join(d.Data, access.CA))
		require.NoError(t, err)
		roots.AppendCertsFromPEM(ca)
	}

	web := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}
	t.Cleanup(web.CloseIdleConnections)

	return harness.SDK(access.S3Endpoint, func(o *s3.Options) {
		o.Region, o.HTTPClient, o.Retryer = access.Region, web, aws.NopRetryer{}
		o.Credentials = credentials.NewStaticCredentialsProvider(access.AccessKey, access.SecretKey, "")
	})
}

// Run tests each feature in a subtest with a new bucket. The suite backs up the whole store, so run
// it before a load test.
func Run(t *testing.T, r *Receiver, d Deployment) {
	for _, feature := range []struct {
		name string
		test func(*fixture)
	}{
		{"encryption", testEncryption}, {"replication", testReplication}, {"events", testEvents},
		{"ip-policy", testIPPolicy}, {"website", testWebsite}, {"backup", testBackup}, {"trace", testTrace},
	} {
		t.Run(feature.name, func(t *testing.T) {
			f := &fixture{Deployment: d, t: t, ctx: harness.Context(t), receiver: r, s3: d.Client(t)}
			f.bucket = feature.name + "-" + strings.ToLower(rand.Text()[:8])
			_, err := f.s3.CreateBucket(f.ctx, &s3.CreateBucketInput{Bucket: &f.bucket})
			require.NoError(t, err)
			feature.test(f)
		})
	}
}

// fixture is the state of one subtest.
type fixture struct {
	Deployment
	t        *testing.T
	ctx      context.Context
	receiver *Receiver
	s3       *s3.Client
	bucket   string
}

// put uploads two blocks of incompressible content.
func (f *fixture) put(key string) ([]byte, *s3.PutObjectOutput) {
	f.t.Helper()
	content := make([]byte, 1200<<10)
	rand.Read(content)
	out, err := f.s3.PutObject(f.ctx, &s3.PutObjectInput{Bucket: &f.bucket, Key: &key, Body: bytes.NewReader(content)})
	require.NoError(f.t, err)
	return content, out
}

func (f *fixture) delete(key string) {
	f.t.Helper()
	_, err := f.s3.DeleteObject(f.ctx, &s3.DeleteObjectInput{Bucket: &f.bucket, Key: &key})
	require.NoError(f.t, err)
}

// hangar runs a command against the deployment. Its environment has the replication target's key.
func (f *fixture) hangar(args ...string) {
	f.t.Helper()
	env := []string{"AWS_ACCESS_KEY_ID=" + harness.AccessKey, "AWS_SECRET_ACCESS_KEY=" + harness.SecretKey}
	harness.Command(f.t, env, harness.Bin(f.t, "hangar"), append([]string{"--data", f.Data}, args...)...)
}

// getAnonymously sends an unsigned GET request, after edit has changed it.
func (f *fixture) getAnonymously(url string, edit func(*http.Request)) (status int, body []byte) {
	f.t.Helper()
	req, err := http.NewRequestWithContext(f.ctx, http.MethodGet, url, nil)
	require.NoError(f.t, err)
	edit(req)
	resp, err := f.s3.Options().HTTPClient.Do(req)
	require.NoError(f.t, err)
	defer resp.Body.Close()
	body, err = io.ReadAll(resp.Body)
	require.NoError(f.t, err)
	return resp.StatusCode, body
}

// awaitPrefixes waits until each prefix matches one of the received strings.
func (f *fixture) awaitPrefixes(received func() []string, prefixes ...string) {
	f.t.Helper()
	require.Eventually(f.t, "all messages are delivered", func() error {
		got := received()
		for _, prefix := range prefixes {
			if !slices.ContainsFunc(got, func(s string) bool { return strings.HasPrefix(s, prefix) }) {
				return fmt.Errorf("%q is missing from %q", prefix, got)
			}
		}
		return nil
	}, require.Within(deliveryTimeout))
}

// CheckObject downloads an object, and returns an error unless it has the given content.
func CheckObject(ctx context.Context, c *s3.Client, bucket, key string, want []byte) error {
	out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	got, err := io.ReadAll(out.Body)
	if err == nil && !bytes.Equal(got, want) {
		return fmt.Errorf("%s/%s differs from the uploaded content", bucket, key)
	}
	return err
}
