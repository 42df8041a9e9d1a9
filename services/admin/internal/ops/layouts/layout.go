// Package layouts stages, previews and applies layout changes.
package layouts

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	// Driver is nil if another process carries out layout changes.
	Driver  ops.Driver
	Members ops.Machines
}

// maxRoles bounds a layout.
const maxRoles = 4096

// LayoutPlan is a layout with what it means for people.
type LayoutPlan struct {
	Layout catalog.Layout
	// Moves and Space say what it does to the present one, Message the same
	// line by line.
	Moves   []Move
	Space   []Space
	Message []string
	// Outlook is what it does to what is stored. Bootstrap makes none.
	Outlook Outlook
}

// StagedRole is a role to be staged for a node, named as an operator does. A nil
// CapacityBytes keeps the node free of data; Remove ends its role.
type StagedRole struct {
	ID            string
	Remove        bool
	Service, Zone string
	CapacityBytes *int64
	Tags          []string
	// Witness makes a block node the witness, or a keeper; nil leaves the node as it is.
	Witness *bool
}

// Parameters are what is to be so of the whole layout. The zero value of each keeps it.
type Parameters struct {
	// ZoneRedundancy is the least number of zones that a partition spans; 0: as many as possible.
	ZoneRedundancy *int
	// Partitions is how many there are, Copies how many copies of everything.
	Partitions, Copies int
	// MetaCopies is how many copies there are of rows, if not as many as Copies makes.
	MetaCopies int
}

// leastCapacity of a node that keeps data.
const leastCapacity = 1024

// Stage adds changes to the staged ones, replacing earlier changes of the same nodes; what
// is so already is none. A role without a Service takes that of the node's present role, or
// what the node says of itself.
func (o *Ops) Stage(ctx context.Context, roles []StagedRole, p Parameters) (ops.Receipt, error) {
	current, _, err := o.Store.Layout(ctx)
	if err != nil {
		return ops.Receipt{}, err
	}

	current = cmp.Or(current, &catalog.Layout{})
	var staged catalog.StagedLayout
	for _, r := range roles {
		if err := o.stage(current, &staged, r); err != nil {
			return ops.Receipt{}, err
		}
	}

	if p.ZoneRedundancy != nil && *p.ZoneRedundancy < 0 {
		return ops.Receipt{}, fault.New(fault.Invalid, "zone redundancy must be at least 1, or maximum")
	}
	bits, err := o.morePartitions(current, p.Partitions)
	if err != nil {
		return ops.Receipt{}, err
	}
	if err := checkCopies(p.Copies); err != nil {
		return ops.Receipt{}, err
	}

	if err := checkMetaCopies(p.MetaCopies); err != nil {
		return ops.Receipt{}, err
	}
	rev, err := o.Store.StageLayout(ctx, func(s *catalog.StagedLayout) error {
		for _, r := range roles {
			unstage(s, r.ID)
		}

		s.Changes = append(s.Changes, staged.Changes...)
		s.Bystanders = append(s.Bystanders, staged.Bystanders...)
		if p.ZoneRedundancy != nil {
			s.ZoneRedundancy = p.ZoneRedundancy
			if *p.ZoneRedundancy == current.ZoneRedundancy {
				s.ZoneRedundancy = nil
			}
		}

		s.PartitionBits = max(s.PartitionBits, bits)
		o.stageCopies(current, s, p)
		if err := o.spans(current, s); err != nil {
			return err
		}
		if len(s.Changes)+len(s.Bystanders) > maxRoles {
			return fault.New(fault.Invalid, "a layout has at most %d nodes", maxRoles)
		}
		return nil
	})
	return o.Propagate(ctx, rev, err)
}

// unstage forgets what is staged for a node.
func unstage(s *catalog.StagedLayout, id string) {
	s.Changes = slices.DeleteFunc(s.Changes, func(c catalog.RoleChange) bool { return c.Node.Long() == id })
	s.Bystanders = slices.DeleteFunc(s.Bystanders, func(b catalog.Bystander) bool { return b.ID == id })
}

