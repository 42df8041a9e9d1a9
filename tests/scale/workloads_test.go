package scale

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// Object sizes.
const (
	inline     = 4 << 10
	oneBlock   = 128 << 10
	fourBlocks = 4 << 20
)

// samples is the number of measurements of each request.
const samples = 9

// sample measures requests one by one, on the first n keys with a prefix.
func (c *cluster) sample(prefix string, n int, request func(key string)) (costs []cost) {
	for i := range n {
		seen := c.measure(func() { request(fmt.Sprint(prefix, i)) })
		costs = append(costs, seen.delivered())
	}
	return costs
}

func (r *report) measureRequests(c *cluster) {
	r.addBounded("PUT 4 KiB", c.sample("inline/", samples, func(key string) { c.putObject(key, inline) })...)
	r.addBounded("PUT 128 KiB", c.sample("block/", samples, func(key string) { c.putObject(key, oneBlock) })...)
	r.addBounded("GET 4 KiB", c.sample("inline/", samples, c.getObject)...)
	r.addBounded("GET 128 KiB", c.sample("block/", samples, c.getObject)...)
	r.addBounded("HEAD", c.sample("block/", samples, c.headObject)...)
	r.addBounded("DELETE 4 KiB, without deferred work", c.sample("inline/", samples, c.deleteObject)...)
}

// measureDeletes measures DELETEs with their deferred work. In a large cluster, a block node's first
// check at a metadata node goes through NATS. That has larger headers, but must not take more messages.
func (r *report) measureDeletes(c *cluster) {
	c.awaitCollection()
	first := ranked(c.sample("stored/", 5, c.deleteAndCollect), 0)
	repeated := c.repeatDelete()
	r.addBounded("DELETE 128 KiB, with deferred work", repeated...)

	usual := ranked(repeated, len(repeated)/2)
	c.t.Logf("a DELETE costs %v at a first contact, and %v on open connections", first, usual)
	if first.messages > tolerance*usual.messages {
		c.t.Errorf("a DELETE takes %v messages at a first contact, want at most %v times the %v on open connections", first.messages, tolerance, usual.messages)
	}
}

// repeatDelete stores and deletes one key and content, so that the same nodes take part each time.
// It omits the first DELETEs, which open the direct connections.
func (c *cluster) repeatDelete() []cost {
	const key = "deleted"
	const warmUp, counted = 2, 5
	content := c.randomContent(oneBlock)

	var costs []cost
	for range warmUp + counted {
		c.putContent(key, content)
		c.awaitCollection()
		seen := c.measure(func() { c.deleteAndCollect(key) })
		costs = append(costs, seen.delivered())
	}
	return costs[warmUp:]
}

// measureHints checks the part of a DELETE's deferred work that has a steady cost on a busy machine.
// The rest varies, because block nodes that check one row at the same time must retry.
func (r *report) measureHints(c *cluster) {
	for i := range samples {
		c.putObject(fmt.Sprint("hinted/", i), oneBlock)
	}
	c.awaitReplicas() // a hint that overtakes the slowest write has no effect

	var hints []cost
	for i := range samples {
		key := fmt.Sprint("hinted/", i)
		seen := c.measure(func() { c.deleteAndAwaitHints(key) })
		hints = append(hints, seen.only(kindHint).delivered())
	}
	fewest := ranked(hints, 0)
	if fewest.messages != replicationFactor {
		c.t.Errorf("a DELETE sends hints to %v block nodes, want only the %d replicas", fewest.messages, replicationFactor)
	}
	r.add("DELETE 128 KiB: only the hints to block nodes", "%v", fewest)

	c.awaitReplicas()
}

// awaitReplicas waits until the nodes hold all replicas of the existing blocks, and no others.
func (c *cluster) awaitReplicas() {
	c.eventually("the block nodes hold exactly the live blocks", func() error {
		blocks, _ := c.leftovers()
		return require.That(blocks == 0, "the difference is %+d replicas", blocks)
	})
}

func (c *cluster) deleteAndAwaitHints(key string) {
	c.deleteObject(key)
	require.Until(c.t, "the replicas get a hint", func() bool { return c.read().only(kindHint).delivered().messages >= replicationFactor })
}

// deleteAndCollect deletes an object, and waits until its tombstone and its blocks are gone.
func (c *cluster) deleteAndCollect(key string) {
	c.deleteAndAwaitHints(key)
	require.Until(c.t, "the tombstone is dropped", func() bool {
		return c.read().only("meta.forget").delivered().messages >= 2*(replicationFactor-1)
	}, require.Within(patient))
	c.awaitReplicas()
	c.t.Logf("DELETE %s: %v", key, c.read().filter(servesClients))
}

// measureBatches measures the work that shares messages in a small cluster, where all blocks and rows
// are on the same nodes.
func (r *report) measureBatches(c *cluster) {
	const burst = 100
	for i := range burst {
		c.putObject(fmt.Sprint("burst/", i), oneBlock)
	}
	c.awaitCollection()

	r.add("LIST 100 keys", "%v", ranked(c.sample("", 3, func(string) { c.listPage("burst/", burst) }), 1))
	r.add("PUT 4 MiB", "%v", ranked(c.sample("large/", 3, func(key string) { c.putObject(key, fourBlocks) }), 1))
	r.add("DELETE 4 MiB, with deferred work", "%v", ranked(c.sample("large/", 3, c.deleteAndCollect), 1))

	seen := c.measure(func() {
		for i := range burst {
			c.deleteObject(fmt.Sprint("burst/", i))
		}
		c.awaitCollection()
	})
	c.t.Logf("burst: %v", seen)
	r.add("DELETE 128 KiB in a burst of 100, with deferred work", "%v", seen.delivered().per(burst))
	r.add("direct connections of the gateway", "%d", c.connections("gateway"))
	r.add("direct connections that a storage node has opened", "%.1f", float64(c.connections("meta")+c.connections("blocks"))/float64(2*c.size))
}

