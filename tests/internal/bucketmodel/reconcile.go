package bucketmodel

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Reconcile lists all versions. Expiry or an operation with an unknown outcome must explain each
// difference from the model, which then takes these differences over. Unacknowledged writes get the
// time since, which must be no later than their start. No client may write meanwhile.
func (b *Bucket) Reconcile(ctx context.Context, c *s3.Client, since time.Time) error {
	listed, err := b.Via(c).List(ctx)
	if err != nil {
		return classify(err)
	}

	return b.reconcile(listed, since, func(v Version, allowed []Content) (Content, error) {
		return b.Via(c).Read(ctx, v.Key, &v.ID, allowed...)
	})
}

// reader downloads a version, and returns the allowed content that it has.
type reader func(v Version, allowed []Content) (Content, error)

func (b *Bucket) reconcile(listed []Version, since time.Time, read reader) error {
	byKey := map[string][]Version{}
	for _, key := range b.keys() {
		byKey[key] = nil
	}
	for _, latest := range []bool{false, true} {
		for _, v := range listed {
			if v.Latest == latest {
				byKey[v.Key] = append(byKey[v.Key], v)
			}
		}
	}

	for key, versions := range byKey {
		next, err := b.reconcileKey(b.object(key), versions, since, read)
		if err != nil {
			return fmt.Errorf("bucket %s: %w", b.Name, err)
		}
		b.update(key, func(o *object) { *o = next })
	}
	return nil
}

// reconcileKey returns the new model of a key. The current version is the last of listed.
func (b *Bucket) reconcileKey(o object, listed []Version, since time.Time, read reader) (object, error) {
	next := object{deleted: o.deleted}
	if b.LateWrites {
		next.pending = slices.Clone(o.pending)
	}

	missing := map[identity]Version{}
	for _, v := range o.versions {
		missing[v.identity()] = v
	}

	for i, entry := range listed {
		v, known := missing[entry.identity()]
		delete(missing, entry.identity())
		switch {
		case entry.Latest != (i == len(listed)-1):
			return o, fmt.Errorf("%w: %s does not have exactly one current version", ErrWrong, entry.Key)
		case known && entry.Latest && !v.sameAs(o.current()):
			return o, fmt.Errorf("%w: the superseded %v is current, want the last write", ErrWrong, v)
		case !known:
			content, err := o.explain(entry, read)
			if err != nil {
				return o, err
			}

			v = Version{Key: entry.Key, ID: entry.ID, ETag: entry.ETag, Content: content, Written: since}
			if at := slices.Index(next.pending, content); at >= 0 {
				next.pending = slices.Delete(next.pending, at, at+1)
			}
		}

		if !entry.Latest && v.Superseded.IsZero() {
			v.Superseded = since
		}
		next.versions = append(next.versions, v)
	}

	for _, v := range missing {
		replaced := !b.Versioned && (len(listed) > 0 || slices.Contains(o.pending, Deletion))
		if replaced || b.mayExpire(v, next.versions) {
			continue
		}
		if err := v.CheckMissing(); err != nil {
			return o, fmt.Errorf("%w; it was written at %v", err, v.Written)
		}
	}
	return next, nil
}

// explain returns the pending write that made a listed version which the model lacks.
func (o object) explain(v Version, read reader) (Content, error) {
	switch {
	case slices.ContainsFunc(o.deleted, v.sameAs):
		return nil, fmt.Errorf("%w: %v was deleted and is back", ErrWrong, v)
	case v.ETag != "" && len(o.pending) > 0:
		return read(v, o.pending)
	case v.ETag == "" && slices.Contains(o.pending, Deletion):
		return Deletion, nil
	}
	return nil, fmt.Errorf("%w: %v is listed, but was removed or never written", ErrWrong, v)
}

// mayExpire reports whether expiry explains a missing version. Expiry also removes a delete marker that
// hides none of the remaining versions.
func (b *Bucket) mayExpire(v Version, remaining []Version) bool {
	if b.Expired == nil {
		return false
	}
	if b.Expired(v) {
		return true
	}
	return v.Content == Deletion && !slices.ContainsFunc(remaining, func(w Version) bool { return w.Written.Before(v.Written) })
}
