package e2e

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// fetchText returns the body of a response. Without a token the request is anonymous.
func fetchText(t *testing.T, url, token string) string {
	t.Helper()
	req := require.Value(http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil))(t)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp := require.Value(http.DefaultClient.Do(req))(t)
	defer resp.Body.Close()
	return string(require.Value(io.ReadAll(resp.Body))(t))
}

func TestBucketMetricsAndQuotaWarning(t *testing.T) {
	t.Parallel()
	const name = "payroll-of-ann"
	ops := "http://" + harness.FreeAddr(t)
	s := harness.Start(t, "HANGAR_DEFAULT_BUCKET="+name, "HANGAR_OPS_ADDR="+harness.Addr(ops))
	s.Hangar("bucket", "set-quotas", name, "--max-size", "1000B", "--max-objects", "50")
	sendSigned(t, "s3", harness.SecretKey, http.MethodPut, s.S3+"/"+name+"/a", make([]byte, 970))
	sendSigned(t, "s3", harness.SecretKey, http.MethodGet, s.S3+"/"+name+"/missing", nil)

	var bucket adminv2.BucketInfo
	s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+name, nil, &bucket)
	id := `id="` + string(bucket.ID[:32]) + `"`
	require.Eventually(t, "the bucket's metrics", func() error {
		got := fetchText(t, s.Admin+"/metrics", "")
		for _, want := range []string{
			"hangar_bucket_used_bytes{" + id + "} 970", "hangar_bucket_objects{" + id + "} 1",
			"hangar_bucket_quota_bytes{" + id + "} 1000", "hangar_bucket_quota_objects{" + id + "} 50",
			`hangar_bucket_bytes_total{direction="in",` + id + "} 970", "hangar_bucket_requests_total{" + id + `,result="client_error"} 1`,
			`hangar_cluster_problem_start_timestamp_seconds{name="quota"`,
		} {
			if !strings.Contains(got, "\n"+want) {
				return require.That(false, "%s is missing", want)
			}
		}
		return nil
	})
	if got, want := s.Hangar("status"), "bucket "+name+" has used 97 % of its quota of 1000 bytes"; !strings.Contains(got, want) {
		t.Errorf("the status lacks %q:\n%s", want, got)
	}

	var scraper, other struct{ SecretToken string }
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "scraper", "scope": []string{"Metrics"}}, &scraper)
	s.AdminCall(http.MethodPost, "/v2/CreateAdminToken", map[string]any{"name": "other", "scope": []string{"ListWorkers"}}, &other)
	for _, token := range []string{harness.AdminToken, scraper.SecretToken} {
		if want := "hangar_bucket_info{" + id + `,name="` + name + `"} 1`; !strings.Contains(fetchText(t, s.Admin+"/metrics", token), want) {
			t.Errorf("a scraper with a token does not get %s", want)
		}
	}
	for _, url := range []string{s.Admin + "/metrics", s.Admin + "/health", ops + "/metrics", ops + "/health"} {
		for _, token := range []string{"", "wrong", other.SecretToken} {
			if strings.Contains(fetchText(t, url, token), name) {
				t.Errorf("%s names the bucket to the token %.8q", url, token)
			}
		}
	}
}
