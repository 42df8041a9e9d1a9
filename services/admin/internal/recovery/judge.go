package recovery

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/record"
)

// This file decides why the store lacks a version that a source has. It does no I/O. All times are Unix
// microseconds.

// verdict is ordered: if the evidence differs, the highest verdict holds.
type verdict int

const (
	// missed means that the store has never received the version.
	missed verdict = iota
	// doubtful means that the version may have been deleted or overwritten.
	doubtful
	// obsolete means that it was.
	obsolete
)

// history is the state of one object in the store or in a source.
type history struct {
	// op wrote the row or its tombstone. It is zero if there is neither.
	op register.Tag
	// low is above every tombstone that was collected in the object's partition.
	low int64
	// versions are sorted newest first.
	versions []record.ObjectHead
	gaps     []record.Gap
	// unreadable is set if the versions are unknown.
	unreadable bool
	// beforeLoss is set if the row dates from before a recorded loss, on a node that was a replica then.
	// Such rows are states of one register, so the later one replaces the earlier.
	beforeLoss bool
	// exact is set if a tombstone proves a deletion. Otherwise garbage collection may have written it, on
	// finding a block of an unknown object.
	exact bool

	// byTime has the positions of the first `indexed` versions, by modification time.
	byTime  map[int64][]int
	indexed int
}

// find returns the history's copy of a version, or nil.
func (h *history) find(v *record.ObjectHead) *record.ObjectHead {
	if h.byTime == nil {
		h.byTime = map[int64][]int{}
	}
	for ; h.indexed < len(h.versions); h.indexed++ {
		at := h.versions[h.indexed].Modified.UnixMicro()
		h.byTime[at] = append(h.byTime[at], h.indexed)
	}

	for _, i := range h.byTime[v.Modified.UnixMicro()] {
		own := &h.versions[i]
		if own.Named && v.Named {
			if own.Name() == v.Name() {
				return own
			}
		} else if own.SameWrite(v) {
			return own
		}
	}
	return nil
}

// succeeds reports whether h is a later state of the same register.
func (h *history) succeeds(other *history) bool {
	return h.beforeLoss && other.beforeLoss && other.op.Less(h.op)
}

// judge returns the evidence of h about a version of a source.
func (h *history) judge(v *record.ObjectHead, source *history) verdict {
	written := min(int64(v.WrittenMicros()), source.op.Time)
	switch {
	case h.op == source.op, h.find(v) != nil:
		return missed // no objection
	case h.op.IsZero():
		collectedSince := !source.beforeLoss || h.low > source.low
		return doubtIf(h.low >= written && collectedSince)
	case source.succeeds(h), h.op.Time < written:
		return missed
	case h.unreadable:
		return doubtful
	case h.succeeds(source):
		return obsolete
	case len(h.versions) > 0:
		return h.judgeByVersions(v, source)
	case h.exact && source.op.Less(h.op):
		return obsolete
	}
	return doubtful
}

// judgeByVersions is judge for an object that exists, and has changed since v was written.
func (h *history) judgeByVersions(v *record.ObjectHead, source *history) verdict {
	written := v.WrittenMicros()
	for _, gap := range h.gaps {
		if gap.Oldest == written || gap.Newest == written {
			return obsolete
		}
		if gap.Oldest < written && written < gap.Newest {
			return doubtful
		}
	}

	if v.Named {
		// The gaps are complete only if the row has existed ever since, and no older release has changed it.
		older := slices.ContainsFunc(h.versions, func(own record.ObjectHead) bool { return own.Named && own.WrittenMicros() < written })
		return doubtIf(!older || !source.beforeLoss)
	}

	overwritten := slices.ContainsFunc(h.versions, func(own record.ObjectHead) bool { return !own.Named && own.WrittenMicros() > written })
	if overwritten && source.op.Less(h.op) {
		return obsolete
	}
	return doubtful
}

// judgeDeletionByID weighs the tombstone that a client's deletion of an absent version leaves, or its
// lack. The request was not checked against the version's locks and tags, so it only raises doubt.
func (h *history) judgeDeletionByID(tombstone register.Tag, v *record.ObjectHead, source *history) verdict {
	if v.Named && !tombstone.IsZero() { // only the null id is reused, so wrong clocks do not matter
		return doubtful
	}
	deletion := history{op: tombstone, low: h.low}
	return deletion.judge(v, source)
}

// deletes reports whether a source h has deleted a version that the store still has.
func (h *history) deletes(v *record.ObjectHead, store *history) bool {
	if h.unreadable || h.find(v) != nil {
		return false
	}
	return h.succeeds(store) || len(h.versions) == 0 && h.exact && !v.Named && store.op.Less(h.op)
}

func doubtIf(condition bool) verdict {
	if condition {
		return doubtful
	}
	return missed
}
