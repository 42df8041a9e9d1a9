package e2e

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// uploadText uploads the text args[2] to the bucket args[0] under the name args[1].
const uploadText = `(await import('/console/upload.js')).upload(args[0], '', [{ file: new File([args[2]], 'f'), path: args[1] }]);`

func (b fileBrowser) reload() {
	b.Load(b.Eval(`return location.href;`), "tbody input")
}

func TestConsoleKeepsVersionsWhileVersioningIsSuspended(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, map[string]string{"buried": "unversioned"})
	put := func(key, text string) { putTexts(t, b.server, b.bucket, map[string]string{key: text}) }
	remove := func(key string) {
		require.Value(b.s3().DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &b.bucket, Key: &key}))(t)
	}
	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "on")
	put("report", "draft")
	put("reused", "old")
	remove("buried")
	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "suspended")
	put("report", "final")
	remove("reused")
	b.reload()

	// A new file takes over the version id "null" from the delete marker that the dialog has listed.
	b.Press("Deleted files")
	b.Shows("reused")
	put("reused", "new")
	b.Eval(`top().querySelector('tbody tr:last-child button').click();`)
	b.Shows("changed meanwhile")
	b.Press("Done")
	files := map[string]string{"report": "final", "reused": "new"}
	b.expectFiles(files)

	b.Eval(uploadText, b.bucket, "buried", "x")
	b.Shows("is deleted, but has an old version", "lost permanently")
	b.Press("Skip")
	b.Shows("Skipped: buried")

	b.Press("report")
	b.Press("Versions")
	b.Press("Restore")
	b.Shows("erases the current version")
	b.CheckPage("files-erase")
	b.expectFiles(files)
	b.Press("Erase and restore")
	files["report"] = "draft"
	b.expectFiles(files)
}

func TestConsoleMergesFoldersOnRequest(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, map[string]string{"a/": "", "a/empty/": "", "a/both": "a", "a/x": "x", "b/": "", "b/both": "b"})
	b.transfer("Rename", "a/", "Name", "b")
	b.Shows("b/ already exists, so the folders would be merged")
	b.Press("Rename anyway")
	b.Shows("b/both already exists")
	b.Press("Skip")
	b.Shows("3 of 4 renamed, 1 skipped. a/ remains", "Skipped: a/both")
	b.expectFiles(map[string]string{"a/both": "a", "b/": "", "b/empty/": "", "b/both": "b", "b/x": "x"})

	// A refresh shows the changes of others, and deselects only a file that has changed.
	b.Press("b/")
	b.Eval(`for (const name of ['x', 'both']) (await find('input', 'Select ' + name)).click();`)
	putTexts(t, b.server, b.bucket, map[string]string{"b/both": "changed", "b/added": "1"})
	b.Eval(`await (await import('/console/view.js')).refresh();`)
	b.Shows("added", "7 B", "1 selected")
}

func TestConsoleNamesMissingFilesWhenTheServerStops(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	b := fileBrowser{consoletest.Open(t), t, s, harness.Bucket}
	b.SignIn(s.Admin, harness.AdminToken)
	b.intercept()
	b.Eval(`writes.held = new Promise((resume) => { window.release = resume; });
		(await import('/console/upload.js')).upload(args[0], '', [...'abcdefg'].map((name) => ({ file: new File(['x'], name), path: 'trip/' + name })));
		await until(() => writes.count > 0);`, b.bucket)
	s.Kill()
	b.Eval(`release();`)
	b.Shows("Waiting: trip/a, trip/b, trip/c, trip/d, trip/e (and 2 more)")
	b.CheckPage("transfers-waiting")
	b.Press("Cancel")
	b.Shows("0 of 7 uploaded, 7 remaining", "Remaining: trip/a")
}

func TestConsoleDownloadsStoredBytesAndSharesTheChosenLink(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, err := z.Write([]byte("decoded text"))
	require.NoError(t, errors.Join(err, z.Close()))
	b := openFileBrowser(t, nil)
	require.Value(b.s3().PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &b.bucket, Key: new("log.txt"), Body: bytes.NewReader(packed.Bytes()), ContentEncoding: new("gzip"),
	}))(t)
	b.reload()

	b.Press("log.txt")
	b.Shows("decoded text", "A download has the stored bytes")
	got := b.Eval(`return '[' + new Uint8Array(await (await fetch((await find('a', 'Download')).href)).arrayBuffer()).join(' ') + ']';`)
	if want := fmt.Sprintf("%d", packed.Bytes()); got != want {
		t.Errorf("the download: got %s, want %s", got, want)
	}

	// Without TLS, browsers have no navigator.clipboard, and the console copies a selection.
	b.Press("Share")
	b.Shows("The link follows the name")
	b.CheckOnPhoneScreen("Copy the link", "Done")
	copied := b.Eval(`Object.defineProperty(navigator, 'clipboard', { value: undefined });
		const copied = new Promise((resolve) => { document.execCommand = () => !resolve(document.activeElement.value); });
		const duration = top().querySelector('select');
		duration.value = 3600;
		duration.dispatchEvent(new Event('input'));
		const button = await find('button', 'Copy the link');
		await until(() => !button.disabled);
		button.click();
		return copied;`)
	if !strings.Contains(copied, "X-Amz-Expires=3600&") {
		t.Errorf("copied %q, want a link for an hour", copied)
	}
}

