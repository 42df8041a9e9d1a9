package control

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// maxSingleReads is the largest gap in revisions that is read with one request per revision.
	maxSingleReads = 1024
	// Gaps of more than maxSingleReads revisions are read in batches. The batch size doubles from
	// minBatch up to maxBatch while each batch arrives within the duration fastBatch. Large batches
	// are cheaper, because the NATS server scans all subjects for each batch, but large batches may
	// time out on a slow link.
	minBatch  = 512
	maxBatch  = 1 << 15
	fastBatch = 250 * time.Millisecond
	// resumeRecords is the number of recent records that reader.resume looks for in the control
	// stream.
	resumeRecords = 32
	// maxReadTimeout limits the growth of the timeout: see reader.beginRead.
	maxReadTimeout = 16 * time.Second
)

// errRestored reports that the stream was recreated or restored, so the records read so far are
// invalid.
var errRestored = fault.New(fault.Conflict, "the control stream was recreated or restored")

// errMissed reports that the reader may have missed deletions whose delete markers have since been
// removed.
var errMissed = fault.New(fault.Conflict, "the mirror is too far behind the control stream, and reads it again from the start")

// reader applies new records of the control stream to an in-memory state. A reader is used by one
// goroutine. If a method returns Conflict, the in-memory state is invalid, and the caller must read
// the stream again from the start.
type reader struct {
	nc    *nats.Conn
	mu    sync.Locker // guards the content of state
	state *state
	// created is the stream's creation time, by which a recreated stream is detected.
	created time.Time
	// sameAccount is true if the stream is in the NATS account of this connection.
	sameAccount bool
	// interrupted is true if NATS may have restarted since the reader last read the stream.
	// countPending is true if reading has resumed, but checkCount has not yet ruled out that the
	// stream has lost older records. reconnects is the connection's reconnect count at the last call
	// of resume.
	interrupted, countPending bool
	reconnects                uint64
	// gone is the revision up to which the reader assumes that unread records were purged, for
	// example by an external tool. The reader assumes a purge when records stay missing for too long.
	gone  catalog.Revision
	batch int // size of the next batch
	// readTimeout replaces attemptTimeout after a read has timed out, until the reader has caught up.
	readTimeout time.Duration
}

// readerFrom returns a reader that continues from the given state, if that state had caught up with
// the control stream. For any other state, the reader starts at the beginning of the stream.
func readerFrom(nc *nats.Conn, mu sync.Locker, log *slog.Logger, known *state) *reader {
	r := &reader{nc: nc, mu: mu, state: newState(log)}
	if known != nil && known.complete > 0 {
		r.state = known.clone(log)
		r.state.origin = known
	}
	return r
}

// fromStart returns a reader that reads the whole stream into an empty state.
func (r *reader) fromStart() *reader {
	return &reader{nc: r.nc, mu: r.mu, state: newState(r.state.log), sameAccount: r.sameAccount}
}

// pollExtent asks the stream's leader for the last revision and the message count.
func (r *reader) pollExtent(ctx context.Context) (extent, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()

	subject := InfoSubject
	if r.sameAccount {
		subject = StreamInfoSubject
	}

	now, err := readExtent(ctx, r.nc, subject)
	if errors.Is(err, nats.ErrNoResponders) && !r.sameAccount {
		now, err = readExtent(ctx, r.nc, StreamInfoSubject)
		r.sameAccount = err == nil
	}
	if err != nil {
		return now, err
	}

	switch {
	case now.last < r.state.revision || r.state.revision > 0 && generation(now.last) != generation(r.state.revision):
		return now, errRestored
	case r.created.IsZero():
		r.created = now.created
	case !now.created.Equal(r.created):
		return now, errRestored
	}

	if now.messages == 0 {
		r.gone = now.last
	}
	return now, nil
}

