package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Restore replaces the content of the control stream with an export. Unless `force` is true,
// Restore returns AlreadyExists if data would be lost. Data would be lost if the stream is at least
// as new as the export, or belongs to another cluster that has been used.
//
// The cluster record is written last, so that mirrors wait for the complete state, and so that an
// interrupted Restore can be detected and repeated. Restore increments the high bits of the
// revision, which makes the restored records newer than any revision that a process has seen. No
// other process may write during Restore.
func (s *Store) Restore(ctx context.Context, r io.Reader, force bool) (catalog.Revision, error) {
	c, err := s.checkExport(ctx, r, force)
	if err != nil {
		return 0, err
	}
	return s.replace(ctx, c.state.live(), c.Revision, c.Lineage())
}

// RollBack is Restore for an export that may lack recent changes. It ends all derived credentials:
// see catalog.Cluster.MarkRestored.
func (s *Store) RollBack(ctx context.Context, r io.Reader, force bool) (catalog.Revision, error) {
	c, err := s.checkExport(ctx, r, force)
	if err != nil {
		return 0, err
	}
	return s.rollBack(ctx, c, c.Revision)
}

// checkExport verifies a whole export and, unless force is true, that restoring it loses no data.
func (s *Store) checkExport(ctx context.Context, r io.Reader, force bool) (*Copy, error) {
	c, err := DecodeCopy(r)
	if err != nil || force {
		return c, err
	}
	return c, s.replaceable(ctx, c)
}

// rollBack is replace with the records of c, in a new incarnation.
func (s *Store) rollBack(ctx context.Context, c *Copy, last catalog.Revision, undone ...*Copy) (catalog.Revision, error) {
	records := c.state.live()
	cluster := c.state.cluster
	cluster.MarkRestored(time.Now())
	included := []Lineage{c.Lineage()}
	for _, other := range undone {
		included = append(included, other.Lineage())
	}

	// The replaced state may have a later incarnation. A restore must also work if that state is unreadable.
	if replaced, _, err := load[catalog.Cluster](ctx, s, keyCluster); err == nil && replaced != nil {
		replaced.MarkRestored(time.Now())
		cluster.Incarnation = max(cluster.Incarnation, replaced.Incarnation)
		// The operator undoes the changes in the stream on purpose, so no merge may bring them back.
		if present, err := s.streamLineage(ctx); err == nil && replaced.ID == c.Cluster {
			included = append(included, present)
		}
	}

	marked, err := rewriteRecord(records[keyCluster], &cluster)
	if err != nil {
		return 0, err
	}
	records[keyCluster] = marked
	return s.replace(ctx, records, last, included...)
}

// missedGenerations is the number of unseen restores that Supersede allows for.
const missedGenerations = 1000

// Supersede is a forced RollBack for a caller that cannot reach every copy of the control state. An
// unreachable copy may belong to a later generation than the export. Supersede skips generations, so
// that such a copy does not count as newer and replace the restored state when it returns. The changes
// in the undone copies are discarded on purpose, and are never merged.
func (s *Store) Supersede(ctx context.Context, r io.Reader, undone ...*Copy) (catalog.Revision, error) {
	c, err := DecodeCopy(r)
	if err != nil {
		return 0, err
	}
	return s.rollBack(ctx, c, c.Revision+missedGenerations<<generationBits, undone...)
}

// replaceable returns nil if replacing the stream with the export c loses no data. It creates
// a missing stream.
func (s *Store) replaceable(ctx context.Context, c *Copy) error {
	info, err := s.stream.Info(ctx, jetstream.WithSubjectFilter(subjectPrefix+">"))
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return s.ensureStream(ctx)
	}
	if err != nil {
		return unavailable(err)
	}
	if info.State.Msgs == 0 {
		return nil
	}

	now, _, err := load[catalog.Cluster](ctx, s, keyCluster)
	if err != nil {
		return err
	}

	interrupted := now == nil && generation(info.State.LastSeq) > 0
	older := now != nil && now.ID == c.Cluster && info.State.LastSeq < c.Revision
	if interrupted || older || now != nil && now.ID != c.Cluster && untouched(info.State.Subjects) {
		return nil
	}
	return fault.New(fault.AlreadyExists, "the control stream holds %d records; restoring would replace them", info.State.Msgs)
}

