package control

import (
	"bytes"
	"context"
	"errors"
	"regexp"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	operationTimeout = 10 * time.Second // of an operation whose caller sets no deadline
	casAttempts      = 50
)

// StoreOptions configure a store.
type StoreOptions struct {
	// Replicas of the stream: 1, 3 or 5. 0 means 1 for a new stream, and what
	// it has for an existing one.
	Replicas int
	// Existing refuses to make the stream, or to go on with one that holds nothing:
	// NotFound.
	Existing bool
	// Mirror, unless nil, knows what the stream must go on from: while it doubts the
	// stream nothing is changed.
	Mirror *Mirror
}

// Store changes the control state. Every change is a compare-and-set of one
// record, decided on what the stream's leader holds; operations on several
// records order their writes so that a crash between two leaves nothing
// half-made that a View would show.
//
// All methods are safe for concurrent use, also by several processes. A nil
// error means that a majority of the stream's replicas holds the change; the
// revision returned is the one a mirror must reach to show it. Errors: Conflict
// (changed since it was read), Unavailable (nothing happened), Indeterminate
// (may have happened: look, then repeat), Invalid, NotFound, AlreadyExists.
type Store struct {
	nc       *nats.Conn
	js       jetstream.JetStream
	replicas func() int // replica count with which a lost stream is created again; 0 means 1
	stream   jetstream.Stream
	mirror   *Mirror // may be nil
}

// OpenStore connects to the control stream and creates it when there is none.
// It waits for JetStream to have a leader until ctx ends.
func OpenStore(ctx context.Context, nc *nats.Conn, o StoreOptions) (*Store, error) {
	js, err := jetstream.New(nc)
	if err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "control store")
	}
	s := &Store{nc: nc, js: js, mirror: o.Mirror, replicas: func() int { return o.Replicas }}
	err = attempts(ctx, func(ctx context.Context) (err error) {
		s.stream, err = openStream(ctx, js, o)
		return err
	})
	if fault.Is(err, fault.NotFound) {
		return nil, err
	}
	if err != nil {
		return nil, unavailable(err)
	}
	return s, nil
}

func openStream(ctx context.Context, js jetstream.JetStream, o StoreOptions) (jetstream.Stream, error) {
	fresh := streamConfig(max(o.Replicas, 1))
	fresh.AllowAtomicPublish = hasBatches(js.Conn())

	have, err := js.Stream(ctx, streamName)
	missing := errors.Is(err, jetstream.ErrStreamNotFound)
	switch {
	case o.Existing && (missing || err == nil && have.CachedInfo().State.Msgs == 0):
		return nil, fault.New(fault.NotFound, "NATS holds no control state")
	case missing:
		return js.CreateStream(ctx, fresh)
	case err != nil:
		return nil, err
	}
	now := have.CachedInfo().Config
	want := now
	if o.Replicas != 0 {
		want.Replicas = o.Replicas
	}
	// A stream of an earlier version lacks these.
	want.AllowDirect, want.RePublish = fresh.AllowDirect, fresh.RePublish
	want.AllowAtomicPublish = now.AllowAtomicPublish || fresh.AllowAtomicPublish
	if want.Replicas == now.Replicas && want.AllowAtomicPublish == now.AllowAtomicPublish && now.AllowDirect && now.RePublish != nil && *now.RePublish == *want.RePublish {
		return have, nil
	}
	return js.UpdateStream(ctx, want)
}

func streamConfig(replicas int) jetstream.StreamConfig {
	return jetstream.StreamConfig{
		Name:              streamName,
		Description:       "Hangar control state",
		Subjects:          []string{subjectPrefix + ">"},
		MaxMsgsPerSubject: 1,
		Discard:           jetstream.DiscardNew,
		Storage:           jetstream.FileStorage,
		Replicas:          replicas,
		DenyDelete:        true,
		AllowRollup:       true, // a key-value bucket for every client, as ADR-8 of NATS has it
		AllowDirect:       true, // mirrors read from any replica; a Store asks the leader
		RePublish:         &jetstream.RePublish{Source: subjectPrefix + ">", Destination: ChangedSubject, HeadersOnly: true},
	}
}

