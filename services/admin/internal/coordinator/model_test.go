package coordinator

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

const (
	modelBits    = 2
	cellBits     = 3 // when partitions are split
	modelCopies  = 3
	modelNodes   = 6
	modelDrivers = 2
)

// model is a cluster whose layout changes while messages are lost, nodes and
// drivers restart, nodes die, and the operator aborts, skips and splits partitions.
// What it keeps is by cell: a partition is one of them or, before a split, two.
type model struct {
	rng     *rand.Rand
	layout  catalog.Layout // the record
	nodes   map[string][]*modelNode
	drivers []*modelDriver
	acked   map[string][]map[int]bool // by service and cell: what must never be lost
	forgot  []register.Tag            // by cell: highest low mark acknowledged
	item    int
	log     []string
	// copies says that their number changes. Then nobody dies for good: what has one copy
	// is lost with it.
	copies bool
	// trusting is a mutation: who stays where copies become fewer is not asked whether it
	// has all.
	trusting bool
}

// modelNode is one storage node. All it has is durable.
type modelNode struct {
	id    object.NodeID
	epoch uint64
	down  bool
	dead  bool
	items []map[int]bool
	lows  []register.Tag
	// counted says that it has counted its rows since partitions were split.
	counted bool
	// got holds the partitions of rows gained in epoch.
	got map[layout.Partition]bool
	// held are the partitions of blocks that it is or was a member of, by name.
	held map[layout.Partition]modelHeld
	// sure are the partitions, of epoch, that it has compared with nodes that leave.
	sure map[layout.Partition]bool
}

// modelHeld says since when a block node is a member, and whether it lacks
// nothing that a majority had acknowledged before.
type modelHeld struct {
	since    uint64
	complete bool
}

type modelDriver struct {
	view catalog.Layout // may be old
	seen map[string]*Seen
}

func newModel(seed uint64) *model { return (&model{}).begin(seed) }

func (m *model) begin(seed uint64) *model {
	*m = model{
		copies: m.copies, trusting: m.trusting,
		rng: rand.New(rand.NewPCG(seed, 7)), nodes: map[string][]*modelNode{}, acked: map[string][]map[int]bool{},
		forgot: make([]register.Tag, 1<<cellBits),
	}
	for s, service := range catalog.StorageServices {
		for i := range modelNodes {
			n := &modelNode{lows: make([]register.Tag, 1<<cellBits), got: map[layout.Partition]bool{}, held: map[layout.Partition]modelHeld{}, sure: map[layout.Partition]bool{}}
			n.id[0], n.id[1] = byte(s+1), byte(i+1)
			for range 1 << cellBits {
				n.items = append(n.items, map[int]bool{})
			}
			m.nodes[service] = append(m.nodes[service], n)
		}
		for range 1 << cellBits {
			m.acked[service] = append(m.acked[service], map[int]bool{})
		}
	}
	for range modelDrivers {
		m.drivers = append(m.drivers, &modelDriver{seen: map[string]*Seen{}})
	}
	m.apply()
	return m
}

func (m *model) assignment(service string) (a layout.Assignment) {
	for _, n := range m.nodes[service] {
		a.Nodes = append(a.Nodes, n.id)
	}
	bits := m.layout.Ring(service).Bits
	switch {
	case bits == 0:
		bits = modelBits
	case m.rng.IntN(4) == 0:
		bits = cellBits
	}
	copies := modelCopies
	if m.copies {
		copies = 1 + m.rng.IntN(4)
	}
	for range 1 << bits {
		var set []uint16
		for _, i := range m.rng.Perm(modelNodes) {
			if len(set) < copies && !m.nodes[service][i].dead {
				set = append(set, uint16(i))
			}
		}
		a.Assign = append(a.Assign, set)
	}
	return a
}

// cellsOf are the cells of a partition.
func cellsOf(r *layout.Ring, p layout.Partition) (cells []int) {
	for c := range 1 << cellBits {
		if partOf(r, c) == p {
			cells = append(cells, c)
		}
	}
	return cells
}

