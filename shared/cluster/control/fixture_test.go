package control

import (
	"context"
	"io"
	"iter"
	"log/slog"
	"maps"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/runtime/natsd"
)

// broker is a real NATS server that a test may restart on its directory.
type broker struct {
	t       testing.TB
	dir     string
	hurried bool // writes are not synced
	srv     *natsd.Server
	url     string
	// stores that together made, one for each of its processes.
	stores []*Store
}

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

func startBroker(t testing.TB) *broker { return startBrokerThat(t, false) }

func startBrokerThat(t testing.TB, hurries bool) *broker {
	b := &broker{t: t, dir: t.TempDir(), hurried: hurries}
	b.start(require.Value(freeport.Addr(t.Context()))(t))
	b.url = b.srv.ClientURL()
	t.Cleanup(func() { b.srv.Shutdown() })
	return b
}

func (b *broker) start(listen string) {
	b.t.Helper()
	srv, err := natsd.Start(natsd.Options{Dir: b.dir, Listen: listen, Logger: quiet, Hurried: b.hurried})
	if err != nil {
		b.t.Fatal(err)
	}
	b.srv = srv
}

func (b *broker) restart() {
	b.srv.Shutdown()
	b.start(b.url[len("nats://"):])
}

func (b *broker) connect() *nats.Conn {
	b.t.Helper()
	nc, err := nats.Connect(b.url, nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.ReconnectBufSize(-1))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(nc.Close)
	return nc
}

func (b *broker) store() *Store {
	b.t.Helper()
	s, err := OpenStore(ctx(b.t), b.connect(), StoreOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

// mirror runs a mirror until the test ends.
func (b *broker) mirror(o MirrorOptions) *Mirror {
	b.t.Helper()
	o.Log = quiet
	m, err := NewMirror(b.connect(), o)
	if err != nil {
		b.t.Fatal(err)
	}
	b.run(m)
	return m
}

// run runs m until the test ends.
func (b *broker) run(m *Mirror) {
	run, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(run) }()
	b.t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			b.t.Error(err)
		}
	})
}

func ctx(t testing.TB) context.Context {
	c, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	t.Cleanup(cancel)
	return c
}

func (b *broker) sync(s *Store, m *Mirror) *View {
	b.t.Helper()
	return require.Value(s.Sync(ctx(b.t), m))(b.t)
}

// stateOf returns a state that holds the given records.
func stateOf(t testing.TB, records iter.Seq2[string, any]) *state {
	t.Helper()
	s := newState(quiet)
	for key, v := range records {
		s.apply(key, require.Value(encodeRecord(v))(t), false, s.revision+1)
	}
	return s
}

// viewOf returns a view of the given records.
func viewOf(t testing.TB, records map[string]any) *View {
	t.Helper()
	return stateOf(t, maps.All(records)).snapshot(emptyView())
}

// aliases are the global names in a view and what they name.
func aliases(v *View) map[string]catalog.Alias {
	out := map[string]catalog.Alias{}
	for s := range under(v.records, prefixName) {
		if a, err := decodeRecord[catalog.Alias](s.value()); err == nil && s.exists() {
			out[s.key()[len(prefixName):]] = *a
		}
	}
	return out
}

func revOf(m *Mirror, key string) catalog.Revision {
	s, _ := get(m.View().records, key)
	return s.rev()
}
