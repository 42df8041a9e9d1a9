package e2e

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consoletest"
	"hangar.example/hangar.git/tests/harness"
)

// fileBrowser is the console's page for the files of a new bucket.
type fileBrowser struct {
	*consoletest.Browser
	t      *testing.T
	server *harness.Server
	bucket string
}

func putTexts(t *testing.T, s *harness.Server, bucket string, files map[string]string) {
	t.Helper()
	c := harness.SDK(s.S3)
	var uploads errgroup.Group
	uploads.SetLimit(8)
	for key, text := range files {
		uploads.Go(func() error {
			_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(text)})
			return err
		})
	}
	require.NoError(t, uploads.Wait())
}

func openFileBrowser(t *testing.T, files map[string]string) fileBrowser {
	s := sharedServer(t)
	b := fileBrowser{consoletest.Open(t), t, s, newBucket(t, s)}
	putTexts(t, s, b.bucket, files)
	b.SignIn(s.Admin, harness.AdminToken)
	b.Eval(`location.hash = '#/buckets/' + args[0] + '/files';`, bucketID(t, s, b.bucket))
	b.Shows("Upload files")
	return b
}

func (b fileBrowser) s3() *s3.Client { return harness.SDK(b.server.S3) }

// files returns the content of the files with a prefix, by key.
func (b fileBrowser) files(prefix string) (map[string]string, error) {
	c := b.s3()
	all := map[string]string{}
	for _, o := range require.Value(c.ListObjectsV2(b.t.Context(), &s3.ListObjectsV2Input{Bucket: &b.bucket, Prefix: &prefix}))(b.t).Contents {
		out, err := c.GetObject(b.t.Context(), &s3.GetObjectInput{Bucket: &b.bucket, Key: o.Key})
		if err != nil {
			return nil, err
		}
		all[*o.Key] = string(require.Value(io.ReadAll(out.Body))(b.t))
		out.Body.Close()
	}
	return all, nil
}

// expectFiles waits until the bucket has exactly the given files, and no job is running.
func (b fileBrowser) expectFiles(want map[string]string) {
	b.t.Helper()
	b.expectFilesIn("", want)
}

func (b fileBrowser) expectFilesIn(prefix string, want map[string]string) {
	b.t.Helper()
	require.Eventually(b.t, fmt.Sprintf("the files %q", want), func() error {
		got, err := b.files(prefix)
		if err != nil {
			return err
		}
		return require.That(maps.Equal(got, want), "got %q", got)
	})
	b.Eval(`await until(() => !document.querySelector('.transfers .running'));`)
}

// transfer selects an entry, and submits the form of an action with one changed field.
func (b fileBrowser) transfer(action, entry, field, value string) {
	b.t.Helper()
	b.Eval(`(await find('input', 'Select ' + args[0])).click();`, entry)
	b.Press(action)
	b.Fill(field, value)
	b.Press(action)
}

// holdRequest delays the next request whose method or URL has the given text, until the page calls
// release() or aborts the request.
func (b fileBrowser) holdRequest(text string) {
	b.Eval(`const original = fetch; window.release = null;
		window.fetch = async (url, options) => {
			if ((options.method + url).includes(args[0])) {
				window.fetch = original;
				await new Promise((resume) => { window.release = resume; options.signal?.addEventListener('abort', resume); });
			}
			return original(url, options);
		};`, text)
}

