package control

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// TestPollIntervalGrowsWhileIdle checks that the poll interval grows while the control state is idle, and returns to
// minPollInterval after activity.
func TestPollIntervalGrowsWhileIdle(t *testing.T) {
	var polls pollSchedule
	now := time.Now()
	questions := func(hours time.Duration) (n int) {
		for end := now.Add(hours * time.Hour); now.Before(end); now = now.Add(minPollInterval) {
			if polls.due(now, 7) {
				polls.recordPoll(now, 7)
				n++
			}
		}
		return n
	}

	if n := questions(24); n < 24*6 || n > 24*6+12 {
		t.Errorf("%d questions in a quiet day", n)
	}
	polls.reset()
	if now = now.Add(minPollInterval); !polls.due(now, 7) {
		t.Error("nobody asks after something has happened")
	}
	if n := questions(1); n < 12 {
		t.Errorf("%d questions in the hour after", n)
	}

	if !polls.due(polls.lastPoll, 8) {
		t.Error("nobody asks after the connection was made anew")
	}
}

// TestMirrorRecoversFromALostNotification checks that Stir makes a mirror find a change whose
// notification was lost.
func TestMirrorRecoversFromALostNotification(t *testing.T) {
	b := startBroker(t)
	s := b.store()
	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: quiet}))(t)
	m.polls.idlePolls = 100
	b.run(m)
	b.sync(s, m)
	silent := streamConfig(1)
	silent.RePublish = nil
	js := require.Value(jetstream.New(b.connect()))(t)
	if _, err := js.UpdateStream(ctx(t), silent); err != nil {
		t.Fatal(err)
	}

	k, _, err := s.CreateKey(ctx(t), catalog.Key{})
	if err != nil {
		t.Fatal(err)
	}
	if err := Stir(b.connect()); err != nil {
		t.Fatal(err)
	}

	limit := ctx(t)
	for {
		next := m.Updated()
		if m.View().Key(k.ID) != nil {
			return
		}
		select {
		case <-next:
		case <-limit.Done():
			t.Fatal("the change is not seen")
		}
	}
}
