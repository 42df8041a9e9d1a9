// Package simcluster runs a whole cluster in simulated time: the four services as their binaries run
// them, and one NATS server. Each node has its own simulated host and disk. See
// docs/internals/simulation.md.
package simcluster

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simdisk"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// The services.
const (
	NATS    = "nats"
	Admin   = "admin"
	Meta    = "meta"
	Blocks  = "blocks"
	Gateway = "gateway"
)

// capacity is that of each role in the layout.
const capacity int64 = 10 << 30

// Options describe a cluster. It starts with the key, the bucket and the admin token of package harness.
type Options struct {
	// Seed determines latencies, torn writes and corrupt bytes.
	Seed uint64
	// Storage is the number of metadata nodes, and of block nodes. The default is 3.
	Storage int
	// Gateways and Admins default to 1.
	Gateways, Admins int
	// Zones defaults to Storage. The nodes of each service take the zones z0, z1, … in turn.
	Zones int
	// Copies is the replication factor. The default is 3, or Storage if that is less.
	Copies int
	// Env holds settings, as NAME=value. Each service gets the ones that it knows.
	Env []string
	// TimeOfDay is when the cluster starts, in UTC. The default is noon.
	TimeOfDay time.Duration
	// Limit is the simulated time after which the story fails. The default is 3 hours.
	Limit time.Duration

	start time.Time
}

// withDefaults is called outside the bubble.
func (o Options) withDefaults() Options {
	o.Storage = cmp.Or(o.Storage, 3)
	o.Gateways = cmp.Or(o.Gateways, 1)
	o.Admins = cmp.Or(o.Admins, 1)
	o.Zones = cmp.Or(o.Zones, o.Storage)
	o.Copies = cmp.Or(o.Copies, min(3, o.Storage))
	o.Limit = cmp.Or(o.Limit, 3*time.Hour)

	// Files have real dates, and nodes distrust a clock that is behind their files.
	const day = 24 * time.Hour
	o.start = time.Now().Truncate(day).Add(2*day + cmp.Or(o.TimeOfDay, day/2))
	return o
}

// Cluster is a running cluster. Its methods are safe for concurrent use, except for Add.
type Cluster struct {
	NATS                           *Node
	Admins, Meta, Blocks, Gateways []*Node
	Net                            *simnet.Network
	// HTTP reaches all nodes from a host that no partition affects.
	HTTP *http.Client
	// Evidence is a directory that is kept if the test fails.
	Evidence string

	t       *testing.T
	options Options
	dir     string
	log     *os.File
	frozen  iolock.Mutex // see freeze
}

func newCluster(t *testing.T, dir, evidence string, o Options) *Cluster {
	time.Sleep(time.Until(o.start))
	c := &Cluster{Net: simnet.New(o.Seed, natsPort), Evidence: evidence, t: t, options: o, dir: dir}
	c.log = require.Value(os.Create(filepath.Join(evidence, "cluster.log")))(t)
	c.HTTP = httpClient(c.Net.Attach(address(254)))
	return c
}

// address returns an address of the range that is reserved for documentation.
func address(host int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(host)}) }

func (c *Cluster) start() {
	o := c.options
	c.NATS = c.newNode(NATS, NATS, "z0")
	c.NATS.Start()
	c.addMany(Admin, o.Admins)
	c.addMany(Meta, o.Storage)
	c.addMany(Blocks, o.Storage)

	first := adminv2.Init{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey, Bucket: harness.Bucket}
	for _, n := range slices.Concat(c.Meta, c.Blocks) {
		first.Nodes = append(first.Nodes, adminv2.FirstRole{ID: n.ID().String(), Zone: n.Zone, Capacity: capacity})
	}
	c.AwaitListed(slices.Concat(c.Meta, c.Blocks)...)
	require.NoError(c.t, c.Admin("InitCluster", first, nil))

	c.addMany(Gateway, o.Gateways)
	c.AwaitHealthy()
	c.Logf("the cluster is healthy")
}

func (c *Cluster) addMany(service string, count int) {
	var all sync.WaitGroup
	for i := range count {
		all.Go(c.register(service, fmt.Sprint("z", i%c.options.Zones)).Start)
	}
	all.Wait()
}

// Add starts a further node, and returns once it serves. A storage node has no role yet: see
// ChangeLayout.
func (c *Cluster) Add(service, zone string, env ...string) *Node {
	n := c.register(service, zone)
	n.Env = env
	n.Start()
	return n
}

func (c *Cluster) register(service, zone string) *Node {
	list := map[string]*[]*Node{Admin: &c.Admins, Meta: &c.Meta, Blocks: &c.Blocks, Gateway: &c.Gateways}[service]
	n := c.newNode(service, fmt.Sprint(service, len(*list)), zone)
	*list = append(*list, n)
	return n
}

func (c *Cluster) newNode(service, name, zone string) *Node {
	number := len(c.Nodes()) + 1
	dir := filepath.Join(c.dir, name)
	require.NoError(c.t, os.Mkdir(dir, 0o700))
	return &Node{
		Service: service, Name: name, Zone: zone, IP: address(number), Dir: dir,
		Disk: simdisk.New(dir, c.options.Seed<<8+uint64(number)), cluster: c,
	}
}

// Nodes returns all nodes, whether they run or not.
func (c *Cluster) Nodes() []*Node {
	if c.NATS == nil {
		return nil
	}
	return slices.Concat([]*Node{c.NATS}, c.Admins, c.Meta, c.Blocks, c.Gateways)
}

// Zone returns the nodes of a zone.
func (c *Cluster) Zone(name string) []*Node {
	return slices.DeleteFunc(c.Nodes(), func(n *Node) bool { return n.Zone != name })
}

// Logf adds an event to the story, which a failure prints, and to the services' log.
func (c *Cluster) Logf(format string, args ...any) {
	line := time.Now().Format("15:04:05.000 ") + fmt.Sprintf(format, args...)
	fmt.Println(line)
	if _, err := fmt.Fprintln(c.log, "story", line); err != nil {
		c.t.Error(err)
	}
}

// freeze calls do while all other goroutines are blocked, so that no file is half written.
func (c *Cluster) freeze(do func()) {
	c.frozen.Lock()
	defer c.frozen.Unlock()
	synctest.Wait()
	do()
}