func TestConsoleMovesFiles(t *testing.T) {
	t.Parallel()
	const odd = "<i>a+b %41?&amp;\rü.txt "
	b := openFileBrowser(t, map[string]string{"a/" + odd: "1", "a/deep/x": "2", "x": "3"})

	b.transfer("Move", "a/", "Folder", "a/deep")
	b.Shows("is the source itself, or inside it")
	b.CheckPage("files-move")
	b.Fill("Folder", "")
	b.Fill("Name", "b")
	b.Press("Move")
	files := map[string]string{"b/" + odd: "1", "b/deep/x": "2", "x": "3"}
	b.expectFiles(files)

	b.transfer("Move", "x", "Folder", "b/deep")
	b.Shows("b/deep/x already exists")
	b.CheckPage("files-replace")
	b.Press("Skip")
	b.expectFiles(files)
	b.transfer("Copy", "x", "Folder", "b/deep")
	b.Press("Replace")
	files["b/deep/x"] = "3"
	b.expectFiles(files)

	// The source changes before the copy. Then it is written again between the copy and the delete,
	// with the same ETag.
	files["x"] = "changed"
	for _, request := range []string{"PUT", "query=delete"} {
		b.holdRequest(request)
		b.transfer("Rename", "x", "Name", "y")
		b.Eval(`await until(() => release);`)
		if request != "PUT" {
			files["y"] = files["x"]
			listed := time.Now().Unix()
			require.Until(t, "the next second, which a listing can tell apart", func() bool { return time.Now().Unix() > listed })
		}
		putTexts(t, b.server, b.bucket, map[string]string{"x": files["x"]})
		b.Eval(`release();`)
		b.Shows("changed meanwhile")
		b.Eval(`await until(() => document.querySelector('.transfers .incomplete'));`)
		b.Press("Dismiss")
		b.expectFiles(files)
	}

	const upload = `(await import('/console/upload.js')).upload(args[0], '', [{ file: new File([args[1].repeat(args[2])], 'x'), path: 'x' }]);`
	b.Eval(upload, b.bucket, "large", 100_000)
	b.Press("Skip")
	b.expectFiles(files)
	files["x"] = "replaced"
	b.Eval(upload, b.bucket, files["x"], 1)
	b.Press("Replace")
	b.expectFiles(files)

	hangarOn(t, b.server, 0, "bucket", "set", b.bucket, "--versioning", "on")
	files["x"] = "a new version"
	b.Eval(upload, b.bucket, files["x"], 1)
	b.Shows("stays as an old version")
	b.Press("Replace")
	b.expectFiles(files)

	b.checkMultipartCopy()
	b.checkReaderButtons()
}

// checkMultipartCopy runs the code for files above 5 GiB with smaller parts.
func (b fileBrowser) checkMultipartCopy() {
	t := b.t
	c := harness.SDK(b.server.S3)
	text := strings.Repeat("0123456", 1<<20)
	source := require.Value(c.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &b.bucket, Key: new("film"), Body: strings.NewReader(text),
		ContentType: new("video/mp4"), CacheControl: new("max-age=5"), Metadata: map[string]string{"camera": "a b"}, Tagging: new("team=maps"),
	}))(t)

	b.Eval(`const [bucket, etag, size] = args;
		await (await import('/console/copy.js')).copyInParts({ bucket, key: 'film', etag, size }, { bucket, key: 'copy' }, null, {}, 5 << 20);`,
		b.bucket, source.ETag, len(text))

	out := require.Value(c.GetObject(t.Context(), &s3.GetObjectInput{Bucket: &b.bucket, Key: new("copy")}))(t)
	defer out.Body.Close()
	same := string(require.Value(io.ReadAll(out.Body))(t)) == text
	got := fmt.Sprintln(same, aws.ToString(out.ContentType), aws.ToString(out.CacheControl), out.Metadata, aws.ToInt32(out.TagCount))
	if want := "true video/mp4 max-age=5 map[camera:a b] 1\n"; got != want {
		t.Errorf("content, headers and tags of the copy: got %q, want %q", got, want)
	}
}

func (b fileBrowser) checkReaderButtons() {
	var reader struct{ AccessKeyID, SecretAccessKey string }
	b.server.AdminCall("POST", "/v2/CreateKey", map[string]any{"name": b.bucket}, &reader)
	hangarOn(b.t, b.server, 0, "bucket", "allow", b.bucket, reader.AccessKeyID, "--read")
	b.Eval(`await (await import('/console/lib.js')).own('login', args[0]);`, reader)
	b.Load(b.server.Admin+"/console/#/buckets/"+b.bucket+"/files", "tbody input")

	b.Eval(`(await find('input', 'Select x')).click();`)
	b.Press("x")
	b.Shows("Download as ZIP", "Versions")
	if got := b.Eval(`return document.body.innerText.match(/Upload|New folder|Rename|Move|Copy|Delete|Change/g);`); got != "null" {
		b.t.Errorf("a reader is offered %s, want no action that writes", got)
	}
}

