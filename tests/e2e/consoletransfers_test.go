package e2e

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// TestConsoleUnits runs the unit tests of the console's modules.
func TestConsoleUnits(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(harness.Root(t), "services/admin/internal/console/unit")
	for _, file := range require.Value(os.ReadDir(dir))(t) {
		harness.Command(t, nil, harness.Program(t, "node"), "--test", filepath.Join(dir, file.Name()))
	}
}

func TestConsoleListsTransfers(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, nil)
	const upload = `await (await import('/console/upload.js')).upload(args[0], '', args[1].map((path) => ({ file: new File(['x'], path), path })));`
	session := func(path string) {
		b.Eval(`await (await import('/console/lib.js')).own(args[0], { token: args[1] });`, path, harness.AdminToken)
	}

	hangarOn(t, b.server, 0, "bucket", "set-quotas", b.bucket, "--max-objects", "1")
	b.Eval(upload, b.bucket, []string{"<i>a", "<i>b", "<i>c"})
	b.Shows("1 of 3 uploaded, 2 failed.", "<i>", "quota")
	b.CheckPage("transfers-failed")
	hangarOn(t, b.server, 0, "bucket", "set-quotas", b.bucket, "--max-objects", "100")
	b.Press("Retry")
	b.Shows("3 of 3 uploaded.")

	// The session ends during a transfer, and is renewed as by another tab.
	b.Load(b.Eval(`return location.href;`), "tbody input")
	b.holdRequest("PUT")
	b.transfer("Rename", "<i>a", "Name", "a")
	b.Eval(`await until(() => release);`)
	b.CheckPage("transfers-running")
	session("logout")
	b.Eval(`release();`)
	b.Shows("0 of 1 renamed, 1 remaining. Your session has ended.", "Sign in again")
	session("login")
	b.Press("Retry")
	b.expectFiles(map[string]string{"a": "x", "<i>b": "x", "<i>c": "x"})

	b.holdRequest("key=a&")
	b.Eval(`(await find('input', 'Select a')).click();`)
	b.Press("Download as ZIP")
	b.Eval(`await until(() => release);`)
	b.Press("Cancel")
	b.Shows("0 of 1 packed, 1 remaining. Canceled.")

	// Another tab signs out.
	session("logout")
	b.Eval(`new BroadcastChannel('hangar-sign-out /console/').postMessage(null);`)
	b.Shows("Your files")
	b.Load(b.server.Admin+"/console/", "[name=token]")
	b.SignIn(b.server.Admin, harness.AdminToken)
	b.Shows("3 of 3 uploaded.", "1 of 1 renamed.", "0 of 1 packed")
}

func TestConsoleChecksMoves(t *testing.T) {
	t.Parallel()
	files := map[string]string{"a/held": "1", "a/kept.doc": "2", "a/public.jpg": "3", "b/c/x": "4"}
	b := openFileBrowser(t, files)
	c := harness.SDK(b.server.S3)
	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "on")
	hangarOn(t, b.server, 0, "bucket", "set-quotas", b.bucket, "--max-objects", "5")
	require.Value(c.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{
		Bucket: &b.bucket, ObjectLockConfiguration: &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled},
	}))(t)
	require.Value(c.PutObjectLegalHold(t.Context(), &s3.PutObjectLegalHoldInput{
		Bucket: &b.bucket, Key: new("a/held"), LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatusOn},
	}))(t)
	require.Value(c.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: &b.bucket, Policy: new(fmt.Sprintf(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%[1]s/a/*.jpg"},
		{"Effect":"Deny","Principal":"*","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::%[1]s/*.doc"}]}`, b.bucket))}))(t)

	b.Eval(`(await find('input', 'Select a/')).click();`)
	b.Press("Move")
	b.Shows("Pick one below")
	for _, button := range []string{"b/", "c/", "Up one level"} {
		b.Press(button)
	}
	b.Shows("c/")
	b.CheckPage("move-picker")
	b.Press("Move")
	b.Shows("a/held: The Object Lock stays", "a/kept.doc: Left out. You have no permission to delete", "a/public.jpg: Public access", "quota leaves 1.")
	b.CheckPage("move-findings")
	b.Press("Cancel")
	b.expectFiles(files)

	hangarOn(t, b.server, 0, "bucket", "set-quotas", b.bucket, "--max-objects", "100")
	b.Press("Retry")
	b.Press("Move anyway")
	b.Shows("2 of 3 moved, 1 failed.")
	b.expectFiles(map[string]string{"b/a/held": "1", "a/kept.doc": "2", "b/a/public.jpg": "3", "b/c/x": "4"})
}

func TestConsoleChecksMovesOfKMSAndPublicObjects(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t))
	awaitSealed(t, s.Admin)
	s.AdminCall("POST", "/v2/ChangeSealKey", anyJSON{"action": "create", "key": "payroll"}, nil)
	b := fileBrowser{consoletest.Open(t), t, s, "office"}
	c := harness.SDK(s.S3)
	require.Value(c.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &b.bucket, ObjectOwnership: types.ObjectOwnershipObjectWriter}))(t)
	require.Value(c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &b.bucket, Key: new("a/logo"), ACL: types.ObjectCannedACLPublicRead}))(t)
	require.Value(c.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &b.bucket, Key: new("a/wages"), ServerSideEncryption: types.ServerSideEncryptionAwsKms, SSEKMSKeyId: new("payroll"),
	}))(t)

	b.SignIn(s.Admin, harness.AdminToken)
	b.Visit("Buckets")
	b.Press(b.bucket)
	b.transfer("Rename", "a/", "Name", "b")
	b.Shows("a/logo: Public access is not carried over", "a/wages: The KMS key payroll is replaced")
}

func TestConsoleFoldersPreviewsAndArchives(t *testing.T) {
	t.Parallel()
	files := map[string]string{"a.txt": strings.Repeat("first\n", 100), "ü.txt": "second"}
	b := openFileBrowser(t, files)

	b.Press("New folder")
	b.Fill("Name", "empty")
	b.Press("Create")
	b.Shows("No files yet")
	b.Press(b.bucket)
	b.Shows("empty/")

	b.Press("a.txt")
	b.Press("Next")
	b.Shows("second")
	b.Eval(`document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft', bubbles: true }));`)
	b.Shows("first")
	b.CheckPage("preview-steps")
	b.CheckOnPhoneScreen("Download", "Close")
	b.Press("Close")

	encoded := b.Eval(`const saved = new Promise((resolve) => { URL.createObjectURL = resolve; });
		HTMLAnchorElement.prototype.click = () => {};
		(await find('input', 'Select all that are shown')).click();
		(await find('button', 'Download as ZIP')).click();
		return btoa(String.fromCharCode(...new Uint8Array(await (await saved).arrayBuffer())));`)
	data := require.Value(base64.StdEncoding.DecodeString(encoded))(t)
	archive := require.Value(zip.NewReader(bytes.NewReader(data), int64(len(data))))(t)
	require.Value(fs.ReadDir(archive, "empty"))(t)
	for key, want := range files {
		head := require.Value(harness.SDK(b.server.S3).HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &b.bucket, Key: &key}))(t)
		modified := require.Value(fs.Stat(archive, key))(t).ModTime()
		got := string(require.Value(fs.ReadFile(archive, key))(t))
		if got != want || !modified.Equal(*head.LastModified) {
			t.Errorf("%s in the archive: got %q of %v, want %q of %v", key, got, modified, want, head.LastModified)
		}
	}
}
