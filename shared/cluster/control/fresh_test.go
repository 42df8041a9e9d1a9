package control

import (
	"context"
	"encoding/json"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// TestFreshShowsEarlierChanges checks that the mirror shows all earlier changes after Fresh returns, and that
// concurrent callers share few requests.
func TestFreshShowsEarlierChanges(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	b.sync(s, m)
	asked := b.connect()
	questions, err := asked.SubscribeSync(InfoSubject)
	if err != nil {
		t.Fatal(err)
	}

	other, err := asked.SubscribeSync(StreamInfoSubject)
	if err != nil {
		t.Fatal(err)
	}
	if err := asked.Flush(); err != nil {
		t.Fatal(err)
	}

	const many = 500
	began := time.Now()
	var all sync.WaitGroup
	for range many {
		all.Go(func() {
			if err := m.Fresh(ctx(t)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()

	// Polls have a minimum interval, so the allowed number of polls depends on the elapsed time.
	most := int(time.Since(began)/(minPollGap/2)) + 2
	if n, _, _ := questions.Pending(); n > most {
		t.Errorf("%d questions for %d who asked", n, many)
	}
	if n, _, _ := other.Pending(); n > most {
		t.Errorf("%d questions for %d who asked", n, many)
	}

	for range 20 {
		k, _, err := s.CreateKey(ctx(t), catalog.Key{})
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Fresh(ctx(t)); err != nil || m.View().Key(k.ID) == nil {
			t.Fatalf("a key made before is not shown: %v", err)
		}
	}

	b.srv.Shutdown()
	if err := m.Fresh(ctx(t)); !fault.Is(err, fault.Unavailable) {
		t.Errorf("without a control state: %v", err)
	}

	b.start(b.url[len("nats://"):])
	limit := ctx(t)
	require.Eventually(t, "the mirror recovers", func() error {
		return m.Fresh(limit)
	}, require.During(limit))
}

// TestACopyWithoutALeaderIsNotFresh simulates a NATS server that is partitioned from its peers but
// still reports its last revision. The mirror must show that server's records, but Fresh must fail.
func TestACopyWithoutALeaderIsNotFresh(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	b.sync(s, m)
	nc := b.connect()
	_, err := nc.Subscribe(InfoSubject, func(msg *nats.Msg) {
		answer, err := nc.Request(StreamInfoSubject, nil, time.Second)
		if err != nil {
			return // the mirror asks again
		}

		var info map[string]json.RawMessage
		if err := json.Unmarshal(answer.Data, &info); err != nil {
			t.Error(err)
		}

		info["cluster"] = json.RawMessage(`{"name":"hangar","replicas":[{"name":"other","current":false}]}`)
		alone, err := json.Marshal(info)
		if err != nil {
			t.Error(err)
		}
		_ = msg.Respond(alone) // fails once the test has ended
	})
	if err != nil {
		t.Fatal(err)
	}

	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
	late := b.mirror(MirrorOptions{})
	if err := late.WaitSynced(ctx(t)); err != nil {
		t.Fatal(err)
	}

	k, rev, err := s.CreateKey(ctx(t), catalog.Key{})
	if err != nil {
		t.Fatal(err)
	}
	if err := late.WaitRevision(ctx(t), rev); err != nil || late.View().Key(k.ID) == nil {
		t.Fatalf("a key that the copy has is not shown: %v", err)
	}

	soon, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()

	if err := late.Fresh(soon); !fault.Is(err, fault.Unavailable) {
		t.Errorf("a copy without a leader is called fresh: %v", err)
	}
	if !late.Current().IsZero() {
		t.Error("a copy without a leader is called current")
	}
}

func TestFreshAtNeedsOnePollIfMessagesTakeNoTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Mirror{pollNow: make(chan struct{}, 1)}
		m.lastResult.Store(&pollResult{next: make(chan struct{})})
		go func() {
			<-m.pollNow
			m.current.Store(new(time.Now()))
			m.finishPoll(nil)
		}()

		require.NoError(t, m.FreshAt(ctx(t), time.Now()))
	})
}

// A mirror that resumes can read past the end that it has polled, if a record is overwritten meanwhile.
// Its next read is then empty, but the earlier ones must still be shown.
func TestChangesAreShownAfterAnEmptyLastRead(t *testing.T) {
	b := startBroker(t)
	s := b.store()
	key, _, err := s.CreateKey(ctx(t), catalog.Key{})
	require.NoError(t, err)
	lease := require.Value(s.put(ctx(t), "test.lease", "first", 0))(t)
	require.Value(s.put(ctx(t), "test.unchanged", "value", 0))(t)

	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet}))(t)
	at := readerFrom(m.nc, &m.mu, quiet, nil)
	require.NoError(t, m.catchUp(ctx(t), at, require.Value(at.pollExtent(ctx(t)))(t)))
	if m.View().Key(key.ID) == nil {
		t.Fatal("the new key is not shown")
	}

	require.Value(s.DeleteKey(ctx(t), m.View(), key.ID))(t)
	lease = require.Value(s.put(ctx(t), "test.lease", "second", lease))(t)
	at.interrupted = true
	end := require.Value(at.pollExtent(ctx(t)))(t)
	require.NoError(t, at.resume(ctx(t)))
	require.Value(s.put(ctx(t), "test.lease", "third", lease))(t)

	require.NoError(t, m.catchUp(ctx(t), at, end))
	if m.View().Key(key.ID) != nil {
		t.Error("the deleted key is still shown")
	}
}