func TestConsoleSearchesAndEmptiesALargeBucket(t *testing.T) {
	t.Parallel()
	files := map[string]string{"Invoice-Ma\u0308rz.pdf": "1", "large": "12345", "z/März/x": "1", "z/<i>MÄRZ": "1"}
	for i := range 1000 {
		files[fmt.Sprint("many/", i)] = "1"
	}
	b := openFileBrowser(t, files)
	expectNames := func(want ...string) {
		t.Helper()
		b.Eval(`await until(() => [...document.querySelectorAll('td.name')].map((e) => e.innerText).join() === args[0].join());`, want)
	}

	b.Press("Size")
	expectNames("many/", "z/", "large", "Invoice-Ma\u0308rz.pdf")
	b.Press("Calculate the size of many/")
	b.Shows("1000 B in 1,000 files")
	b.holdRequest("continuation-token")
	b.Press("Size of this folder")
	b.Shows("1004 B in 1,000 files so far")
	b.Press("Stop")
	b.Shows("at least 1004 B in 1,000 files (partial)")
	b.CheckPage("files-sorted")

	b.holdRequest("continuation-token")
	b.Eval(`const search = document.querySelector('[type=search]'); search.value = 'ärz'; search.dispatchEvent(new Event('input')); await until(() => release);`)
	b.Press("Stop")
	b.Shows("the result is partial", "1 result in 1,000 files")
	b.CheckPage("files-search")
	b.Press("Continue")
	expectNames("z/März/", "Invoice-Ma\u0308rz.pdf", "z/<i>MÄRZ")

	b.Eval(`const search = document.querySelector('[type=search]'); search.value = 'many/'; search.dispatchEvent(new Event('input'));`)
	b.Shows("1,000 results in 1,004 files")
	b.Press("Show more")
	b.Shows("many/999")

	b.Press("Settings")
	b.Press("Delete bucket")
	b.Fill("Name of the bucket", b.bucket)
	b.CheckPage("bucket-empty")
	b.Press("Empty and delete")
	b.Shows("Bucket " + b.bucket + " deleted.")

	b.Visit("Overview")
	b.Eval(`const period = await find('select', 'Period of the charts'); period.value = 'hour'; period.dispatchEvent(new Event('change'));`)
	b.Shows("Latency", "ms on average in the last hour")
	b.CheckPage("overview-hour")
	if got, want := b.Eval(`return (await import('/console/overview.js')).grown([null, 0, 0, 0], 300, String);`), "unchanged in the last 10 minutes"; got != want {
		t.Errorf("a new store: got %q, want %q", got, want)
	}

	hangarOn(t, b.server, 0, "key", "create", b.bucket)
	if out := hangarOn(t, b.server, 0, "key", "create", b.bucket); !strings.Contains(out, "is also named") {
		t.Errorf("want a warning for a second key with the same name, got:\n%s", out)
	}
	b.Press("New key")
	b.Fill("Name", b.bucket)
	b.Press("Create")
	b.Shows("Another key has this name")
}

func TestForcedBucketDeletionKeepsLockedVersions(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	c := harness.SDK(s.S3)
	bucket := "forced-deletion"
	require.Value(c.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &bucket, ObjectLockEnabledForBucket: new(true)}))(t)
	locked := require.Value(c.PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: &bucket, Key: new("locked"), Body: strings.NewReader("x"), ChecksumAlgorithm: types.ChecksumAlgorithmCrc32,
		ObjectLockMode: types.ObjectLockModeGovernance, ObjectLockRetainUntilDate: new(time.Now().Add(time.Hour)),
	}))(t)
	putTexts(t, s, bucket, map[string]string{"locked": "newer", "a+b %41 ": "x", "control\x01": "x", "deleted": "x"})
	require.Value(c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: new("deleted")}))(t)

	if out := hangarOn(t, s, 6, "bucket", "delete", bucket, "--force", "--yes"); !strings.Contains(out, "object lock") {
		t.Errorf("want the output to name the lock, got:\n%s", out)
	}
	left := require.Value(c.ListObjectVersions(t.Context(), &s3.ListObjectVersionsInput{Bucket: &bucket}))(t)
	if len(left.Versions) != 1 || len(left.DeleteMarkers) != 0 || *left.Versions[0].VersionId != *locked.VersionId {
		t.Fatalf("%d versions and %d delete markers remain, want only the locked version", len(left.Versions), len(left.DeleteMarkers))
	}

	require.Value(c.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: &bucket, Key: new("locked"), VersionId: locked.VersionId, BypassGovernanceRetention: new(true)}))(t)
	putTexts(t, s, bucket, map[string]string{"later": "x"})
	hangarOn(t, s, 0, "bucket", "delete", bucket, "--force", "--yes")
	if _, err := c.HeadBucket(t.Context(), &s3.HeadBucketInput{Bucket: &bucket}); code(err) != "NotFound" {
		t.Errorf("the deleted bucket: got %v, want NotFound", err)
	}
}
