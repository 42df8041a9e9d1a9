package consistency

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// hungLimit is how long a change of the control state may take while a NATS server hangs. Such a
// change usually takes 2 to 5 seconds, and longer with a second election or on a busy machine.
// NATS's own timeouts would take 80 seconds.
const hungLimit = 20 * time.Second

// TestHungBroker pauses the NATS leader of the control state with its connections open, like a
// frozen machine. An admin process and a gateway are connected to the paused server. Changes of
// keys, buckets and permissions must still succeed, a revocation must take effect, and no data
// request may fail. With HANGAR_LONG, three leaders are paused in turn.
func TestHungBroker(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 3, Blocks: 3, Gateways: 1, Brokers: true, Bin: bin(t)})
	if err != nil {
		t.Fatal(err)
	}

	times := 1
	if harness.IsLong() {
		times = 3
	}

	for round := range times {
		h := &hung{t: t, ctx: ctx, c: c, round: round}
		h.freeze()
	}
}

type hung struct {
	t        *testing.T
	ctx      context.Context
	c        *fleet.Fleet
	round    int
	admin    string // connected to the paused server
	gateways []string
}

// besides starts an admin process and a gateway in the zone of the NATS leader.
func (h *hung) besides(leader string) {
	h.t.Helper()
	var zone string
	for _, m := range h.c.Members() {
		if m.Name == leader {
			zone = m.Zone
		}
	}

	for _, service := range []string{fleet.Admin, fleet.Gateway} {
		name := fmt.Sprintf("%s-%d", service, h.round+2)
		require.NoError(h.t, h.c.Add(name, service, zone))
		require.NoError(h.t, h.c.AwaitHealthy(h.ctx, name))
	}

	for _, m := range h.c.Members() {
		switch m.Service {
		case fleet.Admin:
			h.admin = m.API
		case fleet.Gateway:
			h.gateways = append([]string{m.API}, h.gateways...)
		}
	}
}

// awaitLeader returns the NATS leader once the server of the previous round has caught up.
func (h *hung) awaitLeader() (leader string) {
	h.t.Helper()
	require.Eventually(h.t, "all NATS servers follow one leader", func() (err error) {
		ctx, cancel := context.WithTimeout(h.ctx, hungLimit/4) // during an election, no server may answer
		defer cancel()
		leader, err = h.c.Leader(ctx)
		return err
	})
	return leader
}

// freeze pauses the NATS leader, changes the control state under load, and resumes the leader.
func (h *hung) freeze() {
	h.t.Helper()
	leader := h.awaitLeader()
	h.besides(leader)
	var guest struct {
		ID     string `json:"accessKeyId"`
		Secret string `json:"secretAccessKey"`
	}
	h.change("a guest's key", "CreateKey", map[string]any{"name": "guest"}, &guest)
	permit := map[string]any{"bucketId": h.bucket(), "accessKeyId": guest.ID, "permissions": map[string]bool{"read": true}}
	h.change("the guest's permission", "AllowBucketKey", permit, nil)
	require.NoError(h.t, put1(h.ctx, h.client(0, harness.AccessKey, harness.SecretKey), harness.Bucket, "seen"))

	stop := h.useData()
	defer stop()
	require.NoError(h.t, h.c.Signal(leader, child.Pause))
	h.t.Logf("%s stands still", leader)
	h.change("a key", "CreateKey", map[string]any{"name": "made meanwhile"}, nil)
	h.change("a bucket", "CreateBucket", map[string]any{"globalAlias": fmt.Sprintf("made-meanwhile-%d", h.round)}, nil)
	h.change("a permission", "AllowBucketKey", permit, nil)
	h.deny(guest.ID, guest.Secret)
	require.NoError(h.t, h.c.Signal(leader, child.Resume))
}

// change calls the Admin API, and fails the test if the call takes longer than hungLimit.
func (h *hung) change(what, op string, in, out any) {
	h.t.Helper()
	began := time.Now()
	require.NoError(h.t, harness.AdminCallWith(h.ctx, http.DefaultClient, h.admin, http.MethodPost, "/v2/"+op, in, out))
	took := time.Since(began)
	h.t.Logf("%s: %.1f s", what, took.Seconds())
	if took > hungLimit {
		h.t.Errorf("%s took %.1f s", what, took.Seconds())
	}
}

func (h *hung) bucket() string {
	h.t.Helper()
	var info struct{ ID string }
	require.NoError(h.t, harness.AdminCallWith(h.ctx, http.DefaultClient, h.admin, http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &info))
	return info.ID
}

// deny revokes the access of the given key with a bucket policy. Once the policy is acknowledged,
// every gateway must refuse the key.
func (h *hung) deny(id, secret string) {
	h.t.Helper()
	owner := h.client(0, harness.AccessKey, harness.SecretKey)
	policy := fmt.Sprintf(`{"Statement":[{"Effect":"Deny","Principal":{"AWS":%q},"Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"}]}`, id, harness.Bucket)
	began := time.Now()
	for { // retry: the outcome is unknown if a partitioned admin process got the request
		_, err := owner.PutBucketPolicy(h.ctx, &s3.PutBucketPolicyInput{Bucket: aws.String(harness.Bucket), Policy: aws.String(policy)})
		var unknown smithy.APIError
		if errors.As(err, &unknown) && unknown.ErrorCode() == "ServiceUnavailable" {
			continue
		}
		require.NoError(h.t, err)
		break
	}

	h.t.Logf("a policy: %.1f s", time.Since(began).Seconds())
	for i := range h.gateways {
		out, err := h.client(i, id, secret).GetObject(h.ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("seen")})
		if err == nil {
			require.NoError(h.t, out.Body.Close())
			h.t.Errorf("gateway %d lets in whom the policy denies", i+1)
			continue
		}
		var refused smithy.APIError
		if !errors.As(err, &refused) || refused.ErrorCode() != "AccessDenied" {
			h.t.Errorf("gateway %d: %v, want AccessDenied", i+1, err)
		}
	}
}

// client returns an S3 client that does not retry.
func (h *hung) client(gateway int, id, secret string) *s3.Client {
	return harness.SDK(h.gateways[gateway], func(o *s3.Options) {
		o.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, nil
		})
		o.RetryMaxAttempts = 1
	})
}

// useData writes and reads objects through every gateway until the returned function is called.
func (h *hung) useData() (stop func()) {
	var clients []*s3.Client
	for g := range h.gateways {
		clients = append(clients, h.client(g, harness.AccessKey, harness.SecretKey))
	}
	return useData(h.t, h.ctx, fmt.Sprintf("round-%d", h.round), clients)
}
