package process

import (
	"bytes"
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// borrowCopy fetches the newest copy of the control state from the reachable metadata nodes.
func borrowCopy(ctx context.Context, conn *rpc.Conn) (*control.Copy, error) {
	nodes, err := nodeapi.WhoKnows(ctx, conn.NATS(), "meta", knownSilence)
	if err != nil {
		return nil, err
	}

	var from nodeapi.Starting
	for _, n := range nodes {
		switch {
		case n.Known.Cluster == "":
		case from.Known.Cluster != "" && from.Known.Cluster != n.Known.Cluster:
			return nil, fault.New(fault.Invalid, "metadata nodes %s and %s belong to different clusters", from.ID, n.ID)
		case n.Known.Revision > from.Known.Revision:
			from = n
		}
	}

	if from.ID.IsZero() {
		return nil, fault.New(fault.NotFound, "no metadata node with a copy answers")
	}
	export, err := nodeapi.Remote{Caller: conn, Service: from.Service, Node: from.ID}.ControlCopy(ctx)
	if err != nil {
		return nil, err
	}
	return control.DecodeCopy(bytes.NewReader(export))
}

// offerCopy serves this process's copy of the control state to admin processes and to processes
// without a copy. The copy is served even while this process waits for NATS to reach the copy's
// revision.
func (p *Process) offerCopy(g *lifecycle.Group, file string) error {
	stop, err := nodeapi.ServeControlCopy(p.Conn, p.id.Node.Service, p.id.Node.ID, file)
	if err != nil {
		return err
	}
	g.Defer("copy of the control state", func(context.Context) error { stop(); return nil })
	return nil
}
