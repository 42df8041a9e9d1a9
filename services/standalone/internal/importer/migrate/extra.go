package migrate

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/rows/record"
)

// This file handles the versions that only the target has.

// extraObject handles a target object that was missing from the source's listing.
func (o *objectSync) extraObject(ctx context.Context, have history) {
	gone, err := o.gone(ctx, o.key, "")
	if gone && o.versioned { // the source may have a delete marker on top
		var old history
		old, have, err = o.reread(ctx)
		gone = len(old.versions)+len(o.skipped) == 0
	}

	switch {
	case ctx.Err() != nil:
	case err != nil:
		o.fail(o.key, version{}, err)
	case gone: // otherwise it was just written to the source, or the source lists keys in another order
		for _, w := range have.versions {
			o.extraVersion(ctx, w, ResultExtra, o.o.Delete)
		}
	}
}

// extraVersions handles the versions of an object that the source lacks.
func (o *objectSync) extraVersions(ctx context.Context, d difference, remove bool) {
	for i, w := range d.extra {
		own := ResultExtra
		if d.changed && i == len(d.extra)-1 && len(d.missing) == 0 {
			own = ResultChanged
		}
		o.extraVersion(ctx, w, own, remove)
	}
}

// extraVersion reports or removes a version that the source lacks. A version that a client has
// written to the target is reported with the result `own`, and removed only with Options.Overwrite.
func (o *objectSync) extraVersion(ctx context.Context, w version, own Result, remove bool) {
	copied, err := o.isUntouchedCopy(ctx, w)
	result := own
	switch {
	case errors.Is(err, errGone):
		return
	case err != nil:
	case remove && (copied || o.o.Overwrite):
		result, err = ResultDeleted, o.remove(ctx, w)
	case copied:
		result = ResultSourceDeleted
	}

	if err != nil {
		o.fail(o.key, w, err)
		return
	}
	o.report(o.key, w, result, "")
}

func (o *objectSync) remove(ctx context.Context, w version) (err error) {
	if o.versioned {
		err = o.to.Delete(ctx, o.key, w.ID)
	} else {
		err = o.to.DeleteIf(ctx, o.key, w.ETag)
	}
	if err == nil {
		delete(o.inTarget, w.stamp)
	}
	return err
}

// isUntouchedCopy reports whether a version in the target came from the source, and has kept its
// tags. The target itself protects a version that was locked there.
func (o *objectSync) isUntouchedCopy(ctx context.Context, w version) (bool, error) {
	p := o.pairOf(w)
	if p == nil || w.Marker {
		return p != nil, nil
	}
	tags, err := o.readTags(ctx, o.to, w, p.Guards.Tags)
	return err == nil && tagDigest(tags) == p.Guards.Tags, err
}

// prune is extraVersions for a difference that was not found by version ids alone. It compares the
// stores again first.
func (o *objectSync) prune(ctx context.Context) {
	old, have, err := o.reread(ctx)
	d := difference{extra: have.versions}
	if err == nil && len(old.versions) > 0 {
		d, err = o.compareForDeletion(ctx, old, have)
	}
	if err != nil {
		o.fail(o.key, version{}, err)
		return
	}
	o.extraVersions(ctx, d, o.o.Delete && len(d.missing) == 0) // an object that is still changing is left to the next run
}

// isNull reports whether a version has the id "null", which may refer to another version by now.
func isNull(w version) bool { return w.ID == record.NullVersion }
