package objects

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// rewinder rewinds and clones buckets.
type rewinder struct {
	*storage
	fence     *fence
	sealer    *sealer
	reader    *reader
	committer *committer
	copier    *copier
}

// pointInTime rewinds or clones the objects of one page.
type pointInTime struct {
	*rewinder
	pointintime.Request
	historyStart func(key string, now time.Time) time.Time
	// erasures and merged describe the permanent deletions that concern the requested time.
	erasures pointintime.ErasurePage
	merged   []pointintime.MergedErasure
	// readUntil is when the page stops reading content to verify it.
	readUntil time.Time
}

// arrival returns when a version was committed in this store.
func (p pointInTime) arrival(h *record.ObjectHead) time.Time {
	return time.UnixMicro(int64(h.ArrivalMicros(p.wallClock())))
}

// asOf reads an object's state at time t. It also reports a gap if the object was erased since, or
// if it has no version that old and the bucket's settings may have discarded one.
func (p pointInTime) asOf(ctx context.Context, at Location, t time.Time) (versions.State, error) {
	store := p.versions
	store.Merges = p.erasures.Merges[at.Key]
	state, err := store.AsOf(ctx, at.object(), t)
	if err != nil {
		return state, err
	}
	p.addRemovals(&state, at.Key, t)
	if then := state.Then; then == nil || !then.ByArrival || !p.arrival(then).After(t) {
		return state, nil
	}

	// The version was imported later. It counts only where the bucket's own state of that time is
	// unknown, as after a migration, or if the import has brought a deleted version back.
	own, err := store.AsOfArrival(ctx, at.object(), t)
	p.addRemovals(&own, at.Key, t)
	if own.Gap {
		return state, err
	}
	return own, err
}

// addRemovals completes a state with the removed versions that the object's row does not show.
func (p pointInTime) addRemovals(state *versions.State, key string, t time.Time) {
	hides := func(g record.Gap) bool { return g.Hides(uint64(t.UnixMicro()), state.Then) }
	for _, e := range p.erasures.ByKey[key] {
		if e.Marker && hides(e.Gap) { // the object did not exist, whichever other versions are gone
			*state = versions.State{Latest: state.Latest}
			return
		}
		state.Gap = state.Gap || hides(e.Gap)
	}

	seemsNew := state.Latest != nil && state.Then == nil
	discarded := seemsNew && (state.Null || t.Before(p.historyStart(key, p.wallClock())))
	merged := slices.ContainsFunc(p.merged, func(e pointintime.MergedErasure) bool {
		// The times of a prefix are too coarse to doubt a version that exists.
		return e.Matches(key) && hides(e.Gap) && (!e.IsPrefix || seemsNew)
	})
	state.Gap = state.Gap || discarded || merged
}

// outcomeWithoutRow returns the outcome for an object that has no versions.
func outcomeWithoutRow(state versions.State) ledger.Outcome {
	if state.Gap {
		return pointintime.Erased
	}
	return ledger.Outcome{}
}

// isObject reports whether h is a version with content.
func isObject(h *record.ObjectHead) bool { return h != nil && !h.Marker }

// clone copies an object into the clone, unless the clone has an object with that key.
func (p pointInTime) clone(ctx context.Context, at Location) (none ledger.Outcome, err error) {
	t, current := p.At, p.At.IsZero()
	if current {
		t = p.Started
	}

	if p.versioning(at.Bucket).Visible() {
		switch state, err := p.asOf(ctx, at, t); {
		case err != nil:
			return none, err
		case state.Latest == nil:
			return outcomeWithoutRow(state), nil
		case current && (state.Gap || p.arrival(state.Latest).After(p.wallClock())):
			// The state at the start is gone, or a wrong clock has dated the object: take it as it is.
		case state.Gap:
			return pointintime.Unknown, nil
		case !isObject(state.Then):
			return none, nil
		default:
			at.VersionID = state.Then.Name().String()
		}
	}

	f, err := p.reader.find(ctx, at)
	switch {
	case errors.Is(err, ErrNoSuchKey):
		return none, nil
	case err != nil:
		return none, err
	case f.body.Metadata.Lock != "":
		return pointintime.ClientKey, nil
	}

	err = p.cloneVersion(ctx, at, f)
	if errors.Is(err, ErrCondition) {
		return pointintime.Present, nil
	}
	return pointintime.Cloned, err
}

// cloneVersion differs from Copy in that it has no size limit, and keeps the parts, the ETag and the
// modification time, so that it reads no blocks. Locks and the ACL are not copied.
func (p pointInTime) cloneVersion(ctx context.Context, at Location, f found) (err error) {
	in := CopyInput{Source: at, Target: Location{Bucket: p.Clone, Key: at.Key}, If: WriteConditions{IfNoneMatchAny: true}, modified: f.head.Modified}
	if f.head.Blocks { // a resumed clone must not reference all blocks again
		if err := p.copier.foreseeCopy(ctx, in, f.head.Size); err != nil {
			return err
		}
	}
	if err := p.sealer.unseal(at, &f); err != nil {
		return err
	}
	if in.Tags, err = p.sealer.openTags(at.Bucket, f.head.Tags); err != nil {
		return err
	}

	if f.head.Attributes, err = p.sealer.encodeAttributes(p.Clone, in.Attributes); err != nil {
		return err
	}
	if p.copier.needsReencryption(in, f) {
		_, err = p.copier.copyReencrypted(ctx, in, f)
	} else {
		_, err = p.copier.share(ctx, in, f)
	}
	return err
}
