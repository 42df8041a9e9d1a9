package migrate

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// object copies the versions of one object that the target lacks. If the parameter `unsure` is
// true, the target may have the object although the target's listing did not show it.
func (m *migration) object(ctx context.Context, old, have history, unsure bool) {
	release, err := m.to.Reserve(ctx, old.key)
	if err != nil {
		m.count(old)
		m.fail(old.key, old.versions[len(old.versions)-1], err)
		return
	}
	defer release()

	if unsure {
		if have, err = m.readHistory(ctx, m.to, old.key); err != nil {
			m.fail(old.key, old.versions[0], err)
			return
		}
	}
	m.withObject(ctx, old.key, old, have, func(o *objectSync) { o.sync(ctx, old, have) })
}

// sync selects the way in which the versions of the two stores are matched.
func (o *objectSync) sync(ctx context.Context, old, have history) {
	if o.hasBase() {
		o.count(old)
		o.syncCurrent(ctx, old.versions[0], have.newest())
		return
	}

	switch old = o.skipDeleted(old, have); {
	case len(old.versions) == 0 && o.o.Delete && len(have.versions) > 0:
		o.prune(ctx)
	case len(old.versions) == 0:
		o.extraVersions(ctx, difference{extra: have.versions}, false)
	case o.keepsIDs && o.syncByID(ctx, old, have):
	default:
		o.syncByContent(ctx, old, have)
	}
}

// syncByContent copies the versions that the target lacks, judging by content, time and order.
func (o *objectSync) syncByContent(ctx context.Context, old, have history) {
	o.count(old)
	if err := o.excludeStaleCopies(ctx, old, have); err != nil {
		o.fail(o.key, *old.newest(), err)
		return
	}
	d := o.compare(ctx, old, have)

	for d.rewrite { // newer versions are written again only for an old version that can be read
		v := d.missing[0]
		_, err := o.gone(ctx, o.key, v.ID)
		if v.Marker || !isRefusal(err) {
			break
		}
		o.fail(o.key, v, err)
		old.versions = slices.DeleteFunc(slices.Clone(old.versions), func(w version) bool { return w == v })
		if len(old.versions) == 0 {
			return
		}
		d = o.compare(ctx, old, have)
	}

	expired := o.expired(old, have)
	for _, v := range old.versions[:len(old.versions)-len(d.missing)] {
		o.reportMatched(ctx, v, have, expired)
	}

	switch {
	case !d.changed:
	case o.o.Overwrite:
		if len(d.missing) == 0 && (!o.versioned || !o.o.Delete) {
			d.missing = old.versions[len(old.versions)-1:]
		}
	case o.pairOf(*have.newest()) == nil: // a client has written the current version
		for _, v := range d.missing {
			o.report(o.key, v, ResultConflict, "")
		}
		if o.versioned && len(d.missing) > 0 {
			o.extraVersions(ctx, d, false)
		}
		if len(d.missing) > 0 {
			return
		}
	}

	if !o.write(ctx, have, d) || !o.versioned || len(d.extra) == 0 {
		return
	}
	if o.o.Delete {
		o.prune(ctx)
		return
	}
	o.extraVersions(ctx, d, false)
}

// count adds the versions of an object to the totals of the source.
func (m *migration) count(old history) {
	m.update(func(c *Copied) {
		for _, v := range old.versions {
			c.Objects++
			c.Bytes += v.Size
		}
	})
}

// write copies the missing versions in order, and reports whether it reached the end of the list.
func (o *objectSync) write(ctx context.Context, have history, d difference) bool {
	over := have.newest()
	for i, v := range d.missing {
		later := over != nil && !v.Modified.After(over.Modified)
		if o.versioned && later && (i > 0 || !d.rewrite) {
			v.Modified = over.Modified.Add(time.Millisecond) // some S3 servers order versions by their times
		}

		done, lost := o.copyVersion(ctx, v, over)
		if lost && (i > 0 || !d.rewrite) {
			continue
		}
		if !done {
			if i > 0 && d.rewrite { // the newest version was current in the target, so make that version current again
				ctx, done := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
				defer done()
				o.copyVersion(ctx, d.missing[len(d.missing)-1], over)
			}
			for _, later := range d.missing[i+1:] {
				if ctx.Err() == nil && !d.rewrite {
					o.report(o.key, later, ResultFailed, "an older version must be copied first")
				}
			}
			return false
		}
		over = &v
	}
	return true
}

