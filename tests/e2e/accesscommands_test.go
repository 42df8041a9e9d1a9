package e2e

import (
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

func TestAccessCommands(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx, bucket := harness.Context(t), harness.Bucket
	run := func(exit int, command string, want ...string) string {
		t.Helper()
		out := hangarOn(t, s, exit, strings.Fields(strings.ReplaceAll(command, "BUCKET", bucket))...)
		t.Logf("hangar %s\n%s", command, out)
		for _, text := range want {
			if !strings.Contains(out, text) {
				t.Errorf("hangar %s does not print %q", command, text)
			}
		}
		return out
	}
	var k adminv2.KeyInfo
	require.NoError(t, json.Unmarshal([]byte(run(0, "key create app --bucket BUCKET --prefix in/ --read --write --json")), &k))
	app := harness.SDKWithKey(s.S3, k.AccessKeyID, *k.SecretAccessKey)
	deniedBecause := func(key, reason string) {
		t.Helper()
		err := put(ctx, app, key, nil)
		resp, ok := errors.AsType[*awshttp.ResponseError](err)
		if !ok || resp.HTTPStatusCode() != http.StatusForbidden || strings.Contains(err.Error(), reason) {
			t.Fatalf("want 403 without the reason %q, got %v", reason, err)
		}
		run(0, "access denials "+resp.RequestID, reason)
	}
	run(0, "key info app", "no use recorded", "read, write in in/")
	require.NoError(t, put(ctx, app, "in/a", nil))
	run(0, "access check app write BUCKET/in/a", "allowed", "key policy, statement 3")
	run(1, "access check anonymous s3:GetObject BUCKET/in/a", "denied")
	run(1, "access check app write BUCKET --condition aws:SourceIP=nowhere", "must be an IP address")
	run(5, "access check app write missing")
	run(5, "access denials 0123")

	_, err := harness.SDK(s.S3).PutBucketPolicy(ctx, &s3.PutBucketPolicyInput{Bucket: &bucket, Policy: aws.String(strings.ReplaceAll(`{"Statement":[
		{"Sid":"TLSOnly","Effect":"Deny","Principal":"*","Action":"s3:*","Resource":"ARN/in/tls/*","Condition":{"Bool":{"aws:SecureTransport":"false"}}},
		{"Sid":"Dropbox","Effect":"Allow","Principal":"*","Action":"s3:PutObject","Resource":"ARN/drop/*"}]}`, "ARN", "arn:aws:s3:::"+bucket))})
	require.NoError(t, err)
	deniedBecause("in/tls/a", "TLSOnly")
	run(1, "access check app write BUCKET/in/tls/a", "TLSOnly", "aws:securetransport")
	run(0, "access check app write BUCKET/in/tls/a --condition aws:SecureTransport=true")
	run(0, "access list BUCKET", "anonymous", "in in/tls/, under conditions")
	run(0, "bucket list", "public: write")

	run(0, "bucket deny BUCKET app --write", "still has access", "Dropbox")
	deniedBecause("in/a", "no permission, policy or ACL")
	run(0, "key disable app", "disabled", "public: write")
	deniedBecause("drop/a", "is disabled")
	run(0, "key enable app")
	run(0, "key renew app")
	_, err = get(ctx, app, "in/a") // with the old secret, and the permission that was not revoked
	require.NoError(t, err)
	s.Stop()
	s.Restart()
	require.NoError(t, json.Unmarshal([]byte(run(0, "key info app --json")), &k))
	if use := k.LastUse; use == nil || use.Time == nil || use.OldSecret == nil {
		t.Errorf("after a restart, the last use is %+v", use)
	}
	s.AdminCall(http.MethodPost, "/v2/UpdateKey?id="+k.AccessKeyID, anyJSON{"expiration": "2020-01-01T00:00:00Z"}, nil)
	deniedBecause("drop/a", "expired at 2020-01-01")
}
