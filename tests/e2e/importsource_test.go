package e2e

import (
	"net/http"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestImportNeedsTheSameSourceAndState repeats an import on another machine under another URL, from the
// target's own URL, and from a MinIO that has started without its volume.
func TestImportNeedsTheSameSourceAndState(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password")
	to := harness.Start(t)
	p := v.startMinIO()
	v.admin(`mb m/files
		admin user add m app app-secret
		admin user add m removed removed-secret
		admin policy attach m readonly --user app
		admin policy attach m readonly --user removed`)
	v.put("files", "k", "content")

	run := func(exit int, printed string, args ...string) {
		t.Helper()
		v.hangar(exit, printed, append([]string{"import", "http://" + v.addr, "--data", to.Dir, "--delete", "--accept-newer"}, args...)...)
		require.Value(harness.SDKWithKey(to.S3, "app", "app-secret").HeadObject(v.ctx, &s3.HeadObjectInput{Bucket: new("files"), Key: new("k")}))(t)
	}
	v.put("files", "deleted", "content")
	run(0, "Verified")

	v.admin("admin user remove m removed\nrm m/files/deleted")
	env := v.env
	v.env = append(v.env, "XDG_STATE_HOME="+t.TempDir())
	proxy := inFront(t, "http://"+v.addr, func(*http.Request) bool { return true })
	for _, printed := range []string{"0 updated and 1 deleted", "Verified: the target equals the source."} {
		v.hangar(0, printed, "import", proxy, "--data", to.Dir, "--delete")
	}
	v.env = env

	hangarOn(t, to, 1, "import", to.S3, "--s3", to.S3)

	p.Stop()
	require.NoError(t, os.Rename(v.drives, v.drives+"-unmounted"))
	require.NoError(t, os.Mkdir(v.drives, 0o700))
	v.startMinIO()
	run(6, "user app")
	v.admin("mb m/files")
	run(1, "another creation time")

	v.hangar(0, "1 object of files deleted", "import", "http://"+v.addr, "files", "--data", to.Dir, "--delete", "--merge")
}