// compareForDeletion matches versions by id if the target has them all under their ids. Nothing else
// distinguishes writes of the same content within one second.
func (m *migration) compareForDeletion(ctx context.Context, old, have history) (difference, error) {
	if m.keepsIDs {
		d, ok := old.differenceByID(have, len(m.expired(old, have)) > 0, time.Now())
		if ok && len(d.missing) == 0 {
			return d, nil
		}
	}

	if err := m.excludeStaleCopies(ctx, old, have); err != nil {
		return difference{}, err
	}
	return m.compare(ctx, old, have), nil
}

// compare wraps history.diff. If the newest versions differ only in their ETags, compare checks
// whether the source's ETag is opaque (not an MD5 of the content). After finding one opaque ETag,
// the migration treats all ETags of the source as opaque.
func (m *migration) compare(ctx context.Context, old, have history) difference {
	for i := range old.versions {
		old.versions[i].opaqueETag = m.opaqueETag.Load()
	}

	d := old.diff(have, len(m.expired(old, have)) > 0, m.skew)
	if !d.changed || m.opaqueETag.Load() {
		return d
	}

	v, w := old.versions[len(old.versions)-1], have.versions[len(have.versions)-1]
	if v.Marker || !v.SameWrite(&w.Version) {
		return d
	}
	if head, err := m.from.Head(ctx, old.key, ""); err != nil || head == nil || !head.OpaqueETag() {
		return d
	}
	m.opaqueETag.Store(true)
	return m.compare(ctx, old, have)
}

// copyVersion copies a version, with retries. The result `done` is true if the next version may be
// copied. The result `lost` is true if the source cannot deliver the given version.
func (o *objectSync) copyVersion(ctx context.Context, v version, over *version) (done, lost bool) {
	bySize, err := o.copyAndAgree(ctx, v, over)
	switch {
	case errors.Is(err, errGone):
		o.update(func(c *Copied) { c.Objects--; c.Bytes -= v.Size })
		return true, false
	case errors.Is(err, errWritten):
		o.report(o.key, v, ResultConflict, "")
		return true, false
	case err != nil:
		if ctx.Err() == nil {
			o.fail(o.key, v, err)
		}
		_, lost = errors.AsType[refusedError](err)
		return false, lost
	case bySize:
		o.report(o.key, v, ResultBySize, "")
	default:
		o.report(o.key, v, ResultCopied, "")
	}
	o.failuresInRow.Store(0)
	return true, false
}

// copyAndAgree copies a version, and records it with its copy as a pair.
func (o *objectSync) copyAndAgree(ctx context.Context, v version, over *version) (bySize bool, err error) {
	c := &versionCopy{migration: o.migration, key: o.key, version: v, over: over}
	if bySize, err = retry(ctx, func() (bool, error) { return c.copy(ctx) }); err != nil {
		return false, err
	}

	p := pair{Source: v.stamp, Guards: c.guards}
	if !o.versioned && isFresh(c.head) {
		p.Headers = headerDigest(c.head)
	}
	if o.state != nil {
		p.Target, err = c.targetStamp(ctx)
	}
	if p.Target != 0 {
		o.agree(p)
	}
	if errors.Is(err, errUnseen) { // the next run reports the other write
		err = nil
	}
	return bySize, err
}

// refusedError is a source's refusal that concerns one version, and that a retry would meet again:
// the version is lost, archived, or encrypted with a key that is not available.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

// isRefusal reports whether a store has rejected this particular request, and would do so again.
func isRefusal(err error) bool {
	return remote.Status(err) != 0 && !remote.General(err) && !remote.Transient(err)
}

// markRefusal wraps the error of a request for a source version, if it is a refusal.
func markRefusal(err error) error {
	if isRefusal(err) {
		return refusedError{err}
	}
	return err
}
