package lifetime

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// workload is the behaviour of one application.
type workload struct {
	name string
	// pause is the real time between two actions, except during a burst of the given length.
	pause time.Duration
	burst int64
	act   func(*world, *rand.Rand) error
}

var workloads = []workload{
	{"hot keys", time.Second, 1500, func(w *world, rng *rand.Rand) error {
		return w.write(name{plainBucket, fmt.Sprint("hot/", rng.IntN(16))}, drawContent(rng, 24_000, 33_000))
	}},
	{"a hot versioned key", 250 * time.Millisecond, 600, func(w *world, rng *rand.Rand) error {
		return w.write(name{historyBucket, "current-status"}, drawContent(rng, 0, 1000))
	}},
	{"edited documents", 2 * time.Second, 60, func(w *world, rng *rand.Rand) error {
		return w.write(name{historyBucket, fmt.Sprint("edited/", rng.IntN(40))}, drawEdit(rng, 100_000))
	}},
	{"large files", 20 * time.Second, 6, func(w *world, rng *rand.Rand) error {
		return w.write(name{plainBucket, fmt.Sprint("large/", rng.IntN(3))}, drawEdit(rng, 8<<20))
	}},
	{"logs", 2 * time.Second, 150, func(w *world, rng *rand.Rand) error {
		return w.write(name{plainBucket, fmt.Sprint(logPrefix, rng.Uint64())}, drawContent(rng, 20_000, 60_000))
	}},
	{"an archive", 2 * time.Second, 250, func(w *world, rng *rand.Rand) error {
		return w.write(name{historyBucket, fmt.Sprint(archivePrefix, rng.Uint64())}, drawContent(rng, 0, 60_000))
	}},
	{"a K2V queue", 2 * time.Second, 60, func(w *world, _ *rand.Rand) error {
		return w.queue.step(w.t.Context())
	}},
}

// drawEdit returns new content, or sometimes a deletion.
func drawEdit(rng *rand.Rand, maxSize int) content {
	if rng.IntN(5) == 0 {
		return deletion
	}
	return drawContent(rng, 0, maxSize)
}

type client struct {
	workload
	rng *rand.Rand
	// remaining counts the actions that are left of the current burst.
	remaining atomic.Int64
	wake      chan struct{}
}

func (w *world) createBuckets() {
	w.resetModel()
	for _, bucket := range []string{plainBucket, historyBucket} {
		w.record("aws s3 mb s3://%s", bucket)
		require.Value(w.s3.CreateBucket(w.t.Context(), &s3.CreateBucketInput{Bucket: &bucket}))(w.t)
	}

	w.changeRules()
}

// connectClients points the clients at the first server. They must be paused.
func (w *world) connectClients() {
	w.s3 = connect(w.servers[0])
	w.queue.client = require.Value(k2v.New(k2v.Options{
		Endpoint: w.servers[0].K2V, Region: harness.Region, Bucket: harness.Bucket,
		AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey, Attempts: 1,
	}))(w.t)
}

func (w *world) startClients() (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	for _, i := range w.rng.Perm(len(workloads)) {
		c := &client{workload: workloads[i], rng: rand.New(rand.NewPCG(w.rng.Uint64(), 0)), wake: make(chan struct{}, 1)}
		w.clients = append(w.clients, c)
		running.Go(func() { c.run(ctx, w) })
	}

	return func() {
		cancel()
		running.Wait()
	}
}

func (c *client) run(ctx context.Context, w *world) {
	reported := false
	for ctx.Err() == nil {
		w.gate.RLock()
		inBurst := c.remaining.Load() > 0
		err := c.act(w, c.rng)
		if err != nil && !w.outage.Load() && !reported {
			w.t.Errorf("after %.0fs, %s: expected requests to succeed, got: %v", time.Since(w.began).Seconds(), c.name, err)
			reported = true
		}
		w.gate.RUnlock()

		if err == nil && inBurst {
			c.remaining.Add(-1)
		}
		if err != nil || c.remaining.Load() == 0 {
			patience.Doze(ctx, c.pause, c.wake)
		}
	}
}

// startBurst makes the next client write as fast as it can for a while.
func (w *world) startBurst() {
	c := w.clients[0]
	w.clients = append(w.clients[1:], c)

	actions := c.burst / harness.Size[int64](6, 1)
	w.record("# a burst of %d writes: %s", actions, c.name)
	c.remaining.Add(actions)
	patience.Wake(c.wake)
}

func (w *world) awaitBursts() {
	w.t.Helper()
	for _, c := range w.clients {
		require.Eventually(w.t, "the burst ends: "+c.name, func() error {
			w.checkDeadline()
			left := c.remaining.Load()
			return require.That(left == 0, "%d actions are left", left)
		}, require.WhileProgressing())
	}
}

// exerciseClients waits until every client has completed another action.
func (w *world) exerciseClients() {
	w.t.Helper()
	for _, c := range w.clients {
		c.remaining.Add(1)
		patience.Wake(c.wake)
	}
	w.awaitBursts()
}

// paused runs a function while no request of a client is in flight.
func (w *world) paused(do func()) {
	w.t.Helper()
	w.gate.Lock()
	defer w.gate.Unlock()
	do()
}

// duringOutage allows requests to fail from the start of a fault until Hangar reports health again.
func (w *world) duringOutage(fault func()) {
	w.t.Helper()
	w.outage.Store(true)
	fault()
	w.followAdvice()
	w.paused(func() { w.outage.Store(false) })
	w.exerciseClients()
}
