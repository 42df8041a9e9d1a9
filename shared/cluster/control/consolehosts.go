package control

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxConsoleHosts bounds the list that gateways search for each request.
const maxConsoleHosts = 16

// SetConsoleHost adds a host to catalog.Cluster.ConsoleHosts, or removes it. It is idempotent.
func (s *Store) SetConsoleHost(ctx context.Context, host string, listed bool) (catalog.Revision, error) {
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		i := slices.Index(c.ConsoleHosts, host)
		switch {
		case listed == (i >= 0):
			return catalog.ErrUnchanged
		case !listed:
			c.ConsoleHosts = slices.Delete(c.ConsoleHosts, i, i+1)
		case len(c.ConsoleHosts) >= maxConsoleHosts:
			return fault.New(fault.Invalid, "the console can share at most %d hosts with S3: remove one of %v with SetConsoleHost", maxConsoleHosts, c.ConsoleHosts)
		default:
			c.ConsoleHosts = append(c.ConsoleHosts, host)
		}
		return nil
	})
}
