package control

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	attemptTimeout  = 2 * time.Second // of one request to JetStream, which may lack a leader
	replicaLag      = 5 * time.Second // how long replicas may be behind the leader
	resyncPause     = 100 * time.Millisecond
	resyncPauseMax  = 2 * time.Second
	persistInterval = time.Second
)

// MirrorOptions configure a mirror.
type MirrorOptions struct {
	// Log defaults to slog.Default.
	Log *slog.Logger
	// PersistTo is a file that Run keeps an export in: for WaitSaved, otherwise at most
	// once a second after changes, and at its end. A few older ones lie beside it. What it
	// holds at the start is what the process knows: see Doubt. Empty keeps none.
	PersistTo string
	// Known is what PersistTo holds, for who has read it. Nil: it is read.
	Known *Copy
	// Borrow asks other processes for a copy. It is called by a mirror that knows nothing and
	// cannot reach the control state, as in a home whose power and line failed together. Nil:
	// nobody is asked.
	Borrow func(context.Context) (*Copy, error)
	// Guest says that PersistTo is in a folder that may be another cluster's: a copy is only
	// made there once Settle was called.
	Guest bool
	// Shared reports whether machines without the root key may host the control state. A restore
	// may then be their doing, so it does not roll back signed records. Nil means never. It must
	// not block.
	Shared func() bool
	// Alone reports whether this process is the whole cluster. No merge then needs its export, so
	// WaitSaved does not wait. Nil means never.
	Alone func() bool
	// Replicate, unless nil, copies PersistTo to other disks. Each change is then saved and replicated
	// before the mirror shows it, and before a Store acknowledges it.
	Replicate func() error
}

// Mirror follows the control state and shows it as a View. It never writes. Once it
// knows a cluster it shows no older state of it and no other cluster's: see Doubt.
// All methods are safe for concurrent use.
type Mirror struct {
	nc         *nats.Conn
	log        *slog.Logger
	borrow     func(context.Context) (*Copy, error) // see MirrorOptions
	exportFile *exportFile                          // of the goroutine of keepPersisted once Run is called; nil: no copy is kept
	guest      atomic.Bool
	replicate  func() error // see MirrorOptions
	alone      func() bool  // see MirrorOptions

	saveNow   chan struct{}                 // ends the pause of keepPersisted
	saveTried atomic.Uint64                 // the revision that keepPersisted has last saved, or failed to save
	saveEnded atomic.Pointer[chan struct{}] // closed when saveTried is next stored

	wanted atomic.Uint64 // the newest revision that somebody has heard of
	poke   chan struct{} // says that wanted has changed

	mistrust   atomic.Pointer[error] // see Doubt
	doubt      chan struct{}         // asks for a look; see Fresh
	pollNow    chan struct{}         // asks for a poll without minPollGap; see FreshAt
	polls      pollSchedule          // of the goroutine of Run
	lastResult atomic.Pointer[pollResult]
	lostKey    atomic.Pointer[string] // see VerifyLeader
	replicated atomic.Bool            // several NATS servers hosted the stream at the last poll

	current atomic.Pointer[time.Time] // see Current; nil before the first
	view    atomic.Pointer[View]
	updated atomic.Pointer[chan struct{}] // closed when the next view is published
	changed atomic.Pointer[chan struct{}] // closed when the layout next changes
	synced  chan struct{}                 // closed by the first published view
	once    sync.Once

	mu    sync.Mutex
	state *state // guarded by mu; replaced as a whole after a resynchronisation
	known *state // what the copy held at the start, nil for nothing; never changed
	// unsaved are the keys of records that were changed since the copy was written,
	// unsavedAll says that these are not all; guarded by mu.
	unsaved      []string
	unsavedAll   bool
	unreplicated error // the last result of saveReplicated; guarded by mu
}

// NewMirror makes a mirror. It shows an empty view until Run has caught up. Errors
// are those of a copy that cannot be read or was kept by a later version.
func NewMirror(nc *nats.Conn, o MirrorOptions) (*Mirror, error) {
	o.Log = cmp.Or(o.Log, slog.Default())
	m := &Mirror{nc: nc, log: o.Log, borrow: o.Borrow, replicate: o.Replicate, poke: make(chan struct{}, 1), doubt: make(chan struct{}, 1), synced: make(chan struct{})}
	m.pollNow = make(chan struct{}, 1)
	m.alone, m.saveNow = o.Alone, make(chan struct{}, 1)
	m.saveEnded.Store(new(make(chan struct{})))
	m.lastResult.Store(&pollResult{next: make(chan struct{})})
	m.view.Store(emptyView())
	m.guest.Store(o.Guest)
	m.updated.Store(new(make(chan struct{})))
	m.changed.Store(new(make(chan struct{})))
	if o.PersistTo != "" {
		m.exportFile = &exportFile{file: o.PersistTo, log: o.Log}
		c, err := m.exportFile.load(o.Known)
		if err != nil {
			return nil, err
		}
		if c != nil {
			m.known, m.unsaved, m.unsavedAll = c.state, c.changed, c.changedAll
		}
	}
	m.View().verifier.load(o, m.known)
	return m, nil
}

