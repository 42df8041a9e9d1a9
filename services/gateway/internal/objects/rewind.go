package objects

import (
	"bytes"
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// maxRewindSkew is how far a gateway's clock may be behind the admin process that records a rewind.
const maxRewindSkew = 48 * time.Hour

// rewind adds one version or delete marker, unless another write commits first, and returns the
// size that it adds. It ignores quotas, which the damage may have used up, because it stores no new
// blocks.
func (p pointInTime) rewind(ctx context.Context, at Location) (_ ledger.Outcome, size int64, _ error) {
	state, outcome, err := p.plan(ctx, at)
	if err != nil || outcome.Status != ledger.Done {
		return outcome, 0, err
	}

	retagged := p.Undoes == 0 && isObject(state.Then) && p.taggedAfter(state.Then, p.At)
	switch {
	case outcome == pointintime.Unchanged && retagged:
		return pointintime.Retagged, 0, nil
	case outcome == pointintime.Unchanged:
		return outcome, 0, nil
	case retagged:
		outcome = pointintime.ContentOnly
	}

	if isObject(state.Then) {
		size = state.Then.Size
		err = p.checkContent(ctx, at, state.Then.Name())
	}
	if fault.Is(err, fault.NotFound) || fault.Is(err, fault.Corrupt) {
		return pointintime.Lost, 0, nil
	}
	if err != nil || p.DryRun {
		return outcome, size, err
	}

	err = p.commit(ctx, at, state)
	if errors.Is(err, errVersionChanged) {
		return pointintime.Newer, 0, nil
	}
	return outcome, size, err
}

// plan reads the state that an object is to return to, and decides how the object changes.
func (p pointInTime) plan(ctx context.Context, at Location) (_ versions.State, none ledger.Outcome, _ error) {
	if p.Undoes == 0 {
		state, err := p.asOf(ctx, at, p.At)
		if err != nil {
			return state, none, err
		}
		if state.Latest == nil {
			return state, outcomeWithoutRow(state), nil
		}
		return state, outcomeOf(state, p.arrival(state.Latest).After(p.Started)), nil
	}

	added, state, err := p.versions.BeforeRewind(ctx, at.object(), uint32(p.Undoes), p.At.Add(-maxRewindSkew))
	if err != nil || added == nil {
		return state, none, err
	}

	// The undo of a later rewind leaves a copy of the added version, which is no client's write.
	now := state.Latest
	untouched := now.Rewind != 0 && now.Changed.Tags == 0 && (now.Marker && added.Marker || sameObject(now, added))
	return state, outcomeOf(state, !untouched), nil
}

// outcomeOf compares the two states of an object. With keep, the latest version must stay.
func outcomeOf(state versions.State, keep bool) ledger.Outcome {
	now, then := state.Latest, state.Then
	switch {
	case !state.Gap && !isObject(now) && !isObject(then):
		return ledger.Outcome{}
	case !state.Gap && isObject(now) && isObject(then) && sameObject(now, then):
		return pointintime.Unchanged
	case keep:
		return pointintime.Newer
	case state.Gap:
		return pointintime.Unknown
	case !isObject(then):
		return pointintime.Deleted
	case !isObject(now):
		return pointintime.Undeleted
	}
	return pointintime.Reverted
}

// sameObject reports whether two versions have the same content, tags and ACL. Re-encryption keeps
// the last 8 bytes of a content id: see record.NextContentID.
func sameObject(a, b *record.ObjectHead) bool {
	return bytes.Equal(a.Version[8:], b.Version[8:]) && a.Tags == b.Tags && a.Readers == b.Readers
}

// taggedAfter reports whether the tags of a version were set after time t, and not together with its
// content.
func (p pointInTime) taggedAfter(h *record.ObjectHead, t time.Time) bool {
	return h.Changed.Tags > max(uint64(max(t.UnixMicro(), 0)), h.OriginMicros(p.wallClock()))
}

// commit makes state.Then current again. Errors: errVersionChanged.
func (p pointInTime) commit(ctx context.Context, at Location, state versions.State) error {
	leave, err := p.fence.admit(at.Bucket)
	if err != nil {
		return err
	}
	defer leave()

	var defaults record.ObjectHead
	if err := p.applyDefaultRetention(at, &defaults); err != nil {
		return err
	}

	err = p.committer.change(ctx, at, func(c *versions.Change) (err error) {
		switch now := c.Latest(); {
		case now == nil || now.Place() != state.Latest.Place():
			return errVersionChanged
		case p.versioning(at.Bucket) != Enabled:
			return fault.New(fault.Conflict, "versioning is not enabled")
		case isObject(state.Then):
			err = c.Reinstate(state.Then.Name(), defaults.Retention)
		default:
			err = c.Mark(true)
		}
		c.SetRewind(uint32(p.Job))
		return err
	})
	return err
}

// checkContent verifies that a version is readable, without decrypting it. Errors: NotFound or
// Corrupt if it is lost.
func (p pointInTime) checkContent(ctx context.Context, at Location, name record.VersionName) error {
	v, err := p.versions.Version(ctx, at.object(), name)
	if err != nil {
		return err
	}
	body, err := v.Body()
	if err != nil {
		return err
	}

	own := sharing{s: p.copier, from: at, to: at, version: v.Version, inPlace: true, visit: p.checkBlocks}
	return own.body(ctx, &body)
}

// checkBlocks reads blocks while the page has time for it. For the others it repeats the owner's
// references, which finds the losses that the block nodes already know.
func (p pointInTime) checkBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	mustRead := false
	for i, h := range hashes {
		if !mustRead && time.Now().After(p.readUntil) {
			if p.blocks.Reference(ctx, owner, hashes[i:]) == nil {
				return nil
			}
			mustRead = true // a full disk refuses references too, so only a read can tell
		}

		block, err := p.blocks.Get(ctx, h)
		if err != nil {
			return err
		}
		p.blocks.Recycle(block)
	}
	return nil
}
