package antientropy

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
)

// historyNode is an in-memory node that writes one row per commit.
type historyNode struct {
	*sizedNode
	history   []metaapi.RowKey
	version11 bool
	fullScans int
	looks     int
	// beforeLook, if set, is called with the number of each request for digests, from 1.
	beforeLook func(look int)
}

func (n *historyNode) Digests(ctx context.Context, q metaapi.DigestsRequest) (metaapi.DigestsReply, error) {
	n.looks++
	if n.beforeLook != nil {
		n.beforeLook(n.looks)
	}
	return n.sizedNode.Digests(ctx, q)
}

func (n *historyNode) commit(k metaapi.RowKey) {
	n.write(k, time.UnixMicro(1))
	n.history = append(n.history, k)
}

func (n *historyNode) Inventory(ctx context.Context, q metaapi.InventoryRequest) (metaapi.InventoryReply, error) {
	if q.LastCommits == 0 {
		n.fullScans++
	}
	if n.version11 || q.LastCommits == 0 || q.LastCommits >= uint64(len(n.history)) {
		return n.sizedNode.Inventory(ctx, q)
	}

	recent := holder{}
	for _, k := range n.history[len(n.history)-int(q.LastCommits):] {
		recent[k] = n.rows[k]
	}
	reply := recent.inventory(&q, 1)
	reply.Recent = true
	for i := range reply.Rows {
		reply.Rows[i].Size = n.size
	}
	return *reply, nil
}

func (n *historyNode) States(_ context.Context, q metaapi.StatesRequest) (reply metaapi.StatesReply, _ error) {
	for _, k := range q.Keys {
		reply.Rows = append(reply.Rows, metaapi.RowState{Tag: n.rows[k]})
	}
	return reply, nil
}

const historyRows = 2000

// newHistoryPair returns two nodes in different zones. Each has missed one of historyRows writes, or
// none for -1.
func newHistoryPair(t *testing.T, localLacks, remoteLacks int) (p *pair, local, remote *historyNode) {
	t.Helper()
	p = newPair(t, 200_000, true)
	local = &historyNode{sizedNode: p.local}
	remote = &historyNode{sizedNode: p.remote}
	for i := range historyRows {
		if i != localLacks {
			local.commit(key(i))
		}
		if i != remoteLacks {
			remote.commit(key(i))
		}
	}

	p.worker.Local = local
	p.worker.Remote = func(object.NodeID) Remote { return remote }
	p.worker.Repair = func(_ context.Context, k metaapi.RowKey, _, with object.NodeID) (metaclient.Repaired, error) {
		if with == p.worker.Self {
			local.commit(k)
		} else {
			remote.commit(k)
		}
		return metaclient.Repaired{Both: true, Carried: true}, nil
	}
	return p, local, remote
}

func checkConverged(t *testing.T, local, remote *historyNode, fullScan bool) {
	t.Helper()
	if !maps.Equal(local.rows, remote.rows) {
		t.Errorf("the nodes hold %d and %d rows, want the same rows", len(local.rows), len(remote.rows))
	}
	if got := remote.fullScans > 0; got != fullScan {
		t.Errorf("all rows were scanned: got %v, want %v", got, fullScan)
	}
}

func TestRecentDifferencesNeedNoFullScan(t *testing.T) {
	const last = historyRows - 1
	for name, c := range map[string]struct {
		localLacks, remoteLacks int
		version11, fullScan     bool
	}{
		"latest writes":     {localLacks: last, remoteLacks: last - 1},
		"different windows": {localLacks: last - 900, remoteLacks: last - 1},
		"an old difference": {localLacks: last, remoteLacks: 5, fullScan: true},
		"an old peer":       {localLacks: last, remoteLacks: last - 1, version11: true, fullScan: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, local, remote := newHistoryPair(t, c.localLacks, c.remoteLacks)
				remote.version11 = c.version11
				p.run(t)
				checkConverged(t, local, remote, c.fullScan)
			})
		})
	}
}

// TestConcurrentRepairNeedsNoFullScan lets the peer repair the row before each of the comparisons of
// digests that precede and follow the first search, which does not reach the row.
func TestConcurrentRepairNeedsNoFullScan(t *testing.T) {
	const missed = historyRows - 100
	for at := looks; at <= looks+2; at++ {
		synctest.Test(t, func(t *testing.T) {
			p, local, remote := newHistoryPair(t, missed, -1)
			local.beforeLook = func(look int) {
				if look == at {
					local.commit(key(missed))
				}
			}
			p.run(t)
			checkConverged(t, local, remote, false)
		})
	}
}

func TestMissedWriteInBusySliceNeedsNoFullScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, local, remote := newHistoryPair(t, -1, -1)
		hot := key(0)
		missed := hot
		missed.Sub = "missed"
		remote.commit(missed)
		local.beforeLook = func(look int) {
			local.write(hot, time.UnixMicro(int64(look)))
			remote.write(hot, time.UnixMicro(int64(look)))
		}
		p.run(t)
		checkConverged(t, local, remote, false)
	})
}

func TestRowInTransitNeedsNoFullScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, local, remote := newHistoryPair(t, -1, -1)
		large := key(historyRows - 1)
		written := time.Now()
		local.write(large, written)
		remote.beforeLook = func(int) {
			if time.Since(written) > 5*time.Second {
				remote.write(large, written)
			}
		}
		p.run(t)
		checkConverged(t, local, remote, false)
	})
}

func TestRowsInTransitHideNoOldDifference(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, local, remote := newHistoryPair(t, -1, 5)
		large := key(5)
		large.Sub = "always in transit"
		local.commit(large)
		local.beforeLook = func(int) { local.write(large, time.Now()) }
		p.run(t)
		if _, repaired := remote.rows[key(5)]; !repaired {
			t.Error("the old row is still missing, want it repaired by the second round")
		}
	})
}
