package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/tests/harness"
)

// awaitRecorded returns the entry of a request. A gateway adds it after the response has left.
func awaitRecorded(t *testing.T, admin, id string) (e audit.Entry) {
	t.Helper()
	require.Eventually(t, "the record of request "+id, func() error {
		var found adminv2.Requests
		if err := harness.AdminCall(admin, http.MethodGet, "/v2/ListRequests?requestId="+id, nil, &found); err != nil || len(found.Entries) != 1 {
			return require.That(false, "got %v: %v", found, err)
		}
		e = found.Entries[0]
		return nil
	})
	return e
}

func TestRequestsAreExplainedAfterARestart(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx, client, bucket := harness.Context(t), harness.SDK(s.S3), s.S3+"/"+harness.Bucket
	_, ordinary := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, bucket+"/cat.jpg", []byte("x"))
	_, deleted := sendSigned(t, "s3", harness.SecretKey, http.MethodDelete, bucket+"/cat.jpg", nil)
	_, missing := sendSigned(t, "s3", harness.SecretKey, http.MethodGet, bucket+"/cat.jpg", nil)
	_, proxied := sendSigned(t, "s3", "wrong", http.MethodGet, bucket+"/a", nil, "X-Forwarded-For", "192.0.2.7")
	_, anonymous := sendSigned(t, "s3", "", http.MethodGet, bucket+"/a", nil)
	out, err := client.DeleteObjects(ctx, &s3.DeleteObjectsInput{
		Bucket: new(harness.Bucket), Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: new("2026/a")}, {Key: new("2027/b")}}},
	})
	require.NoError(t, err)
	batch, _ := middleware.GetRequestIDMetadata(out.ResultMetadata)

	presigned := require.Value(s3.NewPresignClient(client).PresignPutObject(ctx, &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new("slow")}))(t)
	body := io.MultiReader(bytes.NewReader(make([]byte, 64<<10)), lateByte(3*time.Second))
	upload := require.Value(http.NewRequestWithContext(ctx, http.MethodPut, presigned.URL, body))(t)
	upload.ContentLength = 64<<10 + 1
	resp := require.Value(http.DefaultClient.Do(upload))(t)
	require.NoError(t, resp.Body.Close())
	slow := resp.Header.Get("X-Amz-Request-Id")
	if e := awaitRecorded(t, s.Admin, slow); e.Timing == nil || e.Timing.BodyMicros < 1e6 || len(e.Timing.Nodes) == 0 {
		t.Errorf("the slow upload took %d ms: got the timing %+v, want over a second for the body, and calls to nodes", e.Millis, e.Timing)
	}

	s.Stop()
	s.Restart()
	for command, want := range map[string][]string{
		"request " + strings.ToLower(deleted):         {"DeleteObject " + harness.Bucket + "/cat.jpg", harness.AccessKey, "204"},
		"request " + batch:                            {"2026/a", "2027/b"},
		"request " + missing:                          {"404 NoSuchKey"},
		"request " + proxied:                          {"403 SignatureDoesNotMatch", harness.AccessKey, "came through a proxy"},
		"request " + slow:                             {"slow", "the client's body", "meta"},
		"access denials " + anonymous:                 {"anonymous", "AccessDenied"},
		"request --deleted --prefix cat.jpg":          {deleted},
		"request --deleted --prefix 2027/":            {batch, "2027/b"},
		"request --slow --since 10m":                  {slow},
		"request --status 4xx":                        {missing, proxied, anonymous},
		"request --denied --who " + harness.AccessKey: {proxied},
	} {
		got := hangarOn(t, s, 0, strings.Fields(command)...)
		t.Logf("hangar %s\n%s", command, got)
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("hangar %s does not print %q", command, text)
			}
		}
		if ids := strings.Count(got, " by "); strings.Contains(command, "--") && ids > len(want) {
			t.Errorf("hangar %s prints %d requests", command, ids)
		}
	}
	hangarOn(t, s, 5, "request", ordinary)
	hangarOn(t, s, 2, "request", deleted, "--slow")
}

// lateByte is the end of a slow client's body: one byte after a delay.
type lateByte time.Duration

func (delay lateByte) Read(p []byte) (int, error) {
	<-time.After(time.Duration(delay))
	return copy(p, "b"), io.EOF
}