// beginRead returns the context for reading single records. A read that times out doubles the timeout of
// the next. With a fixed timeout, a large record would never arrive over a slow link, or while
// hundreds of processes fetch it at once.
func (r *reader) beginRead(ctx context.Context) (_ context.Context, end func()) {
	timeout := max(r.readTimeout, attemptTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	return ctx, func() {
		if ctx.Err() != nil {
			r.readTimeout = min(2*timeout, maxReadTimeout)
		}
		cancel()
	}
}

// resume checks that reading can continue where it stopped. After an interruption, the control
// stream must still hold the newest record that was read and has not been overwritten since. If
// that record is missing or differs, resume returns Conflict, because NATS may have come back with
// different data.
func (r *reader) resume(ctx context.Context) error {
	s, reconnects := r.state, r.nc.Stats().Reconnects
	if !r.interrupted && r.reconnects == reconnects || s.revision == 0 {
		r.interrupted, r.reconnects = false, reconnects
		return nil
	}

	ctx, endRead := r.beginRead(ctx)
	defer endRead()

	r.mu.Lock()
	last := s.last(resumeRecords)
	r.mu.Unlock()

	from := make([]catalog.Revision, len(last))
	for i, was := range last {
		from[i] = was.rev()
	}

	found, err := readFirst(ctx, r.nc, from)
	if err != nil {
		return err
	}

	for i, was := range last {
		switch now := found[i]; {
		case now == nil: // the replica that answered may be behind
		case now.rev > s.revision: // the record was overwritten
		case !now.is(was):
			return errChanged
		default:
			// All later records, up to the revision of the in-memory state, must have been overwritten
			// too.
			next, err := readFirst(ctx, r.nc, []catalog.Revision{was.rev() + 1})
			if err != nil {
				return err
			}
			if n := next[0]; n != nil && n.rev <= s.revision && (i == 0 || !n.is(last[i-1])) {
				return errChanged
			}
			r.interrupted, r.countPending, r.reconnects = false, true, reconnects
			return nil
		}
	}
	return errChanged
}

var errChanged = fault.New(fault.Conflict, "the control stream no longer has the records that were last read")

// is reports whether a record from the control stream equals an in-memory record.
func (r *record) is(known packedRecord) bool {
	return r.key == known.key() && r.rev == known.rev() && r.marker == known.is(isMarker) && (r.marker || equalJSON(r.value, known.value()))
}

// readNext applies the next batch of records up to the given revision, so that a burst of changes
// produces only one View.
func (r *reader) readNext(ctx context.Context, end catalog.Revision) (more bool, err error) {
	s := r.state
	if s.revision > 0 && s.revision >= end {
		r.readTimeout = 0
		return false, nil
	}

	var records []record
	if next := s.revision + 1; s.revision > 0 && end-next < maxSingleReads {
		readCtx, endRead := r.beginRead(ctx)
		records, err = readNear(readCtx, r.nc, next, end)
		endRead()
		more = len(records) > 0 && records[len(records)-1].rev < end
	} else {
		records, more, err = r.readBatch(ctx, next)
	}

	if err != nil {
		return false, err
	}
	if !more {
		r.readTimeout = 0
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if len(records) > 0 && s.revision > 0 && generation(records[0].rev) != generation(s.revision) {
		return false, errRestored
	}
	for _, r := range records {
		s.apply(r.key, r.value, r.marker, r.rev)
	}

	if s.complete > 0 && s.markers.Gone > s.complete {
		return false, errMissed
	}
	return more, nil
}

func (r *reader) readBatch(ctx context.Context, from catalog.Revision) (records []record, more bool, err error) {
	// The request is not repeated, so a longer timeout would delay the failover from a hung replica.
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()

	r.batch = max(r.batch, minBatch)
	began := time.Now()
	records, more, err = readFrom(ctx, r.nc, from, r.batch)
	switch {
	case err != nil:
		r.batch = minBatch
	case time.Since(began) < fastBatch:
		r.batch = min(2*r.batch, maxBatch)
	}
	return records, more, err
}

// lacksRecords reports whether the in-memory state is empty, or has fewer records than the stream's
// leader counted.
func (r *reader) lacksRecords(leader extent) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.state.revision == 0 || uint64(r.state.records.Len()) < leader.messages
}

// checkCount compares the number of records in the control stream with the number in memory, once
// after an interruption. It returns false if the in-memory state is newer than the given stream
// statistics, so that the counts cannot be compared. Errors: Conflict if the counts differ.
func (r *reader) checkCount(now extent) (counted bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if !r.countPending || r.state.revision > now.last {
		return !r.countPending, nil
	}
	held := uint64(r.state.records.Len())
	forgotten := uint64(0)
	for range r.state.removableMarkers() {
		forgotten++
	}
	if now.messages > held || now.messages+forgotten < held {
		return false, errChanged
	}
	r.countPending = false
	return true, nil
}