// untouched reports whether a stream holds only the records that an admin process writes by itself
// in a new cluster.
func untouched(subjects map[string]uint64) bool {
	for subject := range subjects {
		switch subject[len(subjectPrefix):] {
		case keyCluster, keyStaged, keyHistory, keyLease, keyAges, keyMarkers, keyKeyring, keyBacklog, keyPadding, keySignIns, keyProbe:
		default:
			return false
		}
	}
	return true
}

// live returns the records that are not deleted.
func (s *state) live() map[string][]byte {
	out := make(map[string][]byte, s.records.Len())
	for r := range under(s.records, "") {
		if !r.is(isMarker) {
			out[r.key()] = r.value()
		}
	}
	return out
}

// replace purges the control stream and writes the given records to it. The parameter `last` is the
// newest revision seen outside the stream, and the new records get higher revisions. They start a new
// branch, which includes the given lineages.
func (s *Store) replace(ctx context.Context, records map[string][]byte, last catalog.Revision, included ...Lineage) (catalog.Revision, error) {
	var info *jetstream.StreamInfo
	err := boundedAttempts(ctx, func(ctx context.Context) (err error) {
		info, err = s.stream.Info(ctx)
		return err
	})
	if err != nil {
		return 0, unavailable(err)
	}
	if err := s.mergeKeyrings(ctx, records); err != nil {
		return 0, err
	}
	if err := startBranch(records, included); err != nil {
		return 0, err
	}

	next := (generation(max(info.State.LastSeq, last)) + 1) << generationBits
	if err := s.stream.Purge(ctx, jetstream.WithPurgeSequence(next+1)); err != nil {
		return 0, fault.Wrap(fault.Indeterminate, err, "empty the control stream")
	}

	keys := slices.DeleteFunc(slices.Sorted(maps.Keys(records)), func(key string) bool { return key == keyCluster })
	if _, ok := records[keyCluster]; ok {
		keys = append(keys, keyCluster)
	}
	if len(keys) == 0 {
		return 0, nil
	}

	end := keys[len(keys)-1]
	if err := s.writeAll(ctx, keys[:len(keys)-1], records); err != nil {
		return 0, fault.Wrap(fault.Indeterminate, err, "restore the control state: repeat it")
	}

	rev, err := s.writeAfter(ctx, end, entry{value: records[end]}, 0, 0)
	if err != nil {
		return 0, fault.Wrap(fault.KindOf(err), err, "restore %q", end)
	}
	return rev, nil
}

