package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/tests/internal/simcluster"
)

// kind is a kind of event.
type kind string

const (
	isolate kind = "isolate"       // the nodes from all others
	cut     kind = "cut"           // the links between the nodes and their peers
	oneWay  kind = "cut one way"   // from the nodes to their peers
	delay   kind = "delay packets" // in that direction
	lose    kind = "lose packets"  // in that direction

	crash kind = "cut the power of"
	kill  kind = "kill"

	failDisk kind = "fail the disk of"
	hangDisk kind = "hang the disk of"
	fillDisk kind = "fill the disk of"

	wipe     kind = "wipe"
	rollBack kind = "roll back" // to a snapshot from before the first event
	corrupt  kind = "corrupt"

	jumpClock kind = "move the clock of" // until NTP corrects it

	changeLayout kind = "change the layout" // the nodes leave, and the peers join
	revoke       kind = "revoke a key and a token"
	expire       kind = "run the lifecycle rules"
	changeKeys   kind = "change the encryption keys"
	contend      kind = "only a burst of requests"
)

// event is a fault, or an action of the operator. A burst of requests surrounds its start.
type event struct {
	kind         kind
	at, length   time.Duration
	nodes, peers []string
	latency      time.Duration // of a delay
	jump         time.Duration // of a clock
	// lasting means that the fault ends only after the check of health.
	lasting bool
}

func (e event) String() string {
	text := string(e.kind)
	if len(e.nodes)+len(e.peers) > 0 {
		text += fmt.Sprint(" ", e.nodes)
	}
	if len(e.peers) > 0 {
		text += fmt.Sprint(" → ", e.peers)
	}
	if e.kind == delay {
		text += fmt.Sprint(" by ", e.latency)
	}
	if e.kind == jumpClock {
		text += fmt.Sprint(" by ", e.jump)
	}
	return text
}

// plan is everything that a seed determines.
type plan struct {
	cluster simcluster.Options
	// versioned applies to both buckets.
	versioned bool
	// registers and items are the numbers of clients that contend for S3 and K2V keys in a burst.
	registers, items int
	// pause is the longest pause of the clients that work all the time.
	pause time.Duration
	// skew is the largest error of each host's clock, until all faults have ended.
	skew time.Duration
	// empties means that the story ends with the check of garbage, which costs ten simulated minutes.
	empties bool
	events  []event
}

// length returns the time at which the last event ends, apart from the lasting faults.
func (p plan) length() (end time.Duration) {
	for _, e := range p.events {
		end = max(end, e.at+e.length)
	}
	return end
}

func (p plan) has(k kind) bool {
	return slices.ContainsFunc(p.events, func(e event) bool { return e.kind == k })
}

// hits reports whether an event of one of the kinds affects the named node.
func (p plan) hits(node string, kinds ...kind) bool {
	return slices.ContainsFunc(p.events, func(e event) bool { return slices.Contains(kinds, e.kind) && slices.Contains(e.nodes, node) })
}

func (p plan) String() string {
	var text strings.Builder
	o := p.cluster
	fmt.Fprintf(&text, "seed %d: %d nodes of each storage service in %d zones, %d copies, %d gateways, %d admins, versioned: %t, clock skew: %v, %v",
		o.Seed, o.Storage, o.Zones, o.Copies, o.Gateways, o.Admins, p.versioned, p.skew, o.Env)
	for _, e := range p.events {
		length := e.length.String()
		if e.lasting {
			length = "lasting"
		}
		fmt.Fprintf(&text, "\n  %8v %8s  %v", e.at, length, e)
	}
	return text.String()
}

// stormLength is the period in which drawn events begin. It is short, so that most of them overlap.
const stormLength = 25 * time.Second

// calmPlan returns a plan without events, for three nodes.
func calmPlan(seed uint64) plan {
	return plan{registers: 5, pause: 3 * time.Second, cluster: simcluster.Options{
		Seed: seed, Storage: 3, Zones: 3, Copies: 3, Gateways: 2, Admins: 1,
		TimeOfDay: 24*time.Hour - garbageLead - 15*time.Second, // objects expire at midnight
		Env: []string{
			"HANGAR_BLOCK_BYTES=65536", "HANGAR_META_SEGMENT_MIB=1",
			"HANGAR_META_REPAIR_INTERVAL=30s", "HANGAR_BLOCKS_REPAIR_INTERVAL=" + blockRepairInterval.String(), "HANGAR_META_TOMBSTONE_GRACE=20s",
		},
	}}
}

// dice draws a plan.
type dice struct {
	*rand.Rand
	plan
}

func newDice(seed uint64) *dice { return &dice{rand.New(rand.NewPCG(seed, 1)), calmPlan(seed)} }

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func (d *dice) oneIn(n int) bool { return d.IntN(n) == 0 }

func (d *dice) upTo(limit time.Duration) time.Duration {
	return time.Duration(d.Int64N(limit.Milliseconds())+1) * time.Millisecond
}

// drawPlan returns the plan of a seed. Any number of nodes may be unavailable, but at most one node of
// each storage service loses data, so that every acknowledged write has to survive.
func drawPlan(seed uint64) plan {
	d := newDice(seed)
	d.drawTopology()
	d.versioned = d.oneIn(2)
	d.items = pick(d.Rand, 0, 0, 3)
	d.registers = 3 + d.IntN(4) - d.items

	for range 2 + d.IntN(3) {
		d.add(d.networkFault())
	}
	for range 1 + d.IntN(3) {
		d.add(d.nodeFault())
	}
	for _, service := range []string{simcluster.Meta, simcluster.Blocks} {
		nodes := d.shuffled(service)
		if d.oneIn(3) {
			d.add(event{kind: pick(d.Rand, wipe, rollBack, corrupt), nodes: nodes[:1]})
		}
		if d.oneIn(3) {
			d.add(d.layoutChange(service, nodes[1]))
		}
	}
	for _, k := range []kind{revoke, revoke, expire} {
		d.add(event{kind: k})
	}
	return d.plan
}

