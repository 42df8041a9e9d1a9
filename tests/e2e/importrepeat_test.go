package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// importState returns the variable that makes all imports into a server share their lock files.
func importState(to *harness.Server) string { return "XDG_STATE_HOME=" + to.Dir + "-client" }

func TestImportAppliesRevocations(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password")
	to := harness.Start(t)
	v.startMinIO()
	v.admin(`mb m/files
		admin user add m staying staying-secret
		admin user add m removed removed-secret
		admin user add m ungrouped ungrouped-secret
		admin group add m readers staying removed ungrouped
		admin policy attach m readonly --group readers
		admin user svcacct add m staying --access-key leaked --secret-key leaked-secret
		admin user svcacct add m root-user --access-key of-root --secret-key of-root-secret`)
	v.put("files", "k", "content")

	run := func(exit int, printed, want string, args ...string) {
		t.Helper()
		v.hangar(exit, printed, append([]string{"import", "http://" + v.addr, "--data", to.Dir}, args...)...)
		var readers []string
		for _, id := range []string{"staying", "removed", "ungrouped", "leaked", "of-root"} {
			if _, err := harness.SDKWithKey(to.S3, id, id+"-secret").HeadObject(v.ctx, &s3.HeadObjectInput{Bucket: new("files"), Key: new("k")}); err == nil {
				readers = append(readers, id)
			}
		}
		if got := strings.Join(readers, " "); got != want {
			t.Fatalf("readers after %q: got %q, want %q", printed, got, want)
		}
	}
	run(0, "Verified", "staying removed ungrouped leaked of-root")

	v.admin(`admin user remove m removed
		admin group remove m readers ungrouped
		admin user svcacct remove m leaked
		admin user svcacct disable m of-root`)
	run(0, "2 updated and 2 deleted", "staying")

	to.Hangar("key", "delete", "staying", "--yes")
	run(6, "user staying: deleted in Hangar", "")
	run(0, "except as listed above", "", "--accept-newer")
	run(0, "1 imported", "staying", "--overwrite")

	v.admin("admin user add m staying other-secret")
	run(0, "1 updated", "")

	// Only a user that was created in Hangar since the first import is known not to be a revoked one.
	create := func(source, id string) {
		to.AdminCall(http.MethodPost, "/v2/ImportUsers", adminv2.UserImport{
			Source: source, Users: []adminv2.ImportedUser{{AccessKeyID: id, SecretAccessKey: id + "-secret", Policies: []string{"readonly"}}},
		}, nil)
	}
	create("", "local")
	run(6, "user local: only in Hangar", "")
	run(0, "except as listed above", "", "--accept-newer")
	create("elsewhere", "removed")
	run(6, "user removed", "removed", "--accept-newer")
	run(0, "user removed", "removed", "--accept-newer", "--accept-users")

	v.admin("rb --force m/files")
	run(6, "bucket files", "removed", "--accept-newer", "--accept-users")
}

// TestImportOfUnchangedObjectsCostsListings counts the requests for objects that reach MinIO.
func TestImportOfUnchangedObjectsCostsListings(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password")
	to := harness.Start(t)
	v.startMinIO()
	v.admin("mb --with-lock m/files")
	const objects = 40
	for i := range objects {
		v.put("files", fmt.Sprint(i), "content")
	}
	v.admin("tag set m/files/7 a=b\nlegalhold set m/files/8")

	var requests atomic.Int64
	source := inFront(t, "http://"+v.addr, func(r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/files/") && r.URL.Path != "/files/" {
			requests.Add(1)
		}
		return true
	})
	for range 2 {
		requests.Store(0)
		v.hangar(0, "Verified: the target equals the source.", "import", source, "files", "--data", to.Dir)
	}
	// One worker checks that the key can read tags, retention and legal holds.
	if got := requests.Load(); got > 3 {
		t.Errorf("got %d requests for %d unchanged objects, want at most 3", got, objects)
	}
}

func TestImportFollowsAndExcludesOthers(t *testing.T) {
	t.Parallel()
	from, to := sharedServer(t), harness.Start(t)
	ctx, bucket := harness.Context(t), newBucket(t, from)
	follow := func() *harness.Process {
		p := harness.Run(t, append(harness.ClientEnv(t.TempDir(), from.S3), importState(to)),
			harness.Bin(t, "hangar"), "import", from.S3, bucket, "--data", to.Dir, "--follow", "--pause", "100ms")
		p.AwaitOutput("s behind", require.During(ctx))
		return p
	}

	p := follow()
	require.Value(harness.SDK(from.S3).PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: new("k"), Body: strings.NewReader("x")}))(t)
	p.AwaitOutput(": 1 copied", require.During(ctx))
	for _, source := range []string{from.S3, asOtherStore(t, from.S3)} {
		if out := hangarOn(t, to, 1, "import", source, bucket, "--s3", to.S3); !strings.Contains(out, "another import is running") {
			t.Errorf("a second import from %s:\n%s", source, out)
		}
	}

	p.Kill()
	p = follow()
	p.Signal(syscall.SIGINT)
	if exit, err := p.Wait(time.Minute); err != nil || exit == 0 {
		t.Errorf("a stopped import: got exit code %d and %v, want a failure\n%s", exit, err, p.Output())
	}
	if got := moveIn(t, to, bucket); got != (moved{Objects: 1, AlreadyThere: 1}) {
		t.Errorf("the final run: %+v", got)
	}
}
