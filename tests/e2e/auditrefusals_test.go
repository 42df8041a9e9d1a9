package e2e

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"

	"hangar.example/hangar.git/internal/test/require"
)

// TestLogsOfRefusalsAndCopies checks that each denied change by an authenticated caller is audited
// once, that a copy appears in the source bucket's access log, and that a user without permissions
// cannot read metrics.
func TestLogsOfRefusalsAndCopies(t *testing.T) {
	t.Parallel()
	s := startMinIOMode(t, "HANGAR_BUCKET_LOG_AFTER=1s")
	for _, path := range []string{"/data", "/logs", "/other", "/data/original"} {
		s.must(s.signed(minioRoot, http.MethodPut, s.S3+path, ""))
	}
	s.must(s.signed(minioRoot, http.MethodPut, s.S3+"/data?logging",
		"<BucketLoggingStatus><LoggingEnabled><TargetBucket>logs</TargetBucket><TargetPrefix>l/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>"))
	s.must(s.signed(minioRoot, http.MethodPut, s.S3+"/other/copy", "", "X-Amz-Copy-Source", "data/original"))

	eve := aws.Credentials{AccessKeyID: "eve-without-rights", SecretAccessKey: "the-password-of-eve"}
	s.adminAPI("ImportKey", anyJSON{"accessKeyId": eve.AccessKeyID, "secretAccessKey": eve.SecretAccessKey}, nil)
	for _, call := range []string{"PUT /new", "PUT /data/object", "POST /data?delete", "DELETE /data", "PUT /data?policy", "DELETE /minio/admin/v3/remove-user?accessKey=bob"} {
		method, path, _ := strings.Cut(call, " ")
		if s.succeeds(s.signed(eve, method, s.S3+path, "")) {
			t.Errorf("%s succeeded", call)
		}
	}
	if s.scrapes(eve)() || !s.scrapes(minioRoot)() {
		t.Error("metrics are not for administrators only")
	}

	var refused []string
	require.Until(t, "the last refusal is stored", func() bool {
		refused = nil
		for _, e := range auditEntries(t, s.Admin, "--failed", "--who", eve.AccessKeyID) {
			refused = append(refused, e.Operation)
		}
		return slices.Contains(refused, "remove-user")
	}, require.During(s.ctx))
	slices.Sort(refused)
	if !slices.Equal(refused, []string{"CreateBucket", "DeleteBucket", "PutBucketPolicy", "remove-user"}) {
		t.Errorf("refused changes: %q", refused)
	}
	require.Until(t, "the copy is in the log of its source", func() bool {
		_, listing := s.must(s.signed(minioRoot, http.MethodGet, s.S3+"/logs", ""))
		return slices.ContainsFunc(regexp.MustCompile(`l/[-0-9A-F]+`).FindAllString(listing, -1), func(key string) bool {
			_, lines := s.must(s.signed(minioRoot, http.MethodGet, s.S3+"/logs/"+key, ""))
			return strings.Contains(lines, " REST.COPY.OBJECT_GET original ")
		})
	}, require.During(s.ctx))
}
