package meta

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Wire returns the dependencies of a metadata node, in any kind of process.
func Wire(r process.Runtime) Deps {
	return Deps{
		Host: r.Host, Server: r.Conn, Caller: r.Conn, Control: r.Mirror, Fresh: r.Mirror.Fresh,
		Telemetry: r.Telemetry, Now: r.Now, Clock: r.Clock,
	}
}

// Describe connects the node to the identity that its process announces.
func (s *Service) Describe(r process.Runtime, id *process.Identity) {
	id.Log = r.Telemetry.Logger
	id.Failing = s.Failing
	id.Restoring = s.restoring
	id.Age = s.Age
	id.DescribeDisk = s.DescribeDisk
	id.Await = func(ctx context.Context, rev catalog.Revision) error { return s.Await(ctx, r.Mirror, rev) }
}

func (s *Service) restoring() bool {
	repairer := s.corruption.Load()
	return repairer != nil && repairer.LacksRows()
}