// partOf is the partition that a cell is in.
func partOf(r *layout.Ring, cell int) layout.Partition {
	return layout.Partition(cell >> (cellBits - r.Bits))
}

func (m *model) apply() {
	next, err := m.layout.Begin(catalog.Placement{
		Bits: modelBits, Meta: m.assignment(catalog.ServiceMeta), Blocks: m.assignment(catalog.ServiceBlocks),
	}, time.Unix(1, 0))
	if err == nil {
		m.layout = next
	}
}

// write changes the record as a compare-and-set does.
func (m *model) write(change func(*catalog.Layout) error) bool {
	b, err := json.Marshal(m.layout)
	if err != nil {
		panic(err)
	}
	var next catalog.Layout
	if err := json.Unmarshal(b, &next); err != nil {
		panic(err)
	}
	if change(&next) != nil {
		return false
	}
	m.layout = next
	return true
}

func (m *model) node(service string, id object.NodeID) *modelNode {
	return m.nodes[service][id[1]-1]
}

// quorum calls do on members of each set of p until a majority of each took
// part; ok tells who may. It reports whether there was one.
func (m *model) quorum(service string, sets []layout.ReplicaSet, ok func(*modelNode) bool, do func(*modelNode)) bool {
	took := map[object.NodeID]bool{}
	for _, set := range sets {
		have := 0
		for _, i := range m.rng.Perm(len(set)) {
			if n := m.node(service, set[i]); !n.down && !n.dead && ok(n) && m.rng.IntN(10) > 0 {
				if took[n.id] = true; have < set.Majority() || m.rng.IntN(2) == 0 {
					do(n)
					have++
				}
			}
		}
		if have < set.Majority() {
			return false
		}
	}
	return true
}

// client writes an item, or raises a low mark, under the ring of some epoch.
func (m *model) client() {
	service, cell := catalog.StorageServices[m.rng.IntN(2)], m.rng.IntN(1<<cellBits)
	l := m.drivers[m.rng.IntN(len(m.drivers))].view // old as it may be
	if l.Version == 0 {
		return
	}
	ring, item := l.Ring(service), m.item
	p := partOf(ring, cell)
	m.item++
	serves := func(n *modelNode) bool {
		if n.epoch > ring.Epoch {
			return false
		}
		n.adopt(ring.Epoch)
		joined, _ := ring.JoinedAt(p, n.id)
		return service != catalog.ServiceMeta || joined < ring.Epoch || m.marked(n, p, ring)
	}
	mark := register.Tag{Time: int64(item)}
	forget := service == catalog.ServiceMeta && m.rng.IntN(3) == 0
	done := m.quorum(service, ring.Sets(p), serves, func(n *modelNode) {
		if forget {
			n.raise(cellsOf(ring, p), mark)
		} else {
			n.items[cell][item] = true
		}
	})
	switch {
	case !done:
	case forget:
		for _, c := range cellsOf(ring, p) {
			m.forgot[c] = mark
		}
	default:
		m.acked[service][cell][item] = true
	}
}

// marked lets a joining node take the low mark of the record, if it is there.
func (m *model) marked(n *modelNode, p layout.Partition, ring *layout.Ring) bool {
	if m.layout.MetaLowsEpoch < ring.Epoch {
		return false
	}
	for _, c := range cellsOf(ring, p) {
		n.raise([]int{c}, m.layout.MetaLows[partOf(&m.layout.Meta, c)])
	}
	return true
}

func (n *modelNode) raise(cells []int, low register.Tag) {
	for _, c := range cells {
		n.lows[c] = n.lows[c].Max(low)
	}
}

func (n *modelNode) adopt(epoch uint64) {
	if epoch > n.epoch {
		n.epoch, n.got, n.sure = epoch, map[layout.Partition]bool{}, map[layout.Partition]bool{}
	}
}

var errLost = errors.New("lost")