// attempts calls f with a short deadline until it succeeds, fails for good or
// ctx ends: requests to a JetStream without a leader are never answered.
func attempts(ctx context.Context, f func(ctx context.Context) error) error {
	return patience.Retry{Delay: 50 * time.Millisecond, Jitter: true, If: transient}.Do(ctx, func() error {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		return f(attempt)
	})
}

// boundedAttempts is attempts, limited to operationTimeout if ctx has no deadline.
func boundedAttempts(ctx context.Context, f func(ctx context.Context) error) error {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	return attempts(ctx, f)
}

// unsent reports whether err says that a request did not reach JetStream.
func unsent(err error) bool {
	for _, e := range []error{nats.ErrNoResponders, jetstream.ErrNoStreamResponse, nats.ErrConnectionReconnecting,
		nats.ErrReconnectBufExceeded, nats.ErrDisconnected} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// transient reports whether the same request may succeed a little later.
func transient(err error) bool {
	var api *jetstream.APIError
	return unsent(err) || errors.Is(err, errLeaderless) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nats.ErrTimeout) ||
		errors.As(err, &api) && (api.Code == 503 || api.ErrorCode == errNoPeers || api.ErrorCode == errNoStore || api.ErrorCode == errWritePending)
}

// errNoPeers is how JetStream refuses a stream for which too few servers are
// there, which is so for a moment when all start together.
const errNoPeers jetstream.ErrorCode = 10005

// errNoStore is how JetStream says that it cannot make a stream's files: those of one that
// was deleted a moment ago may still be there.
const errNoStore jetstream.ErrorCode = 10049

func unavailable(err error) error {
	return fault.Wrap(fault.Unavailable, err, "control state cannot be reached")
}

// withDeadline bounds an operation whose caller did not.
func withDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, operationTimeout)
}

// read returns a record as the stream's leader holds it; rev 0 when there
// never was one.
func (s *Store) read(ctx context.Context, key string) (e entry, err error) {
	err = boundedAttempts(ctx, func(ctx context.Context) (err error) {
		e, err = readLast(ctx, s.nc, key)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			e, err = entry{marker: true}, nil
		}
		return err
	})
	return e, unavailable(err)
}

// maxRecordKey has room for a name of 128 bytes that are all escaped.
const maxRecordKey = 400

var recordKey = regexp.MustCompile(`^[-/_=a-zA-Z0-9]+(\.[-/_=a-zA-Z0-9]+)*$`)

// validRecordKey guards against keys that NATS would take for a wildcard.
func validRecordKey(key string) error {
	if len(key) > maxRecordKey || !recordKey.MatchString(key) {
		return fault.New(fault.Invalid, "%q cannot be a control key", key)
	}
	return nil
}

// write replaces what the key held at revision expect. When an answer is lost
// it repeats the same compare-and-set, which can take effect only once, and
// recognises its own record; so it ends up knowing, unless time runs out or
// somebody changed the record meanwhile.
func (s *Store) write(ctx context.Context, key string, e entry, expect catalog.Revision) (catalog.Revision, error) {
	e, err := s.sign(key, e, expect)
	if err != nil {
		return 0, err
	}
	return s.writeObserved(ctx, key, e, expect)
}

// writeAfter is write to a stream that must have come past the revision known.
func (s *Store) writeAfter(ctx context.Context, key string, e entry, expect, known catalog.Revision) (catalog.Revision, error) {
	if err := validRecordKey(key); err != nil {
		return 0, err
	}
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	msg := conditionalWrite(key, e, expect)
	lost := false // an earlier attempt may have taken effect
	for {
		attempt, stop := context.WithTimeout(ctx, attemptTimeout)
		rev, unheard, err := order(attempt, s.nc, msg)
		stop()
		lost = lost || unheard
		switch {
		case err == nil && rev <= known:
			return 0, fault.New(fault.Indeterminate, "write %q: NATS holds an old copy of the control state, so this change will be lost", key)
		case err == nil:
			return rev, nil
		case hasCode(err, errConflict) && lost:
			return s.settle(ctx, key, e, expect)
		case hasCode(err, errConflict):
			return 0, fault.Wrap(fault.Conflict, err, "%q was changed", key)
		}
		lost = lost || !unsent(err) && !hasCode(err, errWritePending)
		if !transient(err) || patience.SleepAbout(ctx, 50*time.Millisecond) != nil {
			if lost {
				return 0, fault.Wrap(fault.Indeterminate, err, "write %q", key)
			}
			return 0, unavailable(err)
		}
	}
}

