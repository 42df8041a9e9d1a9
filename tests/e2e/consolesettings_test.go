package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// TestConsoleBucketSettings sets the default encryption and an event notification, and checks their
// effect on an upload. It also checks that a dialog keeps its input after the server refuses the
// change.
func TestConsoleBucketSettings(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t), "HANGAR_EVENT_TARGETS=orders=http://"+harness.FreeAddr(t))
	ctx, c := harness.Context(t), harness.SDK(s.S3)
	awaitSealed(t, s.Admin)
	s.AdminCall(http.MethodPost, "/v2/ChangeSealKey", anyJSON{"action": "create", "key": "payroll"}, nil)
	b := consoletest.Open(t)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Buckets")
	b.Press("Encryption")
	b.Shows("All objects and secrets are encrypted at rest", "payroll")
	b.CheckLayout("encryption")

	b.Visit("Buckets")
	b.CheckLayout("buckets")
	b.Press("New bucket")
	b.Fill("Name", harness.Bucket)
	b.Fill("Quota", "5GiB")
	b.Press("Create")
	b.Eval(`await until(() => top().querySelector('p[role=alert]').innerText);`)
	if name, quota := b.Value("Name"), b.Value("Quota"); name != harness.Bucket || quota != "5GiB" {
		t.Errorf("after a refusal the dialog has %q and %q", name, quota)
	}
	b.CheckLayout("refused")
	b.Press("Cancel")

	b.Press("Settings of " + harness.Bucket)
	b.Press("Change Default encryption")
	b.Fill("Encrypt new objects by", "payroll")
	b.CheckLayout("default-encryption")
	b.Press("Save")
	b.DialogClosed()
	b.Shows("SSE-KMS with the key payroll")
	b.Press("Add a notification")
	b.Fill("Key prefix", "in/")
	b.CheckLayout("new-notification")
	b.Press("Add")
	b.DialogClosed()
	b.Shows("s3:ObjectCreated:*, s3:ObjectRemoved:*")
	b.CheckLayout("bucket")

	_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("in/a.txt"), Body: strings.NewReader("text"), Metadata: map[string]string{"camera": "old"}})
	require.NoError(t, err)
	b.Press("Files")
	b.Press("in/")
	b.Press("a.txt")
	b.Shows("SSE-KMS with the key payroll", "camera: old")
	b.Press("Close")
	b.Visit("Events")
	b.Shows("(1 queued)") // the target is down
	b.CheckLayout("events")

	b.Visit("Buckets")
	b.Press("Settings of " + harness.Bucket)
	b.Press("Remove the notification to webhook:orders")
	b.Press("Remove")
	b.Shows("The bucket sends no events.")
	b.Visit("Admin tokens")
	b.Shows("file access of HANGAR_ADMIN_TOKEN")
	b.CheckLayout("tokens")
	require.Until(t, "the audit entry of the refusal", func() bool { return len(auditEntries(t, s.Admin, "--operation", "CreateBucket", "--failed")) > 0 }, require.During(ctx))
	b.Visit("Audit log")
	b.Shows("BucketAlreadyExists")
	b.CheckLayout("audit")
}
