package antientropy

import (
	"context"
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
	return *reply, nil
}

func (n *historyNode) States(_ context.Context, q metaapi.StatesRequest) (reply metaapi.StatesReply, _ error) {
	for _, k := range q.Keys {
		reply.Rows = append(reply.Rows, metaapi.RowState{Tag: n.rows[k]})
	}
	return reply, nil
}

func TestRecentDifferencesNeedNoFullScan(t *testing.T) {
	const rows = 2000
	for name, c := range map[string]struct {
		localLacks, remoteLacks int
		version11, fullScan     bool
	}{
		"latest writes":     {localLacks: rows - 1, remoteLacks: rows - 2},
		"different windows": {localLacks: rows - 900, remoteLacks: rows - 2},
		"an old difference": {localLacks: rows - 1, remoteLacks: 5, fullScan: true},
		"an old peer":       {localLacks: rows - 1, remoteLacks: rows - 2, version11: true, fullScan: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, 1, false)
				local := &historyNode{sizedNode: p.local}
				remote := &historyNode{sizedNode: p.remote, version11: c.version11}
				for i := range rows {
					if i != c.localLacks {
						local.commit(key(i))
					}
					if i != c.remoteLacks {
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
				p.run(t)

				if len(local.rows) != rows || len(remote.rows) != rows {
					t.Errorf("the nodes hold %d and %d rows, want %d each", len(local.rows), len(remote.rows), rows)
				}
				if got := remote.fullScans > 0; got != c.fullScan {
					t.Errorf("all rows were scanned: got %v, want %v", got, c.fullScan)
				}
			})
		})
	}
}