// adoptAsked is what a node does when asked to adopt.
func (m *model) adoptAsked(service string, id object.NodeID, epoch uint64) (a nodeapi.Adopted, err error) {
	n, ring := m.node(service, id), m.layout.Ring(service)
	if n.down || n.dead || epoch > ring.Epoch || m.rng.IntN(8) == 0 {
		return a, errLost
	}
	n.adopt(epoch)
	a = nodeapi.Adopted{Epoch: n.epoch, Marks: map[layout.Partition]json.RawMessage{}}
	for p := range ring.Assign {
		part := layout.Partition(p)
		if joined, member := ring.JoinedAt(part, n.id); !member || joined == ring.Epoch {
			continue
		}
		var low register.Tag
		for _, c := range cellsOf(ring, part) {
			low = low.Max(n.lows[c])
		}
		if a.Marks[part], err = json.Marshal(low); err != nil {
			panic(err)
		}
	}
	n.counted = n.counted || ring.Born > 0 && m.rng.IntN(3) == 0
	a.Counted = n.counted
	return a, m.answer()
}

// answer loses some answers.
func (m *model) answer() error {
	if m.rng.IntN(8) == 0 {
		return errLost
	}
	return nil
}

// transferAsked is what a node does with an order: some of it at a time.
func (m *model) transferAsked(service string, id object.NodeID, t nodeapi.Transfer) (p nodeapi.Progress, err error) {
	n, ring := m.node(service, id), m.layout.Ring(service)
	if n.down || n.dead || n.epoch != t.Epoch || ring.Epoch != t.Epoch || m.rng.IntN(8) == 0 {
		return p, errLost
	}
	p.Epoch = t.Epoch
	for _, part := range t.Partitions {
		if m.rng.IntN(2) == 0 && !m.complete(service, n, ring, part) {
			m.bring(service, n, ring, part)
		}
		if m.rng.IntN(2) == 0 && m.doubts(service, n, ring, part) {
			m.compare(n, ring, part)
		}
		if m.complete(service, n, ring, part) && !m.doubts(service, n, ring, part) {
			p.Done = append(p.Done, part)
		} else {
			p.Error = "not yet"
		}
	}
	return p, m.answer()
}

// complete reports whether n has brought a partition that it gained.
func (m *model) complete(service string, n *modelNode, ring *layout.Ring, p layout.Partition) bool {
	if service == catalog.ServiceMeta {
		return n.got[p]
	}
	return m.follow(n, ring, p).complete
}

// follow is what a block node remembers of a partition: who is there since the
// first ring has missed nothing.
func (m *model) follow(n *modelNode, ring *layout.Ring, p layout.Partition) modelHeld {
	since, member := ring.JoinedAt(p, n.id)
	was, known := n.held[ring.Name(p)]
	if !known && ring.Born != 0 {
		was, known = n.held[p>>(ring.Bits-ring.Born)]
	}
	if member && (!known || was.since != since) {
		was = modelHeld{since, !known && since <= 1}
	}
	if member {
		n.held[ring.Name(p)] = was
	}
	return was
}

// bring copies a partition as the two services do. Rows are read from any
// majority of the old set, whatever its members have adopted: the fence of the
// driver has to be enough.
func (m *model) bring(service string, n *modelNode, ring *layout.Ring, p layout.Partition) {
	if service == catalog.ServiceBlocks {
		m.fill(n, ring, p)
		return
	}
	sets, all := ring.Sets(p), map[int]map[int]bool{}
	anyone := func(*modelNode) bool { return true }
	adopted := func(n *modelNode) bool { return n.epoch == ring.Epoch }
	if m.quorum(service, sets[:1], anyone, func(n *modelNode) { n.copyTo(all, cellsOf(ring, p)) }) {
		n.got[p] = m.quorum(service, sets, func(n *modelNode) bool { return adopted(n) && m.marked(n, p, ring) },
			func(n *modelNode) {
				for c, items := range all {
					maps.Copy(n.items[c], items)
				}
			})
	}
}

func (n *modelNode) copyTo(all map[int]map[int]bool, cells []int) {
	for _, c := range cells {
		if all[c] == nil {
			all[c] = map[int]bool{}
		}
		maps.Copy(all[c], n.items[c])
	}
}

