package stories

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/check"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

// Two of three metadata nodes are replaced while a gateway is partitioned. They keep running, so the
// gateway returns with a layout in which a majority lacks the latest writes.
func TestGatewayMissesALayoutChange(t *testing.T) {
	play(t, simcluster.Options{Gateways: 3}, func(t *testing.T, c *cluster) {
		registers := &workload.Registers{Load: workload.Load{History: check.NewHistory(), Think: 8 * time.Millisecond}, Keys: 3}
		for _, n := range c.Gateways {
			registers.Gateways = append(registers.Gateways, workload.NewClient(n.URL(simcluster.S3Port), c.HTTP))
		}

		var clients sync.WaitGroup
		var numbers atomic.Int64
		contend := func(length time.Duration) {
			ctx, cancel := context.WithTimeout(t.Context(), length)
			defer cancel()
			for range 4 {
				for _, client := range []func(context.Context, int){registers.Run, registers.Run, registers.Read} {
					clients.Go(func() { client(ctx, int(numbers.Add(1))) })
				}
			}
			<-ctx.Done()
		}

		const burst = 150 * time.Millisecond
		_, first := c.successor(c.Meta[1])
		_, second := c.successor(c.Meta[2])
		contend(burst)
		heal := c.Isolate(c.Gateways[2])
		require.NoError(t, c.ChangeLayout(slices.Concat(first, second)...))
		contend(burst)
		c.awaitStable()
		c.fill(10)

		// The gateway gives up its NATS connection, which would deliver the new layout first.
		time.Sleep(18 * time.Second)
		contend(burst)
		heal()
		for range 6 {
			contend(burst)
			time.Sleep(time.Second)
		}
		clients.Wait()
		registers.Finish(t.Context())
		c.AwaitHealthy()
		require.NoError(t, c.model.CheckObjects(t.Context(), c.S3(2)))

		const noTimeout = 0
		result := require.Value(check.Registers(registers.History.Ops(), noTimeout, c.Evidence))(t)
		c.Logf("%d operations were checked", result.Checked)
		for _, violation := range slices.Concat(result.Violations, registers.History.Violations()) {
			t.Error(violation)
		}
		for _, n := range c.Nodes() {
			require.NoError(t, n.Err())
		}
	})
}

// An upload with Expect: 100-continue succeeds on a connection that was idle for longer than the
// stall timeout.
func TestUploadAfterAPause(t *testing.T) {
	const stall = 10 * time.Second
	play(t, simcluster.Options{Storage: 1, Env: []string{"HANGAR_S3_STALL_TIMEOUT=" + stall.String()}}, func(t *testing.T, c *cluster) {
		transport := &http.Transport{DialContext: c.HTTP.Transport.(*http.Transport).DialContext, ExpectContinueTimeout: time.Minute}
		client := c.S3(0, func(o *s3.Options) {
			o.HTTPClient = &http.Client{Transport: transport}
			o.ContinueHeaderThresholdBytes = 1
		})

		for i := range 3 {
			ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(conn httptrace.GotConnInfo) {
				if i > 0 && !conn.Reused {
					t.Errorf("upload %d has needed a new connection", i)
				}
			}})
			require.Value(c.model.Write(ctx, client, objectKey(i), bucketmodel.Seeded{Size: 100 << 10}))(t)
			time.Sleep(3 * stall / 2)
		}
		c.verify()
	})
}
