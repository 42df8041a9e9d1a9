package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// The type `moving` is a MinIO server that replicates a bucket to a Hangar server.
type moving struct {
	t        *testing.T
	ctx      context.Context
	env      []string
	hangar   *harness.Server
	from, to *s3.Client
	bucket   string
}

func startMoving(t *testing.T, bucket string) *moving {
	onlyWithAllClients(t)
	program, err := exec.LookPath("minio")
	if err != nil {
		t.Skip("MinIO's server is not installed: run `make clients`")
	}

	t.Setenv("MINIO_KMS_SECRET_KEY", miniosKey)
	m := &moving{t: t, ctx: harness.Context(t), bucket: bucket}
	m.hangar = harness.Start(t, "HANGAR_S3_MINIO_HEALTH=true", "HANGAR_S3_DISKS_ENCRYPTED=true")
	_, m.from = startMinIO(m.ctx, t, program, t.TempDir())
	m.to = harness.SDK(m.hangar.S3)
	home := t.TempDir()
	m.env = append(harness.ClientEnv(home, m.hangar.S3), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
	m.mc("alias", "set", "old", *m.from.Options().BaseEndpoint, "minioadmin", "minioadmin")
	return m
}

func (m *moving) mc(args ...string) string {
	m.t.Helper()
	return harness.Command(m.t, m.env, "mc", append([]string{"--no-color"}, args...)...)
}

// replicate has MinIO send the bucket to Hangar from now on.
func (m *moving) replicate() {
	m.t.Helper()
	target := strings.Replace(m.hangar.S3, "://", "://"+harness.AccessKey+":"+harness.SecretKey+"@", 1)
	m.mc("replicate", "add", "old/"+m.bucket, "--remote-bucket", target+"/"+m.bucket)
}

// resync makes MinIO replicate all versions now, instead of during its next scan.
func (m *moving) resync() {
	m.t.Helper()
	_, rest, _ := strings.Cut(m.mc("replicate", "export", "old/"+m.bucket), "arn:minio:replication")
	arn, _, _ := strings.Cut(rest, `"`)
	m.mc("replicate", "resync", "start", "old/"+m.bucket, "--remote-bucket", "arn:minio:replication"+arn)
}

func (m *moving) put(key, body string, more ...func(*s3.PutObjectInput)) *string {
	m.t.Helper()
	in := &s3.PutObjectInput{Bucket: &m.bucket, Key: &key, Body: strings.NewReader(body), ContentType: aws.String("text/x")}
	for _, f := range more {
		f(in)
	}
	out, err := m.from.PutObject(m.ctx, in)
	require.NoError(m.t, err)
	return out.VersionId
}

func (m *moving) remove(key string, version *string) *string {
	m.t.Helper()
	out, err := m.from.DeleteObject(m.ctx, &s3.DeleteObjectInput{Bucket: &m.bucket, Key: &key, VersionId: version})
	require.NoError(m.t, err)
	return out.VersionId
}

// ids lists the bucket's versions and then its delete markers, both in listing order.
func (m *moving) ids(c *s3.Client) string {
	m.t.Helper()
	out, err := c.ListObjectVersions(m.ctx, &s3.ListObjectVersionsInput{Bucket: &m.bucket})
	require.NoError(m.t, err)
	var all strings.Builder
	for _, v := range out.Versions {
		fmt.Fprintln(&all, *v.Key, *v.VersionId, *v.IsLatest, v.LastModified.Unix())
	}
	for _, d := range out.DeleteMarkers {
		fmt.Fprintln(&all, *d.Key, "deleted", *d.VersionId, *d.IsLatest, d.LastModified.Unix())
	}
	return all.String()
}

// agree polls until both stores show the same versions, because MinIO does not signal when
// replication has finished.
func (m *moving) agree(after string) {
	m.t.Helper()
	require.Eventually(m.t, "both stores agree after "+after, func() error {
		want, got := m.ids(m.from), m.ids(m.to)
		if want == got {
			want = states(m.ctx, m.t, m.from, m.bucket)
			got = states(m.ctx, m.t, m.to, m.bucket)
		}
		return require.That(want == got, "MinIO has\n%s\nand Hangar\n%s", want, got)
	})
}

// TestMinIOReplicates moves a running MinIO into Hangar with `mc replicate add`.
func TestMinIOReplicates(t *testing.T) {
	m := startMoving(t, "moving")
	ctx, b := m.ctx, &m.bucket
	for _, c := range []*s3.Client{m.from, m.to} {
		_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: b, ObjectLockEnabledForBucket: aws.Bool(true)})
		require.NoError(t, err)
	}
	for i := range 70 { // more versions than fit in an object's row
		m.put("existing", fmt.Sprint(i))
	}
	m.remove("existing", nil)
	m.replicate()

	long := strings.Repeat("a line of text\n", 200_000)
	m.put("existing", "newer than all that come later")
	first := m.put("a", "small", func(in *s3.PutObjectInput) {
		in.Metadata = map[string]string{"of": "me"}
		in.Tagging = aws.String("v=1&w=a%20b")
		in.CacheControl = aws.String("no-cache")
	})
	second := m.put("a", long)
	m.put("empty", "")
	m.put("packed.txt", long)
	m.put("sealed", long, func(in *s3.PutObjectInput) { in.ServerSideEncryption = types.ServerSideEncryptionAes256 })
	m.put("summed", long, func(in *s3.PutObjectInput) { in.ChecksumAlgorithm = types.ChecksumAlgorithmSha256 })
	inParts(ctx, t, m.from, m.bucket, "parts", "")
	inParts(ctx, t, m.from, m.bucket, "sealed-parts", types.ServerSideEncryptionAes256)
	m.mc("cp", "old/moving/parts", "old/moving/copy of ü+parts")
	held := m.put("held", "x", func(in *s3.PutObjectInput) {
		in.ObjectLockMode = types.ObjectLockModeGovernance
		in.ObjectLockRetainUntilDate = aws.Time(time.Now().Add(time.Hour))
		in.ObjectLockLegalHoldStatus = types.ObjectLockLegalHoldStatusOn
	})
	marker := m.remove("a", nil)
	m.resync()
	m.agree("writes")
	head, err := m.to.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b, Key: aws.String("a"), VersionId: first})
	require.NoError(t, err)
	if head.ReplicationStatus != types.ReplicationStatusReplica {
		t.Errorf("the status of a replica is %q", head.ReplicationStatus)
	}

	m.mc("tag", "set", "old/moving/a", "--version-id", *second, "new=tag")
	m.mc("tag", "remove", "old/moving/a", "--version-id", *first)
	m.mc("legalhold", "clear", "old/moving/held", "--version-id", *held)
	m.agree("changes of tags and of a legal hold")
	m.mc("retention", "set", "governance", "2d", "old/moving/held", "--version-id", *held)
	m.mc("legalhold", "set", "old/moving/empty")
	m.mc("tag", "remove", "old/moving/a", "--version-id", *second)
	m.agree("changes of locks")
	m.remove("a", marker)
	m.agree("the deletion of a delete marker")
	m.remove("a", second)
	m.agree("the deletion of a version")

	_, err = m.to.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b, Key: aws.String("a"), VersionId: first})
	require.NoError(t, err)
	m.resync()
	m.agree("a resync of a version that Hangar lost")
	if status := m.mc("replicate", "status", "old/moving", "--json"); !strings.Contains(status, `"isOnline":true`) {
		t.Errorf("MinIO says of Hangar: %s", status)
	}
}

