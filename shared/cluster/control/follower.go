package control

import (
	"context"
	"encoding/gob"
	"io"
	"iter"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A follower is a Mirror that copies the views of another Mirror, its source, instead of reading
// NATS. It shows only records that the source has verified and saved, and needs no root key. Both
// run the same binary on one machine, so the messages have no version.

// pollReportGap is the least time between two reports of polls for which a follower has not asked.
const pollReportGap = time.Second

// followerRequest passes on a call of Fresh or WaitRevision.
type followerRequest struct {
	Uptime time.Duration // of the follower
	Poll   bool
	Want   catalog.Revision
}

// viewUpdate turns a follower's view into the source's.
type viewUpdate struct {
	Changed          []packedRecord
	Removed          []string
	Revision, Access catalog.Revision
	// The verifier may override this field of the cluster record.
	ClusterID string
	// Current is a lower bound of the source's Current, as the follower's uptime.
	Current   time.Duration
	PollError string
}

// Feed sends the mirror's views to a follower until the connection fails, and then closes it.
func (m *Mirror) Feed(ctx context.Context, conn io.ReadWriteCloser) error {
	f := &feed{source: m}
	return duplex(ctx, conn, f.send, f.receive)
}

// NewFollower returns a mirror, and the function that replaces its Run: it applies the output of Feed
// until the connection fails or ctx ends.
func NewFollower(conn io.ReadWriteCloser, log *slog.Logger) (m *Mirror, run func(context.Context) error, err error) {
	m, err = NewMirror(nil, MirrorOptions{Log: log})
	f := &follower{mirror: m, started: time.Now()}
	return m, func(ctx context.Context) error { return duplex(ctx, conn, f.send, f.receive) }, err
}

// duplex runs both directions of a connection until one fails.
func duplex(ctx context.Context, conn io.ReadWriteCloser, send func(context.Context, *gob.Encoder) error, receive func(*gob.Decoder) error) error {
	g, running := errgroup.WithContext(ctx)
	context.AfterFunc(running, func() { _ = conn.Close() }) // only interrupts the other direction
	g.Go(func() error { return send(running, gob.NewEncoder(conn)) })
	g.Go(func() error { return receive(gob.NewDecoder(conn)) })

	if err := g.Wait(); ctx.Err() == nil {
		return err
	}
	return ctx.Err()
}

// feed is the source's end of the connection.
type feed struct {
	source *Mirror
	// started is the follower's start, late by the transit time of the fastest request.
	started atomic.Pointer[time.Time]
	// pollAsked is the arrival of the last request for a poll.
	pollAsked atomic.Pointer[time.Time]
}

func (f *feed) receive(in *gob.Decoder) error {
	for {
		var r followerRequest
		if err := in.Decode(&r); err != nil {
			return err
		}

		now := time.Now()
		started := now.Add(-r.Uptime)
		if known := f.started.Load(); known == nil || started.Before(*known) {
			f.started.Store(&started)
		}

		if r.Poll {
			f.pollAsked.Store(&now)
			patience.Wake(f.source.doubt)
		}
		if r.Want > f.source.View().Revision {
			f.source.want(r.Want)
		}
	}
}

func (f *feed) send(ctx context.Context, out *gob.Encoder) error {
	sent := emptyView()
	var sentCurrent time.Time
	var sentErr error
	for {
		updated := f.source.Updated()
		poll := f.source.lastResult.Load()
		current := f.source.Current() // before the view, which is then at least as new
		view := f.source.View()

		awaited := valueOf(f.pollAsked.Load()).After(sentCurrent)
		if view != sent || awaited || poll.err != nil || sentErr != nil || current.Sub(sentCurrent) > pollReportGap {
			u := difference(sent, view)
			if started := f.started.Load(); started != nil {
				u.Current = current.Sub(*started)
			}
			if poll.err != nil {
				u.PollError = Reason(poll.err)
			}
			if err := out.Encode(u); err != nil {
				return err
			}

			sent = view
			sentCurrent = current
			sentErr = poll.err
		}

		select {
		case <-updated:
		case <-poll.next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// difference compares the records themselves, because the verifier may put an older one back.
func difference(from, to *View) viewUpdate {
	u := viewUpdate{Revision: to.Revision, Access: to.Access, ClusterID: to.Cluster.ID}
	if from == to {
		return u
	}

	next, stop := iter.Pull(under(from.records, ""))
	defer stop()

	old, more := next()
	for now := range under(to.records, "") {
		for ; more && old.key() < now.key(); old, more = next() {
			u.Removed = append(u.Removed, old.key())
		}
		if old != now {
			u.Changed = append(u.Changed, now)
		}
		if more && old.key() == now.key() {
			old, more = next()
		}
	}

	for ; more; old, more = next() {
		u.Removed = append(u.Removed, old.key())
	}
	return u
}

// follower is the receiving end of the connection.
type follower struct {
	mirror  *Mirror
	started time.Time
}

func (f *follower) send(ctx context.Context, out *gob.Encoder) error {
	var r followerRequest
	for {
		r.Uptime = time.Since(f.started)
		if err := out.Encode(r); err != nil {
			return err
		}

		select {
		case <-f.mirror.doubt:
			r = followerRequest{Poll: true}
		case <-f.mirror.pollNow:
			r = followerRequest{Poll: true}
		case <-f.mirror.poke:
			r = followerRequest{Want: f.mirror.wanted.Swap(0)}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (f *follower) receive(in *gob.Decoder) error {
	m := f.mirror
	s := newState(slog.New(slog.DiscardHandler)) // the source has logged unreadable records
	for {
		var u viewUpdate
		if err := in.Decode(&u); err != nil {
			return err
		}

		if len(u.Changed)+len(u.Removed) > 0 || u.Revision != m.View().Revision {
			m.mu.Lock()
			s.applyUpdate(u)
			m.mu.Unlock()
			m.publish(s)
		}

		if u.Current > 0 {
			m.current.Store(new(f.started.Add(u.Current)))
		}
		if u.PollError != "" {
			m.finishPoll(fault.New(fault.Unavailable, "%s", u.PollError))
		} else {
			m.finishPoll(nil)
		}
	}
}

func (s *state) applyUpdate(u viewUpdate) {
	for _, key := range u.Removed {
		s.remove(key)
		_ = s.applySingleton(key, nil, true) // a deletion decodes nothing
	}
	for _, r := range u.Changed {
		s.remove(r.key())
		s.apply(r.key(), r.value(), r.is(isMarker), r.rev())
	}

	s.revision = u.Revision
	s.access = u.Access
	s.cluster.ID = u.ClusterID
}

func (s *state) remove(key string) {
	if was, had := s.records.Delete(searchKey(key)); had {
		s.reindex(was, nil)
	}
}
