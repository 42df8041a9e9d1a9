package control

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// dropNextRequest makes the store's next JetStream API request go unanswered, as happens while the
// NATS servers elect a leader.
func dropNextRequest(t *testing.T, b *broker, s *Store) {
	t.Helper()
	const prefix = "lossy."
	relay, dropped := b.connect(), false
	_, err := relay.Subscribe(prefix+">", func(m *nats.Msg) {
		if !dropped {
			dropped = true
			return
		}
		if err := relay.PublishRequest(jetstream.DefaultAPIPrefix+strings.TrimPrefix(m.Subject, prefix), m.Reply, m.Data); err != nil {
			t.Error(err)
		}
	})

	if err := errors.Join(err, relay.Flush()); err != nil {
		t.Fatal(err)
	}
	s.js = require.Value(jetstream.NewWithAPIPrefix(s.nc, prefix))(t)
}

// TestStartupSurvivesALostRequest checks the calls with which a starting admin process examines and
// restores the control state. One unanswered request must not use up the deadline of the startup.
func TestStartupSurvivesALostRequest(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(*testing.T, *Store, *Mirror){
		"Born": func(t *testing.T, s *Store, _ *Mirror) {
			if born, err := s.Born(ctx(t)); !born || err != nil {
				t.Errorf("got %v, %v; want true", born, err)
			}
		},
		"RestoreKnown": func(t *testing.T, s *Store, m *Mirror) {
			if rev, err := s.RestoreKnown(ctx(t), m); generation(rev) != 1 || err != nil {
				t.Errorf("got revision %d, %v; want a revision of generation 1", rev, err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := startBroker(t)
			s := b.store()
			if _, _, err := s.CreateCluster(ctx(t), catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: 4}); err != nil {
				t.Fatal(err)
			}
			m := b.mirror(MirrorOptions{})
			require.Value(s.Sync(ctx(t), m))(t)
			dropNextRequest(t, b, s)
			call(t, s, m)
		})
	}
}

func TestSupersedeIsNewerThanMissedRestores(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	if _, _, err := s.CreateCluster(ctx(t), catalog.Cluster{ID: "test", Region: "test", ReplicationFactor: 1, PartitionBits: 4}); err != nil {
		t.Fatal(err)
	}
	m := b.mirror(MirrorOptions{})
	require.Value(s.Sync(ctx(t), m))(t)
	file := filepath.Join(t.TempDir(), "export")
	require.NoError(t, m.Export(file))
	export := require.Value(os.ReadFile(file))(t)

	var missed catalog.Revision
	for range 3 {
		missed = require.Value(s.Restore(ctx(t), bytes.NewReader(export), true))(t)
	}

	got := require.Value(startBroker(t).store().Supersede(ctx(t), bytes.NewReader(export)))(t)
	if generation(got) <= generation(missed) {
		t.Errorf("generation: got %d, want more than %d", generation(got), generation(missed))
	}
}