// stage adds to s what r changes of a layout.
func (o *Ops) stage(l *catalog.Layout, s *catalog.StagedLayout, r StagedRole) error {
	unstage(s, r.ID)
	node, err := object.ParseNodeID(r.ID)
	at := slices.IndexFunc(l.Roles, func(x catalog.Role) bool { return err == nil && x.Node == node })
	beside := slices.IndexFunc(l.Bystanders, func(b catalog.Bystander) bool { return b.ID == r.ID })
	switch {
	case r.Remove && at >= 0:
		s.Changes = append(s.Changes, catalog.RoleChange{Node: node})
		return nil
	case r.Remove && (beside >= 0 || err == nil && o.serviceOf(l, node) != ""):
		s.Bystanders = append(s.Bystanders, catalog.Bystander{ID: r.ID, Removed: true})
		return nil
	case r.Remove:
		return nil
	case len(r.Zone) > 64:
		return fault.New(fault.Invalid, "node %s needs a zone of 1 to 64 bytes", r.ID)
	case r.CapacityBytes != nil && *r.CapacityBytes < leastCapacity:
		return fault.New(fault.Invalid, "node %s needs a capacity of at least %d bytes", r.ID, leastCapacity)
	}

	service := ""
	if err == nil {
		service = cmp.Or(r.Service, o.serviceOf(l, node))
	}
	if r.CapacityBytes != nil && service != "" {
		c := catalog.RoleChange{Node: node, Role: &catalog.Role{Service: service, Zone: r.Zone, CapacityBytes: *r.CapacityBytes, Tags: r.Tags}}
		if at >= 0 {
			c.Role.Witness, c.Role.Disk = l.Roles[at].Witness, l.Roles[at].Disk
		}
		if r.Witness != nil {
			c.Role.Witness = *r.Witness
		}
		if err := o.CompleteRole(l, &c); err != nil {
			return err
		}
		if at < 0 || !sameRole(l.Roles[at], *c.Role) {
			s.Changes = append(s.Changes, c)
		}
		return nil
	}

	if r.Witness != nil && *r.Witness {
		return fault.New(fault.Invalid, "a witness must be a running block node with a capacity, and node %s is not", r.ID)
	}
	b := catalog.Bystander{ID: r.ID, Zone: r.Zone, Tags: r.Tags}
	if r.CapacityBytes != nil {
		b.CapacityBytes = *r.CapacityBytes
	}
	if beside < 0 || l.Bystanders[beside].Zone != b.Zone || !slices.Equal(l.Bystanders[beside].Tags, b.Tags) || b.CapacityBytes > 0 {
		s.Bystanders = append(s.Bystanders, b)
	}
	return nil
}

func sameRole(a, b catalog.Role) bool {
	return a.Service == b.Service && a.Zone == b.Zone && a.CapacityBytes == b.CapacityBytes && a.Witness == b.Witness && slices.Equal(a.Tags, b.Tags)
}

// serviceOf is the service of a node by its role, or by what it says of itself; empty for
// one that nobody has heard of.
func (o *Ops) serviceOf(l *catalog.Layout, node object.NodeID) string {
	for _, r := range l.Roles {
		if r.Node == node {
			return r.Service
		}
	}
	for _, n := range o.Fleet.Cached() {
		if n.ID == node {
			return n.Service
		}
	}
	return ""
}

// morePartitions returns the bits to stage for so many partitions: 0 if there are as many.
func (o *Ops) morePartitions(current *catalog.Layout, partitions int) (uint8, error) {
	now := o.View().Cluster.PartitionBits
	if current != nil && current.Meta.Epoch > 0 {
		now = min(current.Meta.Bits, current.Blocks.Bits)
	}
	switch {
	case partitions == 0 || partitions == 1<<now:
		return 0, nil
	case partitions != 1<<layout.MaxBits:
		return 0, fault.New(fault.Invalid, "cannot use %d partitions: the cluster has %d, and can be split into %d", partitions, 1<<now, 1<<layout.MaxBits)
	}
	return layout.MaxBits, nil
}

