package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ask puts a question to the nodes that the request names. What several of one process
// answer to one for self is one answer, that of this node.
func ask[T any](c call, services []string, timeout time.Duration, do func(context.Context, nodeapi.Remote) (T, error)) (adminv2.PerNode[T], error) {
	got, err := ops.Ask(c.ctx, c.s.ops.Cluster, ops.Question{Nodes: c.Query("node"), Services: services, Timeout: timeout}, do)
	if err != nil {
		return adminv2.PerNode[T]{}, err
	}
	out := adminv2.PerNode[T]{Success: map[string]T{}, Error: map[string]string{}}
	name := func(id object.NodeID) string {
		if c.Query("node") == ops.ThisNode && !got.Elsewhere {
			return c.s.ops.Self.Long()
		}
		return id.Long()
	}
	for id, answer := range got.Success {
		out.Success[name(id)] = together(out.Success[name(id)], answer)
	}
	for id, err := range got.Failed {
		delete(out.Success, name(id)) // of which this is a part
		out.Error[name(id)] = c.s.explain(c.ctx, id, err)
	}
	return out, nil
}

// together is what two nodes of one process answer: of maps all of both, else what either
// says.
func together[T any](a, b T) T {
	if all, ok := any(a).(map[string]string); ok && all != nil {
		maps.Copy(all, any(b).(map[string]string))
		return a
	}
	return b
}

// explain says why a node did not do what it was asked for.
func (s *Server) explain(ctx context.Context, id object.NodeID, err error) string {
	e := classify(err)
	if e.code == "InternalError" {
		s.log.ErrorContext(ctx, "a node failed an operator's request", "node", id, "error", err)
	}
	return e.msg
}

// features are those of Garage's, by its names, that every build has.
var features = []string{"k2v", "metrics", "telemetry-otlp"}

// engines are what the services keep their metadata in.
var engines = map[string]string{ops.ServiceMeta: "badger", ops.ServiceBlocks: "badger"}

// look describes the nodes that the request names from what they announce.
func look[T any](c call, describe func(ops.Node) T) (adminv2.PerNode[T], error) {
	nodes, err := c.s.ops.Select(ops.Question{Nodes: c.Query("node"), Services: ops.EveryService})
	if err != nil {
		return adminv2.PerNode[T]{}, err
	}
	out := adminv2.PerNode[T]{Success: map[string]T{}, Error: map[string]string{}}
	for _, n := range nodes {
		switch {
		case n.Up:
			out.Success[n.ID.Long()] = describe(n)
		case n.LastSeen.IsZero():
			out.Error[n.ID.Long()] = "the node has never been seen"
		default:
			out.Error[n.ID.Long()] = "the node is down; last seen at " + n.LastSeen.UTC().Format(time.RFC3339)
		}
	}
	return out, nil
}

func getNodeInfo(c call) (adminv2.PerNode[adminv2.NodeInfo], error) {
	v := c.s.ops.View()
	return look(c, func(n ops.Node) adminv2.NodeInfo {
		s := c.s.describe(n, v)
		info := adminv2.NodeInfo{
			NodeID: adminv2.Node(n.ID), GarageVersion: wire.GarageVersion(n.Version), Version: n.Version, GarageFeatures: features, RustVersion: "-", Service: n.Service, Zone: n.Zone,
			ConnectionParameters: adminv2.ConnectionParameters{Region: v.Cluster.Region, S3Endpoint: replaceWildcard(c.s.publicS3, "127.0.0.1"), PathStyle: c.s.publicS3 != ""},
			Addr:                 s.Addr, IsUp: s.IsUp, Role: s.Role, Draining: s.Draining, DataPartition: s.DataPartition, MetadataPartition: s.MetadataPartition,
		}
		info.Hostname, info.DBEngine = wire.NilIfZero(n.Hostname), cmp.Or(engines[n.Service], "none")
		if !n.Started.IsZero() {
			info.StartedAt = &n.Started
		}
		return info
	})
}

func getNodeStatistics(c call) (adminv2.PerNode[adminv2.NodeStatistics], error) {
	out, err := look(c, func(n ops.Node) adminv2.NodeStatistics {
		var b strings.Builder
		fmt.Fprintf(&b, "Hangar %s, service %s, zone %s\n", n.Version, n.Service, n.Zone)
		if !n.Started.IsZero() {
			fmt.Fprintf(&b, "Running for: %s\n", c.s.ops.Now().Sub(n.Started).Round(time.Second))
		}
		if n.TotalBytes > 0 {
			fmt.Fprintf(&b, "Disk: %s of %s free\n", wire.Size(n.AvailableBytes), wire.Size(n.TotalBytes))
		}
		return adminv2.NodeStatistics{Freeform: b.String(), Directories: n.Directories}
	})
	if err != nil {
		return out, err
	}
	told, err := ask(c, onlyThis(c), ops.QuickAnswer, tell)
	if err != nil {
		return out, err
	}
	for id, what := range told.Success {
		s, ok := out.Success[id]
		if !ok {
			continue
		}
		wire.AddStatistics(&s, what.figures, c.s.ops.Now())
		if what.uncounted != nil {
			s.Freeform += "Storage statistics are unavailable: " + c.s.explain(c.ctx, what.node, what.uncounted) + "\n"
		}
		addWorkers(&s, what.workers, c.s.ops.Now())
		out.Success[id] = s
	}
	for id, why := range told.Error {
		if s, ok := out.Success[id]; ok {
			s.Freeform += "Further details are unavailable: " + why + "\n"
			out.Success[id] = s
		}
	}
	return out, nil
}

