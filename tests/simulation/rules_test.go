package simulation

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// scenario is a story that depends on certain rules of the product.
type scenario struct {
	name string
	draw func(seed uint64) (simcluster.Options, simcluster.Story)
	// Each of the mutations switches one rule off, and must cause a violation of the promise.
	promise   string
	mutations []string
}

var scenarios = []scenario{
	{"items", planned(contendedItems), "consistency", []string{"concurrent-values", "delete-batch", "reverse-start", "change-messages"}},
	{"conditional writes", planned(conditionalWrites), "consistency", []string{"promise"}},
	{"minority writes", planned(minorityWrites), "consistency", []string{"write-back", "committed-base", "fate"}},
	{"missed layout", planned(missedLayout), "durability", []string{"epoch-fence"}},
	{"missed revocation", planned(missedRevocation), "revocation", []string{"access-fence", "stale-credentials"}},
	{"new gateway", scripted(revokeAtNewGateway), "revocation", []string{"stale-survey"}},
	{"returned node", scripted(skipAfterReturn), "membership", []string{"stale-survey"}},
}

func planned(draw func(seed uint64) plan) func(uint64) (simcluster.Options, simcluster.Story) {
	return func(seed uint64) (simcluster.Options, simcluster.Story) {
		p := draw(seed)
		return p.cluster, p.play
	}
}

func scripted(story simcluster.Story) func(uint64) (simcluster.Options, simcluster.Story) {
	return func(seed uint64) (simcluster.Options, simcluster.Story) { return simcluster.Options{Seed: seed}, story }
}

// TestScenarios is also the control of TestMutations: with all rules, nothing is violated.
func TestScenarios(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			options, story := s.draw(1)
			simcluster.Run(t, options, story)
		})
	}
}

func bursts(count int) (events []event) {
	for i := range count {
		events = append(events, event{kind: contend, at: time.Duration(i+1) * time.Second})
	}
	return events
}

func contendedItems(seed uint64) plan {
	p := calmPlan(seed)
	p.registers = 0
	p.items = 6
	p.events = bursts(5)
	return p
}

// conditionalWrites lets many gateways race, with messages that overtake each other.
func conditionalWrites(seed uint64) plan {
	d := newDice(seed)
	d.cluster.Gateways = 5
	d.registers = 8
	jitter := event{kind: delay, length: 20 * time.Second, latency: time.Millisecond, nodes: d.shuffled(simcluster.Gateway), peers: d.shuffled(simcluster.Meta)}
	d.events = append(bursts(16), jitter)
	return d.plan
}

// minorityWrites leaves writes at one replica, where other requests find or overtake them.
func minorityWrites(seed uint64) plan {
	d := newDice(seed)
	d.cluster.Gateways = 3
	d.cluster.Zones = 1
	d.registers = 9
	for i := range time.Duration(12) {
		e := d.slowMajority()
		e.kind = pick(d.Rand, delay, delay, lose)
		e.latency = d.upTo(pick(d.Rand, 30*time.Millisecond, time.Second))
		e.at = (i + 1) * time.Second
		e.length = 900 * time.Millisecond
		d.events = append(d.events, e)
	}
	return d.plan
}

// missedLayout replaces all metadata nodes while a gateway goes on writing to the old ones.
func missedLayout(seed uint64) plan {
	p := calmPlan(seed)
	p.pause = 60 * time.Millisecond
	p.events = []event{
		{kind: changeLayout, at: 500 * time.Millisecond, nodes: []string{"meta0", "meta1", "meta2"}, peers: []string{"meta3", "meta4", "meta5"}},
		{kind: oneWay, at: 900 * time.Millisecond, length: 3 * time.Second, nodes: []string{"nats"}, peers: []string{"gateway0", "gateway1"}},
	}
	return p
}

// missedRevocation revokes credentials while a gateway and an admin process get no news.
func missedRevocation(seed uint64) plan {
	p := calmPlan(seed)
	p.cluster.Admins = 2
	p.events = []event{
		{kind: cut, at: time.Second, length: 15 * time.Second, nodes: []string{"gateway1", "admin1"}, peers: []string{"nats"}},
		{kind: revoke, at: 2 * time.Second},
	}
	return p
}

// revokeAtNewGateway expects a revocation to wait for a process that no listing has seen yet.
// HeadBucket shows that, because the gateway answers it from its own copy of the control state.
func revokeAtNewGateway(t *testing.T, c *simcluster.Cluster) {
	gr := newGrant(t, c)
	time.Sleep(time.Minute) // listings become rare
	c.Health()
	gateway := c.Add(simcluster.Gateway, "z0")
	c.Net.Inject(simnet.Fault{From: simcluster.IPs(c.NATS), To: simcluster.IPs(gateway), Delay: 30 * time.Millisecond})

	client, in := c.S3(1, gr.sign), &s3.HeadBucketInput{Bucket: new(harness.Bucket)}
	require.Value(client.HeadBucket(t.Context(), in))(t)
	require.NoError(t, c.Admin("DeleteKey?id="+gr.key.AccessKeyID, nil, nil))
	if _, err := client.HeadBucket(t.Context(), in); err == nil {
		t.Error("VIOLATION of revocation: the new gateway accepts a deleted key")
	}
}

// skipAfterReturn expects skip-dead-nodes to spare a node that has returned since the last listing.
func skipAfterReturn(t *testing.T, c *simcluster.Cluster) {
	var changes []adminv2.RoleChange
	for _, leaving := range c.Meta[:2] {
		joining := c.Add(simcluster.Meta, leaving.Zone)
		joining.Disk.Hang() // so the change cannot end
		changes = append(changes, leaving.Removal(), joining.Role())
	}
	require.NoError(t, c.ChangeLayout(changes...))
	c.Meta[2].Kill()
	time.Sleep(time.Minute)
	c.Health()
	c.Meta[2].Start()

	var skipped adminv2.SkippedNodes
	require.NoError(t, c.Admin("ClusterLayoutSkipDeadNodes", adminv2.AtVersion{Version: new(uint64(2))}, &skipped))
	if len(skipped.AckUpdated) > 0 {
		t.Errorf("VIOLATION of membership: got the dead nodes %v, want none", skipped.AckUpdated)
	}
}
