package rpc_test

import (
	"context"
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// BenchmarkGather measures a request and a small answer of each node.
func BenchmarkGather(b *testing.B) {
	for _, lane := range []string{"NATS", "lane", "past"} {
		for _, nodes := range []int{1, 3} {
			for _, size := range []int{200, 1 << 20} {
				if lane == "past" && size > 1000 {
					continue // blocks have a way of their own
				}
				b.Run(fmt.Sprintf("%s/nodes=%d/bytes=%d", lane, nodes, size), func(b *testing.B) {
					benchGather(b, lane, nodes, size)
				})
			}
		}
	}
}

func benchGather(b *testing.B, by string, nodes, size int) {
	var lane *rpc.Lane
	if by == "lane" {
		lane = rpc.NewLane()
	}
	s := rpctest.NATS(b)
	client := rpctest.Connect(b, s, rpc.Options{Lane: lane})
	t := rpc.Target{Subject: "hangar.test.p.op.7"}
	for range nodes {
		server := rpctest.Connect(b, s, rpc.Options{Lane: lane})
		t.Nodes = append(t.Nodes, server.Node())
		if _, err := server.Handle(t.Subject, func(context.Context, rpc.Message) (rpc.Message, error) {
			return rpc.Message{Head: []byte("answer")}, nil
		}); err != nil {
			b.Fatal(err)
		}
		if by != "past" {
			continue
		}
		t.Doors = append(t.Doors, t.Subject)
		if err := server.Open(b.Context(), rpc.Inlet{Listen: "127.0.0.1:0"}); err != nil {
			b.Fatal(err)
		}
	}
	if by == "past" {
		client.Widen(b.Context(), t)
	}
	m := rpc.Message{Head: make([]byte, 100), Payload: make([]byte, size-100)}
	b.SetBytes(int64(size))
	b.ReportAllocs()
	before := cputime.Process()
	defer func() {
		b.ReportMetric(float64((cputime.Process()-before).Nanoseconds())/float64(b.N), "cpu-ns/op")
	}()
	b.SetParallelism(8)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			err := client.Gather(b.Context(), t, m, func(a rpc.Answer) bool {
				if a.Err != nil {
					b.Error(a.Err)
				}
				return false
			})
			if err != nil {
				b.Error(err)
			}
		}
	})
}
