package membership

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership/controlgroup"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// TakeOver restores a copy of the control state on a stopped machine, and makes that machine the
// only host of the control state. TakeOver recovers a cluster that has lost its previous hosts. The
// parameter `force` must be true, because the previous hosts are removed from the cluster.
func TakeOver(ctx context.Context, dir, file string, force bool) error {
	if machines.IsGuest(dir) {
		return fmt.Errorf("%s has joined a cluster of separate processes, whose NATS servers host buckets, keys and layout: restore them there, with --nats", dir)
	}
	if err := checkDataRemains(dir, file); err != nil {
		return err
	}
	if !force {
		return fmt.Errorf("buckets, keys and layout are hosted on %s. If those hosts are permanently lost, pass --force --yes to lock them out and continue with this machine's copy. No objects are copied, so keep the disks of the machines that are locked out", strings.Join(machines.HostNames(dir), ", "))
	}

	lock, err := datadir.Lock(dir, datadir.Server)
	if err != nil {
		return err
	}
	defer lock.Close()

	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	return machines.TakeOver(dir, func(group machines.Group) error { return controlgroup.Restore(ctx, dir, group, f) })
}

// checkDataRemains refuses a takeover that would lock out every storage node of the layout.
func checkDataRemains(dir, file string) error {
	state, err := control.ReadCopy(file)
	if err != nil {
		return err
	}

	lockedOut, err := machines.OtherHostNodes(dir)
	if err != nil {
		return err
	}

	members := state.Members()
	if len(members) == 0 || slices.ContainsFunc(members, func(n object.NodeID) bool { return !slices.Contains(lockedOut, n) }) {
		return nil
	}
	return fmt.Errorf("nothing was changed: this machine stores no objects, and the restore would lock out the machines that store all of them. "+
		"Start them again (the control state is on %s). If they are lost permanently, restore a backup to a new server: see docs/operations/recovery.md", strings.Join(machines.HostNames(dir), ", "))
}