// checkCopies validates a replication factor. 0 keeps the current one.
func checkCopies(copies int) error {
	if copies < 0 || copies > layout.MaxReplicationFactor {
		return fault.New(fault.Invalid, "invalid replication factor %d: the range is 1 to %d", copies, layout.MaxReplicationFactor)
	}
	return nil
}

// spans refuses copies in more zones than there are copies.
func (o *Ops) spans(current *catalog.Layout, s *catalog.StagedLayout) error {
	copies := o.copies(current, s, ops.ServiceBlocks)
	zones := current.ZoneRedundancy
	if s.ZoneRedundancy != nil {
		zones = *s.ZoneRedundancy
	}
	if zones <= copies || s.ZoneRedundancy == nil && s.Copies == 0 {
		return nil
	}
	return fault.New(fault.Invalid, "zone redundancy %d exceeds the replication factor %d: choose fewer zones, or maximum", zones, copies)
}

// CompleteRole fills in the missing fields of a role change, and validates it.
func (o *Ops) CompleteRole(current *catalog.Layout, c *catalog.RoleChange) error {
	if c.Role == nil {
		return nil
	}

	r := c.Role
	r.Node = c.Node
	if r.Service == "" {
		r.Service = o.serviceOf(current, c.Node)
	}

	switch {
	case r.Service == "":
		return fault.New(fault.Invalid, "node %s is unknown: specify its service, meta or blocks", c.Node)
	case r.Service != ops.ServiceMeta && r.Service != ops.ServiceBlocks:
		return fault.New(fault.Invalid, "node %s is a %s, which has no role in the layout", c.Node, r.Service)
	case r.Zone == "" || len(r.Zone) > 64:
		return fault.New(fault.Invalid, "node %s needs a zone of 1 to 64 bytes", c.Node)
	case r.CapacityBytes < 1:
		return fault.New(fault.Invalid, "node %s needs a capacity", c.Node)
	case r.Witness && r.Service != ops.ServiceBlocks:
		return fault.New(fault.Invalid, "node %s stores metadata, and only a block node can be a witness", c.Node)
	}
	return nil
}

// Revert drops the staged changes.
func (o *Ops) Revert(ctx context.Context) (ops.Receipt, error) {
	rev, err := o.Store.RevertLayout(ctx)
	return o.Propagate(ctx, rev, err)
}

// Preview computes what applying the staged changes would lead to. bandwidth, unless 0, is
// how many bytes each node takes in a second.
func (o *Ops) Preview(ctx context.Context, bandwidth int64) (LayoutPlan, error) {
	p, _, _, err := o.plan(ctx, bandwidth)
	return p, err
}

// Apply makes the staged changes the layout. version must be the present one
// plus one, so that nobody applies what somebody else staged.
func (o *Ops) Apply(ctx context.Context, version uint64) (LayoutPlan, ops.Receipt, error) {
	p, expect, staged, err := o.plan(ctx, 0)
	if err != nil {
		return p, ops.Receipt{}, err
	}
	if version != p.Layout.Version {
		return p, ops.Receipt{}, fault.New(fault.Invalid, "version %d was requested, but the next version is %d", version, p.Layout.Version)
	}

	p.Layout.Vacancies = nil // the operator has chosen the roles
	rev, err := o.Store.ApplyLayout(ctx, p.Layout, expect, staged)
	if err == nil {
		o.RecordHistory(ctx, &p.Layout)
		o.skipRemoved(ctx)
	}
	receipt, err := o.Propagate(ctx, rev, err)
	return p, receipt, err
}

// RecordHistory keeps the history. A failure costs people a line, hence only a warning;
// whoever notes next makes up for it.
func (o *Ops) RecordHistory(ctx context.Context, l *catalog.Layout) {
	if _, err := o.Store.NoteLayout(ctx, l, o.Now()); err != nil {
		o.Log.WarnContext(ctx, "cannot add the layout to the history", "version", l.Version, "error", err)
	}
}

