package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

// clients use each endpoint of a cluster without retries, and fail the test at any error.
type clients struct {
	t *testing.T
	// busy has a lock for each S3 endpoint, which a client holds during its requests.
	busy   map[string]*sync.Mutex
	rounds atomic.Int64
}

// startClients starts one client for each S3 endpoint. They run until the returned function is called.
func startClients(t *testing.T, endpoints ...string) (c *clients, stop func()) {
	c = &clients{t: t, busy: map[string]*sync.Mutex{}}
	for _, endpoint := range endpoints {
		c.busy[endpoint] = new(sync.Mutex)
	}

	running, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	for i, endpoint := range endpoints {
		wg.Go(func() { c.run(running, endpoint, fmt.Sprint(loaded, "client-", i)) })
	}
	return c, func() {
		cancel()
		wg.Wait()
	}
}

func (c *clients) run(running context.Context, endpoint, name string) {
	ticker := time.NewTicker(30 * time.Millisecond)
	defer ticker.Stop()

	for round := 0; running.Err() == nil; round++ {
		size := []int{100, 5_000, 200_000}[round%3] // in the row, as a body, and in a block
		c.busy[endpoint].Lock()
		err := useObject(c.t.Context(), endpoint, fmt.Sprintf("%s/%d", name, round), body(round, size))
		c.busy[endpoint].Unlock()
		if err != nil {
			c.t.Errorf("%s failed at %s: %v", name, time.Now().Format(time.StampMilli), err)
		}

		c.rounds.Add(1)
		<-ticker.C
	}
}

// useObject writes, reads, lists and deletes an object.
func useObject(ctx context.Context, endpoint, key string, content []byte) error {
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	client := harness.SDK(endpoint, func(o *s3.Options) {
		o.Retryer = aws.NopRetryer{}
		o.HTTPClient = &http.Client{Transport: transport}
	})

	bucket := new(harness.Bucket)
	if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: &key, Body: bytes.NewReader(content)}); err != nil {
		return err
	}
	if err := features.CheckObject(ctx, client, *bucket, key, content); err != nil {
		return err
	}

	list, err := client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket, Prefix: &key})
	if err != nil {
		return err
	}
	if len(list.Contents) != 1 {
		return fmt.Errorf("the listing of %s has %d objects, want 1", key, len(list.Contents))
	}
	_, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: &key})
	return err
}

// restart sends no requests to the endpoint during a restart, as a load balancer would, and then waits
// for further requests. The endpoint of a process without clients is ignored.
func (c *clients) restart(endpoint string, restart func()) {
	if busy := c.busy[endpoint]; busy != nil {
		busy.Lock()
		defer busy.Unlock()
	}
	restart()
	c.awaitRounds()
}

func (c *clients) awaitRounds() {
	want := c.rounds.Load() + 6
	require.Until(c.t, "the clients go on", func() bool { return c.rounds.Load() >= want })
}
