package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/threeway"
	"hangar.example/hangar.git/shared/wire/remote"
)

// This file compares the tags, retention and legal hold of a version that both stores have.
//
// Listings and HEAD responses omit attributes that the access key may not read. They are therefore
// trusted only to show that nothing has changed, and only in folders where a dedicated request has
// confirmed them.

func tagDigest(tags map[string]string) uint64 {
	query := url.Values{}
	for key, value := range tags {
		query.Set(key, value)
	}
	return shortDigest(query.Encode())
}

// lockDigests returns the guards for a lock. An expired retention counts as none.
func lockDigests(l remote.Lock) (g guards) {
	if l.Mode != "" && time.Now().Before(l.Until) {
		g.Retention = shortDigest(fmt.Sprint(l.Mode, " ", l.Until.Unix()))
	}
	if l.Hold == remote.HoldOn {
		g.Hold = shortDigest(l.Hold)
	}
	return g
}

// shortcuts returns the folders in which a store's listings and HEAD responses are confirmed.
func (m *migration) shortcuts(in *remote.Bucket) *visibility {
	if in == m.from {
		return &m.sourceShortcuts
	}
	return &m.targetShortcuts
}

// readTags returns the tags of a version, given the digest that they had.
func (o *objectSync) readTags(ctx context.Context, in *remote.Bucket, v version, last uint64) (map[string]string, error) {
	if v.Listed != nil {
		query, err := url.ParseQuery(v.Listed.Tags)
		tags := map[string]string{}
		for key := range query {
			tags[key] = query.Get(key)
		}
		if err == nil && len(tags) > 0 {
			return tags, nil
		}
		if err == nil && last == 0 {
			confirmed, done := o.shortcuts(in).await(hiddenTags, o.key)
			defer done()
			if confirmed {
				return nil, nil
			}
		}
	}
	if in.Lacks(remote.Tags) {
		return nil, nil
	}

	tags, err := in.Tags(ctx, o.key, v.ID)
	if err = attributeError(err); err == nil && len(tags) == 0 {
		o.shortcuts(in).confirm(hiddenTags, o.key)
	}
	return tags, err
}

// readLock returns the retention and the legal hold of a version, given the digests that they had.
func (o *objectSync) readLock(ctx context.Context, in *remote.Bucket, v version, last guards) (l remote.Lock, err error) {
	if in == o.to && !o.targetLocked {
		return l, nil
	}

	var shown remote.Lock
	if v.Listed != nil && v.Listed.HasLock {
		shown = v.Listed.Lock
	} else {
		head, err := in.Head(ctx, o.key, v.ID)
		if err != nil || head == nil {
			return l, cmp.Or(err, errGone)
		}
		shown = head.Lock
	}
	last.Tags = 0
	if lockDigests(shown) == last {
		confirmed, done := o.shortcuts(in).await(hiddenLocks, o.key)
		defer done()
		if confirmed {
			return shown, nil
		}
	}

	l.Mode, l.Until, err = in.Retention(ctx, o.key, v.ID)
	if err = attributeError(err); err != nil {
		return l, err
	}
	l.Hold, err = in.LegalHold(ctx, o.key, v.ID)
	if err = attributeError(err); err == nil && lockDigests(l) == lockDigests(shown) {
		o.shortcuts(in).confirm(hiddenLocks, o.key)
	}
	return l, err
}

// attributeError returns nil if an attribute is not set, and errGone if its version no longer exists.
func attributeError(err error) error {
	switch code := remote.Code(err); {
	case code == "NoSuchKey", code == "NoSuchVersion":
		return errGone
	case remote.NotSet(err):
		return nil
	}
	return err
}

// guardSync is the state of comparing the attributes of the source's version v and its copy w.
type guardSync struct {
	*objectSync
	v, w    version
	agreed  *guards
	updated bool
	// changed and conflicts name the attributes that keep the target's value.
	changed, conflicts []string
}

