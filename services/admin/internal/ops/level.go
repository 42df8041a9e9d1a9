package ops

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Laggards returns sorted descriptions of the processes that block the feature level l: running
// processes that are too old, and offline storage nodes of the layout that are not known to support
// the level.
func (o *Cluster) Laggards(l feature.Level) (names []string) {
	heard := map[object.NodeID]bool{}
	roles := map[object.NodeID]string{}
	for _, r := range o.Roles() {
		roles[r.Node] = r.Service
	}

	for _, n := range o.Fleet.Cached() {
		heard[n.ID] = true
		if n.Level < l && (n.Up || roles[n.ID] != "") {
			names = append(names, process.DescribeProcess(n.Node))
		}
	}

	for id, service := range roles {
		if !heard[id] {
			names = append(names, fmt.Sprintf("%s node %s, which is down: start it, or remove it from the layout", service, id))
		}
	}
	slices.Sort(names)
	return names
}

// LevelLimit returns the highest feature level that HANGAR_MAX_FEATURE_LEVEL allows. A rise cannot
// be undone, so the lowest setting of any running process or storage node of the layout counts.
func (o *Cluster) LevelLimit() feature.Level {
	limit := min(feature.Newest, cmp.Or(o.MaxLevel, feature.Newest))
	for _, n := range o.Fleet.Cached() {
		if n.MaxLevel > 0 && (n.Up || HasRole(o.Roles(), n.ID)) {
			limit = min(limit, n.MaxLevel)
		}
	}
	return limit
}

// RaiseLevel refreshes the list of processes, and raises the cluster's feature level to the highest
// level that all processes support and allow.
func (o *Cluster) RaiseLevel(ctx context.Context) error {
	if c := o.View().Cluster; c.NeedsMigration() || c.Level >= o.LevelLimit() {
		return nil
	}
	if _, err := o.Fleet.Confirm(ctx, nodeapi.Window); err != nil {
		return err
	}

	l := o.LevelLimit()
	for l > o.View().Cluster.Level && len(o.Laggards(l)) > 0 {
		l--
	}
	if l <= o.View().Cluster.Level {
		return nil
	}

	rev, err := o.Store.RaiseLevel(ctx, l)
	if err != nil {
		return err
	}

	o.Log.InfoContext(ctx, "raised the feature level of the cluster", "level", int(l))
	_, err = o.Settle(ctx, rev)
	return err
}

// KeepSeals records the ids of the root keys with which gateways encrypt objects, so that a gateway
// can report a root key that it lacks.
func (o *Cluster) KeepSeals(ctx context.Context) error {
	known := o.View().Cluster
	var ids []string
	ring := o.View().Seals()
	for _, n := range o.Fleet.Cached() {
		if n.Service != "gateway" || len(n.Seals) == 0 || slices.Contains(known.Seals, n.Seals[0]) {
			continue
		}
		// Once the cluster has a keyring, gateways encrypt only with the root keys in the keyring.
		if !ring.Begun() || slices.ContainsFunc(ring.Roots(), func(id sealkey.ID) bool { return id.String() == n.Seals[0] }) {
			ids = append(ids, n.Seals[0])
		}
	}

	if len(ids) == 0 {
		return nil
	}
	return o.Store.AddSeals(ctx, ids)
}

// Require raises the feature level to l if possible, and otherwise returns an error that names the
// outdated processes. The message begins with the given subject, such as "Versioning". Errors:
// NotImplemented, and the errors of the control store.
func (o *Cluster) Require(ctx context.Context, l feature.Level, what string) error {
	if o.View().Cluster.Level >= l || l > feature.Newest {
		return o.View().Cluster.Require(l, what)
	}
	if err := o.RaiseLevel(ctx); err != nil {
		return err
	}
	if level := o.View().Cluster.Level; max(level, o.LevelLimit()) < l {
		return fault.New(fault.NotImplemented, "%s needs feature level %d, and HANGAR_MAX_FEATURE_LEVEL holds the cluster at %d. Unset it once you no longer need to roll back.", what, l, level)
	}

	old := o.Laggards(l)
	if o.View().Cluster.Level >= l || len(old) == 0 {
		return o.View().Cluster.Require(l, what)
	}
	return fault.New(fault.NotImplemented, "%s needs feature level %d, which these processes are too old for: %s. Upgrade them first.", what, l, process.NameProcesses(old))
}