// TestMinIOReplicatesOldObjects replicates objects without a version id: folders, and objects
// written before versioning was enabled.
func TestMinIOReplicatesOldObjects(t *testing.T) {
	m := startMoving(t, "older")
	_, err := m.from.CreateBucket(m.ctx, &s3.CreateBucketInput{Bucket: &m.bucket})
	require.NoError(t, err)
	_, err = m.to.CreateBucket(m.ctx, &s3.CreateBucketInput{Bucket: &m.bucket})
	require.NoError(t, err)

	m.put("a", "from before versioning")
	m.put("b", strings.Repeat("b", 100_000))
	for _, c := range []*s3.Client{m.from, m.to} {
		_, err = c.PutBucketVersioning(m.ctx, &s3.PutBucketVersioningInput{
			Bucket: &m.bucket, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
		})
		require.NoError(t, err)
	}

	m.replicate()
	m.put("a", "with an id")
	m.put("folder/", "")
	m.resync()
	m.agree("writes")
	m.remove("a", aws.String("null"))
	m.remove("folder/", nil)
	m.agree("deletions")
}

// TestImportBesideReplication checks that hangar import and MinIO's replication store the same
// versions under the same ids, whichever of the two runs first.
func TestImportBesideReplication(t *testing.T) {
	m := startMoving(t, "beside")
	for _, c := range []*s3.Client{m.from, m.to} {
		_, err := c.CreateBucket(m.ctx, &s3.CreateBucketInput{Bucket: &m.bucket, ObjectLockEnabledForBucket: aws.Bool(true)})
		require.NoError(t, err)
	}

	first := m.put("a", "1")
	m.put("a", strings.Repeat("long ", 100_000))
	m.remove("a", nil)
	m.put("folder/", "")
	inParts(m.ctx, t, m.from, m.bucket, "parts", "")
	m.replicate()
	m.put("a", "replicated before the older versions")

	copyAll := func(more ...string) {
		t.Helper()
		out, err := harness.TryCommand(t, []string{
			"AWS_ACCESS_KEY_ID=minioadmin", "AWS_SECRET_ACCESS_KEY=minioadmin",
			"HANGAR_ADMIN_ENDPOINT=" + m.hangar.Admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken,
		}, harness.Bin(t, "hangar"), append([]string{"import", *m.from.Options().BaseEndpoint, m.bucket, "--s3", m.hangar.S3, "--accept-missing"}, more...)...)
		if err != nil {
			t.Fatalf("got %s%v; want success", out, err)
		}
	}

	copyAll()
	m.agree("an import")
	m.resync()
	for i := range 20 {
		m.put("a", fmt.Sprint(i))
		if i%5 == 0 {
			copyAll("--delete")
		}
	}

	m.mc("tag", "set", "old/beside/a", "--version-id", *first, "new=tag")
	m.agree("imports between writes, and new tags")
	m.remove("a", first)
	m.agree("the deletion of an imported version")
}
