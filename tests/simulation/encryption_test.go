package simulation

import (
	"errors"
	"slices"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// encryption turns on encryption just before the events, so that they hit the re-encryption of the existing
// objects. The clients' checks find any version that it damages.
type encryption struct {
	g         *game
	old, next sealkey.Key
	changes   atomic.Int64
}

// start restarts the gateways and admin processes with two root keys. The first one encrypts.
func (e *encryption) start() {
	e.old, e.next = sealkey.New(), sealkey.New()
	nodes := slices.Concat(e.g.c.Admins, e.g.c.Gateways)
	for _, n := range nodes {
		n.Stop()
		n.Env = append(n.Env, "HANGAR_SEAL_KEY="+e.old.Text()+","+e.next.Text())
		n.Start()
	}
	e.g.c.AwaitListed(nodes...)

	slow := adminv2.SealingChange{Tranquility: new(99)}
	require.NoError(e.g.t, e.g.c.Admin("SteerSealing", slow, nil))
}

// changeKeys rotates a named key or retires the first root key, in turn. It may fail during faults.
func (e *encryption) changeKeys() {
	change := adminv2.SealKeyChange{Action: adminv2.RotateSealKey, Key: sealkey.DefaultName}
	if e.changes.Add(1)%2 == 1 {
		change = adminv2.SealKeyChange{Action: adminv2.RetireSealKey, Key: e.old.ID().String()}
	}
	e.g.c.Logf("%s key %s: error %v", change.Action, change.Key, e.g.c.Admin("ChangeSealKey", change, nil))
}

// finish expects the secrets and all objects to get encrypted. Failed uploads in plaintext would prevent that.
func (e *encryption) finish() {
	e.g.abortUploads(e.g.objects.model.Name)
	require.NoError(e.g.t, e.g.c.Admin("SteerSealing", adminv2.SealingChange{Tranquility: new(0)}, nil))
	e.g.converges("the existing data is encrypted", func() error {
		var s adminv2.SealStatus
		err := e.g.c.Admin("GetSealStatus", nil, &s)
		done := s.SecretsSealed && s.Authenticated && len(s.Refused) == 0 && s.OldData.Finished
		return errors.Join(err, require.That(done, "the status is %+v", s))
	})
}

// abortUploads aborts the multipart uploads that have failed during the faults.
func (g *game) abortUploads(bucket string) {
	ctx, client := g.t.Context(), g.c.S3(0)
	list := require.Value(client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: &bucket}))(g.t)
	for _, u := range list.Uploads {
		require.Value(client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &bucket, Key: u.Key, UploadId: u.UploadId}))(g.t)
	}
}