// conditionalWrite returns the message that replaces a record if it has the expected revision.
func conditionalWrite(key string, e entry, expect catalog.Revision) *nats.Msg {
	msg := nats.NewMsg(subjectPrefix + key)
	msg.Data = e.value
	msg.Header.Set(jetstream.ExpectedLastSubjSeqHeader, strconv.FormatUint(expect, 10))
	if e.marker {
		msg.Header.Set(operationKey, markerOperation)
	}
	return msg
}

// known is the newest revision that the mirror has seen. Errors: Unavailable, the
// stream is not to be trusted.
func (s *Store) known() (catalog.Revision, error) {
	if s.mirror == nil {
		return 0, nil
	}
	if err := s.mirror.Doubt(); err != nil {
		return 0, fault.Wrap(fault.Unavailable, err, "nothing can be changed")
	}
	return s.mirror.View().Revision, nil
}

// settle decides what became of a write whose answer was lost.
func (s *Store) settle(ctx context.Context, key string, e entry, expect catalog.Revision) (catalog.Revision, error) {
	now, err := s.read(ctx, key)
	switch {
	case err != nil:
		return 0, fault.Wrap(fault.Indeterminate, err, "write %q", key)
	case now.resultsFrom(e, expect):
		return now.rev, nil
	default:
		return 0, fault.New(fault.Indeterminate, "%q was changed while its write went unanswered", key)
	}
}

// resultsFrom reports whether a stored record is the result of a write that expected the given revision.
func (e entry) resultsFrom(written entry, expect catalog.Revision) bool {
	return e.rev > expect && e.marker == written.marker && bytes.Equal(e.value, written.value)
}

// JetStream's refusals of a compare-and-set.
const (
	// errConflict means that the key has another revision than the expected one.
	errConflict = jetstream.JSErrCodeStreamWrongLastSequence
	// errWritePending means that an earlier write of the key awaits its commit. That may be a copy of
	// the same request, so the outcome is still open.
	errWritePending = jetstream.JSErrCodeStreamWrongLastSequenceConstant
)

func hasCode(err error, code jetstream.ErrorCode) bool {
	api, ok := errors.AsType[*jetstream.APIError](err)
	return ok && api.ErrorCode == code
}

// load reads a record. A missing one is nil with the revision that a create
// must expect.
func load[T any](ctx context.Context, s *Store, key string) (*T, catalog.Revision, error) {
	v, e, err := loadEntry[T](ctx, s, key)
	return v, e.rev, err
}

// loadEntry is load for who will rewrite the record.
func loadEntry[T any](ctx context.Context, s *Store, key string) (*T, entry, error) {
	if err := validRecordKey(key); err != nil {
		return nil, entry{}, err
	}
	e, err := s.read(ctx, key)
	if err == nil {
		e, err = s.verified(ctx, key, e)
	}
	if err != nil || e.marker {
		return nil, e, err
	}
	v, err := openEntry[T](s, key, e)
	return v, e, err
}

// openEntry decodes a record and decrypts its secrets.
func openEntry[T any](s *Store, key string, e entry) (*T, error) {
	v, err := decodeRecord[T](e.value)
	if err == nil {
		openSecrets(s.seals(), key, v)
	}
	return v, err
}

// put writes v as what follows revision expect, whatever was there: see rewrite.
func (s *Store) put(ctx context.Context, key string, v any, expect catalog.Revision) (catalog.Revision, error) {
	if err := s.checkFormat(key); err != nil {
		return 0, err
	}
	undo, err := s.sealSecrets(ctx, key, v)
	if err != nil {
		return 0, err
	}
	defer undo()
	b, err := encodeRecord(v)
	if err != nil {
		return 0, err
	}
	return s.write(ctx, key, entry{value: b}, expect)
}

