package reports

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/history"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// fakeFleet is a Fleet with a fixed list of nodes.
type fakeFleet struct {
	ops.Fleet
	nodes []ops.Node
}

func (c *fakeFleet) Cached() fleet.Cached { return c.nodes }

// directRPC passes requests directly to the registered handlers.
type directRPC struct {
	rpc.Server
	rpc.Caller
	served map[string]rpc.Handler
}

func (l *directRPC) Handle(subject string, h rpc.Handler) (func(), error) {
	l.served[subject] = h
	return func() {}, nil
}

func (l *directRPC) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	return l.served[to.Subject](ctx, m)
}

// TestRecorder checks that traffic is counted exactly once across restarts of gateways and admin
// processes, and that admin processes share their statistics.
func TestRecorder(t *testing.T) {
	now := time.Now()
	served := &nodeapi.Traffic{Requests: 1000}
	gateway := ops.Node{Node: nodeapi.Node{ID: object.NewNodeID(), Service: ops.ServiceGateway, Hostname: "a", Addr: "a:3900", Started: now.Add(-time.Hour), Status: nodeapi.Status{Traffic: served}}, Up: true}
	earlier := ops.Node{Node: nodeapi.Node{ID: object.NewNodeID(), Service: ops.ServiceGateway, Hostname: "old"}, Up: true} // reports no traffic
	all, wire := &fakeFleet{}, &directRPC{served: map[string]rpc.Handler{}}

	recorder := func(dir string) *Recorder {
		self := object.NewNodeID()
		all.nodes = append(all.nodes, ops.Node{Node: nodeapi.Node{ID: self, Service: ops.ServiceAdmin}, Up: true})
		r := NewRecorder(&Ops{Cluster: &ops.Cluster{Fleet: all, Caller: wire, Self: self, Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler), Mirror: &control.Mirror{}}}, dir)
		if _, err := r.Serve(wire); err != nil {
			t.Fatal(err)
		}
		return r
	}

	all.nodes = []ops.Node{gateway, earlier}
	requests := func(r *Recorder) (sum int64) {
		for _, n := range r.Day(now, func(history.Place) bool { return true }).Figures[history.Requests] {
			sum += max(n, 0)
		}
		return sum
	}

	one := recorder(t.TempDir())
	one.sampleTraffic() // traffic from before the first sample is not counted
	now = now.Add(10 * time.Second)
	served.Requests += 20
	one.sampleTraffic()
	if got, rate := requests(one), one.Rates()["a a:3900"].Requests; got != 20 || rate != 2 {
		t.Errorf("%d requests, %g a second", got, rate)
	}

	// The gateway restarts, and serves requests before the next sample.
	again := slices.IndexFunc(all.nodes, func(n ops.Node) bool { return n.ID == gateway.ID })
	all.nodes[again].ID = object.NewNodeID()
	all.nodes[again].Started = now
	all.nodes[again].Traffic = &nodeapi.Traffic{Requests: 3}
	now = now.Add(5 * time.Second)
	one.sampleTraffic()
	if got := requests(one); got != 23 || len(one.Places()) != 1 {
		t.Errorf("%d requests after a restart, of %v", got, one.Places())
	}

	two := recorder("")
	two.mergePeerHistory(t.Context())
	two.mergePeerHistory(t.Context())
	if got := requests(two); got != 23 {
		t.Errorf("another admin process knows of %d", got)
	}

	one.save(t.Context())
	three := &Recorder{ops: one.ops, file: one.file}
	if err := three.load(); err != nil || requests(three) != 23 {
		t.Errorf("after a restart %d are known: %v", requests(three), err)
	}
}
