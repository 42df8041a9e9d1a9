package e2e

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

func TestMinIOTraceShowsAllGateways(t *testing.T) {
	t.Parallel()
	mc := harness.Program(t, "mc")
	c := harness.StartClusterOf(t, filepath.Dir(harness.Bin(t, "hangar")), []string{"HANGAR_S3_MINIO_ADMIN=true"}, "--gateways", "2")
	user := adminv2.ImportedUser{AccessKeyID: "operator", SecretAccessKey: "operator-secret", Policies: []string{"consoleAdmin"}}
	require.NoError(t, harness.AdminCall(c.Admin, http.MethodPost, "/v2/ImportUsers", adminv2.UserImport{Users: []adminv2.ImportedUser{user}}, nil))

	alias := strings.Replace(c.S3[0], "://", "://"+user.AccessKeyID+":"+user.SecretAccessKey+"@", 1)
	trace := harness.Run(t, []string{"HOME=" + t.TempDir(), "MC_HOST_hangar=" + alias}, mc, "admin", "trace", "hangar")
	put := func(gateway int, key string) {
		sendSigned(t, "s3", harness.SecretKey, http.MethodPut, c.S3[gateway]+"/"+harness.Bucket+"/"+key, []byte("x"))
	}
	require.Eventually(t, "a request of the other gateway in the trace", func() error {
		put(1, "first")
		return require.That(strings.Contains(trace.Output(), "/first"), "got: %s", trace.Output())
	})

	put(0, "own")
	put(1, "other")
	trace.AwaitOutput("/" + harness.Bucket + "/other")
	put(1, "last") // arrives with a later poll
	trace.AwaitOutput("/last")
	for _, key := range []string{"/own", "/other"} {
		if got := strings.Count(trace.Output(), key); got != 1 {
			t.Errorf("the trace shows %s %d times, want once:\n%s", key, got, trace.Output())
		}
	}
}
