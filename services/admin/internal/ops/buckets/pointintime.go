package buckets

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// maxCloneDepth bounds catalog.Bucket.Sources.
const maxCloneDepth = 16

// Clone clones one page of a bucket, and creates the clone unless it resumes an unfinished one.
// Errors: those of Rewind, and AlreadyExists.
func (o *Ops) Clone(ctx context.Context, id object.BucketID, in adminv2.Clone) (none adminv2.PointInTimePage, _ error) {
	r := pointintime.Request{Bucket: id, At: in.At, Started: o.DataTime().UTC(), After: in.After}
	source, err := o.pointInTimeSource(ctx, r)
	if err = cmp.Or(err, catalog.ValidBucketName(in.Name), o.Fresh(ctx)); err != nil {
		return none, err
	}

	clone := o.View().Alias(in.Name)
	switch {
	case clone == nil && (in.After != "" || in.Finish):
		err = catalog.NoSuchBucket(in.Name)
	case clone == nil:
		clone, err = o.createClone(ctx, source, in.Name, catalog.Cloning{Source: id, At: in.At.UTC(), Started: r.Started})
	case clone.Cloning == nil || clone.Cloning.Source != id:
		err = fault.Wrap(fault.AlreadyExists, catalog.ErrNameTaken, "%q", in.Name)
	case clone.Cloning.At.IsZero() && !in.At.IsZero():
		err = fault.New(fault.Invalid, "%s is an unfinished clone of the current state: resume it without a time", in.Name)
	case !clone.Cloning.At.Equal(in.At):
		err = fault.New(fault.Invalid, "%s is an unfinished clone: resume it with the time %s", in.Name, clone.Cloning.At.Format(time.RFC3339Nano))
	}

	if err != nil {
		return none, err
	}
	r.Clone, r.Started = clone.ID, clone.Cloning.Started
	if !in.Finish {
		return o.runPage(ctx, source, r)
	}

	_, rev, err := o.Store.UpdateBucket(ctx, clone.ID, func(b *catalog.Bucket) error { b.Cloning = nil; return nil })
	_, err = o.Done(ctx, rev, err)
	return adminv2.PointInTimePage{Started: r.Started, SourceDenials: len(clone.Sources) > 0}, err
}

func (o *Ops) createClone(ctx context.Context, source *catalog.Bucket, name string, cloning catalog.Cloning) (*catalog.Bucket, error) {
	if err := o.NameFits(ctx, "", name); err != nil {
		return nil, err
	}
	in := control.NewBucket{Name: name, Keys: o.ownedToo(nil), Settings: o.DefaultSettings(), Cloning: &cloning}
	in.Settings.Encryption = source.Encryption
	in.Settings.LeadingSlash = source.LeadingSlash
	nearest := catalog.CloneSource{ID: source.ID, Names: o.View().GlobalAliases(source.ID), Policy: source.Policy, DenyScope: source.DenyScope, DenialsOnly: true}
	in.Sources = append([]catalog.CloneSource{nearest}, source.Sources...)
	if len(in.Sources) > maxCloneDepth {
		return nil, fault.New(fault.Invalid, "the source already inherits the denials of %d buckets: review its access, then run hangar bucket set --drop-source-denials on it", maxCloneDepth)
	}

	b, rev, err := o.Store.CreateBucket(ctx, in)
	_, err = o.Done(ctx, rev, err)
	return b, err
}

// DropSourceDenials makes the access to a clone independent of its source. Errors: NotFound.
func (o *Ops) DropSourceDenials(ctx context.Context, id object.BucketID) (ops.Receipt, error) {
	_, rev, err := o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		b.Sources = nil
		return nil
	})
	return o.Done(ctx, rev, err)
}

// pointInTimeSource validates a request, and returns the bucket that it reads.
func (o *Ops) pointInTimeSource(ctx context.Context, r pointintime.Request) (*catalog.Bucket, error) {
	b, _, err := o.Store.Bucket(ctx, r.Bucket)
	switch now := o.DataTime(); {
	case err != nil:
		return nil, err
	case max(len(r.Prefix), len(r.After)) > object.MaxKeyBytes:
		return nil, fault.New(fault.Invalid, "a prefix or a key has at most %d bytes", object.MaxKeyBytes)
	case r.At.After(now):
		return nil, fault.New(fault.Invalid, "%s is in the future: the server's time is %s", r.At.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case !r.At.IsZero() && b.Versioning != setting.Enabled:
		return nil, fault.New(fault.Invalid, "the bucket keeps no history, because versioning is not enabled: see hangar bucket set --help")
	}
	return b, nil
}

// runPage leaves the work to a gateway, which has the code and the keys to write objects.
func (o *Ops) runPage(ctx context.Context, b *catalog.Bucket, r pointintime.Request) (out adminv2.PointInTimePage, _ error) {
	conn, err := o.DialGateway(ctx)
	if err != nil {
		return out, err
	}
	page, err := forward.Call[pointintime.Page](ctx, conn, r)
	out = adminv2.PointInTimePage{Outcomes: page.Outcomes, Next: page.Next, Started: r.Started}
	if r.Clone.IsZero() {
		out.Job = r.Job.String()
		out.Undoes = r.Undoes.String()
		out.NoMatch = page.NoMatch
		out.RecentWrites = page.RecentWrites
		out.LaterInSecond = page.LaterInSecond
		out.AddedVersions, out.AddedBytes = pointintime.Added(page.Outcomes)
	}
	if start := b.HistoryStart(r.Prefix, o.DataTime()); !r.At.IsZero() && r.At.Before(start) {
		out.IncompleteBefore = start
	}
	return out, err
}
