package controlrestore

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestControlStateRecoveryDecision checks that exactly one process restores the control state, and only if no process can
// have a newer control state. A cluster is created only if no process remembers an existing
// cluster.
func TestControlStateRecoveryDecision(t *testing.T) {
	t.Parallel()
	id := func(b byte) (n object.NodeID) { n[0] = b; return n }
	knows := func(b byte, service, cluster string, rev catalog.Revision) nodeapi.Starting {
		return nodeapi.Starting{ID: id(b), Service: service, Known: nodeapi.Known{Cluster: cluster, Revision: rev}}
	}
	lost := fault.New(fault.NotFound, "lost")
	old := fault.New(fault.Conflict, "old")
	foreign := fault.New(fault.Invalid, "foreign")
	members := []object.NodeID{id(1), id(2)}
	both := []nodeapi.Starting{knows(1, "meta", "c", 9), knows(2, "blocks", "c", 7)}

	for _, c := range []struct {
		what string
		survey
		want verdict
	}{
		{"all is well", survey{hasCluster: true, cluster: "c", revision: 9, others: both, members: members}, proceed},
		{"a new cluster", survey{expected: 1, others: []nodeapi.Starting{knows(1, "meta", "", 0)}}, proceed},
		{"nodes that might remember are not there yet", survey{expected: 3}, wait},
		{"they never come", survey{expected: 3, waited: time.Hour}, proceed},
		{"somebody remembers a cluster", survey{expected: 1, others: both}, refuse},
		{"all are there, and none knows more", survey{doubt: lost, cluster: "c", revision: 9, others: both, members: members}, restore},
		{"the same with an old state", survey{doubt: old, cluster: "c", revision: 9, others: both, members: members}, restore},
		{"a node knows more", survey{doubt: old, cluster: "c", revision: 8, others: both, members: members}, wait},
		{"and goes on to", survey{doubt: old, cluster: "c", revision: 8, others: both, members: members, waited: time.Hour}, refuse},
		{"a node is away", survey{doubt: lost, cluster: "c", revision: 9, others: both[:1], members: members}, wait},
		{"for good", survey{doubt: lost, cluster: "c", revision: 9, others: both[:1], members: members, waited: time.Hour}, refuse},
		{"a node of an earlier version does not say", survey{doubt: lost, cluster: "c", revision: 9, others: []nodeapi.Starting{both[0], knows(2, "blocks", "", 0)}, members: members, waited: time.Hour}, refuse},
		{"NATS is another cluster's", survey{doubt: foreign, hasCluster: true, cluster: "c", revision: 9, others: both, members: members}, refuse},
		{"another admin does it", survey{self: id(4), doubt: lost, cluster: "c", revision: 9, others: append(both[:2:2], knows(3, "admin", "c", 9)), members: members}, wait},
		{"this one does", survey{self: id(4), doubt: lost, cluster: "c", revision: 9, others: append(both[:2:2], knows(5, "admin", "c", 9)), members: members}, restore},
		{"the other one knows less", survey{self: id(4), doubt: lost, cluster: "c", revision: 9, others: append(both[:2:2], knows(3, "admin", "c", 8)), members: members}, restore},
		{"NATS is behind, which the mirror cannot know", survey{hasCluster: true, cluster: "c", revision: 8, others: both, members: members, waited: time.Hour}, refuse},
	} {
		if v, why := c.decide(); v != c.want {
			t.Errorf("%s: %d (%s), want %d", c.what, v, why, c.want)
		}
	}
}