// fill makes n complete once all other members in force that are not declared
// dead listed what they have, or a majority of complete ones did: n must not be
// one of that majority itself.
func (m *model) fill(n *modelNode, ring *layout.Ring, p layout.Partition) {
	set, listed, complete := ring.Sets(p)[0], 0, 0
	var sources []object.NodeID
	for _, id := range set {
		if id != n.id && (m.layout.Change == nil || !slices.Contains(m.layout.Change.Skip, id)) {
			sources = append(sources, id)
		}
	}
	for _, i := range m.rng.Perm(len(sources)) {
		from := m.node(catalog.ServiceBlocks, sources[i])
		if from.down || from.dead || m.rng.IntN(10) == 0 {
			continue
		}
		for _, c := range cellsOf(ring, p) {
			maps.Copy(n.items[c], from.items[c])
		}
		if listed++; m.follow(from, ring, p).complete {
			complete++
		}
		if !set.Has(n.id) && complete >= set.Majority() {
			break
		}
	}
	if held := m.follow(n, ring, p); listed == len(sources) || !set.Has(n.id) && complete >= set.Majority() {
		n.held[ring.Name(p)] = modelHeld{held.since, true}
	}
}

// doubts reports whether n, which stays where copies become fewer, may lack what others had.
func (m *model) doubts(service string, n *modelNode, ring *layout.Ring, p layout.Partition) bool {
	return service == catalog.ServiceBlocks && !m.trusting && ring.Shrinks(p) && ring.Holds(p, n.id) && !n.sure[p]
}

// compare has n, which is complete, take what all others have that answer: so many that one
// of them or n is in each majority.
func (m *model) compare(n *modelNode, ring *layout.Ring, p layout.Partition) {
	set, complete := ring.Sets(p)[0], 0
	if !m.follow(n, ring, p).complete {
		return
	}
	for _, id := range set {
		from := m.node(catalog.ServiceBlocks, id)
		if from == n || from.down || from.dead || m.rng.IntN(10) == 0 {
			continue
		}
		for _, c := range cellsOf(ring, p) {
			maps.Copy(n.items[c], from.items[c])
		}
		if m.follow(from, ring, p).complete {
			complete++
		}
	}
	n.sure[p] = complete >= len(set)-set.Majority()
}

// drive lets a driver take a step: everything it may do, in random order.
func (m *model) drive(d *modelDriver) {
	if m.rng.IntN(3) > 0 {
		d.view = m.layout
	}
	l := &d.view
	if !l.Joint() {
		return
	}
	for _, service := range catalog.StorageServices {
		ring := l.Ring(service)
		if !ring.Joint() {
			continue
		}
		if d.seen[service] == nil || d.seen[service].Epoch != ring.Epoch {
			d.seen[service] = NewSeen(ring.Epoch)
		}
		seen := d.seen[service]
		plan := Decide(service, ring, l.MetaLowsEpoch, l.Change.Skip, seen)
		for _, n := range plan.Adopt {
			if a, err := m.adoptAsked(service, n, ring.Epoch); err != nil {
				seen.Failed(n, err)
			} else {
				seen.Adopted(n, a)
			}
		}
		for _, n := range slices.SortedFunc(maps.Keys(plan.Orders), compareNodes) { // so that a seed repeats itself
			parts := plan.Orders[n]
			if p, err := m.transferAsked(service, n, nodeapi.Transfer{Epoch: ring.Epoch, Partitions: parts}); err != nil {
				seen.Failed(n, err)
			} else {
				seen.Moved(n, parts, p)
			}
		}
		if plan.Marks != nil {
			m.write(func(l *catalog.Layout) error { return l.TakeLows(ring.Epoch, plan.Marks) })
		}
		if plan.End && m.write(func(l *catalog.Layout) error { return l.EndRing(service, ring.Epoch) }) {
			m.log = append(m.log, fmt.Sprintf("%s ends epoch %d", service, ring.Epoch))
		}
	}
}

