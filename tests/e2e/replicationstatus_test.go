package e2e

import (
	"net/http"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestReplicationStatusOfObjects: HeadObject says whether a version has reached the target.
func TestReplicationStatusOfObjects(t *testing.T) {
	t.Parallel()
	server := harness.Start(t)
	for name, kind := range map[string]int{"versions": withVersions, "plain": withoutVersions} {
		from := sideOn(t, server, name, kind)
		to := sideOn(t, server, name+"-copy", kind)
		status := func(s *side, key string, version *string) string {
			t.Helper()
			head, err := s.HeadObject(s.ctx, &s3.HeadObjectInput{Bucket: &s.bucket, Key: &key, VersionId: version})
			require.NoError(t, err)
			return string(head.ReplicationStatus)
		}
		want := func(s *side, key string, version *string, want string) {
			t.Helper()
			if got := status(s, key, version); got != want {
				t.Errorf("%s in %s is %q, want %q", key, s.bucket, got, want)
			}
		}
		first := from.put("in/old", "first")
		want(from, "in/old", nil, "")
		w := from.replicate(to, "--prefix", "in/")
		from.awaitState("current")
		want(from, "in/old", nil, "COMPLETED")

		w.cut()
		from.put("in/old", "second")
		from.put("in/refused", "new")
		from.put("out", "no rule is about this")
		want(from, "in/old", nil, "PENDING")
		want(from, "out", nil, "")
		if kind == withVersions {
			want(from, "in/old", first, "COMPLETED")
			want(to, "in/old", nil, "REPLICA")
		}

		w.disturb(func(answer http.ResponseWriter, r *http.Request) bool {
			refuse := r.Method == http.MethodPut && strings.HasSuffix(r.URL.Path, "/refused")
			if refuse {
				refuseWith(answer, http.StatusBadRequest, "EntityTooLarge")
			}
			return refuse
		})
		require.Until(t, "one version is copied, and one refused", func() bool {
			return status(from, "in/old", nil) == "COMPLETED" && status(from, "in/refused", nil) == "FAILED"
		}, require.During(from.ctx))
		w.join()
		require.Until(t, "the refused version is copied", func() bool { return status(from, "in/refused", nil) == "COMPLETED" }, require.During(from.ctx))
		status(to, "in/refused", nil) // fails if the target lacks the object
	}
}
