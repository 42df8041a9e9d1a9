package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/history"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

func getClusterHealth(c call) (adminv2.ClusterHealth, error) {
	h, overview, err := c.s.ops.Problems.Examine(c.ctx)
	h.Warnings = append(h.Warnings, overview.Warnings()...)
	switch {
	case overview == nil:
	case overview.Serves:
		h.Advice = wire.NonNil(overview.Warnings())
	default: // the summary is the message of problems.MachinesOffline
		h.Advice = wire.NonNil(overview.Advice)
	}
	return h.ClusterHealth, err
}

func checkZone(c call) (adminv2.ZoneCheck, error) {
	return c.s.ops.Layouts.CheckZone(c.ctx, c.Query("zone"))
}

func getClusterStatus(c call) (adminv2.ClusterStatus, error) {
	h, overview, err := c.s.ops.Problems.Examine(c.ctx)
	if err != nil {
		return adminv2.ClusterStatus{}, err
	}
	v, status := c.s.ops.View(), adminv2.ClusterStatus{Nodes: []adminv2.NodeStatus{}, Problems: h.Problems, Disks: h.Disks, SharedStorage: h.SharedStorage, Warnings: h.Findings(false)}
	status.Backups = h.Backups
	heard := map[object.NodeID]bool{}
	for _, n := range c.s.ops.Fleet.Cached() {
		heard[n.ID] = true
		status.Nodes = append(status.Nodes, c.s.describe(n, v))
	}
	if v.Layout != nil {
		status.LayoutVersion = v.Layout.Version
		for _, r := range v.Layout.Roles {
			if !heard[r.Node] {
				status.Nodes = append(status.Nodes, c.s.describe(ops.Node{Node: nodeapi.Node{ID: r.Node, Service: r.Service}}, v))
			}
		}
		wire.AddBystanders(&status, v.Layout)
	}
	addQueues(c, status.Nodes)
	slices.SortFunc(status.Nodes, func(a, b adminv2.NodeStatus) int { return cmp.Compare(a.ID, b.ID) })
	status.Change, status.FeatureLevel, status.Outdated = describeChange(c), v.Cluster.Level, []string{}
	if overview != nil {
		status.Overview, overview.Advice = &overview.Overview, wire.NonNil(overview.Advice)
	}
	status.ZoneLimits = wire.DescribeLimits(v.Lines)
	status.SealKeys = append([]string{}, v.Cluster.Seals...)
	if v.Cluster.Level < feature.Newest {
		status.Outdated = wire.NonNil(c.s.ops.Laggards(v.Cluster.Level + 1))
	}
	if limit := c.s.ops.LevelLimit(); limit < feature.Newest {
		status.MaxFeatureLevel = limit
	}
	return status, nil
}

// queueTime is how long the status waits for nodes that do not say how much they have to do.
const queueTime = time.Second

// addQueues says of the nodes that are up how many blocks they have yet to fetch.
func addQueues(c call, nodes []adminv2.NodeStatus) {
	// Who was not reached stays without a figure; the question itself cannot be wrong.
	told, _ := ops.Ask(c.ctx, c.s.ops.Cluster, ops.Question{Nodes: ops.AllNodes, Services: ops.BlockServiceOnly, Timeout: queueTime},
		func(ctx context.Context, r nodeapi.Remote) (nodeapi.Statistics, error) { return r.Statistics(ctx) })
	queued := map[string]int64{}
	for id, f := range told.Success {
		if f.Blocks != nil {
			queued[id.Long()] = f.Blocks.Wanted
		}
	}
	for i := range nodes {
		n := &nodes[i]
		if count, ok := queued[n.ID]; n.IsUp && (ok || n.Service != ops.ServiceBlocks) {
			n.ResyncQueueLen = &count
		}
	}
}

// describe writes a node with its role.
func (s *Server) describe(n ops.Node, v *control.View) adminv2.NodeStatus {
	status := wire.DescribeNode(s.ops.Housed(n), s.ops.Now())
	if v.Layout != nil {
		for _, r := range v.Layout.Roles {
			if r.Node == n.ID {
				status.Role = new(wire.DescribeRole(r))
			}
		}
	}
	if n.Service == ops.ServiceMeta || n.Service == ops.ServiceBlocks {
		status.Duty = s.ops.Layouts.Duty(n.Service, n.ID)
		status.Draining = status.Duty == adminv2.DutyLeaving
	}
	return status
}

// countingTime is how long it is tried to count all buckets.
const countingTime = 10 * time.Second

