package blocks

import (
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Wire returns the dependencies of a block node, in any kind of process. The rows decide which
// blocks are deleted, so their client must always wait for a majority.
func Wire(r process.Runtime, rows metaapi.Rows) Deps {
	return Deps{
		Host: r.Host, Now: r.Now, Server: r.Conn, Caller: r.Conn, Control: r.Mirror, Telemetry: r.Telemetry, Buffers: r.Buffers,
		Rows:     rows,
		Verifier: versions.NewVerifier(rows, r.Clock.Confirmed),
		Purger:   versions.Store{Rows: rows, Now: r.Clock.Now, Confirm: r.Clock.Confirm}.Purger(),
		Census:   versions.NewCensus(rows, func() []object.BucketID { return r.Mirror.View().BucketIDs() }),
	}
}

// Describe connects the node to the identity that its process announces.
func (s *Service) Describe(id *process.Identity) {
	id.Log = s.deps.Telemetry.Logger
	id.Failing = s.Failing
	id.Restoring = s.restoring
	id.Disks = s.Disks
}
