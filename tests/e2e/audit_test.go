package e2e

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/tests/harness"
)

// operate runs a hangar command against an admin endpoint and returns its output.
func operate(t *testing.T, endpoint string, args ...string) string {
	t.Helper()
	return harness.Command(t, []string{"HANGAR_ADMIN_ENDPOINT=" + endpoint, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}, harness.Bin(t, "hangar"), args...)
}

// auditEntries returns the entries that hangar audit prints with the given flags.
func auditEntries(t *testing.T, endpoint string, flags ...string) (all []audit.Entry) {
	t.Helper()
	for line := range strings.Lines(operate(t, endpoint, append([]string{"audit", "--json"}, flags...)...)) {
		var e audit.Entry
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		all = append(all, e)
	}
	return all
}

// behindProxy adds an X-Forwarded-For header to a client's requests.
func behindProxy(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, smithyhttp.AddHeaderValue("X-Forwarded-For", "198.51.100.1, 192.0.2.7"))
}

// TestAuditOfChanges checks that changes through the Admin API and S3 are durably logged before
// they are acknowledged. Audit entries have the caller and the old and new settings, but no
// secrets.
func TestAuditOfChanges(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_TRUSTED_PROXIES=127.0.0.1")
	ctx := harness.Context(t)
	var token struct{ SecretToken string }
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "ada", "scope": []string{"*"}}, &token)
	const secret = "an-imported-secret-of-some-length"
	s.AdminCall(http.MethodPost, "/v2/ImportKey", map[string]any{"accessKeyId": "GKimported1", "secretAccessKey": secret, "name": "phone"}, nil)
	var renewed struct{ SecretAccessKey string }
	s.AdminCall(http.MethodPost, "/v2/RenewKey?id=GKimported1", map[string]any{"keepSeconds": 60}, &renewed)
	s.AdminCall(http.MethodGet, "/v2/GetKeyInfo?showSecretKey=true&id=GKimported1", nil, nil)
	operate(t, s.Admin, "bucket", "allow", harness.Bucket, "phone", "--read", "--token", token.SecretToken)
	for _, status := range []types.BucketVersioningStatus{types.BucketVersioningStatusEnabled, types.BucketVersioningStatusSuspended} {
		_, err := harness.SDK(s.S3, behindProxy).PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{
			Bucket: aws.String(harness.Bucket), VersioningConfiguration: &types.VersioningConfiguration{Status: status},
		})
		require.NoError(t, err)
	}
	s.Kill()
	s.Restart()

	text := operate(t, s.Admin, "audit") + operate(t, s.Admin, "audit", "--json")
	for _, hidden := range []string{secret, renewed.SecretAccessKey, token.SecretToken, harness.AdminToken, harness.SecretKey} {
		if strings.Contains(text, hidden) {
			t.Errorf("the log has the secret %q", hidden)
		}
	}
	for _, want := range []string{
		`HANGAR_ADMIN_TOKEN from 127.0.0.1 by admin  ImportKey\n(    .*\n)*    key.GKimported1 name: none -> "phone"`, `RenewKey\n(    .*\n)*.* secret: "\(hidden\)" -> "\(hidden\)"`, `GetKeyInfo`,
		`ada \(\w+\) from 127.0.0.1 by admin  AllowBucketKey ` + harness.Bucket,
		harness.AccessKey + `\)? from 192.0.2.7 by s3  PutBucketVersioning ` + harness.Bucket + `\n.* versioning: "Enabled" -> "Suspended"`,
	} {
		if !regexp.MustCompile(want).MatchString(text) {
			t.Errorf("the log lacks %s:\n%s", want, text)
		}
	}
	if all := auditEntries(t, s.Admin, "--who", "ada"); len(all) != 1 || len(auditEntries(t, s.Admin, "--bucket", harness.Bucket)) != 3 {
		t.Errorf("by ada: %+v", all)
	}
	if all := auditEntries(t, s.Admin, "--requests"); len(all) > 0 {
		t.Errorf("requests are recorded although nobody asked for that: %+v", all)
	}
}