// upset does what an operator or fate may do.
func (m *model) upset() {
	service := catalog.StorageServices[m.rng.IntN(2)]
	n := m.nodes[service][m.rng.IntN(modelNodes)]
	switch m.rng.IntN(14) {
	case 0, 1:
		n.down = true
	case 2, 3, 4:
		n.down = false
	case 5:
		m.drivers[m.rng.IntN(modelDrivers)] = &modelDriver{seen: map[string]*Seen{}, view: m.layout}
	case 6:
		if m.rng.IntN(4) == 0 {
			m.write(func(l *catalog.Layout) error { return l.Abort(l.Version) })
			m.log = append(m.log, "abort")
		}
	case 7:
		if n.down && (service == catalog.ServiceMeta || !m.another(n)) {
			m.skip(n)
		}
	case 8:
		if m.layout.Blocks.Joint() && !m.copies { // a block node dies for good, one per service at most
			if b := m.nodes[catalog.ServiceBlocks][m.rng.IntN(modelNodes)]; !m.another(b) && m.rng.IntN(10) == 0 {
				b.dead = true
				m.log = append(m.log, "death of "+b.id.String())
			}
		}
	case 9, 10: // who has not got everything yet needs no order
		ring := &m.layout.Blocks
		b, p := m.nodes[catalog.ServiceBlocks][m.rng.IntN(modelNodes)], layout.Partition(m.rng.IntN(len(ring.Assign)))
		if _, member := ring.JoinedAt(p, b.id); member && !b.down && !b.dead && !m.follow(b, ring, p).complete {
			m.fill(b, ring, p)
		}
	default:
		m.apply()
	}
}

// another reports whether a block node besides n is dead, or was declared dead
// and lacks something: three copies outlive the loss of one, not of two.
func (m *model) another(n *modelNode) bool {
	return slices.ContainsFunc(m.nodes[catalog.ServiceBlocks], func(other *modelNode) bool {
		return other != n && (other.dead || m.short(other))
	})
}

// short reports whether n was declared dead and lacks something since.
func (m *model) short(n *modelNode) bool {
	if m.layout.Change != nil && slices.Contains(m.layout.Change.Skip, n.id) {
		return true
	}
	for p := range layout.Partition(len(m.layout.Blocks.Assign)) {
		// Who gains something at present lacks it without anybody's fault.
		joined, member := m.layout.Blocks.JoinedAt(p, n.id)
		if member && (joined < m.layout.Blocks.Epoch || !m.layout.Blocks.Joint()) && !m.follow(n, &m.layout.Blocks, p).complete {
			return true
		}
	}
	return false
}

// skip declares n dead, unless that may lose blocks; false says so.
func (m *model) skip(n *modelNode) bool {
	if !m.layout.Blocks.Joint() {
		return true
	}
	if Risk(&m.layout.Blocks, append(slices.Clone(m.layout.Change.Skip), n.id)) != nil {
		return false
	}
	if m.write(func(l *catalog.Layout) error { return l.Skip(l.Version, []object.NodeID{n.id}) }) {
		m.log = append(m.log, "skip "+n.id.String())
	}
	return true
}

// check asserts that whatever was acknowledged can be found.
func (m *model) check() error {
	for cell := range 1 << cellBits {
		part := partOf(&m.layout.Meta, cell)
		sets := m.layout.Meta.Sets(part)
		for item := range m.acked[catalog.ServiceMeta][cell] {
			if !m.found(sets, func(n *modelNode) bool { return n.items[cell][item] }) {
				return fmt.Errorf("row %d of cell %d is lost", item, cell)
			}
		}
		if !m.found(sets, func(n *modelNode) bool { return m.low(n, cell).Compare(m.forgot[cell]) >= 0 }) {
			return fmt.Errorf("the low mark of cell %d fell below %v", cell, m.forgot[cell])
		}
		if apart := !slices.Equal(m.layout.Meta.Assign[part], m.layout.Meta.Assign[partOf(&m.layout.Meta, cell^1)]); apart &&
			m.layout.Meta.Born != 0 && !m.found(sets[:1], func(n *modelNode) bool { return n.counted }) {
			return fmt.Errorf("partition %d has left the other half, and nodes count both together", part)
		}
		for item := range m.acked[catalog.ServiceBlocks][cell] {
			if err := m.blockFound(cell, item); err != nil {
				return err
			}
		}
	}
	return nil
}

