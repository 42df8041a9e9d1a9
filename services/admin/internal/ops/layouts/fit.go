package layouts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// statisticsTimeout is how long a node may take to report its stored bytes.
const statisticsTimeout = 3 * time.Second

// NoSpaceError refuses a layout change whose data does not fit.
type NoSpaceError struct {
	// Disk is the path of the full disk on a server with --disks, and otherwise empty.
	Disk string
	// LackingBytes is the space that has to be freed there.
	LackingBytes int64
	cause        error
}

func (e *NoSpaceError) Error() string { return e.cause.Error() }

// Unwrap returns an error of the kind Invalid.
func (e *NoSpaceError) Unwrap() error { return e.cause }

// usage is the disk usage of the storage nodes, as far as they have reported it.
type usage struct {
	nodes map[object.NodeID]ops.Node
	// held counts the live bytes of a node, and dead the bytes that compaction can free.
	held, dead map[object.NodeID]int64
	// tight counts an eighth of each reserve as free. Block nodes use up to a quarter to finish a change,
	// and the size of the rows includes dead ones, which are not copied.
	tight bool
	// mirrored is set if the next quorum of a row needs all its replicas. A metadata node must then store
	// every row, and lends only about a fortieth of its reserve for that.
	mirrored bool
	// lost are the nodes that the change gives up. A partition that only they store has nothing to copy.
	lost []object.NodeID
}

func (o *Ops) measure(ctx context.Context) usage {
	u := usage{nodes: map[object.NodeID]ops.Node{}, held: map[object.NodeID]int64{}, dead: map[object.NodeID]int64{}}
	for _, n := range o.Fleet.Cached() {
		u.nodes[n.ID] = n
	}

	up := slices.DeleteFunc(slices.Clone(o.Fleet.Cached()), func(n ops.Node) bool { return !n.Up })
	answers := ops.AskEach(ctx, o.Cluster, up, ops.Question{Services: ops.StorageServices, Timeout: statisticsTimeout},
		func(ctx context.Context, r nodeapi.Remote) (nodeapi.Statistics, error) { return r.Statistics(ctx) })
	for id, s := range answers.Success {
		if s.Blocks != nil {
			u.held[id], u.dead[id] = s.Blocks.LiveBytes, s.Blocks.DeadBytes
		} else if s.Rows != nil {
			u.held[id] = s.Rows.DiskBytes
		}
	}
	return u
}

// free returns the bytes that a node can receive. Compaction leaves a hundredth of a segment dead.
func (u usage) free(id object.NodeID) (bytes int64, known bool) {
	n := u.nodes[id]
	bytes = n.WritableBytes()
	if u.tight && bytes > 0 {
		divisor := int64(8)
		if u.mirrored && n.Service == ops.ServiceMeta {
			divisor = 40
		}
		bytes += (n.AvailableBytes - bytes) / divisor
	}
	return bytes + max(u.dead[id]-u.held[id]/100, 0), n.Up && n.TotalBytes > 0
}

// inflow is the data that a layout change copies to one file system.
type inflow struct {
	bytes     int64
	receivers []object.NodeID
}

// inflows estimates the inflow of each file system.
func (u usage) inflows(current, next *catalog.Layout) map[string]inflow {
	all := map[string]inflow{}
	for _, service := range catalog.StorageServices {
		sizeOf := partitionSizer(current.Ring(service), u.held)
		ring := next.Ring(service)
		for p := range layout.Partition(len(ring.Assign)) {
			sets, gained := keepers(ring, p)
			if len(sets[0]) > 0 && len(survivors(sets[0], u.lost)) == 0 {
				continue
			}

			size := sizeOf(p, ring)
			for _, n := range gained {
				disk := cmp.Or(u.nodes[n].FileSystem, n.String())
				in := all[disk]
				in.bytes += size
				if size > 0 && !slices.Contains(in.receivers, n) {
					in.receivers = append(in.receivers, n)
				}
				all[disk] = in
			}
		}
	}
	return all
}

// checkFit returns a NoSpaceError if a disk cannot take its inflow. The data that it hands over does
// not count, because that is deleted only after the change.
func (u usage) checkFit(current, next *catalog.Layout) error {
	inflows := u.inflows(current, next)
	for _, disk := range slices.Sorted(maps.Keys(inflows)) {
		in := inflows[disk]
		for _, id := range slices.Backward(in.receivers) { // block nodes first: their reserve is larger
			if free, known := u.free(id); known && in.bytes > free {
				n := u.nodes[id]
				name := cmp.Or(n.DiskPath, fmt.Sprint("the disk of node ", id))
				return &NoSpaceError{n.DiskPath, in.bytes - free, fault.New(fault.Invalid, "not enough space: %s on %s has %s free above its reserve, but would receive %s",
					name, n.Hostname, bytesText(free), bytesText(in.bytes))}
			}
		}
	}
	return nil
}

// partitionLimits limits each node that stores data to its present partitions and its free space. Rows
// and blocks may share a disk, so the rows that it is to receive are subtracted for the blocks.
func (u usage) partitionLimits(current, next *catalog.Layout) map[object.NodeID]int {
	limits := map[object.NodeID]int{}
	rows := u.inflows(current, &catalog.Layout{Meta: next.Meta})
	for _, service := range catalog.StorageServices {
		before, after := current.Ring(service), next.Ring(service)
		sizeOf := partitionSizer(before, u.held)
		largest := int64(0)
		for p := range layout.Partition(len(after.Assign)) {
			largest = max(largest, sizeOf(p, after))
		}

		stored, _ := PartitionUse(before, nil)
		for id, count := range stored {
			free, known := u.free(id)
			if service == ops.ServiceBlocks {
				free = max(free-rows[u.nodes[id].FileSystem].bytes, 0)
			}
			if known && largest > 0 {
				limits[id] = count*len(after.Assign)/len(before.Assign) + int(min(free/largest, int64(len(after.Assign))))
			}
		}
	}
	return limits
}

// placeWithin is Place for a store that holds data. If the placement by capacity overfills a disk, the
// disks with free space take more than their share. Errors: those of Place, and NoSpaceError.
func (o *Ops) placeWithin(u usage, current *catalog.Layout, changes *catalog.StagedLayout) (LayoutPlan, error) {
	p, err := o.Place(current, changes)
	if err != nil {
		return p, err
	}
	full := u.checkFit(current, &p.Layout)
	if full == nil {
		return p, nil
	}

	limited, err := o.place(current, changes, u.partitionLimits(current, &p.Layout))
	u.tight = true
	u.mirrored = len(p.Layout.Meta.Next) > 0 && len(p.Layout.Meta.Next[0]) < 3
	switch {
	case err == nil && u.checkFit(current, &limited.Layout) == nil:
		return limited, nil
	case u.checkFit(current, &p.Layout) == nil:
		return p, nil
	}
	return p, full
}
