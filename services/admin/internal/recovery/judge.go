package recovery

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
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
	// overwritten means that it was, by a client's later write, although the store may never have received it.
	// That client could not see it, so only the operator can give it up.
	overwritten
	// obsolete means that it was, by a side that had received it.
	obsolete
)

// history is the state of one object in the store or in a source.
type history struct {
	fork
	// op wrote the row or its tombstone. It is zero if there is neither.
	op register.Tag
	// low is above every tombstone that was collected in the object's partition.
	low int64
	// versions are sorted newest first.
	versions []record.ObjectHead
	gaps     []record.Gap
	// versioned is set if the bucket has versioning, or does not exist.
	versioned bool
	// values holds the concurrent values of a K2V item, which has no versions.
	values causal.Set
	// unreadable is set if the versions are unknown.
	unreadable bool
	// beforeLoss is set if the row dates from before a recorded loss, on a node that was a replica then.
	// Such rows are states of one register, so the later one replaces the earlier.
	beforeLoss bool
	// exact is set if a tombstone proves a deletion at the time of op. Otherwise op is in the future, or
	// garbage collection may have written the tombstone, on finding a block of an unknown object.
	exact bool
	// now is the time of the merge. A version that is dated after it cannot be ordered by its date.
	now int64

	// byTime has the positions of the first `indexed` versions, by modification time.
	byTime  map[int64][]int
	indexed int
	// uploads has the multipart objects among the versions, by content id.
	uploads map[object.VersionID]*record.ObjectHead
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
		if own := &h.versions[i]; h.sameVersion(own, v) {
			return own
		}
	}
	return nil
}

// sameVersion reports whether a and b are the same version. A null version can have got an id, but the
// copy that hangar restore --overwrite makes of it is another version.
func (h *history) sameVersion(a, b *record.ObjectHead) bool {
	if a.Named && b.Named {
		return a.Name() == b.Name()
	}
	return a.SameWrite(b) && (!h.versioned || isOriginal(a) && isOriginal(b))
}

// isOriginal reports whether a version is or was the null version, or was restored from one at its
// original time.
func isOriginal(v *record.ObjectHead) bool {
	return versions.WasNull(v) || int64(v.Serial) == v.Modified.UnixMicro()
}

// succeeds reports whether h is a later state of the same register.
func (h *history) succeeds(other *history) bool {
	return h.beforeLoss && other.beforeLoss && other.op.Less(h.op)
}

// weigh returns the evidence of h about a version of a source. The null version is replaced without being
// named, so a later write makes it obsolete only if that write's side had received it.
func (h *history) weigh(v *record.ObjectHead, source *history) verdict {
	result := h.judge(v, source)
	switch {
	case result != obsolete, v.Named, h.hasDeleted(v), h.succeeds(source), source.changedAt(v) <= source.common:
		return result
	case h.split, source.split, source.followsLoss(v):
		return doubtful // both sides have accepted writes
	case h.op.Seq != 1:
		return doubtful // the write may have depended on the outdated row
	}
	return overwritten
}

// hasDeleted reports whether a gap of h names a version, which has not been restored since.
func (h *history) hasDeleted(v *record.ObjectHead) bool {
	written := v.WrittenMicros()
	return slices.ContainsFunc(h.gaps, func(gap record.Gap) bool {
		return (gap.Oldest == written || gap.Newest == written) && v.Arrived <= gap.Deleted
	})
}

// judge is weigh by the order of the writes alone.
func (h *history) judge(v *record.ObjectHead, source *history) verdict {
	written := min(int64(v.WrittenMicros()), source.op.Time)
	switch {
	case h.op == source.op, h.find(v) != nil:
		return missed // no objection
	case h.op.IsZero():
		collectedSince := !source.beforeLoss || h.low > source.low
		return doubtIf(h.low >= written && collectedSince)
	case register.Tag{Time: written}.InFuture(time.UnixMicro(source.now)):
		return doubtful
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
	if h.hasDeleted(v) {
		return obsolete
	}
	inGap := func(gap record.Gap) bool {
		return gap.Oldest == written || gap.Newest == written || gap.Oldest < written && written < gap.Newest
	}
	if slices.ContainsFunc(h.gaps, inGap) {
		return doubtful
	}

	if v.Named {
		// The gaps are complete only if the row has existed ever since, and no older release has changed it.
		older := slices.ContainsFunc(h.versions, func(own record.ObjectHead) bool { return own.Named && own.WrittenMicros() < written })
		return doubtIf(!older || !source.beforeLoss)
	}

	replaced := slices.ContainsFunc(h.versions, func(own record.ObjectHead) bool { return !own.Named && own.WrittenMicros() > written })
	if replaced && source.op.Less(h.op) {
		return obsolete
	}
	return doubtful
}

// judgeDeletionByID weighs the tombstone that a client's deletion of an absent version leaves, or its
// lack. The request was not checked against the version's locks and tags, so it only raises doubt.
func (h *history) judgeDeletionByID(tombstone register.Tag, v *record.ObjectHead, source *history) verdict {
	if v.Hold == record.Held || v.Retention.Mode == record.Compliance && v.Retention.Until.UnixMicro() > source.now {
		return missed // no client could have deleted it
	}
	if v.Named && !tombstone.IsZero() { // only the null id is reused, so wrong clocks do not matter
		return doubtful
	}
	deletion := history{op: tombstone, low: h.low}
	return deletion.judge(v, source)
}

// conflicts reports whether h has another object with the content id of v. A multipart upload that was
// completed on both sides, with different parts, causes that.
func (h *history) conflicts(v *record.ObjectHead) bool {
	if h.uploads == nil {
		h.uploads = map[object.VersionID]*record.ObjectHead{}
		for i, own := range h.versions {
			if own.Parts > 0 {
				h.uploads[own.Version] = &h.versions[i]
			}
		}
	}

	own := h.uploads[v.Version]
	return own != nil && (own.Size != v.Size || own.MD5 != v.MD5)
}

func doubtIf(condition bool) verdict {
	if condition {
		return doubtful
	}
	return missed
}