// syncGuards gives a copy the attributes that have changed in the source, and returns the result for
// the version.
func (o *objectSync) syncGuards(ctx context.Context, v, w version, agreed *guards) (_ Result, why string, _ error) {
	g := &guardSync{objectSync: o, v: v, w: w, agreed: agreed}
	err := g.syncTags(ctx)
	if o.locked {
		err = cmp.Or(err, g.syncLock(ctx))
	}

	switch {
	case errors.Is(err, errGone):
		return ResultFailed, "", errors.New("it was deleted while it was compared")
	case err != nil:
		return ResultFailed, "", err
	case len(g.conflicts) > 0:
		return ResultConflict, strings.Join(g.conflicts, ", "), nil
	case len(g.changed) > 0:
		return ResultChanged, strings.Join(g.changed, ", "), nil
	case g.updated:
		return ResultUpdated, "", nil
	}
	return ResultSame, "", nil
}

// merge compares the digests of one attribute, and calls write if the target has to follow the source.
func (g *guardSync) merge(name string, agreed *uint64, source, target uint64, write func() error) error {
	switch verdict := threeway.Compare(threeway.Agreed(*agreed), source, target); {
	case verdict == threeway.Equal:
	case verdict.FollowsSource() || g.o.Overwrite:
		err := write()
		if missing, ok := errors.AsType[*remote.IncompleteError](err); ok {
			g.recordIncomplete(missing)
			return nil
		}
		if err != nil {
			return fmt.Errorf("its %s cannot be changed in the target: %w", name, err)
		}
		g.updated = true
	case verdict.OnlyDestination():
		g.changed = append(g.changed, name)
		return nil
	default:
		g.conflicts = append(g.conflicts, name)
		return nil
	}
	*agreed = source
	return nil
}

// sourceError handles a failure to read an attribute from the source.
func (g *guardSync) sourceError(what, right string, err error) error {
	if errors.Is(err, errGone) {
		return nil // deleted since it was listed, which the next run finds
	}
	return g.handleDenied(what, right, err)
}

func (g *guardSync) syncTags(ctx context.Context) error {
	want, err := g.readTags(ctx, g.from, g.v, g.agreed.Tags)
	if err != nil {
		return g.sourceError(hiddenTags, "s3:GetObjectTagging and s3:GetObjectVersionTagging", err)
	}

	w := g.w
	if tagDigest(want) != g.agreed.Tags { // S3 has no conditional write of tags, so the listing is too old
		w.Listed = nil
	}
	have, err := g.readTags(ctx, g.to, w, g.agreed.Tags)
	if err != nil {
		return err
	}

	return g.merge("tags", &g.agreed.Tags, tagDigest(want), tagDigest(have), func() error {
		if replaceable(&w.Version) {
			head, err := g.to.Head(ctx, g.key, w.ID)
			if err != nil || head == nil || head.ETag != w.ETag {
				return cmp.Or(err, errWritten)
			}
		}
		if err := g.to.SetTags(ctx, g.key, w.ID, want); err != nil || !g.to.Lacks(remote.Tags) {
			return err
		}
		return errKeepsNoTags
	})
}

var errKeepsNoTags = &remote.IncompleteError{Reason: "the target keeps none"}

func (g *guardSync) syncLock(ctx context.Context) error {
	want, err := g.readLock(ctx, g.from, g.v, *g.agreed)
	if err != nil {
		return g.sourceError(hiddenLocks, "s3:GetObjectRetention and s3:GetObjectLegalHold", err)
	}
	have, err := g.readLock(ctx, g.to, g.w, *g.agreed)
	if err != nil {
		return err
	}

	source, target := lockDigests(want), lockDigests(have)
	retained := g.merge("retention", &g.agreed.Retention, source.Retention, target.Retention, func() error {
		if source.Retention == 0 {
			want.Mode = ""
		}
		if target.Retention == 0 {
			have.Mode = ""
		}
		return g.to.ReplaceRetention(ctx, g.key, g.w.ID, have, want)
	})
	return cmp.Or(retained, g.merge("legal hold", &g.agreed.Hold, source.Hold, target.Hold, func() error {
		return g.to.SetLock(ctx, g.key, g.w.ID, remote.Lock{Hold: cmp.Or(want.Hold, remote.HoldOff)})
	}))
}

// recordIncomplete reports that the target does not keep tags or locks.
func (m *migration) recordIncomplete(missing *remote.IncompleteError) {
	m.recordSetting(SettingMissing, map[bool]string{true: hiddenLocks, false: hiddenTags}[missing.Lock], missing.Reason)
}
