package control

import (
	"context"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// A leader that is cut off still answers polls. Only a write shows that it applies no changes.
//
// The test is not parallel, because a clustered server changes global timers of NATS.
func TestProberNoticesALeaderThatAppliesNothing(t *testing.T) {
	s, link := startReplicatedStore(t)
	m := require.Value(NewMirror(s.nc, MirrorOptions{Log: quiet}))(t)
	(&broker{t: t}).run(m)
	require.NoError(t, m.Fresh(ctx(t)))

	p := NewProber(s, m)
	require.NoError(t, p.Confirm(ctx(t)))

	defer link.Pause()()
	require.NoError(t, m.Fresh(ctx(t)))
	require.NoError(t, p.Confirm(ctx(t))) // the last probe still counts

	p.passed.Store(new(time.Now().Add(-probeValidity)))
	brief, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	if err := p.Confirm(brief); err == nil {
		t.Error("the state is confirmed, although nothing can be written")
	}
}

func TestProberWritesNothingToASingleServer(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	s := b.store()
	m := b.mirror(MirrorOptions{})
	require.NoError(t, m.Fresh(ctx(t)))
	require.NoError(t, NewProber(s, m).Confirm(ctx(t)))
	if got := b.sync(s, m).Revision; got != 0 {
		t.Errorf("got revision %d, want 0", got)
	}
}
