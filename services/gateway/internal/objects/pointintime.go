package objects

import (
	"bytes"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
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

const (
	// pointInTimeWorkers is the number of objects in progress, whose writes share disk syncs.
	pointInTimeWorkers = 64
	// pointInTimeSlice is the time after which a page starts no further object.
	pointInTimeSlice = 5 * time.Second
)

// pointInTime rewinds or clones the objects of one page.
type pointInTime struct {
	*rewinder
	pointintime.Request
	historyStart func(key string, now time.Time) time.Time
}

// PointInTime rewinds or clones one page of a bucket. historyStart returns the time since which the
// bucket's settings have kept all versions of a key. An object that fails does not end the page.
func (s *rewinder) PointInTime(ctx context.Context, r pointintime.Request, historyStart func(key string, now time.Time) time.Time) (out pointintime.Page, err error) {
	ctx, cancel := context.WithTimeout(ctx, pointintime.Timeout)
	defer cancel()

	page, err := s.rows.Scan(ctx, metaapi.Range{
		Table: metaapi.Objects, Bucket: r.Bucket, Prefix: r.Prefix, FromKey: r.After, FromExcluded: r.After != "", Limit: MaxListed,
	})
	if err != nil {
		return out, err
	}

	p := pointInTime{s, r, historyStart}
	step := p.clone
	if r.Clone.IsZero() {
		step = p.rewind
	}

	var outcomes ledger.Ledger
	var workers errgroup.Group
	workers.SetLimit(pointInTimeWorkers)
	began := time.Now()
	for i, e := range page.Entries {
		if i > 0 && time.Since(began) > pointInTimeSlice {
			page.More = true
			break
		}

		out.Next = e.Key
		workers.Go(func() error {
			switch outcome, err := step(ctx, Location{Bucket: r.Bucket, Key: e.Key}); {
			case err != nil:
				outcomes.Record(pointintime.Failed, ledger.Item{Name: e.Key, Detail: err.Error()})
			case outcome != ledger.Outcome{}:
				outcomes.Record(outcome, ledger.Item{Name: e.Key})
			}
			return nil
		})
	}

	if !page.More {
		out.Next = ""
	}
	err = workers.Wait()
	out.Outcomes = outcomes.Report()
	return out, err
}

// asOf reads an object's state at time t. It also reports a gap if the object has no version that
// old, and the bucket's settings may have discarded one.
func (p pointInTime) asOf(ctx context.Context, at Location, t time.Time) (versions.State, error) {
	state, err := p.versions.AsOf(ctx, at.object(), t)
	state.Gap = state.Gap || state.Then == nil && (state.Null || t.Before(p.historyStart(at.Key, p.cfg.Now())))
	return state, err
}

// isObject reports whether h is a version with content.
func isObject(h *record.ObjectHead) bool { return h != nil && !h.Marker }

// planRewind decides how a rewind changes an object.
func (p pointInTime) planRewind(state versions.State) ledger.Outcome {
	now, then := state.Latest, state.Then
	switch {
	case now == nil, !state.Gap && !isObject(now) && !isObject(then):
		return ledger.Outcome{}
	case !state.Gap && isObject(now) && isObject(then) && sameObject(now, then):
		return pointintime.Unchanged
	case int64(max(now.Serial, now.Arrived)) > p.Started.UnixMicro():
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

// rewind adds one version or delete marker, unless another write commits first. It ignores quotas,
// which the damage may have used up, because it stores no new blocks.
func (p pointInTime) rewind(ctx context.Context, at Location) (ledger.Outcome, error) {
	state, err := p.asOf(ctx, at, p.At)
	outcome := p.planRewind(state)
	if err != nil || p.DryRun || outcome.Status != ledger.Done || outcome == pointintime.Unchanged {
		return outcome, err
	}

	leave, err := p.fence.admit(at.Bucket)
	if err != nil {
		return outcome, err
	}
	defer leave()

	var defaults record.ObjectHead
	if err := p.applyDefaultRetention(at, &defaults); err != nil {
		return outcome, err
	}

	_, err = p.committer.change(ctx, at, func(c *versions.Change) error {
		switch now := c.Latest(); {
		case now == nil || now.Place() != state.Latest.Place():
			return errVersionChanged
		case p.versioning(at.Bucket) != Enabled:
			return fault.New(fault.Conflict, "versioning is not enabled")
		case outcome == pointintime.Deleted:
			return c.Mark(true)
		}
		return c.Reinstate(state.Then.Name(), defaults.Retention)
	})
	if errors.Is(err, errVersionChanged) {
		return pointintime.Newer, nil
	}
	return outcome, err
}

// clone copies an object into the clone, unless the clone has an object with that key.
func (p pointInTime) clone(ctx context.Context, at Location) (none ledger.Outcome, err error) {
	t, current := p.At, p.At.IsZero()
	if current {
		t = p.Started
	}

	if p.versioning(at.Bucket).Visible() {
		switch state, err := p.asOf(ctx, at, t); {
		case err != nil || state.Latest == nil:
			return none, err
		case current && (state.Gap || int64(state.Latest.WrittenMicros()) > p.cfg.Now().UnixMicro()):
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
