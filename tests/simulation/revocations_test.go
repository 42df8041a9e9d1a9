package simulation

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// grant is an access key for the first bucket, and an admin token.
type grant struct {
	key   struct{ AccessKeyID, SecretAccessKey string }
	token struct{ ID, SecretToken string }
	// These are set once the revocation has been acknowledged.
	keyRevoked, tokenRevoked bool
}

func newGrant(t *testing.T, c *simcluster.Cluster) *grant {
	var gr grant
	var bucket struct{ ID string }
	require.NoError(t, c.Admin("CreateKey", struct{}{}, &gr.key))
	require.NoError(t, c.Admin("CreateAdminToken", struct{}{}, &gr.token))
	require.NoError(t, c.Admin("GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket))
	require.NoError(t, c.Admin("AllowBucketKey", adminv2.PermissionChange{
		BucketID: bucket.ID, AccessKeyID: gr.key.AccessKeyID, Permissions: &adminv2.BucketPermChange{Read: true, Write: true},
	}, nil))
	return &gr
}

func (gr *grant) sign(o *s3.Options) {
	o.Credentials = credentials.NewStaticCredentialsProvider(gr.key.AccessKeyID, gr.key.SecretAccessKey, "")
}

// revocations revokes one grant for each event of that kind, and then tries to use it everywhere.
type revocations struct {
	g      *game
	grants []*grant
	used   atomic.Int64
}

func newRevocations(g *game) *revocations {
	r := &revocations{g: g}
	for _, e := range g.events {
		if e.kind != revoke {
			continue
		}
		gr := newGrant(g.t, g.c)
		if !r.keyWorks(gr, 0) || !r.tokenWorks(gr, g.c.Admins[0]) {
			g.t.Fatal("new credentials are refused")
		}
		r.grants = append(r.grants, gr)
	}
	return r
}

func (r *revocations) revokeNext() {
	c := r.g.c
	gr := r.grants[r.used.Add(1)-1]
	var both sync.WaitGroup
	both.Go(func() {
		gr.keyRevoked = r.deleteKey(gr)
		c.Logf("the key's revocation is acknowledged: %t", gr.keyRevoked)
		r.checkKey(gr)
	})
	both.Go(func() {
		gr.tokenRevoked = r.deleteToken(gr)
		c.Logf("the token's revocation is acknowledged: %t", gr.tokenRevoked)
		r.checkToken(gr)
	})
	both.Wait()
}

func (r *revocations) deleteKey(gr *grant) (acknowledged bool) {
	return r.call(r.g.c.ServingAdmin(), http.MethodPost, "DeleteKey?id="+gr.key.AccessKeyID, harness.AdminToken)
}

func (r *revocations) deleteToken(gr *grant) (acknowledged bool) {
	return r.call(r.g.c.ServingAdmin(), http.MethodPost, "DeleteAdminToken?id="+gr.token.ID, harness.AdminToken)
}

// checkAll runs on the recovered cluster. It first repeats the revocations that were not acknowledged,
// which is refused if they did take effect.
func (r *revocations) checkAll() {
	for _, gr := range r.grants {
		if !gr.keyRevoked {
			r.deleteKey(gr)
			gr.keyRevoked = true
		}
		if !gr.tokenRevoked {
			r.deleteToken(gr)
			gr.tokenRevoked = true
		}

		r.checkKey(gr)
		r.checkToken(gr)
	}
}

func (r *revocations) checkKey(gr *grant) {
	var all sync.WaitGroup
	for i, n := range r.g.c.Gateways {
		all.Go(func() {
			if gr.keyRevoked && r.keyWorks(gr, i) {
				r.g.violation("revocation", "%s accepts a deleted key", n)
			}
		})
	}
	all.Wait()
}

func (r *revocations) checkToken(gr *grant) {
	var all sync.WaitGroup
	for _, n := range r.g.c.Admins {
		all.Go(func() {
			if gr.tokenRevoked && r.tokenWorks(gr, n) {
				r.g.violation("revocation", "%s accepts a deleted token", n)
			}
		})
	}
	all.Wait()
}

// keyWorks reports whether the key can write or read through a gateway.
func (r *revocations) keyWorks(gr *grant, gateway int) bool {
	ctx, cancel := context.WithTimeout(r.g.t.Context(), requestTimeout)
	defer cancel()

	const key = "guarded"
	client := bucketmodel.Client{S3: r.g.c.S3(gateway, gr.sign), Bucket: harness.Bucket}
	if _, _, err := client.Get(ctx, key, nil); err == nil {
		return true
	}
	_, err := client.Put(ctx, key, bucketmodel.Text(key))
	return err == nil
}

func (r *revocations) tokenWorks(gr *grant, admin *simcluster.Node) bool {
	return r.call(admin, http.MethodGet, "GetCurrentAdminTokenInfo", gr.token.SecretToken)
}

// call reports whether an operation has succeeded, without the notice that it takes effect later.
func (r *revocations) call(admin *simcluster.Node, method, operation, token string) bool {
	ctx, cancel := context.WithTimeout(r.g.t.Context(), requestTimeout)
	defer cancel()

	request := require.Value(http.NewRequestWithContext(ctx, method, admin.URL(simcluster.AdminPort)+"/v2/"+operation, nil))(r.g.t)
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := r.g.c.HTTP.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK && response.Header.Get("X-Hangar-Barrier") != "timeout"
}
