package gateway

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// management is a fake admin service that counts the calls that reach it.
type management struct{ calls atomic.Int64 }

func (m *management) Manage(_ context.Context, c adminapi.ManagementCall) (adminapi.ManagementAnswer, error) {
	m.calls.Add(1)
	return adminapi.ManagementAnswer{Status: http.StatusOK, Body: []byte(`{"calls":"` + c.KeyID + `"}`)}, nil
}

func credentialsOf(k *catalog.Key) aws.Credentials {
	return aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
}

// askAdmin sends a request to MinIO's admin API, as mc does.
func askAdmin(t *testing.T, gw *Gateway, command string, as aws.Credentials, presign bool) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+gw.Addr().String()+"/minio/admin/v3/"+command, nil)
	require.NoError(t, err)
	hash := sigv4.HashPayload(nil)
	r.Header.Set("X-Amz-Content-Sha256", hash)

	switch signer := v4.NewSigner(); {
	case presign:
		r.URL.RawQuery = "X-Amz-Expires=60"
		link, headers, err := signer.PresignHTTP(t.Context(), as, r, hash, "s3", "us-east-1", time.Now())
		require.NoError(t, err)
		r, err = http.NewRequestWithContext(t.Context(), http.MethodGet, link, nil)
		require.NoError(t, err)
		r.Header = headers
	case as.AccessKeyID != "":
		require.NoError(t, signer.SignHTTP(t.Context(), as, r, hash, "s3", "us-east-1", time.Now()))
	}

	resp, err := http.DefaultClient.Do(r)
	require.NoError(t, err)
	return resp
}

// TestMinIOAdminAPIAuthorization checks which credentials and signature forms MinIO's admin API
// accepts.
func TestMinIOAdminAPIAuthorization(t *testing.T) {
	c := newCluster(t)
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	make := func(k catalog.Key) aws.Credentials {
		made, _, err := store.CreateKey(t.Context(), k)
		require.NoError(t, err)
		return credentialsOf(made)
	}

	root := make(catalog.Key{Account: &catalog.Account{Owner: true}})
	limit, err := policy.OfMinIO([]byte(`{"Statement":[{"Effect":"Allow","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}]}`))
	require.NoError(t, err)
	temporary, err := session.Issue(session.Grant{Parent: root.AccessKeyID, Expires: time.Now().Add(time.Hour)}, root.SecretAccessKey)
	require.NoError(t, err)

	child := make(catalog.Key{Parent: root.AccessKeyID})
	forged, err := session.Issue(session.Grant{Parent: child.AccessKeyID, Expires: time.Now().Add(time.Hour)}, child.SecretAccessKey)
	require.NoError(t, err)
	ended := time.Now().Add(-time.Minute)
	admin := new(management)
	gw := c.serveWith(t, func(d *Deps) { d.Management = admin }, "HANGAR_S3_MINIO_ADMIN=true")

	for name, q := range map[string]struct {
		as      aws.Credentials
		presign bool
		want    int
	}{
		"the owner":                          {root, false, 200},
		"a key that acts as the owner":       {child, false, 200},
		"that key, limited":                  {make(catalog.Key{Parent: root.AccessKeyID, Policy: limit}), false, 403},
		"that key, ended":                    {make(catalog.Key{Parent: root.AccessKeyID, Expiration: &ended}), false, 403},
		"a key that acts as nobody":          {make(catalog.Key{Parent: "GKthere-is-none"}), false, 403},
		"a key that owns a bucket":           {credentialsOf(c.key), false, 403},
		"a link of the owner":                {root, true, 403},
		"a temporary key of the owner":       {aws.Credentials{AccessKeyID: temporary.KeyID, SecretAccessKey: temporary.Secret, SessionToken: temporary.Token}, false, 403},
		"a temporary key that a child made":  {aws.Credentials{AccessKeyID: forged.KeyID, SecretAccessKey: forged.Secret, SessionToken: forged.Token}, false, 403},
		"the owner's name, another's secret": {aws.Credentials{AccessKeyID: root.AccessKeyID, SecretAccessKey: c.key.Secret}, false, 403},
		"nobody":                             {aws.Credentials{}, false, 403},
	} {
		before := admin.calls.Load()
		resp := askAdmin(t, gw, "info", q.as, q.presign)
		text, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		if resp.StatusCode != q.want || (admin.calls.Load() > before) != (q.want == 200) {
			t.Errorf("%s: %d %s", name, resp.StatusCode, text)
		}
	}
}

// TestTrace checks that `mc admin trace` reports a request with its secrets redacted.
func TestTrace(t *testing.T) {
	c := newCluster(t)
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	root, _, err := store.CreateKey(t.Context(), catalog.Key{Account: &catalog.Account{Owner: true}})
	require.NoError(t, err)

	gw := c.serveWith(t, func(*Deps) {}, "HANGAR_S3_MINIO_ADMIN=true")
	resp := askAdmin(t, gw, "trace?s3=true&err=false", credentialsOf(root), false)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatal(resp.Status)
	}

	_, err = c.client("http://"+gw.Addr().String(), http.DefaultClient).HeadBucket(t.Context(), &sdk.HeadBucketInput{Bucket: aws.String("photos")})
	require.NoError(t, err)
	line, err := bufio.NewReader(resp.Body).ReadString('\n')
	require.NoError(t, err)
	if !strings.Contains(line, `"funcname":"s3.HeadBucket"`) || !strings.Contains(line, `"path":"/photos"`) || strings.Contains(line, "Signature=") {
		t.Error(line)
	}
}