// plan computes the layout after the present one, with the revisions it was
// computed from.
func (o *Ops) plan(ctx context.Context, bandwidth int64) (p LayoutPlan, expect, staged catalog.Revision, err error) {
	current, expect, err := o.Store.Layout(ctx)
	if err != nil {
		return p, 0, 0, err
	}
	current = cmp.Or(current, &catalog.Layout{})
	changes, staged, err := o.Store.Staged(ctx)
	if err != nil {
		return p, 0, 0, err
	}
	u := o.measure(ctx)
	if p, err = o.placeWithin(u, current, changes); err == nil {
		o.outlook(&p, current, u, bandwidth)
	}
	return p, expect, staged, err
}

// Place computes the layout that changes make of current.
func (o *Ops) Place(current *catalog.Layout, changes *catalog.StagedLayout) (LayoutPlan, error) {
	return o.place(current, changes, nil)
}

// place is Place with a limit on the partitions of some nodes.
func (o *Ops) place(current *catalog.Layout, changes *catalog.StagedLayout, limits map[object.NodeID]int) (p LayoutPlan, err error) {
	cluster := o.View().Cluster
	if cluster.ID == "" {
		return p, fault.New(fault.Unavailable, "the cluster does not exist yet")
	}
	if current.Change != nil {
		_, err := current.Begin(catalog.Placement{}, o.Now()) // says why not
		return p, err
	}
	if changes, err = o.arrived(current, changes); err != nil {
		return p, err
	}

	to := merge(current, changes)
	to.Bits = cluster.PartitionBits
	least := to.Bits
	if changes != nil {
		least = max(least, changes.PartitionBits)
	}
	if err := o.checkCopies(current, changes, to.Roles); err != nil {
		return p, err
	}
	if to.Meta, err = o.assign(current, &to, ops.ServiceMeta, o.copies(current, changes, ops.ServiceMeta), least, limits); err != nil {
		return p, err
	}

	if to.Blocks, err = o.assign(current, &to, ops.ServiceBlocks, o.copies(current, changes, ops.ServiceBlocks), least, limits); err != nil {
		return p, err
	}
	if p.Layout, err = current.Begin(to, o.Now()); err != nil {
		return p, err
	}

	for _, s := range catalog.StorageServices {
		p.Space = append(p.Space, space(s, current, &p.Layout))
		p.Moves = append(p.Moves, o.moves(s, p.Layout.Ring(s))...)
	}
	p.explain()
	return p, nil
}

// arrived returns staged changes in which roles that were staged for nodes before anybody
// had heard of them are like all others. Errors: Invalid, one is not heard of still.
func (o *Ops) arrived(l *catalog.Layout, s *catalog.StagedLayout) (*catalog.StagedLayout, error) {
	if s == nil {
		return nil, nil
	}

	out := *s
	out.Changes = slices.Clone(s.Changes)
	out.Bystanders = nil
	for _, b := range s.Bystanders {
		if b.CapacityBytes == 0 {
			out.Bystanders = append(out.Bystanders, b)
			continue
		}

		node, err := object.ParseNodeID(b.ID)
		if err != nil || o.serviceOf(l, node) == "" {
			return nil, fault.New(fault.Invalid, "unknown node %s: start it first, or remove its staged role", b.ID)
		}

		c := catalog.RoleChange{Node: node, Role: &catalog.Role{Zone: b.Zone, CapacityBytes: b.CapacityBytes, Tags: b.Tags}}
		if err := o.CompleteRole(l, &c); err != nil {
			return nil, err
		}
		out.Changes = append(out.Changes, c)
	}
	return &out, nil
}

