package simulation

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

const (
	day = 24 * time.Hour

	// expiring is the prefix of the objects that a lifecycle rule expires at midnight.
	expiring       = "expiring/"
	requestTimeout = 15 * time.Second
	// contents is the number of seeds from which clients draw the content of an object.
	contents = 12
	// garbageLead is how long before the events the first garbage is made. Blocks are kept for 30 seconds.
	garbageLead = 30 * time.Second
)

// objects writes, deletes and expires objects of up to three blocks, and compares them with a model.
type objects struct {
	g               *game
	model           *bucketmodel.Bucket
	gateways        []*s3.Client
	began, midnight time.Time
	history         *os.File
}

func newObjects(g *game) *objects {
	t, ctx := g.t, g.t.Context()
	o := &objects{g: g, began: time.Now(), midnight: time.Now().Round(day)}
	o.model = &bucketmodel.Bucket{Name: "objects", Versioned: g.versioned, LateWrites: true}
	o.history = require.Value(os.Create(filepath.Join(g.c.Evidence, "objects.txt")))(t)
	for i := range g.c.Gateways {
		o.gateways = append(o.gateways, g.c.S3(i))
	}

	client, bucket := o.gateways[0], &o.model.Name
	require.Value(client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket}))(t)
	if g.versioned {
		enabled := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
		require.Value(client.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: bucket, VersioningConfiguration: enabled}))(t)
	}
	if g.has(expire) {
		o.addExpiring()
	}
	return o
}

func (o *objects) addExpiring() {
	t, client := o.g.t, o.gateways[0]
	for i := range uint64(3) {
		key := fmt.Sprint(expiring, i)
		require.Value(o.model.Write(t.Context(), client, key, bucketmodel.Seeded{Seed: i, Size: 40_000}))(t)
		o.model.Allow(key, bucketmodel.Deletion)
	}

	rules := &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{{
		Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: new(expiring)},
		Expiration: &types.LifecycleExpiration{Date: &o.midnight},
	}}}
	// No object gets a day old, except by a wrong clock. A gateway may date a running upload by its own.
	jumps := func(e event) bool { return e.kind == jumpClock && !strings.HasPrefix(e.nodes[0], simcluster.Gateway) }
	if slices.ContainsFunc(o.g.events, jumps) {
		rules.Rules = append(rules.Rules, types.LifecycleRule{
			Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{},
			Expiration:                  &types.LifecycleExpiration{Days: new(int32(1))},
			NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: new(int32(1))},
		})
	}
	in := &s3.PutBucketLifecycleConfigurationInput{Bucket: &o.model.Name, LifecycleConfiguration: rules}
	require.Value(client.PutBucketLifecycleConfiguration(t.Context(), in))(t)
}

// leaveGarbage writes and deletes each large content, at such times that its blocks are collected during
// the events, while clients upload them again.
func (o *objects) leaveGarbage() {
	t, client := o.g.t, o.gateways[0]
	for seed := range uint64(contents) {
		next := time.After(garbageLead / contents)
		key := fmt.Sprint("garbage/", seed)
		v := require.Value(o.model.Write(t.Context(), client, key, bucketmodel.Seeded{Seed: seed, Size: 150_000}))(t)
		require.Value(o.model.Write(t.Context(), client, key, bucketmodel.Deletion))(t)
		if o.g.versioned {
			require.NoError(t, o.model.DeleteVersion(t.Context(), client, v))
		}
		<-next
	}
}

// run has one client for each gateway, with keys of its own, until ctx ends.
func (o *objects) run(ctx context.Context) {
	var all sync.WaitGroup
	for i := range o.gateways {
		all.Go(func() {
			random := o.g.random(uint64(100 + i))
			for n := 0; patience.Sleep(ctx, time.Duration(random.Int64N(int64(o.g.pause)))) == nil; n++ {
				key := fmt.Sprintf("%d/%d", i, n/4+random.IntN(2))
				began := time.Now()
				action, via, err := o.step(random, i, key)
				o.g.availability.judge(o.g.c.Gateways[via], began, action+" of "+key, err)
				fmt.Fprintln(o.history, time.Now().Format(time.StampMilli), key, action, err)
				if errors.Is(err, bucketmodel.ErrWrong) {
					o.g.violation("durability", "%v", err)
				}
			}
		})
	}
	all.Wait()
}

// step sends a request through a client's own gateway, or a read through any. It returns the one it has used.
func (o *objects) step(random *rand.Rand, own int, key string) (action string, via int, err error) {
	client := o.gateways[own]
	ctx, cancel := context.WithTimeout(o.g.t.Context(), requestTimeout)
	defer cancel()

	// Contents repeat, so that garbage collection meets blocks that other objects still need.
	content := bucketmodel.Seeded{Seed: random.Uint64N(contents), Size: pick(random, 100, 5000, 40_000, 150_000)}
	history := o.model.History(key)
	switch n := random.IntN(8); {
	case n < 2 && len(history) > 0:
		via = random.IntN(len(o.gateways))
		return "read", via, o.model.CheckObject(ctx, o.gateways[via], key)
	case n < 4 && len(history) > 1:
		return fmt.Sprint("delete ", history[0]), own, o.model.DeleteVersion(ctx, client, history[0])
	case n == 4 && len(history) > 0:
		_, err = o.model.Write(ctx, client, key, bucketmodel.Deletion)
		return "delete", own, err
	case n == 5:
		return fmt.Sprint("multipart upload of ", content), own, o.upload(ctx, client, key, content)
	}
	v, err := o.model.Write(ctx, client, key, content)
	return fmt.Sprint("put ", content, " as ", v), own, err
}

func (o *objects) upload(ctx context.Context, client *s3.Client, key string, content bucketmodel.Content) error {
	v, err := o.model.Via(client).PutMultipart(ctx, key, content)
	if err != nil {
		o.model.Allow(key, content)
		return err
	}
	o.model.Record(v)
	return nil
}

// verify expects all acknowledged versions, and none that was deleted or has expired.
func (o *objects) verify() {
	g, client := o.g, o.gateways[0]
	if g.has(expire) {
		require.NoError(g.t, g.operator.repair("lifecycle"))
		g.converges("objects expire", func() error {
			keys, err := o.model.Via(client).Keys(g.t.Context())
			left := slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, expiring) })
			return errors.Join(err, require.That(len(left) == 0, "%v are left", left))
		})
	}

	if err := o.model.Verify(g.t.Context(), client, o.began); err != nil {
		g.violation("durability", "%v", err)
	}
}
