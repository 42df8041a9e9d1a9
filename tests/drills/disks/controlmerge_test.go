package disks

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// grantAfterMerge runs a recovery that must ask for consent, and then gives it.
func (m *machine) grantAfterMerge(check func(), paths ...string) {
	m.t.Helper()
	out, err := m.try(append([]string{"recover", "--yes"}, paths...)...)
	if err == nil {
		m.t.Fatalf("hangar recover needs no consent:\n%s", out)
	}
	report := out + err.Error()
	digest := regexp.MustCompile(`To confirm that list, run hangar recover --plan (\w+)`).FindStringSubmatch(report)
	if digest == nil {
		m.t.Fatalf("hangar recover shows no digest:\n%s", report)
	}

	if strings.Contains(report, "is merged. Delete it") {
		m.t.Errorf("the recovery has ended before the consent:\n%s", report)
	}

	m.t.Log(report)
	check()
	m.hangar("recover", "--yes", "--plan", digest[1])
}

// TestControlStateOfAReturnedDiskIsMerged recovers an encrypted store from a stale disk, after the loss
// of the data directory. The other disks have the only record of some keys, buckets and revocations.
func TestControlStateOfAReturnedDiskIsMerged(t *testing.T) {
	t.Parallel()
	rootKey := filepath.Join(t.TempDir(), "seal.key")
	harness.Command(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", rootKey)
	m, paths := startArray(t, 3, "HANGAR_SEAL_KEY_FILE="+rootKey)
	m.hangar("key", "create", "leaked")
	m.hangar("key", "create", "reader")
	m.hangar("bucket", "allow", harness.Bucket, "reader", "--read")

	m.Stop()
	plugStale := unplug(t, paths[0])
	m.RestartFailing()
	m.hangar("key", "delete", "leaked", "--yes")
	m.hangar("bucket", "deny", harness.Bucket, "reader", "--read")
	m.hangar("seal", "key", "create", "payroll")
	require.Value(m.client().PutBucketVersioning(t.Context(), &s3.PutBucketVersioningInput{
		Bucket: new(harness.Bucket), VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	}))(t)
	require.NoError(t, m.facts.CreateBucket(t.Context(), m.client(), "missed"))
	require.Value(m.client().PutObject(t.Context(), &s3.PutObjectInput{
		Bucket: new("missed"), Key: new("salaries"), Body: strings.NewReader("secret"),
		ServerSideEncryption: types.ServerSideEncryptionAwsKms, SSEKMSKeyId: new("payroll"),
	}))(t)

	m.Stop()
	plugStale()
	returning := []string{paths[1] + " former", paths[2] + " former"}
	for i, path := range paths[1:] { // blank disks take their places
		require.NoError(t, os.Rename(path, returning[i]))
		require.NoError(t, os.Mkdir(path, 0o700))
	}
	require.NoError(t, os.RemoveAll(m.Dir))
	m.refuses("the control state is restored", "recover", "--yes", paths[0])
	m.RestartFailing()
	m.followAdvice("writes may be missing")
	m.hangar("key", "create", "later")
	m.hangar("bucket", "allow", harness.Bucket, "later", "--read")

	read := func() error {
		out, err := m.client().GetObject(t.Context(), &s3.GetObjectInput{Bucket: new("missed"), Key: new("salaries")})
		if err != nil {
			return err
		}
		return out.Body.Close()
	}
	m.grantAfterMerge(func() {
		keys, bucket := m.hangar("key", "list"), m.hangar("bucket", "info", harness.Bucket)
		if strings.Contains(keys, "leaked") || strings.Contains(bucket, "reader") || !strings.Contains(bucket, "later") {
			t.Errorf("want the revocations repeated, and the later permission kept:\n%s\n%s", keys, bucket)
		}
		if read() == nil {
			t.Error("a permission has returned without consent")
		}
		m.awaitStatus("has changes of keys or buckets that the store may lack")
	}, returning...)

	require.NoError(t, read())
	versioning := require.Value(m.client().GetBucketVersioning(t.Context(), &s3.GetBucketVersioningInput{Bucket: new(harness.Bucket)}))(t)
	if versioning.Status != types.BucketVersioningStatusEnabled {
		t.Errorf("versioning: got %q, want it enabled", versioning.Status)
	}
	if status := m.hangar("status"); strings.Contains(status, "control.fork") {
		t.Errorf("the status still names a merged copy:\n%s", status)
	}
}
