package recovery

import (
	"math"
	"time"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// fork says when the histories of a source and the store have parted. A later timestamp does not prove
// that a write has replaced another one, unless its side had received that one. Times are Unix
// microseconds, and the store's own fork is zero.
type fork struct {
	// common is the time up to which both sides have received every write. It errs on the early side.
	common int64
	// missedFrom is the time from which the store is known to have missed the source's writes, or 0.
	missedFrom int64
	// lostAt is when the source was given up in a recorded loss, or 0.
	lostAt int64
	// split is set if the source has accepted writes apart from the store.
	split bool
}

// forkOf returns the fork of the source with the given index.
func (m *merge) forkOf(index int) fork {
	source := m.sources[index]
	f := fork{common: m.at.Sources[index].Common, split: source.Split}
	if m.storeHadAll(source) {
		f.common = math.MaxInt64
	}
	if !m.inLoss(source) || source.Split {
		return f
	}

	loss := m.layout.Loss
	f.lostAt = loss.Latest().UnixMicro()
	if !loss.BehindSince.IsZero() { // the time of the detection, so earlier writes may be missing too
		f.missedFrom = loss.BehindSince.UnixMicro()
		f.common = min(f.common, f.missedFrom)
	}
	return f
}

// storeHadAll is settled, except that it also trusts an outdated source that is about to be discarded.
func (m *merge) storeHadAll(s salvage.Source) bool {
	return m.settled(s) || m.discarding && s.State == salvage.Outdated
}

// noteCommonWrites raises the common time of each source to its latest write that the store has too. Such
// a write has the same operation id on both sides, so it precedes the fork.
func (m *merge) noteCommonWrites(entries []sourceEntry, stored metaapi.Got) {
	if stored.Err != nil || stored.Value == nil {
		return
	}
	written := writeTime(entries[0].Key.Table, stored.Row)
	if (register.Tag{Time: written}).InFuture(m.Now()) {
		return
	}

	for _, e := range entries {
		if e.Op == stored.Op {
			state := &m.at.Sources[e.source]
			state.Common = max(state.Common, written)
		}
	}
}

// writeTime dates a row by the earlier of its operation id and its content, because operation ids stay
// ahead after a wrong clock. It returns 0 for a corrupt row.
func writeTime(table metaapi.Table, row metaapi.Row) int64 {
	var written int64
	if table == metaapi.Items {
		if head, err := record.DecodeItemHead(row.Value.Head); err == nil {
			for _, seen := range head.Set.Context() {
				written = max(written, int64(seen.Time))
			}
		}
	} else if head, err := record.DecodeObjectHead(row.Value.Head); err == nil {
		written = int64(head.WrittenMicros()) + 999 // modification times are truncated to milliseconds
	}
	return min(written, row.Op.Time)
}

// changedAt returns the latest time at which h can have received its version v.
func (h *history) changedAt(v *record.ObjectHead) int64 {
	if h.op.InFuture(time.UnixMicro(h.now)) {
		return int64(v.WrittenMicros())
	}
	return max(int64(v.WrittenMicros()), h.op.Time)
}

// hasReceived reports whether the source h, whose row is later than the store's, is known to have received a
// version of the store. Until it was given up, it was a replica of the same register.
func (h *history) hasReceived(v *record.ObjectHead, store *history) bool {
	return h.succeeds(store) || h.op.Time < h.lostAt || store.changedAt(v) <= h.common
}

// followsLoss reports whether a version was written after the source h was given up.
func (h *history) followsLoss(v *record.ObjectHead) bool {
	written := register.Tag{Time: int64(v.WrittenMicros())}
	return h.lostAt != 0 && written.Time >= h.lostAt && !written.InFuture(time.UnixMicro(h.now))
}