func TestRewindToTheTimeOfAListing(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, nil)
	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "on")
	nextSecond := func() {
		now := time.Now().Unix()
		require.Until(t, "the next second", func() bool { return time.Now().Unix() > now })
	}
	nextSecond()
	time.Sleep(time.Millisecond) // a version from the very start of a second needs no hint
	putTexts(t, b.server, b.bucket, map[string]string{"report": "good"})
	listed := *require.Value(b.s3().HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: &b.bucket, Key: new("report")}))(t).LastModified
	nextSecond()
	putTexts(t, b.server, b.bucket, map[string]string{"report": "bad"})

	end := listed.Add(999 * time.Millisecond).Format(time.RFC3339Nano)
	for to, want := range map[string]string{listed.Format(time.RFC3339): "To keep them, use: --to " + end, end: "1 reverted to an earlier version\n  report\n"} {
		if out := hangarOn(t, b.server, 0, "bucket", "rewind", b.bucket, "--to", to, "--dry-run"); !strings.Contains(out, want) {
			t.Errorf("the preview for %s lacks %q:\n%s", to, want, out)
		}
	}

	b.Press("Rewind")
	b.Fill("Restore the files as they were at", listed.Local().Format("2006-01-02T15:04:05"))
	b.Press("Preview")
	b.Shows("1 file reverted to an earlier version\nreport")
	b.Press("Rewind")
	b.expectFiles(map[string]string{"report": "good"})
}

// TestConsoleResumesUploads checks that a resumed upload sends exactly the parts that are missing or
// differ from the file.
func TestConsoleResumesUploads(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, nil)
	const partBytes = 16 << 20 // as in putfile.js
	key := "film"
	begun := require.Value(b.s3().CreateMultipartUpload(t.Context(), &s3.CreateMultipartUploadInput{Bucket: &b.bucket, Key: &key, ChecksumAlgorithm: types.ChecksumAlgorithmCrc32}))(t)
	for i, part := range []string{strings.Repeat("n", partBytes), "ooooo"} {
		require.Value(b.s3().UploadPart(t.Context(), &s3.UploadPartInput{
			Bucket: &b.bucket, Key: &key, UploadId: begun.UploadId, PartNumber: new(int32(i + 1)), ChecksumAlgorithm: types.ChecksumAlgorithmCrc32, Body: strings.NewReader(part),
		}))(t)
	}

	b.intercept()
	const upload = `const file = new File([args[2].repeat(args[3])], 'film');
		if (args[1]) localStorage.setItem('hangar-upload ' + args[0] + '/film', JSON.stringify({ id: args[1], size: file.size }));
		window.upload = (await import('/console/upload.js')).upload(args[0], '', [{ file, path: 'film' }]);`
	expect := func(letter string) {
		t.Helper()
		if state := b.Eval(`return (await upload).state;`); state != "complete" || require.Value(b.files(""))(t)[key] != strings.Repeat(letter, partBytes+5) {
			t.Fatalf("the upload is %s, want a complete file of only %q", state, letter)
		}
	}
	b.Eval(upload, b.bucket, begun.UploadId, "n", partBytes+5)
	expect("n")
	if got := b.Eval(`return writes.count;`); got != "2" {
		t.Errorf("got %s writes, want the changed part and the completion", got)
	}

	// A file takes the name during an upload.
	require.Value(b.s3().DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &b.bucket, Key: &key}))(t)
	b.holdRequest("POST./s3?bucket=" + b.bucket + "&key=film&query=uploadId")
	b.Eval(upload+`await until(() => release);`, b.bucket, "", "m", partBytes+5)
	putTexts(t, b.server, b.bucket, map[string]string{key: "rival"})
	b.Eval(`release();`)
	b.Press("Replace")
	expect("m")
}

func TestConsoleDeletesWithoutReadAccess(t *testing.T) {
	t.Parallel()
	b := openFileBrowser(t, map[string]string{"changed": "1", "same": "1"})
	require.Value(b.s3().PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: &b.bucket, Policy: new(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + b.bucket + `/*"}]}`)}))(t)
	b.Eval(`await find('input', 'Select same'); (await find('input', 'Select all that are shown')).click();`)
	b.Press("Delete")
	b.Shows("Delete 2 files?")
	putTexts(t, b.server, b.bucket, map[string]string{"changed": "2"})
	b.Press("Delete")
	b.Shows("1 of 2 deleted, 1 failed", "changed: The file has changed meanwhile")

	require.Value(b.s3().DeleteBucketPolicy(t.Context(), &s3.DeleteBucketPolicyInput{Bucket: &b.bucket}))(t)
	b.expectFiles(map[string]string{"changed": "2"})
}
