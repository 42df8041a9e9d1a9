package consistency

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

// TestSplitPartitions splits 256 partitions into 4,096 while clients write, kills a metadata node
// during the split, and then changes the layout again. Every acknowledged object must be readable
// and counted.
func TestSplitPartitions(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	c, err := Start(t, Shape{Meta: 4, Blocks: 4, Gateways: 2, Bin: bin(t)})
	if err != nil {
		t.Fatal(err)
	}
	d := &driven{fenceRun: fenceRun{t, c, ctx}}
	object := func(i int) workload.Object { return workload.NewObject(fmt.Sprintf("s-%d", i), 1, i, 100+i%4*50_000) }

	var tried atomic.Int64
	acked := make([][]int, 2)
	writing, stop := context.WithCancel(ctx)
	defer stop()
	var writers sync.WaitGroup
	for w := range acked {
		client := d.client(fmt.Sprintf("gateway-%d", w+1))
		writers.Go(func() {
			for writing.Err() == nil {
				i := int(tried.Add(1))
				if client.PutObject(ctx, object(i)) == nil {
					acked[w] = append(acked[w], i)
				}
				time.Sleep(harness.Size(50*time.Millisecond, 0)) // paces the load, which would use all CPU time
			}
		})
	}

	// The first node of each service shares its zone with the fourth node. Doubling the first node's
	// capacity also moves some of the new partitions between nodes.
	require.NoError(d.t, c.Layouts().Split(ctx))
	require.NoError(d.t, c.Layouts().Apply(ctx, []fleet.Role{d.sized("meta-1", 2), d.sized("blocks-1", 2)}))
	require.NoError(d.t, c.Kill("meta-1"))
	require.NoError(d.t, c.Start("meta-1"))
	require.NoError(d.t, c.Layouts().AwaitStable(ctx))
	require.NoError(d.t, c.Layouts().Apply(ctx, []fleet.Role{d.sized("meta-1", 1), d.sized("blocks-1", 1)}))
	require.NoError(d.t, c.Layouts().AwaitStable(ctx))
	stop()
	writers.Wait()

	var health struct{ Partitions int }
	require.NoError(d.t, harness.AdminCall(d.member("admin-1").API, "GET", "/v2/GetClusterHealth", nil, &health))
	if health.Partitions != 4096 {
		t.Errorf("there are %d partitions", health.Partitions)
	}
	var readers sync.WaitGroup
	for w := range acked { // read through the other gateway
		client := d.client(fmt.Sprintf("gateway-%d", len(acked)-w))
		readers.Go(func() {
			for _, i := range acked[w] {
				if err := client.ReadBack(ctx, object(i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	readers.Wait()
	var bucket struct{ Objects int64 }
	require.NoError(d.t, harness.AdminCall(d.member("admin-1").API, "GET", "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &bucket))
	written := int64(len(acked[0]) + len(acked[1]))
	if bucket.Objects < written || bucket.Objects > tried.Load() {
		t.Errorf("%d objects are counted, and %d of %d were acknowledged", bucket.Objects, written, tried.Load())
	}
	t.Logf("%d of %d writes were acknowledged", written, tried.Load())
}

// sized returns a node's role with a multiple of the default capacity.
func (d *driven) sized(name string, times int64) fleet.Role {
	d.t.Helper()
	m := d.member(name)
	id, err := m.NodeID()
	require.NoError(d.t, err)
	return fleet.Role{ID: id, Zone: m.Zone, Capacity: times * fleet.Capacity}
}
