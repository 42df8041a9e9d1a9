package control

import (
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// TestWriteOverLostRecordIsRefused checks that a write is refused when the stream's leader has lost
// a record or a delete marker that the mirror has seen. The leader itself would accept a write that
// expects no record.
func TestWriteOverLostRecordIsRefused(t *testing.T) {
	b := startBroker(t)
	m := b.mirror(MirrorOptions{})
	s := require.Value(OpenStore(ctx(t), b.connect(), StoreOptions{Mirror: m}))(t)
	live, deleted := keyOfKey("GKlive"), keyOfKey("GKdeleted")
	require.Value(s.put(ctx(t), live, catalog.Key{ID: "GKlive"}, 0))(t)
	rev := require.Value(s.put(ctx(t), deleted, catalog.Key{ID: "GKdeleted"}, 0))(t)
	require.Value(s.remove(ctx(t), deleted, rev))(t)
	require.Value(s.put(ctx(t), keyStaged, catalog.StagedLayout{}, 0))(t)
	b.sync(s, m)

	for _, key := range []string{live, deleted} {
		if _, err := s.put(ctx(t), key, catalog.Key{}, 0); !fault.Is(err, fault.Conflict) {
			t.Errorf("%s, while the leader has it: %v", key, err)
		}
		if err := s.stream.Purge(ctx(t), jetstream.WithPurgeSubject(subjectPrefix+key)); err != nil {
			t.Fatal(err)
		}
		if _, err := s.put(ctx(t), key, catalog.Key{}, 0); !fault.Is(err, fault.Unavailable) {
			t.Errorf("%s, after the leader has lost it: %v", key, err)
		}
		if got := require.Value(m.VerifyLeader(ctx(t)))(t); !fault.Is(got, fault.Corrupt) {
			t.Errorf("%s, after the refused write: got %v, want a corrupt leader", key, got)
		}
	}

	require.Value(s.RestoreKnown(ctx(t), m))(t)
	b.sync(s, m)
	if got := require.Value(m.VerifyLeader(ctx(t)))(t); got != nil {
		t.Errorf("after a restore: got %v, want no mismatch", got)
	}
}

// TestEmptyReplicaIsAwaited checks that a mirror waits for a record that the stream's leader
// reports, but that the answering replica receives only after replicaLag.
func TestEmptyReplicaIsAwaited(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet}))(t)
	at := readerFrom(m.nc, &m.mu, quiet, nil)
	leader := extent{last: 1, messages: 1, led: true}
	if err := m.catchUp(ctx(t), at, leader); !fault.Is(err, fault.Unavailable) {
		t.Errorf("while the replica is empty: %v", err)
	}
	require.Value(s.put(ctx(t), keyStaged, catalog.StagedLayout{}, 0))(t)
	if err := m.catchUp(ctx(t), at, leader); err != nil || revOf(m, keyStaged) != 1 {
		t.Errorf("the record is at revision %d: %v", revOf(m, keyStaged), err)
	}
}

// TestPartlyFilledReplicaIsAwaited checks that a mirror does not skip the records that a lagging
// replica has yet to receive.
func TestPartlyFilledReplicaIsAwaited(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet}))(t)
	require.Value(s.put(ctx(t), "future.record", catalog.StagedLayout{}, 0))(t)
	at := readerFrom(m.nc, &m.mu, quiet, nil)
	leader := extent{last: 2, messages: 2, led: true}
	if err := m.catchUp(ctx(t), at, leader); !fault.Is(err, fault.Unavailable) {
		t.Errorf("while the replica lacks a record: %v", err)
	}

	require.Value(s.put(ctx(t), keyStaged, catalog.StagedLayout{}, 0))(t)
	if err := m.catchUp(ctx(t), at, leader); err != nil || revOf(m, keyStaged) != 2 {
		t.Errorf("the record is at revision %d: %v", revOf(m, keyStaged), err)
	}
}