// TestAuditOfMinIOsAdminAPI checks that changes through mc admin are audited.
func TestAuditOfMinIOsAdminAPI(t *testing.T) {
	t.Parallel()
	s := startMinIOMode(t).Server
	const policy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::photos/*"]}]}`
	request(t, s, "PUT", "/minio/admin/v3/add-canned-policy?name=viewers", policy).want(t, "add a policy", http.StatusOK, "")
	all := auditEntries(t, s.Admin, "--operation", "add-canned-policy")
	if len(all) != 1 || all[0].Via != audit.ViaMinIO || all[0].Key != harness.AccessKey || all[0].Address != "127.0.0.1" ||
		!slices.ContainsFunc(all[0].Changes, func(c audit.Change) bool { return c.Record == "policy.viewers" && c.After != nil }) {
		t.Errorf("got %+v, want one entry through MinIO's API that creates policy.viewers", all)
	}
}

// TestAuditOfRequests checks that a multi-process cluster audits every request, including each
// object of a DeleteObjects, and that an audit target gets all entries after an outage.
func TestAuditOfRequests(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	heard, down := "", true
	siem := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		if down || err != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		heard += string(body) + "\n"
	}))
	defer siem.Close()

	cluster := harness.StartClusterOf(t, harness.Root(t)+"/bin", []string{
		"HANGAR_EVENT_TARGETS=siem=" + siem.URL + "#batch=10", "HANGAR_AUDIT_TARGETS=siem", "HANGAR_AUDIT_REQUESTS=all", "HANGAR_TRUSTED_PROXIES=127.0.0.1",
	}, "--meta", "1", "--blocks", "1", "--gateways", "1", "--replication-factor", "1")
	ctx, c := harness.Context(t), harness.SDK(cluster.S3[0], behindProxy)
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String("made")})
	require.NoError(t, err)

	require.NoError(t, put(ctx, c, "a", []byte("text")))
	_, err = c.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: aws.String(harness.Bucket), Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: aws.String("a")}, {Key: aws.String("b")}}}})
	require.NoError(t, err)
	if _, err := get(ctx, c, "a"); code(err) != "NoSuchKey" {
		t.Fatal(err)
	}

	require.Until(t, "the failed request in the log", func() bool {
		return len(auditEntries(t, cluster.Admin, "--requests", "--failed", "--operation", "GetObject")) == 1
	}, require.During(ctx))
	all := auditEntries(t, cluster.Admin, "--requests", "--operation", "delete", "--who", "192.0.2.7")
	if len(all) != 1 || all[0].Key != harness.AccessKey || !slices.Equal(all[0].Objects, []audit.Object{{Key: "a"}, {Key: "b"}}) {
		t.Errorf("deletions: %+v", all)
	}
	if all := auditEntries(t, cluster.Admin, "--bucket", "made"); len(all) != 1 || all[0].Operation != "CreateBucket" || all[0].Address != "192.0.2.7" {
		t.Errorf("changes: %+v", all)
	}

	require.Until(t, "the backlog in the status", func() bool {
		return regexp.MustCompile(`audit-requests +webhook:siem +[1-9].*503`).MatchString(operate(t, cluster.Admin, "events", "status"))
	}, require.During(ctx))

	mu.Lock()
	down = false
	mu.Unlock()

	for _, want := range []string{`"log":"audit-changes"`, `"name":"PutObject","bucket":"` + harness.Bucket + `","object":"a"`, `{"objectName":"b"}`, `"error":"NoSuchKey"`} {
		require.Until(t, want+" at the target", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return strings.Contains(heard, want)
		}, require.During(ctx))
	}
}

// TestBucketLoggingAndUsage checks that access logs are delivered only to a bucket that is writable
// by the access key that configured the logging. It also checks that usage counters survive a
// restart.
func TestBucketLoggingAndUsage(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx, c := harness.Context(t), harness.SDK(s.S3)
	logTo := func(bucket string) error {
		status := &types.BucketLoggingStatus{}
		if bucket != "" {
			status.LoggingEnabled = &types.LoggingEnabled{TargetBucket: &bucket, TargetPrefix: aws.String("log/")}
		}
		_, err := c.PutBucketLogging(ctx, &s3.PutBucketLoggingInput{Bucket: aws.String(harness.Bucket), BucketLoggingStatus: status})
		return err
	}
	operate(t, s.Admin, "bucket", "create", "logs")
	operate(t, s.Admin, "bucket", "allow", "logs", harness.AccessKey, "--read")
	for _, bucket := range []string{"logs", "missing"} {
		if err := logTo(bucket); code(err) != "InvalidTargetBucketForLogging" {
			t.Errorf("a log in %s: %v", bucket, err)
		}
	}
	operate(t, s.Admin, "bucket", "allow", "logs", harness.AccessKey, "--write")
	require.NoError(t, logTo("logs"))
	got, err := c.GetBucketLogging(ctx, &s3.GetBucketLoggingInput{Bucket: aws.String(harness.Bucket)})
	if err != nil || got.LoggingEnabled == nil || *got.LoggingEnabled.TargetBucket != "logs" || *got.LoggingEnabled.TargetPrefix != "log/" {
		t.Fatalf("got %+v, %v; want logging to logs with the prefix log/", got, err)
	}
	require.NoError(t, put(ctx, c, "a b", content(1, 1000)))
	_, err = get(ctx, c, "a b")
	require.NoError(t, err)
	s.Stop()
	s.Restart()

	var used adminv2.Usage
	require.NoError(t, json.Unmarshal([]byte(operate(t, s.Admin, "usage", "--json", "--bucket", harness.Bucket)), &used))
	if r := used.Rows[0]; len(used.Rows) != 1 || r.Bucket != harness.Bucket || r.Requests != 6 || r.Writes != 2 || r.Failed != 2 || r.BytesIn < 1000 || r.BytesOut < 1000 || *r.StoredBytes != 1000 {
		t.Errorf("usage %+v", used)
	}
	if text := operate(t, s.Admin, "usage", "--by", "key,hour", "--key", harness.AccessKey); !strings.Contains(text, "REQUESTS") || strings.Contains(text, "STORED") {
		t.Error(text)
	}
	logs := func() []types.Object {
		listed, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String("logs")})
		require.NoError(t, err)
		return listed.Contents
	}
	first := logs()
	if len(first) == 0 || !regexp.MustCompile(`^log/\d{4}(-\d\d){5}-[0-9A-F]{16}$`).MatchString(*first[0].Key) {
		t.Fatalf("log objects %+v", first)
	}
	var lines []byte
	for _, o := range first {
		out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String("logs"), Key: o.Key})
		require.NoError(t, err)
		some, err := io.ReadAll(out.Body)
		require.NoError(t, err)
		lines = append(lines, some...)
	}
	for _, want := range []string{`REST.PUT.OBJECT a%20b "PUT .*" 200 - - 1000 `, `REST.GET.OBJECT a%20b "GET .*" 200 - 1000 1000 `} {
		if !regexp.MustCompile(harness.Bucket + ` \[.*\] 127.0.0.1 \S+` + harness.AccessKey + ` \w+ ` + want).Match(lines) {
			t.Errorf("the log lacks %s:\n%s", want, lines)
		}
	}
	operate(t, s.Admin, "bucket", "deny", "logs", harness.AccessKey, "--write")
	require.NoError(t, put(ctx, c, "later", nil))
	s.Stop()
	s.Restart()
	if len(logs()) != len(first) {
		t.Error("a log object was written by a key that may not write any more")
	}
	require.NoError(t, logTo(""))
}

// TestUsageOfKeysWithOneName checks that the command and the console tell such keys apart.
func TestUsageOfKeysWithOneName(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	var labels []string
	for range 2 {
		var k madeKey
		s.AdminCall("POST", "/v2/CreateKey", map[string]any{"name": "backup"}, &k)
		_, err := harness.SDKWithKey(s.S3, k.ID, k.Secret).ListBuckets(harness.Context(t), &s3.ListBucketsInput{})
		require.NoError(t, err)
		labels = append(labels, "backup ("+k.ID+")")
	}
	s.Stop() // stores the usage
	s.Restart()

	table := operate(t, s.Admin, "usage", "--by", "key")
	p := openConsole(t, s)
	p.script(`location.hash = '#/usage'`)
	for _, label := range labels {
		p.shows(label)
		if !strings.Contains(table, label) {
			t.Errorf("the table lacks %s:\n%s", label, table)
		}
	}
}

// TestConsoleShowsLogs checks the console's usage, audit log and events pages.
func TestConsoleShowsLogs(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_EVENT_TARGETS=orders=http://"+harness.FreeAddr(t))
	ctx, c := harness.Context(t), harness.SDK(s.S3)
	p := openConsole(t, s)
	require.NoError(t, notify(ctx, c, queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*")))
	require.NoError(t, put(ctx, c, "a", content(1, 2048)))
	p.script(`const { post } = await import('/console/lib.js'); await post('CreateKey', { name: 'made here' })`)
	for hash, text := range map[string]string{"usage": "2.0 KiB", "audit": "PutBucketNotificationConfiguration", "events": "(1 queued)"} {
		p.script(`location.hash = '#/` + hash + `'`)
		p.shows(text)
	}

	if all := auditEntries(t, s.Admin, "--operation", "CreateKey"); len(all) != 1 || all[0].Via != audit.ViaConsole {
		t.Errorf("got %+v, want one entry through the console", all)
	}
	if said := operate(t, s.Admin, "events", "drop", "orders", harness.Bucket, "a", "--yes"); !strings.Contains(said, "dropped: 1") {
		t.Error(said)
	}
}

// TestAuditOfSignIns checks that console sign-ins and refused tokens appear in the audit log,
// without secrets.
func TestAuditOfSignIns(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx := harness.Context(t)
	var token struct{ SecretToken string }
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "ada", "scope": []string{"ListBuckets"}}, &token)
	const mistyped = "a-secret-in-the-wrong-field"

	for _, c := range []struct {
		method, path, bearer, body string
		status                     int
	}{
		{http.MethodPost, "/console/login", "", `{"token":"` + harness.AdminToken + `"}`, 204},
		{http.MethodPost, "/console/login", "", `{"token":"` + token.SecretToken + `"}`, 204},
		{http.MethodPost, "/console/login", "", `{"accessKeyId":"` + harness.AccessKey + `","secretAccessKey":"` + harness.SecretKey + `"}`, 204},
		{http.MethodPost, "/console/login", "", `{"accessKeyId":"` + harness.AccessKey + `","secretAccessKey":"` + mistyped + `"}`, 403},
		{http.MethodPost, "/console/login", "", `{"accessKeyId":"` + mistyped + `"}`, 403},
		{http.MethodGet, "/console/enter?ticket=" + mistyped, "", "", 200},
		{http.MethodGet, "/v2/ListKeys", "", "", 403}, // a request without a token gets no audit entry
		{http.MethodGet, "/v2/ListKeys", token.SecretToken, "", 403},
		{http.MethodGet, "/v2/ListBuckets", mistyped, "", 403},
	} {
		r, err := http.NewRequestWithContext(ctx, c.method, s.Admin+c.path, strings.NewReader(c.body))
		require.NoError(t, err)
		r.Header.Set("X-Hangar-Console", "1")
		if c.bearer != "" {
			r.Header.Set("Authorization", "Bearer "+c.bearer)
		}
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		resp.Body.Close()
		if resp.StatusCode != c.status {
			t.Fatalf("%s %s: %s", c.path, c.body, resp.Status)
		}
	}

	require.Until(t, "the last entry", func() bool { return len(auditEntries(t, s.Admin, "--operation", "ListBuckets")) > 0 }, require.During(ctx))
	var got []string
	for _, e := range auditEntries(t, s.Admin, "--who", "127.0.0.1")[1:] {
		got = append(got, e.Operation+" "+cmp.Or(e.Key, e.Name)+" "+e.Error)
	}

	want := []string{
		"SignIn HANGAR_ADMIN_TOKEN ", "SignIn ada ", "SignIn " + harness.AccessKey + " ", "SignIn " + harness.AccessKey + " AccessDenied",
		"SignIn  AccessDenied", "SignIn  AccessDenied", "ListKeys ada AccessDenied", "ListBuckets  AccessDenied",
	}
	text := operate(t, s.Admin, "audit") + operate(t, s.Admin, "audit", "--json")
	secrets := []string{mistyped, token.SecretToken, harness.AdminToken, harness.SecretKey}
	if !slices.Equal(got, want) || slices.ContainsFunc(secrets, func(secret string) bool { return strings.Contains(text, secret) }) {
		t.Errorf("%q in\n%s", got, text)
	}
}
