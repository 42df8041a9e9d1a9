package admin

import "hangar.example/hangar.git/shared/runtime/process"

// Wire returns the dependencies of an admin service with the data directory dir, in any kind of
// process. Backups read in the cluster's consistency mode, so that they work without a majority
// once the operator has allowed that.
func Wire(r process.Runtime, c process.Clients, dir string) Deps {
	t := r.Telemetry
	return Deps{
		Host: r.Host, Dir: dir, Conn: r.Conn, Mirror: r.Mirror, Now: r.Now, Clock: r.Clock,
		Rows: c.Quorum, Outages: c.Quorum.Outages(), LeftRows: c.Rows, Blocks: c.Blocks,
		Registry: t.Registry, Log: t.Logger, Warn: t.Health.Warn, Jobs: t.Jobs,
	}
}

// Describe connects the service to the identity that its process announces.
func (s *Service) Describe(id *process.Identity) {
	id.Node.Targets = s.Targets()
	id.Node.Alerts = s.Alerts()
	id.FailingRoutes = s.FailingRoutes
}
