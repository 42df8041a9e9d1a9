package process

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// maxNamedProcesses limits the list of processes in an error message.
const maxNamedProcesses = 5

// DescribeProcess identifies a process for an operator.
func DescribeProcess(n nodeapi.Node) string {
	return fmt.Sprintf("%s node %s on %s (%s)", n.Service, n.ID, n.Hostname, n.Version)
}

// NameProcesses joins the descriptions of processes for an error message.
func NameProcesses(names []string) string {
	names = slices.Sorted(slices.Values(names))
	if more := len(names) - maxNamedProcesses; more > 0 {
		names = append(names[:maxNamedProcesses], fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, "; ")
}

// CheckMigratable asks the running processes of a service, or of all services if the name is empty,
// whether the store may rise to feature.Oldest. Its error names the processes that prevent that.
// Processes that are down prevent nothing: a recovery may be the reason for the upgrade.
func CheckMigratable(ctx context.Context, conn *rpc.Conn, service string) error {
	var old, holding []string
	err := nodeapi.Poll(ctx, conn.NATS(), service, func(n nodeapi.Node) bool {
		switch {
		case n.Service == nodeapi.ServiceNATS || n.Refuses != "":
		case n.Level < feature.Oldest:
			old = append(old, DescribeProcess(n))
		case n.MaxLevel != 0 && n.MaxLevel < feature.Oldest:
			holding = append(holding, DescribeProcess(n))
		}
		return false
	})

	switch {
	case len(old) > 0:
		return fmt.Errorf("this version cannot run beside releases before 1.3, and these processes still run one: %s. "+
			"To upgrade, stop all of them, and then start this version. To avoid downtime, upgrade to 1.3 first", NameProcesses(old))
	case len(holding) > 0:
		return fmt.Errorf("this version needs feature level %d, and HANGAR_MAX_FEATURE_LEVEL holds the cluster below it in these processes: %s. "+
			"Once you no longer need to roll back to a release before 1.3, set it to %[1]d and restart them", feature.Oldest, NameProcesses(holding))
	}
	return errors.Join(err, ctx.Err()) // an interrupted survey proves nothing
}

// awaitMigration returns once an admin process has migrated a store from before release 1.3.
func (p *Process) awaitMigration(ctx context.Context) error {
	c := p.Mirror.View().Cluster
	if !c.NeedsMigration() {
		return nil
	}
	if c.Level < feature.Oldest {
		// NATS permits a storage node to list only its own service, and a gateway the metadata nodes.
		service := p.id.Node.Service
		if service == "gateway" {
			service = "meta"
		}
		if err := CheckMigratable(ctx, p.Conn, service); err != nil {
			return err
		}
	}

	p.Telemetry.Logger.WarnContext(ctx, "waiting for an admin process of this version to migrate the store")
	for {
		next := p.Mirror.Updated()
		if !p.Mirror.View().Cluster.NeedsMigration() {
			return nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return errors.New("the store is from an earlier release, and has not been migrated: stop all processes of releases before 1.3, " +
				"and start an admin process of this version, whose log shows any obstacle")
		}
	}
}
