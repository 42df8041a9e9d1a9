package control

import (
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Deleting a record leaves a delete marker in the control stream, from which mirrors learn of the
// deletion. Old delete markers of buckets and aliases are removed. A marker stays if it is the
// newest change that affects authorization, because View.Access is derived from that change. Delete
// markers of access keys are never removed, so that an old backup cannot bring back a revoked key.
//
// Before any delete marker is removed, the Markers record stores the revision up to which markers
// may be missing. A mirror that has not reached Markers.Gone reads the whole stream again.

const (
	// markerAge is the minimum age at which a delete marker is removed. Processes of earlier versions
	// of Hangar must not be disconnected from NATS for longer than markerAge.
	markerAge = 7 * 24 * time.Hour
	// maxMarkersPerPass bounds the number of delete markers that one call of ForgetMarkers removes.
	maxMarkersPerPass = 1000
)

// Markers records which delete markers have been removed from the stream.
type Markers struct {
	// Gone is the revision up to which delete markers may be missing.
	Gone catalog.Revision `json:"gone"`
	// Next becomes the new value of Gone at the time Since plus markerAge.
	Next  catalog.Revision `json:"next"`
	Since time.Time        `json:"since"`
}

// step advances k.Gone if markerAge has passed, and starts a new waiting period at the given
// revision. It reports whether it changed k. If k.Since is in the future, a process with a fast
// clock wrote it, and the waiting period restarts.
func (k *Markers) step(now time.Time, rev catalog.Revision) (taken bool) {
	switch {
	case k.Next == 0 || now.Before(k.Since):
	case now.Sub(k.Since) >= markerAge:
		k.Gone = k.Next
	default:
		return false
	}
	k.Next = rev
	k.Since = now.UTC()
	return true
}

// ForgetMarkers removes old delete markers from the control stream. It looks the markers up in the
// mirror m, which must be synced. ForgetMarkers is safe to call often.
func (s *Store) ForgetMarkers(ctx context.Context, m *Mirror, now time.Time) error {
	if _, err := s.known(); err != nil {
		return err
	}

	written, old := m.oldMarkers()
	if written.step(now, m.View().Revision) {
		_, err := upsert(ctx, s, keyMarkers, func(k *Markers) error {
			if !k.step(now, m.View().Revision) {
				return catalog.ErrUnchanged // another process has already advanced the record
			}
			return nil
		})
		return err
	}

	for key, rev := range old {
		// A record that was re-created under this key has a higher revision, and is not purged.
		err := s.stream.Purge(ctx, jetstream.WithPurgeSubject(subjectPrefix+key), jetstream.WithPurgeSequence(rev+1))
		if err != nil {
			return fault.Wrap(fault.Unavailable, err, "remove the marker of %q", key)
		}
		m.forget(key, rev)
	}
	return nil
}

// oldMarkers returns the Markers record and up to maxMarkersPerPass delete markers that may be
// removed.
func (m *Mirror) oldMarkers() (written Markers, old map[string]catalog.Revision) {
	m.mu.Lock()
	now := m.state.clone(m.log)
	m.mu.Unlock()
	old = map[string]catalog.Revision{}
	for s := range now.removableMarkers() {
		if len(old) == maxMarkersPerPass {
			break
		}
		old[s.key()] = s.rev()
	}
	return now.markers, old
}

// expiringPrefixes are the key prefixes of the records whose old delete markers are removed.
var expiringPrefixes = []string{prefixBkt, prefixName}

// markerExpires reports whether the delete marker of a key is ever removed from the stream.
func markerExpires(key string) bool {
	return slices.ContainsFunc(expiringPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// removableMarkers returns the delete markers that may be removed from the control stream. Some of
// the returned markers may have been removed already.
func (s *state) removableMarkers() iter.Seq[packedRecord] {
	return func(yield func(packedRecord) bool) {
		for _, prefix := range expiringPrefixes {
			for r := range under(s.records, prefix) {
				if r.is(isMarker) && r.rev() <= s.markers.Gone && r.rev() != s.access && !yield(r) {
					return
				}
			}
		}
	}
}

// forget drops a delete marker that has been removed from the stream.
func (m *Mirror) forget(key string, rev catalog.Revision) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state == nil {
		return
	}
	if was, ok := get(m.state.records, key); ok && was.rev() == rev {
		m.state.records.Delete(was)
	}
}
