package meta

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/transfer"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// transfers is what the driver of a layout change asks of this node.
type transfers struct {
	*membership.Members // for Adopt
	*transfer.Worker    // for Transfer
}

// serveTransfers offers them until the group stops.
func (s *Service) serveTransfers(g *lifecycle.Group, members *membership.Members, copier *transfer.Worker) error {
	stop, err := nodeapi.ServeTransfers(s.deps.Server, "meta", s.node, transfers{members, copier})
	if err != nil {
		return err
	}
	g.Defer("transfers", func(context.Context) error { stop(); return nil })
	return nil
}

// copier makes the worker that copies rows to the new members of partitions. It
// is a coordinator like any other: rows of its own node are asked for over the
// same way as those of others.
func (s *Service) copier(set *work.Set, store kv.Store, writer *kv.Committer, client *metaclient.Client) (*transfer.Worker, error) {
	w, err := set.Worker(work.WorkerOptions{Name: "copy", Tranquility: unresting})
	if err != nil {
		return nil, err
	}
	return transfer.New(transfer.Options{
		Self: s.node, Store: store, Writer: writer, Ring: s.ring,
		Caller: s.deps.Caller, Recommit: client.Recommit, Await: s.meter.Await, Work: w,
	})
}

// client makes the coordinator that the node's own workers share.
func (s *Service) client() *metaclient.Client {
	clock := register.NewClock(register.NewNode(), s.deps.Now)
	rings := process.Rings{Mirror: s.deps.Control}
	return metaclient.New(s.deps.Caller, rings, clock, metaclient.Options{Near: s.isSelf, Far: s.isFar, Outboxes: rings.Outboxes})
}

// isFar reports whether a node is in another zone.
func (s *Service) isFar(n object.NodeID) bool {
	rings := process.Rings{Mirror: s.deps.Control}
	return rings.Far(rings.Zone(s.node))(n)
}

func (s *Service) isSelf(n object.NodeID) bool { return n == s.node }