// rewrite writes v, which was read from e and changed since, in its place.
func rewrite[T any](ctx context.Context, s *Store, key string, v *T, e entry) (catalog.Revision, error) {
	if e.marker {
		return s.put(ctx, key, v, e.rev)
	}
	b, err := encodeChanged(ctx, s, key, v, e)
	if err != nil {
		return 0, err
	}
	// A process without the root key may confirm a record, as a start does.
	if isSigned(key) && s.mirror != nil && s.mirror.View().CheckSigning() != nil && sameData(e.value, b) {
		return e.rev, nil
	}
	return s.write(ctx, key, entry{value: b}, e.rev)
}

// encodeChanged returns the unsigned record of v, which was read from e and then changed.
func encodeChanged[T any](ctx context.Context, s *Store, key string, v *T, e entry) ([]byte, error) {
	if err := s.checkFormat(key); err != nil {
		return nil, err
	}
	undo, err := s.sealSecrets(ctx, key, v)
	if err != nil {
		return nil, err
	}
	defer undo()
	return rewriteRecord(e.value, v)
}

// create writes v where there is nothing. AlreadyExists otherwise.
func create[T any](ctx context.Context, s *Store, key string, v *T) (catalog.Revision, error) {
	now, expect, err := load[T](ctx, s, key)
	if err != nil {
		return 0, err
	}
	if now != nil {
		return 0, fault.New(fault.AlreadyExists, "%q exists", key)
	}
	rev, err := s.put(ctx, key, v, expect)
	if fault.Is(err, fault.Conflict) {
		return 0, fault.Wrap(fault.AlreadyExists, err, "%q exists", key)
	}
	return rev, err
}

// remove deletes what the key held at revision expect.
func (s *Store) remove(ctx context.Context, key string, expect catalog.Revision) (catalog.Revision, error) {
	return s.write(ctx, key, entry{marker: true}, expect)
}

// modify applies change to a record until no other writer came between. When
// there is no record it returns missing.
func modify[T any](ctx context.Context, s *Store, key string, missing error, change func(*T) error) (*T, catalog.Revision, error) {
	return modifyOr(ctx, s, key, func() (*T, error) { return nil, missing }, change)
}

// upsert is modify for a record that counts as its zero value while there is
// none.
func upsert[T any](ctx context.Context, s *Store, key string, change func(*T) error) (catalog.Revision, error) {
	_, rev, err := modifyOr(ctx, s, key, func() (*T, error) { return new(T), nil }, change)
	return rev, err
}

func modifyOr[T any](ctx context.Context, s *Store, key string, missing func() (*T, error), change func(*T) error) (*T, catalog.Revision, error) {
	for try := 0; ; try++ {
		v, e, err := loadEntry[T](ctx, s, key)
		if err == nil && v == nil {
			v, err = missing()
		}
		if err != nil {
			return nil, 0, err
		}
		if err := change(v); errors.Is(err, catalog.ErrUnchanged) {
			return v, e.rev, nil
		} else if err != nil {
			return nil, 0, err
		}
		next, err := rewrite(ctx, s, key, v, e)
		if err == nil {
			return v, next, nil
		}
		if !fault.Is(err, fault.Conflict) || try == casAttempts {
			return nil, 0, err
		}
		if err := patience.SleepAbout(ctx, 5*time.Millisecond); err != nil {
			return nil, 0, unavailable(err)
		}
	}
}

// Sync returns a view that holds every change completed before the call.
func (s *Store) Sync(ctx context.Context, m *Mirror) (*View, error) {
	ctx, cancel := withDeadline(ctx)
	defer cancel()
	var now extent
	err := attempts(ctx, func(ctx context.Context) (err error) {
		if now, err = readExtent(ctx, s.nc, StreamInfoSubject); err == nil && !now.led {
			err = errLeaderless
		}
		return err
	})
	if err != nil {
		return nil, unavailable(err)
	}
	if err := m.WaitSynced(ctx); err != nil {
		return nil, unavailable(err)
	}
	if err := m.WaitRevision(ctx, now.last); err != nil {
		return nil, unavailable(err)
	}
	for fault.Is(m.Doubt(), fault.Unavailable) && patience.SleepAbout(ctx, 10*time.Millisecond) == nil {
		// It has begun with its copy and looks at the stream now.
	}
	if err := m.Doubt(); err != nil {
		return nil, unavailable(err)
	}
	return m.View(), nil
}
