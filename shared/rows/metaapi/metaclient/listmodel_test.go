package metaclient_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestListingsMatchModel compares listings with the acknowledged writes, each of which has reached
// only a bare quorum. Requests are delayed and fail at random, so nodes are replaced within pages.
func TestListingsMatchModel(t *testing.T) {
	seeds := uint64(12)
	if os.Getenv("HANGAR_LONG") != "" {
		seeds = 100
	}

	for seed := range seeds {
		runInBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 80))
			nodes := []int{3, 5, 10, 30}[seed%4]
			if seed%50 == 0 && !testing.Short() {
				nodes = 100
			}
			c := newMeteredCluster(t, randomRing(t, rng, nodes))
			disturb(c, rng)

			model := map[string]string{}
			for round, delimiter := range []string{"/", ""} {
				writeToQuorums(t, c, rng, round, model) // again, because a listing repairs rows
				var got []string
				for _, e := range scanAll(t, c.client, metaapi.Range{Delimiter: delimiter, Limit: 5 + rng.IntN(60)}) {
					got = append(got, e.Key+" "+string(e.Head))
				}
				if want := modelListing(model, delimiter); !slices.Equal(got, want) {
					t.Errorf("delimiter %q: listed %q, want %q", delimiter, got, want)
				}
			}
			checkIndex(t, c, rng)
		})
	}
}

// randomRing returns a plain ring, a ring with a witness, or a ring during a layout change.
func randomRing(t *testing.T, rng *rand.Rand, nodes int) *layout.Ring {
	zones := 1 + rng.IntN(4)
	switch rng.IntN(4) {
	case 0:
		return ringOf(assign(t, nodes-1, 2, 2, nil).WithWitness(nodeID(nodes)))
	case 1:
		return ringOf(assign(t, nodes, zones, min(nodes, 5), nil))
	case 2:
		return ringOf(assign(t, nodes, zones, 3, nil))
	}
	before := ringOf(assign(t, nodes, zones, 3, nil))
	return before.Begin(assign(t, nodes+1+nodes/2, zones, 3, before))
}

// disturb makes about one request per page slow or fail.
func disturb(c *meteredCluster, rng *rand.Rand) {
	for _, n := range c.ring.Nodes {
		own := rand.New(rand.NewPCG(rng.Uint64(), 0))
		c.nodes[n].setIntercept(func() (time.Duration, error) {
			switch own.IntN(3 * len(c.nodes)) {
			case 0:
				return 0, fault.New(fault.Unavailable, "restarting")
			case 1, 2:
				return time.Duration(own.Int64N(int64(200 * time.Millisecond))), nil
			}
			return time.Duration(own.Int64N(int64(roundTrip))), nil
		})
	}
}

// storeAtQuorum writes a row to a random majority of its old replica set, and perhaps of its new one.
func (c *meteredCluster) storeAtQuorum(t *testing.T, rng *rand.Rand, k metaapi.RowKey, at int64, v *metaapi.Value, joint bool) {
	for i, set := range c.setsOf(k) {
		if i == 0 || joint {
			rng.Shuffle(len(set), func(a, b int) { set[a], set[b] = set[b], set[a] })
			c.store(t, set[:set.Majority()], k, at, v)
		}
	}
}

// writeToQuorums writes and deletes objects inside and between folders. Round 0 precedes the layout change.
func writeToQuorums(t *testing.T, c *meteredCluster, rng *rand.Rand, round int, model map[string]string) {
	for i := range 200 {
		folder := rng.IntN(40)
		name := fmt.Sprintf("%02d", folder)
		if rng.IntN(4) > 0 {
			name += fmt.Sprint("/", rng.IntN(1+folder/4))
		}

		var v *metaapi.Value
		delete(model, name)
		if rng.IntN(3) > 0 {
			model[name] = fmt.Sprint(round, ".", i)
			v = val(model[name])
		}
		at := time.Now().Add(time.Second).UnixMicro() + int64(i)
		c.storeAtQuorum(t, rng, key(name), at, v, round > 0)
	}
	time.Sleep(2 * time.Second) // the fake clock passes the tags
}

func modelListing(model map[string]string, delimiter string) (entries []string) {
	for name, head := range model {
		if folder, _, inside := strings.Cut(name, "/"); inside && delimiter != "" {
			entries = append(entries, folder+"/ ")
		} else {
			entries = append(entries, name+" "+head)
		}
	}
	slices.Sort(entries)
	return slices.Compact(entries)
}

// checkIndex lists K2V partition keys in both directions.
func checkIndex(t *testing.T, c *meteredCluster, rng *rand.Rand) {
	var want []string
	for i := range 100 {
		k := metaapi.RowKey{Table: metaapi.Items, Bucket: bucket, Key: fmt.Sprintf("%02d-%d", i, rng.Int())}
		c.storeAtQuorum(t, rng, k, 1, applyItem(1, 1).Row.Value, false)
		want = append(want, k.Key)
	}

	for _, reverse := range []bool{false, true} {
		r := metaapi.IndexRange{Table: metaapi.Items, Bucket: bucket, Reverse: reverse, Limit: 1 + rng.IntN(len(want))}
		var got []string
		for _, e := range require.Value(c.client.Index(t.Context(), r))(t).Entries {
			got = append(got, e.Key)
		}
		if !slices.Equal(got, want[:r.Limit]) {
			t.Errorf("index: got %q, want %q", got, want[:r.Limit])
		}
		slices.Reverse(want)
	}
}
