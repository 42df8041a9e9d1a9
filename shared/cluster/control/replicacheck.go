package control

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Stalled returns the reason why the mirror does not currently apply the control stream, or nil. It
// makes no request.
func (m *Mirror) Stalled() error {
	return cmp.Or(m.Doubt(), m.lastResult.Load().err)
}

// Verify reads all records from the nearest replica of the control stream, and compares them with
// the mirror's records. NATS drops records with a bad checksum from a replica without restoring
// them from the other replicas, and a mirror that reads only new records does not notice the loss.
// A replica that lags briefly can also cause a mismatch. The connection must be in the stream's
// NATS account. Errors: Unavailable.
func (m *Mirror) Verify(ctx context.Context) (mismatch, err error) {
	m.mu.Lock()
	known := m.state
	if known != nil {
		known = known.clone(m.log)
	}
	m.mu.Unlock()

	held, err := (&Store{nc: m.nc}).readStream(ctx, nil)
	if err != nil {
		return nil, unavailable(err)
	}
	if mismatch = held.continues(known); fault.Is(mismatch, fault.NotImplemented) {
		return nil, mismatch
	}
	return mismatch, nil
}

// Precedes reports whether the export c is a newer successor of the mirror's state. A higher
// revision alone does not prove succession, because NATS may have lost changes and reused their
// revisions.
func (m *Mirror) Precedes(c *Copy) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state != nil && c.Revision > m.state.revision && c.state.continues(m.state) == nil
}

// checkLeader refuses a write that expects an older revision of a record than the mirror has seen,
// if the stream's leader would accept that write. A leader with corrupt files lacks records that
// the other replicas still have. Mirrors would treat a write over a lost record as a regular
// change, so an initial layout or a deleted access key could replace the real record on every
// machine. Errors: Unavailable.
func (s *Store) checkLeader(ctx context.Context, key string, expect catalog.Revision) error {
	if s.mirror == nil {
		return nil
	}
	seen := s.mirror.revisionOf(key)
	if seen <= expect {
		return nil
	}
	now, err := s.read(ctx, key)
	if err == nil && now.rev < seen {
		s.mirror.lostKey.Store(&key)
		return fault.New(fault.Unavailable, "nothing can be changed: the leading NATS server has lost revision %d of the record %q", seen, key)
	}
	return err // if err is nil, the write itself fails with a conflict
}

// VerifyLeader reports a mismatch while the stream's leader lacks a record whose loss has blocked a
// write. Verify misses that loss if an intact replica answers. It makes no request unless a write
// was blocked. The connection must be in the stream's NATS account.
func (m *Mirror) VerifyLeader(ctx context.Context) (mismatch, err error) {
	key := m.lostKey.Load()
	if key == nil {
		return nil, nil
	}

	seen := m.revisionOf(*key)
	now, err := (&Store{nc: m.nc}).read(ctx, *key)
	if err != nil {
		return nil, err
	}
	if now.rev < seen {
		return fault.New(fault.Corrupt, "the leading NATS server has lost revision %d of the record %q", seen, *key), nil
	}
	m.lostKey.CompareAndSwap(key, nil)
	return nil, nil
}

// revisionOf returns the revision of a record or delete marker that the stream must hold, or 0.
func (m *Mirror) revisionOf(key string) catalog.Revision {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state == nil {
		return 0
	}
	r, ok := get(m.state.records, key)
	if !ok || r.is(isMarker) && r.rev() <= m.state.markers.Gone && markerExpires(key) {
		return 0
	}
	return r.rev()
}
