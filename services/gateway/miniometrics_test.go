package gateway

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// TestMetricsAsMinIO checks that MinIO's metrics need a valid token signed by an administrator,
// unless the metrics are configured as public.
func TestMetricsAsMinIO(t *testing.T) {
	c := newCluster(t)
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	other, _, err := store.CreateKey(t.Context(), catalog.Key{ID: "prometheus", Secret: "minio123", Name: "another"})
	require.NoError(t, err)

	owner, _, err := store.CreateKey(t.Context(), catalog.Key{Account: &catalog.Account{Owner: true}})
	require.NoError(t, err)
	signed := func(secret, subject, issuer string, ends time.Duration) string {
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS512, jwt.RegisteredClaims{Subject: subject, Issuer: issuer, ExpiresAt: jwt.NewNumericDate(time.Now().Add(ends))}).SignedString([]byte(secret))
		require.NoError(t, err)
		return token
	}

	read := func(g *Gateway, page, token string) (int, string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+g.Addr().String()+"/minio/v2/metrics/"+page, nil)
		require.NoError(t, err)
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		resp, err := http.DefaultClient.Do(r)
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(body)
	}

	guarded := c.serve(t, "HANGAR_S3_MINIO_METRICS=jwt")
	require.NoError(t, put(t.Context(), c.client("http://"+guarded.Addr().String(), http.DefaultClient), "cat.jpg", 1000))
	for name, token := range map[string]string{
		"none": "", "no token": "x", "another secret": signed(strings.Repeat("x", 64), c.key.ID, "prometheus", time.Hour),
		"over": signed(c.key.Secret, c.key.ID, "prometheus", -time.Hour), "another purpose": signed(c.key.Secret, c.key.ID, "else", time.Hour),
		"unknown key": signed(c.key.Secret, "GK00", "prometheus", time.Hour),
	} {
		if status, body := read(guarded, "cluster", token); status != http.StatusForbidden {
			t.Errorf("%s: %d %s", name, status, body)
		}
	}

	mine := signed(owner.Secret, owner.ID, "prometheus", time.Hour)
	for page, wants := range map[string]string{
		"bucket":  `minio_bucket_usage_total_bytes{bucket="photos"} 1000`,
		"cluster": `minio_s3_requests_total{api="putobject"} 1`,
		"node":    "minio_cluster_usage_object_total 1",
	} {
		if status, body := read(guarded, page, mine); status != http.StatusOK || !strings.Contains(body, wants+"\n") {
			t.Errorf("%s: %d %s", page, status, body)
		}
	}

	if status, body := read(guarded, "bucket", signed(other.Secret, other.ID, "prometheus", time.Hour)); status != http.StatusForbidden {
		t.Errorf("a key without rights: %d %s", status, body)
	}
	if status, _ := read(guarded, "else", mine); status != http.StatusNotFound {
		t.Error(status)
	}
	if status, _ := read(c.serve(t, "HANGAR_S3_MINIO_METRICS=public"), "bucket", ""); status != http.StatusOK {
		t.Error(status)
	}
	if status, _ := read(c.serve(t), "bucket", ""); status == http.StatusOK {
		t.Error("metrics are open where nobody asked for them")
	}
}
