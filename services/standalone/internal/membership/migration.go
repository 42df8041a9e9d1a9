package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// CheckMigratable returns an error that names the running machines that may be older than release 1.3.
// A survey of the processes misses a machine that has not reconnected to this machine's NATS server.
func (m *Member) CheckMigratable(ctx context.Context) error {
	if !m.InCluster() {
		return nil
	}

	current := map[object.NodeID]bool{}
	err := nodeapi.Poll(ctx, m.local.Admin.NATS(), "", func(n nodeapi.Node) bool {
		current[n.ID] = n.Level >= feature.Oldest
		return false
	})
	if err != nil {
		return err
	}

	var old []string
	up := m.net.Survey(ctx)
	for _, machine := range m.net.AllMachines() {
		running := !machine.Removed && (up.Has(machine.ID) || m.net.HasLink(machine.ID))
		upgraded := up[machine.ID].Level >= feature.Oldest || slices.ContainsFunc(machine.NodeIDs(), func(id object.NodeID) bool { return current[id] })
		if running && !upgraded {
			old = append(old, fmt.Sprintf("%s (%s)", machine.Name, machine.ID))
		}
	}
	if len(old) > 0 {
		err = fmt.Errorf("the store needs a migration, and these machines still run an earlier release: %s. To upgrade, stop all of them, and then start this version",
			strings.Join(old, ", "))
	}
	return errors.Join(err, ctx.Err())
}

// MarkMigrated makes release 1.0 refuse the data directory. Call it after the store's migration.
func (m *Member) MarkMigrated(ctx context.Context) {
	if err := m.net.MarkMigrated(); err != nil { // a full disk must not stop the server
		m.o.Telemetry.Logger.WarnContext(ctx, "cannot update the format of the machine list", "error", err)
	}
}