// View returns the newest picture. Never nil.
func (m *Mirror) View() *View { return m.view.Load() }

// Current returns when the mirror last knew that it shows every change there was;
// the zero time before it first did. While nothing happens that may be minutes ago:
// see Fresh.
func (m *Mirror) Current() time.Time { return valueOf(m.current.Load()) }

// WaitSynced returns once the mirror has caught up with the stream for the
// first time, or with ctx's error.
func (m *Mirror) WaitSynced(ctx context.Context) error {
	select {
	case <-m.synced:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// WaitRevision returns once the mirror has applied every change up to rev, or
// with ctx's error.
func (m *Mirror) WaitRevision(ctx context.Context, rev catalog.Revision) error {
	for {
		next := m.Updated() // before the look at the view, so that no update is missed
		if m.View().Revision >= rev {
			return nil
		}
		m.want(rev)
		select {
		case <-next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Updated is closed when the next view is published.
func (m *Mirror) Updated() <-chan struct{} { return *m.updated.Load() }

// Changed is closed when the layout next changes. Take it before looking at
// View, then wait.
func (m *Mirror) Changed() <-chan struct{} { return *m.changed.Load() }

// Run follows the control state until ctx ends. It waits for a stream that
// does not exist yet, and survives restarts and losses of the server: whatever
// happened, it ends up with the stream's content. It returns an error only if
// the last persisted copy could not be written.
func (m *Mirror) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	var persistErr error
	if m.exportFile != nil && m.replicate == nil {
		wg.Go(func() { persistErr = m.keepPersisted(ctx) })
	}
	retry, started := patience.NewBackoff(resyncPause, resyncPauseMax), time.Now()
	at := readerFrom(m.nc, &m.mu, m.log, m.known)
	for ctx.Err() == nil {
		began := time.Now()
		err := m.follow(ctx, at)
		m.polls.reset()
		m.finishPoll(err)
		if ctx.Err() != nil {
			break
		}
		if fault.Is(err, fault.Conflict) || errors.Is(err, jetstream.ErrStreamNotFound) {
			at = at.fromStart()
		}
		m.goWithout(ctx, err, started)
		if time.Since(began) > minPollInterval || errors.Is(err, errRestored) { // the outage is over
			retry.Reset()
		}
		level := slog.LevelWarn
		if errors.Is(err, jetstream.ErrStreamNotFound) && m.View().Revision == 0 {
			level = slog.LevelDebug // a new cluster: the stream is about to be made
		}
		pause := retry.Next()
		m.log.Log(ctx, level, "cannot watch the control state at the moment", "error", err, "pause", pause)
		_ = patience.Sleep(ctx, pause) // the loop looks at ctx
	}
	wg.Wait()
	return persistErr
}

// goWithout decides what to show while the stream cannot be followed. One that is
// gone is not waited for; one that does not answer is for a while, at the start.
func (m *Mirror) goWithout(ctx context.Context, why error, started time.Time) {
	switch {
	case errors.Is(why, jetstream.ErrStreamNotFound):
		m.distrust(ctx, fault.New(fault.NotFound, "NATS has lost the control state"))
	case m.View().Revision == 0 && time.Since(started) > replicaLag:
		m.borrowCopy(ctx)
		m.distrust(ctx, fault.Wrap(fault.Unavailable, why, "the control state cannot be reached"))
	}
}

// borrowCopy makes what another process knows what this one knows, if it knows nothing.
func (m *Mirror) borrowCopy(ctx context.Context) {
	m.mu.Lock()
	knows := m.state != nil || m.known != nil
	m.mu.Unlock()
	if knows || m.borrow == nil {
		return
	}
	c, err := m.borrow(ctx)
	if err != nil {
		m.log.WarnContext(ctx, "cannot fetch a copy of the control state from another process", "error", err)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known = c.state
}

// follow reads on from at until something fails. Conflict means that at is of
// no use any more.
func (m *Mirror) follow(ctx context.Context, at *reader) error {
	sub, err := m.nc.Subscribe(ChangedSubject, func(msg *nats.Msg) {
		rev, _ := strconv.ParseUint(msg.Header.Get(sequenceHeader), 10, 64) // 0 for Stir
		m.want(rev)
	})
	if err != nil {
		return fault.Wrap(fault.Unavailable, err, "changes of the control state")
	}
	// Fails only when the connection, and with it the subscription, has gone.
	defer func() { _ = sub.Unsubscribe() }()
	at.interrupted = at.state.revision > 0
	for {
		asked, reconnects := time.Now(), m.nc.Stats().Reconnects
		end, err := at.pollExtent(ctx)
		if err == nil {
			err = at.resume(ctx)
		}
		if err != nil {
			return err
		}
		m.polls.recordPoll(asked, reconnects)
		m.replicated.Store(end.replicated)
		led := end.led
		for more := true; more; {
			if err := m.catchUp(ctx, at, end); err != nil {
				return err
			}
			if err := m.Doubt(); err != nil {
				m.finishPoll(err)
			} else if !led {
				m.polls.reset()             // a leader may be there again soon
				m.finishPoll(errLeaderless) // what is there is shown, and not taken for all there is
			} else {
				m.current.Store(&asked)
				m.finishPoll(nil)
			}
			if more, err = m.await(ctx); err != nil {
				return err
			}
			end = extent{last: m.wanted.Load()}
		}
	}
}

// await returns when there may be something to read. more says that it is up to what is
// wanted; otherwise the leader has to be asked how far that is.
func (m *Mirror) await(ctx context.Context) (more bool, err error) {
	look := time.NewTicker(minPollInterval)
	defer look.Stop()
	for {
		select {
		case <-m.poke:
			m.polls.reset()
			return true, nil
		case <-m.doubt:
			return false, waitPollGap(ctx, m.polls.lastPoll)
		case <-m.pollNow:
			return false, nil
		case <-look.C:
			if m.polls.due(time.Now(), m.nc.Stats().Reconnects) {
				return false, nil
			}
		case <-ctx.Done():
			return false, ctx.Err()
		}
	}
}

// errReplicaFilling says that the replica which answers lacks records that the leader has, as just
// after the stream has moved. Taking them for removed would skip them permanently.
var errReplicaFilling = fault.New(fault.Unavailable, "the nearest replica of the control state is still being filled")

// catchUp reads until the mirror has what was written up to end, and publishes
// that. The replica that answers may be behind the leader that said where the
// stream ends, so it is asked again, until it must be that a tool removed what
// was last there. Until the mirror has caught up for the first time, its old view
// is better than half of the new one.
func (m *Mirror) catchUp(ctx context.Context, at *reader, end extent) error {
	for began := time.Now(); ; {
		// This is decided before the read, because a slow response shows the replica as it was then.
		lagIsOver := time.Since(began) > replicaLag
		more, err := at.readNext(ctx, end.last)
		if err != nil {
			return err
		}
		if more {
			continue
		}
		if at.state.revision < end.last && lagIsOver {
			if at.gone < end.last && at.lacksRecords(end) {
				return errReplicaFilling
			}
			at.gone = max(at.gone, end.last)
			m.wanted.CompareAndSwap(end.last, 0)
		}
		reached := at.state.revision >= end.last || at.gone >= end.last
		if reached {
			switch counted, err := at.checkCount(end); {
			case err != nil:
				return err
			case !counted && lagIsOver:
				return errChanged // all the time
			case !counted:
				if end, err = at.pollExtent(ctx); err != nil {
					return err
				}
				continue
			}
		}
		// Earlier reads count too: they may have been followed by an error or by another poll.
		unpublished := at.state.revision > m.View().Revision
		if current := m.isCurrent(at.state); current && unpublished || !current && reached {
			if at.state.revision == 0 {
				at.state.revision = at.gone // all that was ever written is gone
			}
			if current || m.accept(ctx, at.state) {
				m.publish(at.state)
			}
		}
		if reached {
			m.mu.Lock()
			at.state.complete = at.state.revision
			m.mu.Unlock()
			return nil
		}
		if err := patience.SleepAbout(ctx, 10*time.Millisecond); err != nil {
			return err
		}
	}
}

// want has follow read up to rev without delay.
func (m *Mirror) want(rev catalog.Revision) {
	for now := m.wanted.Load(); rev > now && !m.wanted.CompareAndSwap(now, rev); now = m.wanted.Load() {
	}
	patience.Wake(m.poke)
}

func (m *Mirror) isCurrent(s *state) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state == s
}

// publish shows s to everybody.
func (m *Mirror) publish(s *state) {
	m.finishPoll(nil) // the control state can be reached
	m.mu.Lock()
	old := m.view.Load()
	if m.state != s {
		m.state = s
		m.unsavedAll = m.unsavedAll || s.origin == nil || s.origin != m.known
	}
	if m.exportFile != nil && !m.unsavedAll {
		m.unsaved = append(m.unsaved, s.changed...)
	}
	m.known, s.origin = nil, nil // what is shown takes its place
	v := s.snapshot(old)
	m.saveReplicated(v)
	m.view.Store(v)
	m.mu.Unlock()
	m.once.Do(func() { close(m.synced) })
	renew(&m.updated)
	if v.Layout != old.Layout {
		renew(&m.changed)
	}
}

// renew closes the channel in p and puts a new one in its place.
func renew(p *atomic.Pointer[chan struct{}]) {
	c := make(chan struct{})
	close(*p.Swap(&c))
}
