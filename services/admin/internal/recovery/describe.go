package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// name describes a node by its disk or machine.
func (s survey) name(r catalog.Role) string {
	for _, m := range s.machines {
		if slices.Contains(m.Nodes, r.Node.Long()) {
			return cmp.Or(r.Disk, "the storage") + " of machine " + m.Name
		}
	}
	return fmt.Sprintf("%s node %.16s in zone %s", r.Service, r.Node, r.Zone)
}

func distinct(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (s survey) downNames() (names []string) {
	if s.onlyOwnDisks() {
		return s.disks.Offline
	}
	for i, n := range s.Down {
		if slices.Contains(s.Awaited, s.Lost[i]) {
			names = append(names, s.name(catalog.Role{Node: s.Lost[i], Service: n.Service, Zone: n.Zone, Disk: n.Disk}))
		}
	}
	return distinct(names)
}

func (s survey) addedNames() (names []string) {
	for _, r := range s.Added {
		names = append(names, s.name(r))
	}
	if s.onlyOwnDisks() {
		for _, path := range s.disks.New {
			names = append(names, "the empty disk at "+path)
		}
		for _, path := range s.disks.Returned {
			names = append(names, "the returned disk at "+path+", and keep its former data for a merge")
		}
	}
	return distinct(names)
}

func (s survey) actions(down, added []string) (all []string) {
	for _, name := range down {
		all = append(all, "Continue without "+name+".")
	}
	for _, name := range added {
		all = append(all, "Add "+name+".")
	}
	if s.Staged && !s.onlyOwnDisks() {
		all = append(all, "Apply the staged layout changes.")
	}

	if s.onlyOwnDisks() && (len(added) > 0 || s.Err != nil) {
		return append(all, "Rebuild the replicas.")
	}
	return append(all, fmt.Sprintf("Rebuild with a replication factor of %d for blocks and %d for metadata.", s.Blocks.Copies, s.Metadata.Copies))
}

// risks says which objects depend on the nodes that are down. Hashes spread objects evenly, so a share
// of the partitions is a share of the objects.
func (s survey) risks() (all []string) {
	add := func(partitions int, of adminv2.Survival, format string) {
		if total := of.Complete + of.Uncertain + of.Lost; partitions > 0 {
			all = append(all, fmt.Sprintf(format, max(1, 100*partitions/total)))
		}
	}
	add(s.Metadata.Lost, s.Metadata, "%d %% of the objects have no metadata left, and vanish until a disk or machine returns. "+
		"If you have a backup or a metadata snapshot, first read docs/guide/restore-metadata.md.")
	add(s.Metadata.Uncertain, s.Metadata, "For %d %% of the objects, the survivors may have missed the latest writes and deletions.")
	add(s.Blocks.Lost+s.Blocks.Uncertain, s.Blocks, "Up to %d %% of the blocks may be missing. Their objects are listed after the rebuild.")
	if len(s.Awaited) > 0 && slices.ContainsFunc(s.nodes, reportsCorruption) {
		all = append(all, "A survivor has corrupt metadata, so the disks and machines that are down may have the only copy of some writes.")
	}
	if len(all) == 0 && len(s.Awaited) > 0 {
		return []string{"The other disks and machines have received every acknowledged write."}
	}
	return append(all, s.Behind...)
}

// missingReplicas says how to restore a replication factor that a rebuild has lowered.
func (s survey) missingReplicas() []string {
	l := s.Current
	if l.Vacancies == nil || l.Blocks.Copies() >= l.Vacancies.Copies && l.Meta.Copies() >= l.Vacancies.MetaCopies {
		return nil
	}

	var zones []string
	for _, r := range l.Vacancies.Roles {
		zones = append(zones, r.Zone)
	}
	return []string{"The store has fewer replicas than before the failure. Add a disk or machine in zone " +
		strings.Join(distinct(zones), " or ") + ", and run hangar recover."}
}

// offlineHosts lists the offline machines that still host the control state after a rebuild. It
// uses the layout of the plan, because the machines may have been listed before the rebuild ended.
func (s survey) offlineHosts() (all []string) {
	if s.Current.Change != nil || s.mayLackWrites() {
		return nil
	}

	for _, m := range s.machines {
		hasRole := slices.ContainsFunc(s.Current.Roles, func(r catalog.Role) bool { return slices.Contains(m.Nodes, r.Node.Long()) })
		if m.Control && !m.Up && !hasRole {
			all = append(all, fmt.Sprintf("%s is offline, and still one of the hosts of buckets, keys and layout. Start it. If it is gone permanently, run: hangar recover --lost %.16s", m.Name, m.ID))
		}
	}
	return all
}

// nodeProblems lists the faults of running storage nodes that a rebuild does not end.
func (s survey) nodeProblems() (all []string) {
	for _, n := range s.nodes {
		if n.Failing != "" && ops.HasRole(s.Current.Roles, n.ID) {
			all = append(all, fmt.Sprintf("%s on %s refuses writes: %s. Free space there, or stop the node if its disk has failed, and run hangar recover again", n.Dir, n.Hostname, n.Failing))
		}
		for i, source := range n.WarningSources {
			if source == ops.ServiceMeta && i < len(n.Warnings) {
				all = append(all, fmt.Sprintf("%s: %s. Afterwards, run hangar recover again", cmp.Or(n.DiskPath, n.Hostname), n.Warnings[i]))
			}
		}
	}
	return distinct(all)
}