// extend draws the choices that the plans of classicSeeds lack. It leaves the rest of the plan as it is.
func extend(p plan) plan {
	d := &dice{rand.New(rand.NewPCG(p.cluster.Seed, 3)), p}
	if d.oneIn(3) {
		d.add(event{kind: changeKeys})
		d.add(event{kind: changeKeys})
	}
	d.empties = d.oneIn(3)
	d.skew = pick(d.Rand, 0, 50*time.Millisecond, 2*time.Second, 5*time.Minute)
	if d.oneIn(2) {
		d.add(d.clockJump())
	}
	return d.plan
}

func (d *dice) drawTopology() {
	o := &d.cluster
	o.Storage = pick(d.Rand, 3, 3, 3, 4, 4, 5)
	o.Zones = pick(d.Rand, 1, 3, o.Storage)
	if o.Storage == 5 && d.oneIn(2) {
		o.Copies = 5
	}
	o.Gateways = pick(d.Rand, 2, 2, 3)
	o.Admins = pick(d.Rand, 1, 2)
	o.Env = append(o.Env, "HANGAR_BLOCKS_SLOW_DISK="+pick(d.Rand, "auto", "on"))
	if d.oneIn(5) {
		o.Env = append(o.Env, "HANGAR_META_ADDR=off", "HANGAR_BLOCKS_ADDR=off")
	}
}

// add draws the time of an event.
func (d *dice) add(e event) {
	e.at = d.upTo(stormLength)
	if len(e.nodes) > 0 && e.kind != changeLayout {
		e.length = d.upTo(pick(d.Rand, 3*time.Second, 20*time.Second, 20*time.Second))
	}
	if e.kind == lose { // reconnections cost much CPU time
		e.length = min(e.length, 4*time.Second)
	}
	d.events = append(d.events, e)
	slices.SortStableFunc(d.events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
}

// shuffled returns the names of the first nodes of some services.
func (d *dice) shuffled(services ...string) (names []string) {
	o := d.cluster
	counts := map[string]int{simcluster.Meta: o.Storage, simcluster.Blocks: o.Storage, simcluster.Gateway: o.Gateways, simcluster.Admin: o.Admins}
	for _, service := range services {
		for i := range counts[service] {
			names = append(names, fmt.Sprint(service, i))
		}
		if service == simcluster.NATS {
			names = append(names, service)
		}
	}
	d.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
	return names
}

func (d *dice) allNodes() []string {
	return d.shuffled(simcluster.NATS, simcluster.Admin, simcluster.Gateway, simcluster.Meta, simcluster.Blocks)
}

func (d *dice) storageNodes() []string { return d.shuffled(simcluster.Meta, simcluster.Blocks) }

func (d *dice) networkFault() event {
	switch d.IntN(5) {
	case 0:
		return event{kind: isolate, nodes: d.storageNodes()[:1+d.IntN(3)], lasting: d.oneIn(2)}
	case 1: // a process misses changes of the control state
		return event{kind: cut, nodes: d.shuffled(simcluster.Gateway, simcluster.Admin)[:1], peers: []string{simcluster.NATS}}
	case 2:
		return d.slowMajority()
	}

	all := d.allNodes()
	split := 1 + d.IntN(len(all)-1)
	return event{kind: pick(d.Rand, cut, oneWay, delay, lose), nodes: all[:split], peers: all[split:], latency: d.latency()}
}

// slowMajority makes the writes of one gateway reach one replica long before the others.
func (d *dice) slowMajority() event {
	return event{kind: delay, nodes: d.shuffled(simcluster.Gateway)[:1], peers: d.shuffled(simcluster.Meta)[1:], latency: d.latency()}
}

func (d *dice) latency() time.Duration {
	return d.upTo(pick(d.Rand, 50*time.Millisecond, 500*time.Millisecond, 5*time.Second))
}

func (d *dice) nodeFault() event {
	switch n := d.IntN(12); {
	case n == 0:
		return event{kind: crash, nodes: d.allNodes()}
	case n < 4:
		return event{kind: pick(d.Rand, crash, kill), nodes: d.allNodes()[:1+d.IntN(3)]}
	}
	return event{kind: pick(d.Rand, crash, kill, failDisk, hangDisk, fillDisk), nodes: d.storageNodes()[:1+d.IntN(2)], lasting: d.oneIn(2)}
}

// clockJump moves the clock of one host. Hangar accepts a jump of two days, and distrusts a larger one.
func (d *dice) clockJump() event {
	hosts := d.shuffled(simcluster.Admin, simcluster.Gateway, simcluster.Meta, simcluster.Blocks)
	size := pick(d.Rand, 3*time.Second, 8*time.Minute, 2*day, 200*day)
	return event{kind: jumpClock, nodes: hosts[:1], jump: pick(d.Rand, size, -size)}
}

// layoutChange adds, removes or replaces a node.
func (d *dice) layoutChange(service, leaving string) event {
	e := event{kind: changeLayout, nodes: []string{leaving}, peers: []string{fmt.Sprint(service, d.cluster.Storage)}}
	switch {
	case d.oneIn(3):
		e.nodes = nil
	case d.cluster.Storage > d.cluster.Copies && d.oneIn(2):
		e.peers = nil
	}
	return e
}
