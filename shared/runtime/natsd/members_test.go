package natsd_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// team is a NATS cluster whose servers start and stop.
type team struct {
	t       *testing.T
	addrs   map[string]string // cluster addresses, by name
	dirs    map[string]string
	running map[string]*natsd.Server
}

func newTeam(t *testing.T) *team {
	return &team{t, map[string]string{}, map[string]string{}, map[string]*natsd.Server{}}
}

func (x *team) start(name string, with ...string) {
	x.t.Helper()
	var routes []string
	for _, n := range append(slices.DeleteFunc(slices.Clone(with), func(n string) bool { return n == name }), name) {
		if x.addrs[n] == "" {
			x.addrs[n], x.dirs[n] = require.Value(freeport.Addr(x.t.Context()))(x.t), x.t.TempDir()
		}
		routes = append(routes, x.addrs[n])
	}

	x.running[name] = start(x.t, natsd.Options{
		Dir: x.dirs[name], Name: name, Listen: "127.0.0.1:0", Private: true, Cluster: &natsd.Cluster{Name: "test", Listen: x.addrs[name], Routes: routes, Alone: len(with) == 0},
	})
}

func (x *team) stop(name string) {
	x.running[name].Shutdown()
	delete(x.running, name)
}

func (x *team) await(what string, so func(ctx context.Context) bool) {
	x.t.Helper()
	require.Until(x.t, what, func() bool {
		ctx, cancel := context.WithTimeout(x.t.Context(), 2*time.Second)
		defer cancel()
		return so(ctx)
	})
}

// expel asks the current leader to expel a server.
func (x *team) expel(name string) {
	x.t.Helper()
	x.await(name+" is expelled", func(ctx context.Context) bool {
		for _, s := range x.running {
			if s.Leads() {
				return s.Expel(ctx, name) == nil || len(s.Members([]string{name})) == 0
			}
		}
		return false
	})
}

// holds waits until the named server returns the first record and accepts a write, and until the
// given number of replicas is up to date.
func (x *team) holds(at string, copies int) {
	x.t.Helper()
	nc := connect(x.t, x.running[at])
	defer nc.Close()

	js, err := jetstream.New(nc)
	if err != nil {
		x.t.Fatal(err)
	}

	x.await(fmt.Sprintf("%d copies, one of them at %s", copies, at), func(ctx context.Context) bool {
		kv, err := js.KeyValue(ctx, "test")
		if err != nil {
			return false
		}
		if first, err := kv.Get(ctx, "first"); err != nil || string(first.Value()) != "kept" {
			return errors.Is(err, jetstream.ErrKeyNotFound) && x.lost(err)
		}

		s, err := js.Stream(ctx, "KV_test")
		if err != nil || s.CachedInfo().Cluster == nil {
			return false
		}

		current := 1
		for _, r := range s.CachedInfo().Cluster.Replicas {
			if r.Current {
				current++
			}
		}
		_, err = kv.PutString(ctx, "k", at)
		return err == nil && current == copies
	})
}

func (x *team) lost(err error) bool {
	x.t.Fatal("what was stored is lost: ", err)
	return false
}

// TestMembersChange: a dead server is replaced. Then all servers but one leave, and the last
// continues alone.
func TestMembersChange(t *testing.T) {
	x := newTeam(t)
	for _, name := range []string{"a", "b", "c"} {
		x.start(name, "a", "b", "c")
	}
	js, err := jetstream.New(connect(t, x.running["a"]))
	if err != nil {
		t.Fatal(err)
	}
	x.await("a bucket", func(ctx context.Context) bool {
		kv, err := js.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "test", Replicas: 3})
		if err == nil {
			_, err = kv.PutString(ctx, "first", "kept")
		}
		return err == nil
	})
	x.holds("a", 3)
	x.stop("c")
	x.stop("a") // after its restart, server a no longer knows the name of server c
	x.start("a", "b", "c")
	x.holds("a", 2)
	x.start("d", "a", "b")
	x.expel("c")
	x.holds("d", 3)

	x.expel("b")
	x.stop("b")
	x.expel("d")
	x.stop("d")
	x.holds("a", 1)
	x.stop("a")
	x.start("a")
	x.holds("a", 1)
}
