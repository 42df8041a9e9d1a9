package metaclient_test

import (
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

func flatName(i int) (key, sub string) { return fmt.Sprintf("flat/%05d", i), "" }

func (got pageCost) check(t *testing.T, listing string, most pageCost) {
	t.Helper()
	t.Logf("%s: %+v", listing, got)
	if got.nodes > most.nodes || got.requests > most.requests || got.rows > most.rows || got.roundTrips > most.roundTrips {
		t.Errorf("%s: cost %+v, want at most %+v", listing, got, most)
	}
}

// TestListingCost bounds the nodes, requests, rows and round trips of a page.
func TestListingCost(t *testing.T) {
	thirty := ringOf(assign(t, 30, 3, 3, nil))
	for _, cluster := range []struct {
		name  string
		ring  *layout.Ring
		asked int
	}{
		{"1 node", ringOf(assign(t, 1, 1, 1, nil)), 1},
		{"3 nodes", ringOf(assign(t, 3, 3, 3, nil)), 2},
		{"10 nodes", ringOf(assign(t, 10, 3, 3, nil)), 7},
		{"30 nodes", thirty, 20},
		{"100 nodes", ringOf(assign(t, 100, 3, 3, nil)), 67},
		{"30 nodes in one zone", ringOf(assign(t, 30, 1, 3, nil)), 22},
		{"30 nodes growing to 33", thirty.Begin(assign(t, 33, 3, 3, thirty)), 22},
		{"30 nodes and a witness", ringOf(assign(t, 30, 2, 2, nil).WithWitness(nodeID(30))), 16},
	} {
		if testing.Short() && len(cluster.ring.Nodes) == 100 {
			continue
		}
		runInBubble(t, cluster.name, func(t *testing.T) {
			c := newMeteredCluster(t, cluster.ring)
			checkFlatListings(t, c, cluster.asked)
			checkFolderListings(t, c, cluster.asked)
		})
	}
}

// checkFlatListings allows three rows per entry, of which two are the quorum. Each node may add a few
// rows that show where its rows continue.
func checkFlatListings(t *testing.T, c *meteredCluster, nodes int) {
	c.fill(t, metaapi.Objects, 1800, flatName)
	c.fill(t, metaapi.Items, 600, flatName)
	c.fill(t, metaapi.Uploads, 600, func(i int) (string, string) { return fmt.Sprint(i / 2), fmt.Sprint(i % 2) })

	for _, listing := range []struct {
		name string
		metaapi.Range
	}{
		{"objects", metaapi.Range{Table: metaapi.Objects, Current: true, Limit: 1}},
		{"objects", metaapi.Range{Table: metaapi.Objects, Current: true, Limit: 100}},
		{"objects", metaapi.Range{Table: metaapi.Objects, Current: true, Limit: 1000}},
		{"objects in a folder", metaapi.Range{Table: metaapi.Objects, Current: true, Prefix: "flat/", Delimiter: "/", Limit: 100}},
		{"versions", metaapi.Range{Table: metaapi.Objects, Limit: 100}},
		{"uploads", metaapi.Range{Table: metaapi.Uploads, Limit: 100}},
		{"K2V partition keys", metaapi.Range{Table: metaapi.Items, Limit: 100}},
	} {
		most := pageCost{nodes: nodes, requests: nodes + nodes/4, rows: 3*listing.Limit + 4*nodes + 16, roundTrips: 2}
		c.measure(t, listing.Range).check(t, fmt.Sprint(listing.Limit, " ", listing.name), most)
	}

	oneKey := metaapi.Range{Table: metaapi.Uploads, Key: "7", Limit: 2}
	c.measure(t, oneKey).check(t, "uploads of one key", pageCost{nodes: 2, requests: 2, rows: 4, roundTrips: 1})
}

// checkFolderListings allows one row per folder from each node, since all may hold objects in it.
func checkFolderListings(t *testing.T, c *meteredCluster, nodes int) {
	const folders = 100
	c.fill(t, metaapi.Objects, folders*nodes, func(i int) (string, string) { return fmt.Sprintf("flat/!%02d/%d", i%folders, i), "" })

	r := metaapi.Range{Table: metaapi.Objects, Prefix: "flat/", Delimiter: "/", Limit: folders}
	c.measure(t, r).check(t, "100 large folders", pageCost{nodes: nodes, requests: 4 * nodes, rows: (folders + 9) * nodes, roundTrips: 4})

	r.FromKey = "flat/!95"
	r.Limit = 1000
	c.measure(t, r).check(t, "5 large folders and 995 objects", pageCost{nodes: nodes, requests: 2 * nodes, rows: 3000 + 5*nodes, roundTrips: 4})
}

// TestOneBadNodeDoesNotSetListingLatency degrades the near node, which listings otherwise prefer. The
// pages are far enough apart for the client to try that node again and again.
func TestOneBadNodeDoesNotSetListingLatency(t *testing.T) {
	page := metaapi.Range{Table: metaapi.Objects, Limit: 10}
	for _, nodes := range []int{3, 10, 30, 100} {
		if testing.Short() && nodes == 100 {
			continue
		}
		runInBubble(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			c := newMeteredCluster(t, ringOf(assign(t, nodes, 3, 3, nil)))
			c.fill(t, metaapi.Objects, 50, flatName)
			for _, bad := range []struct {
				name       string
				delay      time.Duration
				err        error
				roundTrips int
			}{
				{"slow", 40 * time.Millisecond, nil, 8},
				{"hung", time.Minute, nil, 8},
				{"offline", 0, fault.New(fault.Unavailable, "no responders"), 3},
			} {
				c.restartClient()
				c.nodes[nodeID(0)].setIntercept(func() (time.Duration, error) { return bad.delay, bad.err })
				for range 3 { // the client learns the latencies
					c.measure(t, page)
					time.Sleep(2 * time.Second)
				}

				var worst pageCost
				for range 5 + 200/nodes {
					if cost := c.measure(t, page); cost.roundTrips > worst.roundTrips {
						worst = cost
					}
					time.Sleep(2 * time.Second)
				}
				worst.check(t, bad.name, pageCost{nodes: nodes, requests: nodes + 1, rows: 150, roundTrips: bad.roundTrips})
			}
		})
	}
}

// TestHedgeTakesAnyQuorum has a second node late at the time of the hedge, so that the spare nodes
// cannot replace both.
func TestHedgeTakesAnyQuorum(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newMeteredCluster(t, ringOf(assign(t, 3, 3, 3, nil)))
		c.fill(t, metaapi.Objects, 1, flatName)
		c.nodes[nodeID(0)].setDelay(time.Second)
		c.nodes[nodeID(1)].setDelay(60 * roundTrip)

		cost := c.measure(t, metaapi.Range{Table: metaapi.Objects, Limit: 1})
		cost.check(t, "two late nodes", pageCost{nodes: 3, requests: 3, rows: 2, roundTrips: 61})
	})
}

// TestHedgesDoNotAmplifyOverload slows all nodes down at once.
func TestHedgesDoNotAmplifyOverload(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := newMeteredCluster(t, ringOf(assign(t, 3, 3, 3, nil)))
		c.fill(t, metaapi.Objects, 1, flatName)
		const pages = 200
		requests := 0
		for i := range pages {
			for _, n := range c.nodes {
				n.setDelay(time.Duration(i/50) * 200 * time.Millisecond)
			}
			requests += c.measure(t, metaapi.Range{Table: metaapi.Objects, Limit: 1}).requests
		}
		if most := 2*pages + pages/10; requests > most {
			t.Errorf("%d pages took %d requests, want at most %d", pages, requests, most)
		}
	})
}