// merge applies staged changes to the roles.
func merge(l *catalog.Layout, s *catalog.StagedLayout) catalog.Placement {
	p := catalog.Placement{Roles: slices.Clone(l.Roles), Bystanders: slices.Clone(l.Bystanders), ZoneRedundancy: l.ZoneRedundancy}
	if s == nil {
		return p
	}

	leaves := func(id string) {
		p.Roles = slices.DeleteFunc(p.Roles, func(r catalog.Role) bool { return r.Node.Long() == id })
		p.Bystanders = slices.DeleteFunc(p.Bystanders, func(b catalog.Bystander) bool { return b.ID == id })
	}
	for _, c := range s.Changes {
		leaves(c.Node.Long())
		if c.Role != nil {
			p.Roles = append(p.Roles, *c.Role)
		}
	}

	for _, b := range s.Bystanders {
		leaves(b.ID)
		if !b.Removed {
			p.Bystanders = append(p.Bystanders, b)
		}
	}

	slices.SortFunc(p.Bystanders, func(a, b catalog.Bystander) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(p.Roles, func(a, b catalog.Role) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), slices.Compare(a.Node[:], b.Node[:]))
	})
	if s.ZoneRedundancy != nil {
		p.ZoneRedundancy = *s.ZoneRedundancy
	}
	return p
}

// assign computes the assignment of a service's partitions, close to the
// present one. There are as many as now, or as least says, or more if there are many nodes.
func (o *Ops) assign(current *catalog.Layout, to *catalog.Placement, service string, copies int, least uint8, limits map[object.NodeID]int) (layout.Assignment, error) {
	ring := current.Ring(service)
	// An abort may have left a service with fewer copies than the other has.
	in := layout.Input{Bits: max(ring.Bits, least), ReplicationFactor: copies, ZoneRedundancy: min(to.ZoneRedundancy, copies), MaxPartitions: limits}
	for _, r := range to.Roles {
		if r.Service == service && !r.Witness {
			in.Nodes = append(in.Nodes, layout.Node{ID: r.Node, Zone: r.Zone, Capacity: r.CapacityBytes})
		}
	}

	disks := countDisks(to.Roles, service)
	// The disks of one machine share its memory, and more partitions would cost each of them some.
	oneMachine := disks > 0 && !slices.ContainsFunc(in.Nodes, func(n layout.Node) bool { return n.Zone != in.Nodes[0].Zone })
	if !oneMachine {
		in.Bits = max(in.Bits, layout.BitsFor(len(in.Nodes)))
	}
	if ring.Epoch > 0 {
		in.Previous = ring
		if ring.Bits < in.Bits {
			in.Previous = ring.Split(in.Bits)
		}
	}

	if len(in.Nodes) < copies {
		return layout.Assignment{}, fault.New(fault.Invalid, "a replication factor of %d needs at least as many %s nodes with a capacity, there are %d",
			copies, service, len(in.Nodes))
	}

	a, err := layout.Compute(in)
	switch witness := witnesses(to.Roles); {
	case err != nil || service != ops.ServiceBlocks:
	case len(witness) > 0:
		a = a.WithWitness(witness[0].Node)
	case copies == 2 && disks > 0 && len(in.Nodes) > copies:
		a = a.WithPartitionWitnessesAfter(cmp.Or(in.Previous, ring), in.Nodes)
	}
	return a, err
}

// PartitionUse tells, for a ring and roles, how many partitions each node
// holds and the size that every partition may have at once. A witness holds none.
func PartitionUse(r *layout.Ring, roles []catalog.Role) (stored map[object.NodeID]int, partitionBytes int64) {
	stored = map[object.NodeID]int{}
	sets := r.Assign
	if r.Joint() {
		sets = r.Next // roles say where it leads
	}

	for p, set := range sets {
		for _, i := range set {
			if n := r.Nodes[i]; n != r.FinalWitnessOf(layout.Partition(p)) {
				stored[n]++
			}
		}
	}

	partitionBytes = -1
	for _, role := range roles {
		if n := stored[role.Node]; n > 0 {
			if size := role.CapacityBytes / int64(n); partitionBytes < 0 || size < partitionBytes {
				partitionBytes = size
			}
		}
	}
	return stored, max(partitionBytes, 0)
}