// low is the mark by which a node will serve a cell.
func (m *model) low(n *modelNode, cell int) register.Tag {
	p := partOf(&m.layout.Meta, cell)
	joined, _ := m.layout.Meta.JoinedAt(p, n.id)
	if joined > 1 && m.layout.MetaLowsEpoch >= joined {
		return n.lows[cell].Max(m.layout.MetaLows[p])
	}
	return n.lows[cell]
}

// found reports whether a majority of one of the sets has it, so that each
// read meets it.
func (m *model) found(sets []layout.ReplicaSet, has func(*modelNode) bool) bool {
	for _, set := range sets {
		have := 0
		for _, id := range set {
			if has(m.node(catalog.ServiceMeta, id)) {
				have++
			}
		}
		if have >= set.Majority() {
			return true
		}
	}
	return false
}

func (m *model) blockFound(cell, item int) error {
	for _, set := range m.layout.Blocks.Sets(partOf(&m.layout.Blocks, cell)) {
		for _, id := range set {
			if m.node(catalog.ServiceBlocks, id).items[cell][item] {
				return nil
			}
		}
	}
	return fmt.Errorf("block %d of cell %d has no copy", item, cell)
}

// play has clients, drivers and fate at work, then lets the change end.
func (m *model) play() error {
	for step := range 600 {
		switch k := m.rng.IntN(10); {
		case k < 4:
			m.client()
		case k < 9:
			m.drive(m.drivers[m.rng.IntN(modelDrivers)])
		default:
			m.upset()
		}
		if err := m.check(); err != nil {
			return fmt.Errorf("step %d: %w", step, err)
		}
	}
	// Once everything but the dead is well, the change ends.
	for _, n := range slices.Concat(m.nodes[catalog.ServiceMeta], m.nodes[catalog.ServiceBlocks]) {
		n.down = false
		if n.dead && !m.skip(n) { // too many are skipped already: there is only the way back
			m.write(func(l *catalog.Layout) error { return l.Abort(l.Version) })
		}
	}
	for step := 0; m.layout.Joint(); step++ {
		m.drive(m.drivers[step%modelDrivers])
		if step > 2000 {
			return fmt.Errorf("the change does not end: %+v", Decide("blocks", &m.layout.Blocks, 0, m.layout.Change.Skip, m.drivers[0].seen["blocks"]))
		}
	}
	if err := m.check(); err != nil {
		return fmt.Errorf("at the end: %w", err)
	}
	return nil
}

// TestModelOfCopies: nothing is lost while copies become more and fewer.
func TestModelOfCopies(t *testing.T) {
	seeds := uint64(150)
	if testing.Short() {
		seeds = 40
	}
	ends := 0
	for seed := range seeds {
		m := (&model{copies: true}).begin(seed)
		if err := m.play(); err != nil {
			t.Fatalf("seed %d: %v\n%v", seed, err, m.log)
		}
		ends += len(m.log)
	}
	if ends < int(seeds) {
		t.Errorf("only %d rings ended: the model is too tame", ends)
	}
	for seed := range uint64(6000) {
		m := (&model{copies: true, trusting: true}).begin(seed)
		if m.play() != nil {
			t.Logf("caught by seed %d", seed)
			return
		}
	}
	t.Error("no seed catches nodes that stay and are not asked whether they have all")
}

func TestModel(t *testing.T) {
	seeds := uint64(400)
	if testing.Short() {
		seeds = 40
	}
	ends, aborts, splits := 0, 0, 0
	for seed := range seeds {
		m := newModel(seed)
		if err := m.play(); err != nil {
			t.Fatalf("seed %d, %v\n%v", seed, err, m.log)
		}
		ends += len(slices.DeleteFunc(slices.Clone(m.log), func(s string) bool { return s == "abort" }))
		for _, s := range m.log {
			if s == "abort" {
				aborts++
			}
		}
		if m.layout.Meta.Born != 0 {
			splits++
		}
	}
	if ends < int(seeds) || aborts < int(seeds)/10 || splits < int(seeds)/10 {
		t.Errorf("only %d rings ended, %d changes were aborted and %d clusters have more partitions: the model is too tame", ends, aborts, splits)
	}
}
