package clustercmd

import (
	"io"
	"testing"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestTransportsNameTheirPayload(t *testing.T) {
	page := terminal.NewPage(io.Discard, false, time.Now())
	printTransports(page, []adminv2.NodeStatus{
		{ID: "g", Service: "gateway", IsUp: true, Ways: []adminv2.Way{{To: "b1"}, {To: "m1"}, {To: "b2"}, {To: "m2", Why: "timeout"}}},
		{ID: "b1", Service: "blocks"}, {ID: "b2", Service: "blocks"}, {ID: "m1", Service: "meta"}, {ID: "m2", Service: "meta"},
	})
	const want = "Blocks travel directly from gateway g to b1, b2\n" +
		"Rows travel directly from gateway g to m1\n" +
		"Rows travel over NATS from gateway g to m2: timeout\n"
	if got := page.String(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestLargeClusterListsOnlyFallbacks(t *testing.T) {
	gateway := adminv2.NodeStatus{ID: "g", Service: "gateway", IsUp: true, Ways: []adminv2.Way{{To: "b1"}, {To: "b2", Why: "timeout"}}}
	page := terminal.NewPage(io.Discard, false, time.Now())
	printTransports(page, append(make([]adminv2.NodeStatus, maxNodesWithTransports), gateway))
	if got, want := page.String(), "Requests travel over NATS from gateway g to b2: timeout\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}