// awaitCollection waits until no deletion has deferred work left.
func (c *cluster) awaitCollection() {
	c.eventually("garbage and tombstones are collected", func() error {
		blocks, garbage := c.leftovers()
		return require.That(blocks == 0 && garbage == 0, "%d blocks and %d tombstones or owners are left", blocks, garbage)
	})
}

// measureIdle counts the messages that the storage nodes send and receive without clients.
func (r *report) measureIdle(c *cluster) {
	time.Sleep(*repairInterval * 7 / 6) // each node compares its last changes with all its peers
	c.reset()
	began := time.Now()
	time.Sleep(*repairInterval)

	seen := c.read().filter(func(f flow) bool { return f.service == "meta" || f.service == "blocks" })
	nodeMinutes := float64(2*c.size) * time.Since(began).Minutes()
	c.t.Logf("idle: %v", seen)

	// The admin service polls each node about once a minute, and samples statistics every five, so
	// the window has an arbitrary number of these. measureStatus has the cost of one poll.
	seen = seen.filter(func(f flow) bool { return f.kind != kindStatus && !f.ofAdmin() })
	comparisons := seen.only("meta.digests", "blocks.digests").total().per(float64(defaultRepairInterval) / float64(*repairInterval))
	others := seen.without("meta.digests", "blocks.digests").total()
	r.addBounded("idle node per minute, sent and received", others.plus(comparisons).per(nodeMinutes))
}

// measureGrowth adds a node of each service, and compares the traffic with the data that has changed
// its node. That includes moves to old nodes with spare room. Package layout bounds the moves.
func (r *report) measureGrowth(c *cluster) {
	before := c.awaitHoldings()
	c.reset()
	c.grow(1)
	seen := c.read()
	c.t.Logf("growth: %v", seen)

	var rows, blockBytes int64
	for node, after := range c.awaitHoldings() {
		rows += max(0, after.rows-before[node].rows)
		blockBytes += max(0, after.blockBytes-before[node].blockBytes)
	}

	fetched := seen.only(kindDirect, "blocks.get").filter(func(f flow) bool { return f.service == "blocks" }).delivered().bytes
	if fetched > tolerance*float64(blockBytes) {
		c.t.Errorf("block nodes fetched %.0f bytes, want at most %v times the %d that have moved", fetched, tolerance, blockBytes)
	}
	r.add("one more node: block bytes sent ÷ bytes moved", "%.2f", fetched/float64(blockBytes))

	copying := seen.only(kindDirect, "meta.row").filter(func(f flow) bool { return f.service == "meta" }).delivered()
	r.add("one more node: traffic per moved row", "%v", copying.per(float64(rows)))
}

// measureStatus makes the calls behind `hangar status` and the console's overview.
func (r *report) measureStatus(c *cluster) {
	const maxBytesPerNode = 4 << 10
	c.reset()
	c.awaitAllUp()

	for _, operation := range []string{"GetClusterStatus", "GetClusterHealth", "GetClusterLayout", "GetClusterStatistics", "GetClusterHistory"} {
		var response json.RawMessage
		began := time.Now()
		require.NoError(c.t, c.get(operation, &response))
		r.add("`"+operation+"`", "%d ms; %.0f kB", time.Since(began).Milliseconds(), float64(len(response))/1000)
		if limit := maxBytesPerNode * (2*c.size + 10); len(response) > limit {
			c.t.Errorf("%s returns %d bytes, want at most %d", operation, len(response), limit)
		}
	}

	var replies cost
	c.eventually("the admin service polls the nodes", func() error {
		err := c.get("GetClusterHealth", nil)
		replies = c.read().only(kindStatus).filter(func(f flow) bool { return f.sent && (f.service == "meta" || f.service == "blocks") }).total()
		return errors.Join(err, require.That(replies.messages >= float64(2*c.size), "%v nodes have replied", replies.messages))
	})
	r.add("a node's reply to a status poll", "%v", replies.per(replies.messages))
}

// holdings are the contents of storage nodes. Garbage counts tombstones and queued block owners.
type holdings struct{ blocks, blockBytes, rows, garbage int64 }

// awaitHoldings returns the contents of each storage node, once none is too busy to answer.
func (c *cluster) awaitHoldings() map[string]holdings {
	held := map[string]holdings{}
	c.eventually("all storage nodes send statistics", func() error {
		var nodes struct{ Success map[string]nodeapi.Statistics }
		err := c.get("GetNodeStatistics?node=*", &nodes)

		clear(held)
		for id, s := range nodes.Success {
			switch {
			case s.Blocks != nil:
				held[id] = holdings{blocks: s.Blocks.Blocks, blockBytes: s.Blocks.LiveBytes, garbage: s.Blocks.UnverifiedOwners}
			case s.Rows != nil:
				h := holdings{rows: s.Rows.Rows}
				for _, table := range s.Rows.Tables {
					h.garbage += table.Vacant
				}
				held[id] = h
			}
		}
		return errors.Join(err, require.That(len(held) == 2*c.size, "%d nodes have answered", len(held)))
	})
	return held
}

// leftovers counts the surplus of block replicas, which is negative while some are missing, and
// the garbage of all nodes.
func (c *cluster) leftovers() (blocks, garbage int64) {
	for _, h := range c.awaitHoldings() {
		blocks += h.blocks
		garbage += h.garbage
	}
	return blocks - c.liveBlocks()*replicationFactor, garbage
}