// writeAll writes records that do not exist in the stream, with many writes in flight.
func (s *Store) writeAll(ctx context.Context, keys []string, records map[string][]byte) error {
	js, err := jetstream.New(s.nc, jetstream.WithPublishAsyncMaxPending(maxPendingWrites))
	if err != nil {
		return err
	}

	acks := make([]jetstream.PubAckFuture, 0, len(keys))
	for _, key := range keys {
		if err := validRecordKey(key); err != nil {
			return err
		}
		ack, err := js.PublishAsync(subjectPrefix+key, records[key], jetstream.WithExpectLastSequencePerSubject(0), jetstream.WithStallWait(operationTimeout))
		if err != nil {
			return err
		}
		acks = append(acks, ack)
	}

	for i, ack := range acks {
		select {
		case <-ack.Ok():
		case err := <-ack.Err():
			return fmt.Errorf("%q: %w", keys[i], err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// maxPendingWrites bounds the unacknowledged writes of a restore.
const maxPendingWrites = 1024

// Doubt checks that the control stream is a successor of the export c, and returns any discrepancy
// as its first result. If there is no discrepancy, Doubt updates c to the stream's state, for use
// as MirrorOptions.Known. No other process may write during the call. Errors: Invalid if the stream
// belongs to another cluster; NotImplemented if a later version of Hangar wrote the stream.
func (s *Store) Doubt(ctx context.Context, c *Copy) (why, err error) {
	now, why, err := s.compare(ctx, c)
	if why == nil && err == nil {
		c.changed, c.changedAll = now.changed, now.origin == nil
		c.state = now
		now.changed = nil
		now.origin = nil
		now.complete = now.revision
	}
	return why, err
}

func (s *Store) compare(ctx context.Context, c *Copy) (now *state, why, err error) {
	if now, err = s.readStream(ctx, c.state); err != nil {
		return nil, nil, unavailable(err)
	}
	why = now.continues(c.state)
	if fault.Is(why, fault.Invalid) || fault.Is(why, fault.NotImplemented) {
		return now, why, why
	}
	return now, why, nil
}

// Recover makes the same check as Doubt, and restores the export if there is a discrepancy. If the
// stream belongs to the same cluster, Recover keeps the stream's records that are newer than the
// export, because the process may have crashed before exporting them.
func (s *Store) Recover(ctx context.Context, c *Copy) (why, err error) {
	now, why, err := s.compare(ctx, c)
	if why == nil || err != nil {
		return why, err
	}

	records := c.state.live()
	included := []Lineage{c.Lineage()}
	if now.cluster.ID == c.Cluster && now.revision > c.Revision {
		included = append(included, now.lineage())
	}
	for r := range under(now.records, "") {
		switch {
		case now.cluster.ID != c.Cluster || r.rev() <= c.Revision:
		case r.is(isMarker):
			delete(records, r.key())
		default:
			records[r.key()] = r.value()
		}
	}
	_, err = s.replace(ctx, records, c.Revision, included...)
	return why, err
}

// readStream returns the state that the control stream holds. If possible, readStream reads only
// the records that are newer than the given state.
func (s *Store) readStream(ctx context.Context, known *state) (*state, error) {
	r := readerFrom(s.nc, new(sync.Mutex), slog.New(slog.DiscardHandler), known)
	r.interrupted, r.sameAccount = true, true
	err := r.readToEnd(ctx)
	if fault.Is(err, fault.Conflict) {
		r = r.fromStart()
		err = r.readToEnd(ctx)
	}
	return r.state, err
}

// readToEnd reads the rest of the stream. No process may write during the call.
func (r *reader) readToEnd(ctx context.Context) error {
	end, err := r.pollExtent(ctx)
	if err == nil {
		err = r.resume(ctx)
	}
	for more := true; more && err == nil; {
		more, err = r.readNext(ctx, end.last)
	}
	if err == nil {
		_, err = r.checkCount(end)
	}
	return err
}

// RestoreKnown overwrites the control stream with the mirror's state, and recreates the stream if
// it is gone. The caller must have checked that no process has seen a newer state.
func (s *Store) RestoreKnown(ctx context.Context, m *Mirror) (catalog.Revision, error) {
	m.mu.Lock()
	known := cmp.Or(m.state, m.known)
	if known == nil {
		m.mu.Unlock()
		return 0, fault.New(fault.NotFound, "this process has no copy of the control state")
	}
	records := known.live()
	last := known.revision
	lineage := known.lineage()
	m.mu.Unlock()
	if err := s.ensureStream(ctx); err != nil {
		return 0, err
	}
	return s.replace(ctx, records, last, lineage)
}

// ensureStream creates the control stream again if NATS has lost it since the Store was opened.
func (s *Store) ensureStream(ctx context.Context) error {
	err := boundedAttempts(ctx, func(ctx context.Context) error {
		_, err := openStream(ctx, s.js, StoreOptions{Replicas: s.replicas()})
		return err
	})
	return unavailable(err)
}

// Born reports whether the control stream exists and has a cluster record.
func (s *Store) Born(ctx context.Context) (bool, error) {
	err := boundedAttempts(ctx, func(ctx context.Context) error {
		_, err := s.js.Stream(ctx, streamName)
		return err
	})
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		return false, nil
	}
	if err != nil {
		return false, unavailable(err)
	}
	c, _, err := load[catalog.Cluster](ctx, s, keyCluster)
	return c != nil, err
}
