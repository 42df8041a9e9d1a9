package migrate

import (
	"context"
	"slices"
)

// This file handles the versions that both stores list.

// reportMatched handles a version for which the target's listing has a match, or that the target's
// lifecycle rules have expired.
func (o *objectSync) reportMatched(ctx context.Context, v version, have history, expired map[string]Result) {
	w := o.findCopy(v, have)
	switch {
	case expired[v.ID] != "":
		o.report(o.key, v, expired[v.ID], "")
		return
	case w == nil: // an expired version that no rule was needed to explain
		o.report(o.key, v, ResultSame, "")
		return
	}

	p := o.pairOf(*w)
	if p != nil && p.Source == v.stamp {
		o.reportPresent(ctx, v, *w)
		return
	}

	// A client may have written the same content with other metadata.
	var different bool
	var err error
	if !v.Marker && v.ETag == w.ETag && v.stamp != w.stamp && !v.SameWrite(&w.Version) {
		different, err = o.differ(ctx, o.key, v, *w)
	}
	switch {
	case err != nil:
		o.fail(o.key, v, err)
	case p != nil && !v.Marker && isNull(v) && v.order != 0 && v.ETag != w.ETag: // written again within a second
		o.copyVersion(ctx, v, w)
	case different && o.o.Overwrite:
		o.copyVersion(ctx, v, have.newest())
	case different:
		o.report(o.key, v, ResultConflict, "metadata")
	default:
		agreed := pair{Source: v.stamp, Target: w.stamp}
		if p != nil {
			agreed.Guards = p.Guards
		}
		o.agree(agreed)
		o.reportPresent(ctx, v, *w)
	}
}

// findCopy returns the target's copy of a version, or nil.
func (o *objectSync) findCopy(v version, have history) *version {
	isCopy := func(w version) bool { return v.ID == w.ID }
	if v.order == 0 {
		isCopy = func(w version) bool {
			p := o.pairOf(w)
			return v.copiedAs(w) && (p == nil || !o.inSource[p.Source])
		}
		if v.recorded != 0 {
			isCopy = func(w version) bool { return w.stamp == v.recorded }
		}
	}
	if at := slices.IndexFunc(have.versions, isCopy); at >= 0 {
		return &have.versions[at]
	}
	return nil
}

// reportPresent compares the attributes of a pair of versions. With Options.Overwrite, it also reads
// the copy.
func (o *objectSync) reportPresent(ctx context.Context, v, w version) {
	result, why := ResultSame, ""
	var replaced bool
	var err error
	if o.o.Overwrite && !v.Marker {
		replaced, err = o.repair(ctx, v, w)
	}

	switch p := o.pairOf(w); {
	case err != nil, v.Marker:
	case replaced:
		result = ResultCopied
	case o.o.Takeover: // neither side has clients
	case p == nil: // both stores have received the same write
		o.agree(pair{Source: v.stamp, Target: w.stamp})
		fallthrough
	default:
		result, why, err = o.syncGuards(ctx, v, w, &o.pairOf(w).Guards)
	}

	if err == nil {
		o.report(o.key, v, result, why)
	} else if ctx.Err() == nil {
		o.fail(o.key, v, err)
	}
}