func TestRequestRecordHoldsNoSecret(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	const planted = "PLANTEDsecretPLANTEDsecretPLANTEDsecret0"
	var watch adminv2.WatchedRequests
	s.AdminCall(http.MethodGet, "/v2/WatchRequests", nil, &watch)

	object := s.S3 + "/" + harness.Bucket + "/k"
	const scope = "/20270101/hangar/s3/aws4_request"
	var last string
	for _, r := range []struct {
		secret, query string
		headers       []string
	}{
		{headers: []string{"Authorization", "AWS4-HMAC-SHA256 Credential=" + planted + scope + ", SignedHeaders=host, Signature=" + planted}},
		{headers: []string{"Authorization", "AWS " + harness.AccessKey + ":" + planted}},
		{headers: []string{"Authorization", "Bearer " + planted, "Cookie", "session=" + planted, "Referer", "https://example.org/?Signature=" + planted}},
		{query: "?AWSAccessKeyId=" + planted + "&Expires=4000000000&Signature=" + planted},
		{query: "?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=" + harness.AccessKey + scope + "&X-Amz-Signature=" + planted + "&X-Amz-Security-Token=" + planted},
		{secret: harness.SecretKey, headers: []string{"X-Amz-Security-Token", planted}},
		{secret: harness.SecretKey, headers: []string{"X-Amz-Server-Side-Encryption-Customer-Key", planted}},
	} {
		_, last = sendSigned(t, "s3", r.secret, http.MethodGet, object+r.query, nil, r.headers...)
	}
	awaitRecorded(t, s.Admin, last)

	s.AdminCall(http.MethodGet, "/v2/WatchRequests?watch="+watch.Watch, nil, &watch)
	for name, text := range map[string]string{"record": hangarOn(t, s, 0, "request", "--json"), "live view": string(require.Value(json.Marshal(watch))(t))} {
		if strings.Count(text, `"operation":"GetObject"`) != 7 || strings.Contains(text, planted[:12]) || strings.Contains(text, harness.SecretKey) {
			t.Errorf("the %s lacks a request or has a secret:\n%s", name, text)
		}
	}
	if err := harness.CheckStatus(t.Context(), http.DefaultClient, s.Admin+"/v2/ListRequests", http.StatusForbidden); err != nil {
		t.Errorf("the record without a token: %v", err)
	}
}

func TestRequestsOfAllGatewaysAndOfAnOutage(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, "--gateways", "2")
	follow := harness.Run(t, []string{"HANGAR_ADMIN_ENDPOINT=" + c.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken},
		harness.Bin(t, "hangar"), "request", "--follow", "--bucket", harness.Bucket)
	follow.AwaitOutput("Showing requests")
	for _, gateway := range c.S3 {
		_, id := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, gateway+"/"+harness.Bucket+"/k", []byte("x"))
		follow.AwaitOutput(id)
	}
	follow.Stop()

	_, deleted := sendSigned(t, "s3", harness.SecretKey, http.MethodDelete, c.S3[1]+"/"+harness.Bucket+"/k", nil)
	c.Signal("gateway-2", syscall.SIGTERM)
	require.Eventually(t, "the end of the gateway", func() error {
		return require.That(harness.CheckStatus(t.Context(), http.DefaultClient, c.S3[1], http.StatusForbidden) != nil, "it still serves")
	})
	awaitRecorded(t, c.Admin, deleted)

	var killed []string
	for _, name := range []string{"meta-2", "meta-3"} {
		killed = append(killed, strings.Split(string(require.Value(os.ReadFile(filepath.Join(c.Dir, name, "node-id")))(t)), "\n")[1])
		c.Signal(name, syscall.SIGKILL)
	}
	slices.Sort(killed)
	status, id := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, c.S3[0]+"/"+harness.Bucket+"/k", []byte("x"))
	e := awaitRecorded(t, c.Admin, id)
	t.Logf("%s", require.Value(json.Marshal(e))(t))
	if status != http.StatusServiceUnavailable || e.Cause == "" || !slices.Equal(e.FailedNodes, killed) {
		t.Errorf("got the status %d, the cause %q and the failed nodes %v, want 503, a cause and %v", status, e.Cause, e.FailedNodes, killed)
	}
	for _, node := range killed {
		if !slices.ContainsFunc(e.Timing.Nodes, func(n audit.NodeTime) bool { return n.Node == node && n.Failed+n.Unanswered == n.Calls }) {
			t.Errorf("the timing %+v does not show that node %s gave no answer", e.Timing, node)
		}
	}
}