// onlyThis are the services with workers, but for self that of this node alone: workers of
// several cannot be told apart.
func onlyThis(c call) []string {
	if c.Query("node") == ops.ThisNode {
		return []string{ops.ServiceAdmin}
	}
	return ops.EveryService
}

// figures are what a node tells of itself.
type figures struct {
	node      object.NodeID
	workers   []nodeapi.Worker
	figures   nodeapi.Statistics
	uncounted error // why there are no figures
}

func tell(ctx context.Context, r nodeapi.Remote) (f figures, err error) {
	f.node = r.Node
	if f.workers, err = r.Workers(ctx); err != nil || !slices.Contains(ops.StorageServices, r.Service) {
		return f, err
	}
	f.figures, f.uncounted = r.Statistics(ctx)
	return f, nil
}

func addWorkers(s *adminv2.NodeStatistics, list []nodeapi.Worker, now time.Time) {
	var b strings.Builder
	for _, w := range list {
		s.Workers = append(s.Workers, wire.DescribeWorker(w, now))
		fmt.Fprintf(&b, "%s: %s", w.Name, w.State)
		if w.QueueLength != nil {
			fmt.Fprintf(&b, ", %d queued", *w.QueueLength)
		}
		if w.PersistentErrors != nil {
			fmt.Fprintf(&b, ", %d failed", *w.PersistentErrors)
		}
		b.WriteByte('\n')
	}
	s.Freeform += b.String()
}

// mostListed bounds the lists in requests.
const mostListed = 1000

func tooMany(n int) error {
	if n > mostListed {
		return invalid(fmt.Sprintf("a request may have at most %d entries", mostListed))
	}
	return nil
}

// connectClusterNodes takes "id" or "id@address". Nodes find each other through
// the message broker; all there is to do is to look.
func connectClusterNodes(c call, in []string) ([]adminv2.Connected, error) {
	if err := tooMany(len(in)); err != nil {
		return nil, err
	}
	out := make([]adminv2.Connected, 0, len(in))
	for _, name := range in {
		id, _, _ := strings.Cut(name, "@")
		why := ""
		if parsed, err := object.ParseNodeID(id); err != nil {
			why = err.Error()
		} else if !slices.ContainsFunc(c.s.ops.Fleet.Cached(), func(n ops.Node) bool { return n.ID == parsed && n.Up }) {
			why = "the node is unknown; it joins automatically once it is started with the address of this cluster's NATS server"
		}
		out = append(out, adminv2.Connected{Success: why == "", Error: wire.NilIfZero(why)})
	}
	return out, nil
}

func createMetadataSnapshot(c call, _ nothing) (adminv2.PerNode[*nothing], error) {
	return ask(c, ops.WithRepairs, ops.SlowAnswer, func(ctx context.Context, r nodeapi.Remote) (*nothing, error) {
		return nil, r.Snapshot(ctx)
	})
}

func launchRepairOperation(c call, in adminv2.RepairOrder) (adminv2.PerNode[*nothing], error) {
	if in.RepairType == nil {
		return adminv2.PerNode[*nothing]{}, invalid("repairType is required")
	}
	if err := c.s.ops.Recovery.CheckRepair(in.RepairType.Kind); err != nil {
		return adminv2.PerNode[*nothing]{}, err
	}
	if in.RepairType.Kind == nodeapi.RepairAliases && c.Query("node") == ops.AllNodes {
		// Aliases are control state: one node repairs them for all.
		c.Request().URI().QueryArgs().Set("node", ops.ThisNode)
	}
	return ask(c, ops.WithRepairs, ops.QuickAnswer, func(ctx context.Context, r nodeapi.Remote) (*nothing, error) {
		err := r.Repair(ctx, nodeapi.Repair(*in.RepairType))
		if in.RepairType.Scrub != "" && in.RepairType.Scrub != "start" && fault.Is(err, fault.Conflict) {
			err = nil // a scrub that does not run needs no more stopping
		}
		return nil, err
	})
}
