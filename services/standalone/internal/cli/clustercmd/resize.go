package clustercmd

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// resize names the hosts whose storage nodes join or leave the layout, or get the capacity of their disk.
type resize struct{ add, remove, fit []string }

func layoutResize(c *command.CLI) *cobra.Command {
	var r resize
	cmd := &cobra.Command{
		Use: "resize", Short: "Add and decommission storage nodes by host name, in one step", Args: cobra.NoArgs,
		Long: `Add and remove the storage nodes of the named hosts, and wait until the removed nodes
can be switched off. An added node gets the zone that it reports, and the median
capacity of its service. Repeat the command to resume after an interruption.

--fit sets the capacity of a host's nodes to the size of their disks. Capacities are
ratios, so it also fits every node that still has the nominal 1 TiB of a first layout.`,
		Example: "  hangar layout resize --add blocks-4 --remove meta-4\n  hangar layout resize --fit blocks-2",
		RunE:    func(cmd *cobra.Command, _ []string) error { return r.run(c, cmd) },
	}
	cmd.Flags().StringSliceVar(&r.add, "add", nil, "host whose nodes get a role (repeatable)")
	cmd.Flags().StringSliceVar(&r.remove, "remove", nil, "host whose nodes are decommissioned (repeatable)")
	cmd.Flags().StringSliceVar(&r.fit, "fit", nil, "host whose nodes get the capacity of their disks (repeatable)")
	cmd.MarkFlagsOneRequired("add", "remove", "fit")
	return c.Dangerous(cmd)
}

func (r resize) run(c *command.CLI, cmd *cobra.Command) error {
	if _, err := awaitLayout(c, cmd, 0); err != nil {
		return err
	}

	poll := patience.NewBackoff(100*time.Millisecond, time.Second)
	applied := false
	for {
		status, err := command.Fetch(c, cmd, adminclient.GetClusterStatus)
		if err != nil {
			return err
		}

		changes, draining, err := r.plan(status.Nodes)
		switch {
		case err != nil || len(changes) == 0 && !draining:
			return err
		case len(changes) == 0:
			err = poll.Sleep(cmd.Context())
		case applied:
			err = errors.New("the nodes or the layout changed meanwhile: check hangar status, and repeat the command")
		default:
			applied = true
			err = applyRoles(c, cmd, changes)
		}

		if err != nil {
			return err
		}
	}
}

// plan returns the outstanding role changes, and whether a removed node is still needed.
func (r resize) plan(nodes []adminv2.NodeStatus) (changes []adminv2.RoleChange, draining bool, err error) {
	running := map[string]bool{}
	for _, n := range nodes {
		if !slices.Contains(catalog.StorageServices, n.Service) {
			continue
		}

		host := text(n.Hostname)
		running[host] = running[host] || n.IsUp
		switch {
		case slices.Contains(r.remove, host) && n.Role != nil:
			changes = append(changes, adminv2.RoleChange{ID: n.ID, Remove: new(true)})
		case slices.Contains(r.remove, host):
			draining = draining || n.IsUp && n.Duty != adminv2.DutyNone
		case !n.IsUp && n.Role != nil: // its host name may be unknown, so it may be a node to remove
			return nil, false, fmt.Errorf("node %s is down: start it, or decommission it with hangar layout remove", command.ShortID(n.ID))
		case slices.Contains(r.add, host) && n.IsUp && n.Role == nil:
			capacity := medianCapacity(nodes, n.Service)
			if slices.Contains(r.fit, host) {
				capacity = birth.DiskSize(n)
			}
			if capacity == 0 || n.Zone == "" {
				return nil, false, fmt.Errorf("the zone or capacity of %s is unknown: use hangar layout assign", host)
			}
			changes = append(changes, adminv2.RoleChange{ID: n.ID, Zone: &n.Zone, Capacity: &capacity, Tags: []string{}})
		case r.needsFitting(n):
			size := birth.DiskSize(n)
			if size == 0 {
				return nil, false, fmt.Errorf("the disk size of %s is unknown: use hangar layout assign", host)
			}
			changes = append(changes, adminv2.RoleChange{ID: n.ID, Zone: &n.Role.Zone, Capacity: &size, Tags: append([]string{}, n.Role.Tags...)})
		}
	}

	// A misspelt host must not look decommissioned.
	for _, host := range slices.Concat(r.add, r.remove, r.fit) {
		if up, known := running[host]; !known || !up && slices.Contains(r.add, host) {
			return nil, false, fmt.Errorf("no storage node runs on %q: see hangar status", host)
		}
	}
	return changes, draining, nil
}

// needsFitting tolerates one per cent, because the size of a pooled file system varies with its use.
func (r resize) needsFitting(n adminv2.NodeStatus) bool {
	if len(r.fit) == 0 || n.Role == nil || n.Role.Capacity == nil || n.Role.Witness {
		return false
	}

	capacity, size := *n.Role.Capacity, birth.DiskSize(n)
	selected := slices.Contains(r.fit, text(n.Hostname)) || capacity == birth.NominalCapacity
	return selected && max(capacity-size, size-capacity) > size/100
}

// medianCapacity returns 0 if the service has no node in the layout.
func medianCapacity(nodes []adminv2.NodeStatus, service string) int64 {
	capacities := []int64{0}
	for _, n := range nodes {
		if n.Service == service && n.Role != nil && n.Role.Capacity != nil && !n.Role.Witness {
			capacities = append(capacities, *n.Role.Capacity)
		}
	}
	slices.Sort(capacities)
	return capacities[len(capacities)/2]
}

// applyRoles stages and applies the changes. It refuses to apply other staged changes with them.
func applyRoles(c *command.CLI, cmd *cobra.Command, changes []adminv2.RoleChange) error {
	if err := c.Confirm(cmd, fmt.Sprintf("Apply %d role changes and rebalance the data?", len(changes))); err != nil {
		return err
	}

	if err := awaitControlMove(c, cmd); err != nil {
		return err
	}
	read, l, err := command.FetchAnswer(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return err
	}
	if l.StagedParameters != nil || slices.ContainsFunc(l.StagedRoleChanges, func(s adminv2.StagedRole) bool {
		return !slices.ContainsFunc(changes, func(r adminv2.RoleChange) bool { return command.FullID(r.ID) == command.FullID(s.ID) })
	}) {
		return errors.New("other layout changes are staged: check hangar layout show, then apply or revert them")
	}
	staged, err := c.Call(cmd, adminclient.UpdateClusterLayout(adminv2.LayoutUpdate{Roles: changes}).IfUnchanged(read.Revision).Request)
	if err != nil {
		return err
	}
	return applyLayout(c, cmd, l.Version+1, staged.Revision, true)
}