func getClusterStatistics(c call) (adminv2.ClusterStatistics, error) {
	ctx, cancel := context.WithTimeout(c.ctx, countingTime)
	defer cancel()
	all := c.s.ops.Reports.Statistics(ctx)
	v, h := c.s.ops.View(), c.s.ops.Problems.Health()
	var b strings.Builder
	fmt.Fprintf(&b, "Cluster %s in region %s\nReplication factor: %d\nPartitions: %d\n",
		v.Cluster.ID, v.Cluster.Region, v.Copies(), h.Partitions)
	fmt.Fprintf(&b, "Buckets: %d\nAccess keys: %d\n", all.Buckets, v.KeyCount())
	fmt.Fprintf(&b, "Storage nodes: %d of %d up\n", h.StorageNodesUp, h.StorageNodes)
	if v.Layout != nil {
		_, size := layouts.PartitionUse(&v.Layout.Blocks, v.Layout.Roles)
		fmt.Fprintf(&b, "Usable capacity: %s\n", wire.Size(size*int64(len(v.Layout.Blocks.Assign))))
	}
	out := adminv2.ClusterStatistics{
		BucketCount: &all.Buckets, DataAvail: all.DataAvailable, MetadataAvail: all.MetaAvailable, IncompleteAvailInfo: &all.Incomplete,
	}
	if all.Objects != nil {
		fmt.Fprintf(&b, "Objects: %d, %s\n", all.Objects.Count, wire.Size(all.Objects.Bytes))
		out.TotalObjectCount, out.TotalObjectBytes = &all.Objects.Count, &all.Objects.Bytes
	}
	if err := holdings(c, &out, &b); err != nil {
		return out, err
	}
	out.Freeform = b.String()
	return out, nil
}

// holdings adds up what the storage nodes hold.
func holdings(c call, out *adminv2.ClusterStatistics, b *strings.Builder) error {
	told, err := ops.Ask(c.ctx, c.s.ops.Cluster, ops.Question{Nodes: ops.AllNodes, Services: ops.StorageServices, Timeout: ops.QuickAnswer},
		func(ctx context.Context, r nodeapi.Remote) (nodeapi.Statistics, error) { return r.Statistics(ctx) })
	if err != nil {
		return err
	}
	var rows []*nodeapi.RowStatistics
	var deadBytes, unverified int64
	for _, f := range told.Success {
		if f.Rows != nil {
			rows = append(rows, f.Rows)
		}
		if k := f.Blocks; k != nil {
			if out.BlockManagerStats == nil {
				out.BlockManagerStats, out.BlockBytes = &adminv2.BlockManagerStats{}, new(int64)
			}
			sum, one := out.BlockManagerStats, wire.DescribeBlocks(k)
			sum.RCEntries += one.RCEntries
			sum.ResyncQueueLen += one.ResyncQueueLen
			sum.ResyncErrors += one.ResyncErrors
			*out.BlockBytes += k.LiveBytes
			deadBytes += k.DeadBytes
			unverified += k.UnverifiedOwners
		}
	}
	out.TableStats, out.NodesNotCounted = wire.NonNil(wire.DescribeTables(rows...)), len(told.Failed)
	b.WriteString("Totals over all storage nodes, including replicas:\n")
	b.WriteString(wire.TableText(out.TableStats))
	if k := out.BlockManagerStats; k != nil {
		b.WriteString(wire.BlockText(k, *out.BlockBytes))
	}
	if deadBytes > 0 || unverified > 0 {
		fmt.Fprintf(b, "Deleted data to be freed by compaction: %s; uploads and deletions to be checked first: %d\n", wire.Size(deadBytes), unverified)
	}
	if len(told.Failed) > 0 {
		fmt.Fprintf(b, "Unreachable nodes: %d\n", len(told.Failed))
	}
	return nil
}

func getClusterHistory(c call) (adminv2.ClusterHistory, error) {
	zone, place := c.Query("zone"), c.Query("place")
	part := zone != "" || place != ""
	day := c.s.day.Day(c.s.ops.Now(), func(p history.Place) bool {
		if p == history.Whole {
			return !part
		}
		return (zone == "" || p.Zone == zone) && (place == "" || p.ID == place)
	})
	if !part { // use the cluster's own object count, because a sum over nodes would count each replica
		day.Figures[history.Objects] = c.s.day.Day(c.s.ops.Now(), func(p history.Place) bool { return p == history.Whole }).Figures[history.Objects]
	}
	places := c.s.day.Places()
	slices.SortFunc(places, func(a, b history.Place) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
	})
	return wire.DescribeDay(day, places, c.s.day.Rates()), nil
}

func initCluster(c call, in adminv2.Init) (out adminv2.Initialized, _ error) {
	if err := tooMany(len(in.Nodes)); err != nil {
		return out, err
	}
	if in.AccessKeyID == "" || in.SecretAccessKey == "" {
		return out, invalid("specify accessKeyId and secretAccessKey of the first key")
	}
	first := setup.BootstrapInput{AccessKey: in.AccessKeyID, SecretKey: in.SecretAccessKey, KeyName: catalog.ClusterKeyName, Bucket: in.Bucket}
	for _, n := range in.Nodes {
		id, err := object.ParseNodeID(n.ID)
		if err != nil {
			return out, invalid(fmt.Sprintf("%.100q is not a node id", n.ID))
		}
		first.Roles = append(first.Roles, catalog.Role{Node: id, Zone: n.Zone, CapacityBytes: n.Capacity})
	}
	made, receipt, err := c.s.ops.Setup.Init(c.ctx, first, in.FormerSecret)
	if err := c.applied(receipt, err); err != nil {
		return out, err
	}
	return adminv2.Initialized{KeyMade: made.MadeKey, KeyDeleted: made.KeyDeleted}, nil
}
