package nodeapi_test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// BenchmarkWhoKnows measures one call of WhoKnows in a cluster of 500 starting nodes. In a real
// start, every node makes such a call. The CPU time includes all nodes and the NATS server.
func BenchmarkWhoKnows(b *testing.B) {
	const nodes = 500
	s := rpctest.NATS(b)
	var ask *nats.Conn
	for range nodes {
		ask = rpctest.Connect(b, s, rpc.Options{}).NATS()
		_, err := nodeapi.Appear(ask, nodeapi.Starting{ID: object.NewNodeID(), Service: "meta", Known: nodeapi.Known{Cluster: "cluster", Revision: 7}})
		if err != nil {
			b.Fatal(err)
		}
	}

	heard, spent, answers := ask.Stats().InBytes, cputime.Process(), 0
	for b.Loop() {
		all, err := nodeapi.WhoKnows(b.Context(), ask, "meta", time.Second)
		if err != nil {
			b.Fatal(err)
		}
		answers += len(all)
	}

	b.ReportMetric(float64((cputime.Process()-spent).Microseconds())/1000/float64(b.N), "cpu-ms/op")
	b.ReportMetric(float64(ask.Stats().InBytes-heard)/1000/float64(b.N), "KB/op")
	b.ReportMetric(float64(answers)/float64(b.N), "answers/op")
}
