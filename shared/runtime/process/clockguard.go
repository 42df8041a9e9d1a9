package process

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/clockguard"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// GuardClock starts the guard of a process's wall clock. The connection is that of the given
// service, whose NATS permissions decide which nodes it can ask for the time.
func GuardClock(g *lifecycle.Group, t *telemetry.Instance, wall func() time.Time, layouts Layouts, service string, conn *rpc.Conn) *clockguard.Guard {
	asked, voters := "meta", Rings{layouts}.Ring
	switch service {
	case "admin":
		asked = ""
	case "blocks":
		asked, voters = service, Rings{layouts}.Blocks
	}
	guard := clockguard.New(clockguard.Options{
		Wall: wall, Voters: voters, Self: conn.Node(), Log: t.Logger,
		Poll: func(ctx context.Context, receive func(object.NodeID, time.Time, bool) bool) error {
			return nodeapi.Poll(ctx, conn.NATS(), asked, func(n nodeapi.Node) bool { return receive(n.ID, n.Clock, n.ClockJumped) })
		},
	})
	t.Health.Warn("clock", guard.Warnings)
	g.Go("clock guard", guard.Run)
	return guard
}
