// Package buckets creates, configures and deletes buckets, and cleans up after them.
package buckets

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/notifications"
	"hangar.example/hangar.git/services/admin/internal/ops/remotes"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Rows metaapi.Rows
	// ACLs enables access control lists in new buckets.
	ACLs bool
	// IgnoreACLs makes new buckets accept ACLs without effect, unless ACLs is set.
	IgnoreACLs    bool
	Notifications *notifications.Ops
	Remotes       *remotes.Ops
	UploadExpiry  UploadExpiry
	// Blocks gets the deletion hints for aborted uploads. It may be nil.
	Blocks blockapi.Store

	abandoned abandonedUploads
	sweeps    work.Results
	tidy      tidying
	aborted   atomic.Int64 // uploads that lifecycle rules ended
}

// New returns the use cases for buckets. Without rows, no bucket can be deleted.
func New(c *ops.Cluster, rows metaapi.Rows, acls bool, n *notifications.Ops, r *remotes.Ops) *Ops {
	return &Ops{Cluster: c, Rows: rows, ACLs: acls, Notifications: n, Remotes: r, tidy: tidying{order: make(chan struct{}, 1)}}
}

const (
	// shutOutTimeout is how long a deletion waits for every process to know
	// that a bucket takes no more writes: long enough for one that just died
	// to be forgotten.
	shutOutTimeout = 8 * time.Second
	// abandonedAfter is when a deletion mark is taken for one of an admin
	// process that died.
	abandonedAfter = time.Minute
	sweepInterval  = 30 * time.Second
	cleanupTimeout = 10 * time.Second
)

// DefaultSettings are those with which a bucket begins that is not made over S3.
func (o *Ops) DefaultSettings() (s setting.Settings) {
	if o.ACLs || o.IgnoreACLs {
		s.Ownership = setting.ObjectWriter
	}
	if o.IgnoreACLs && !o.ACLs {
		s.PublicAccessBlock = &setting.PublicAccessBlock{IgnorePublicAcls: true}
	}
	return s
}

// CreateBucket makes a bucket with a global name, a local one, both or none.
func (o *Ops) CreateBucket(ctx context.Context, name string, local *adminv2.NewBucketAlias) (*catalog.Bucket, ops.Receipt, error) {
	in := control.NewBucket{Name: name, Settings: o.DefaultSettings()}
	if name != "" {
		if err := o.NameFits(ctx, "", name); err != nil {
			return nil, ops.Receipt{}, err
		}
	}

	if local != nil {
		if err := o.localNameFree(ctx, local.AccessKeyID, local.Alias); err != nil {
			return nil, ops.Receipt{}, err
		}
		if allow := catalog.Permission(local.Allow); allow != (catalog.Permission{}) {
			in.Keys = map[string]catalog.Permission{local.AccessKeyID: allow}
		}
	}

	in.Keys = o.ownedToo(in.Keys)
	b, rev, err := o.Store.CreateBucket(ctx, in)
	if err == nil && local != nil {
		rev, err = o.Store.AddLocalAlias(ctx, b.ID, local.AccessKeyID, local.Alias)
	}
	receipt, err := o.Propagate(ctx, rev, err)
	return b, receipt, err
}

// ownedToo gives whoever owns the store all rights on a new bucket.
func (o *Ops) ownedToo(keys map[string]catalog.Permission) map[string]catalog.Permission {
	for _, id := range o.View().Owners() {
		if keys == nil {
			keys = map[string]catalog.Permission{}
		}
		keys[id] = catalog.AllPermissions
	}
	return keys
}

// NameFits refuses a new name of a bucket that would be taken for an id. It is for
// one key, or global when keyID is empty.
func (o *Ops) NameFits(ctx context.Context, keyID, name string) error {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return err
	}
	var k *catalog.Key
	if keyID != "" {
		if k = v.Key(keyID); k == nil {
			return catalog.NoSuchKey(keyID)
		}
	}
	return v.NewBucketName(k, name)
}

// localNameFree looks before the bucket is made whether its local name can be
// given, so that a refusal leaves no bucket behind.
func (o *Ops) localNameFree(ctx context.Context, keyID, name string) error {
	if err := o.NameFits(ctx, keyID, name); err != nil {
		return err
	}

	k, err := o.Store.Key(ctx, keyID)
	if err != nil {
		return err
	}

	id, ok := k.Aliases[name]
	if !ok {
		return nil
	}
	if _, _, err := o.Store.Bucket(ctx, id); err == nil {
		return fault.Wrap(fault.AlreadyExists, catalog.ErrNameTaken, "%q", name)
	} else if !fault.Is(err, fault.NotFound) {
		return err
	}
	return nil
}

// Allow grants permissions on a bucket to one or more keys.
func (o *Ops) Allow(ctx context.Context, id object.BucketID, keyID string, p catalog.Permission, more ...string) (ops.Receipt, error) {
	keyIDs := append([]string{keyID}, more...)
	for _, keyID := range keyIDs {
		if k := o.View().Key(keyID); k != nil && k.Parent != "" {
			return ops.Receipt{}, fault.New(fault.Invalid, "the key %s acts as %s: allow %s", keyID, k.Parent, k.Parent)
		}
	}
	rev, err := o.Store.AllowKeys(ctx, id, keyIDs, p)
	return o.Propagate(ctx, rev, err)
}

// Deny revokes permissions on a bucket from one or more keys.
func (o *Ops) Deny(ctx context.Context, id object.BucketID, keyID string, p catalog.Permission, more ...string) (ops.Receipt, error) {
	rev, err := o.Store.DenyKeys(ctx, id, append([]string{keyID}, more...), p)
	return o.Done(ctx, rev, err)
}

// AddAlias gives a bucket a name: global when keyID is empty.
func (o *Ops) AddAlias(ctx context.Context, id object.BucketID, keyID, name string) (ops.Receipt, error) {
	if err := o.NameFits(ctx, keyID, name); err != nil {
		return ops.Receipt{}, err
	}
	if keyID == "" {
		rev, err := o.Store.AddAlias(ctx, id, name)
		return o.Propagate(ctx, rev, err)
	}
	rev, err := o.Store.AddLocalAlias(ctx, id, keyID, name)
	return o.Propagate(ctx, rev, err)
}

// RemoveAlias takes a name from a bucket: global when keyID is empty. The last one
// stays: Precondition. Two administrators who take the last two at the same time
// may still both succeed; the bucket is found by its id then.
func (o *Ops) RemoveAlias(ctx context.Context, id object.BucketID, keyID, name string) (ops.Receipt, error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return ops.Receipt{}, err
	}
	if v.Bucket(id) == nil {
		return ops.Receipt{}, catalog.NoSuchBucket(id.Long())
	}
	if global, local := v.GlobalAliases(id), v.LocalAliases(id); len(global)+len(local) == 1 &&
		(keyID == "" && slices.Contains(global, name) || keyID != "" && slices.Contains(local, control.LocalAlias{KeyID: keyID, Name: name})) {
		return ops.Receipt{}, fault.New(fault.Invalid, "%q is the last alias of the bucket: add another one first, or delete the bucket", name)
	}

	if keyID == "" {
		rev, err := o.Store.RemoveAlias(ctx, id, name)
		return o.Done(ctx, rev, err)
	}
	rev, err := o.Store.RemoveLocalAlias(ctx, id, keyID, name)
	return o.Done(ctx, rev, err)
}

// DeleteBucket removes an empty bucket and its names. Writers are shut out
// everywhere, then the bucket is looked into: see the steps in package control.
// What would be refused then is refused before, so that it disturbs nobody.
// Unfinished uploads are aborted with it, as in S3: no listing of objects shows
// them. Errors: NotFound; NotEmpty; Conflict (a deletion is under way); Unavailable
// when some process did not confirm the mark or the bucket could not be looked
// into. After each of them the bucket takes writes again.
func (o *Ops) DeleteBucket(ctx context.Context, id object.BucketID) (ops.Receipt, error) {
	b, _, err := o.Store.Bucket(ctx, id)
	if err != nil {
		return ops.Receipt{}, err
	}
	if err := o.look(ctx, id); err != nil {
		return ops.Receipt{}, err
	}

	wait, cancel := context.WithTimeout(ctx, shutOutTimeout)
	defer cancel()

	// Waiting for a hung process now keeps the time short in which the bucket refuses writes.
	if err := o.Enforce(wait, o.View().Access); err != nil {
		return ops.Receipt{}, fault.Wrap(fault.Unavailable, err, notConfirmed)
	}
	mark, err := o.Store.MarkDeleting(ctx, id, o.DataTime())
	if err != nil {
		return ops.Receipt{}, err
	}

	err = o.shutOutAndLook(ctx, id, mark.Revision)
	var rev catalog.Revision
	if err == nil {
		o.abortUploads(ctx, id)
		rev, err = o.Store.Condemn(ctx, id, mark, o.DataTime())
	}
	if err != nil {
		return ops.Receipt{}, errors.Join(err, o.unmark(ctx, id, mark))
	}

	receipt, err := o.Propagate(ctx, rev, nil) // the bucket is empty, and all processes refuse writes to it
	if err != nil {
		return ops.Receipt{}, err
	}

	// The bucket is gone for everybody. What remains is tidying, which Sweep
	// does if it fails here.
	if _, err := o.Store.Clear(ctx, o.View(), id); err != nil {
		o.Log.WarnContext(ctx, "cleaning up a deleted bucket", "bucket", id, "error", err)
	}
	if b.Versioning != setting.Unversioned {
		if err := o.records(id).Delete(ctx); err != nil {
			o.Log.WarnContext(ctx, "deleting the history records of a deleted bucket", "bucket", id, "error", err)
		}
	}
	return receipt, nil
}

// abortUploads aborts the uploads of a bucket that is about to be gone, as many as
// there is time for: the rest are left-overs then, which nodes tidy up.
func (o *Ops) abortUploads(ctx context.Context, id object.BucketID) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	if _, err := o.CleanUploads(ctx, id, 0); err != nil {
		o.Log.WarnContext(ctx, "aborting the uploads of a bucket to be deleted", "bucket", id, "error", err)
	}
}

const notConfirmed = "not every process confirmed that the bucket no longer accepts writes; nothing was deleted"

func (o *Ops) shutOutAndLook(ctx context.Context, id object.BucketID, mark catalog.Revision) error {
	wait, cancel := context.WithTimeout(ctx, shutOutTimeout)
	defer cancel()
	if err := o.Enforce(wait, mark); err != nil {
		return fault.Wrap(fault.Unavailable, err, notConfirmed)
	}
	return o.look(ctx, id)
}

// look refuses a bucket that holds something.
func (o *Ops) look(ctx context.Context, id object.BucketID) error {
	if o.Rows == nil {
		return fault.New(fault.Unavailable, "cannot check whether the bucket is empty: no metadata service")
	}

	page, err := o.Rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: id, Limit: 1})
	if err != nil {
		return fault.Wrap(fault.Unavailable, err, "cannot check whether the bucket is empty")
	}
	if len(page.Entries) > 0 {
		// A listing shows those, and not what is left when they are deleted.
		if now, err := o.Rows.Counters(ctx, metaapi.Objects, id); err == nil && now.Count == 0 {
			return fault.New(fault.NotEmpty, "the bucket is not empty: it has old versions or delete markers")
		}
		return fault.New(fault.NotEmpty, "the bucket is not empty: it has objects")
	}

	// Deleted K2V items leave rows behind, so only the counter tells whether any item has a value.
	items, err := o.Rows.Counters(ctx, metaapi.Items, id)
	if err != nil {
		return fault.Wrap(fault.Unavailable, err, "cannot check whether the bucket is empty")
	}
	if items.Count > 0 {
		return fault.New(fault.NotEmpty, "the bucket is not empty: it has K2V items")
	}
	return nil
}

// unmark lets a bucket take writes again, also when ctx has ended, unless the
// deletion was ended already.
func (o *Ops) unmark(ctx context.Context, id object.BucketID, mark control.Mark) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	rev, err := o.Store.Unmark(ctx, id, mark, o.DataTime())
	if fault.Is(err, fault.Conflict) || fault.Is(err, fault.NotFound) {
		return nil
	}
	if err != nil {
		return err // Sweep tries again
	}
	_, err = o.Propagate(ctx, rev, nil)
	return err
}

// Sweep clears away condemned buckets, and after some days what tells of their deletion,
// and takes back the marks of deletions
// that nobody carries on with. Should a slow deletion lose its mark to it, that
// deletion fails with Conflict: Condemn wants its mark.
func (o *Ops) Sweep(ctx context.Context) error {
	v := o.View()
	errs := []error{o.Store.ForgetMarkers(ctx, o.Mirror, o.DataTime())}
	for _, b := range v.Deleted() {
		_, err := o.Store.Clear(ctx, v, b.ID)
		errs = append(errs, err)
	}

	for _, b := range v.Deleting() {
		if o.DataTime().Sub(b.StateSince).Abs() < abandonedAfter {
			continue
		}
		_, err := o.Store.Unmark(ctx, b.ID, control.Mark{Since: b.StateSince}, o.DataTime())
		if err != nil && !fault.Is(err, fault.NotFound) && !fault.Is(err, fault.Conflict) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// Set changes settings of a bucket, all or none; the others stay, also if somebody
// changes them at the same time. Errors: NotFound; Invalid; NotImplemented, some
// process of the cluster is too old.
func (o *Ops) Set(ctx context.Context, id object.BucketID, settings []setting.Change) (ops.Receipt, error) {
	if err := o.Notifications.CheckTargets(ctx, settings); err != nil {
		return ops.Receipt{}, err
	}
	return o.Configure(ctx, id, settings, func(*catalog.Bucket) error { return nil })
}

// Configure changes settings of a bucket, unless the function may refuses the change.
func (o *Ops) Configure(ctx context.Context, id object.BucketID, settings []setting.Change, may func(*catalog.Bucket) error) (ops.Receipt, error) {
	if err := validateSettings(settings); err != nil {
		return ops.Receipt{}, err
	}

	change := func(b *catalog.Bucket) error {
		if err := may(b); err != nil {
			return err
		}
		before := b.Settings
		if err := b.ApplySettings(o.DataTime(), settings...); err != nil {
			return err
		}
		return checkDenials(&before, &b.Settings)
	}

	if err := o.guard(ctx, id, change); err != nil {
		return ops.Receipt{}, err
	}
	_, receipt, err := o.Remotes.UpdateRoutes(ctx, id, func(b *catalog.Bucket) error {
		if err := change(b); err != nil {
			return err
		}
		if b.Versioning != setting.Unversioned && !b.Guarded {
			return fault.New(fault.Conflict, "the bucket was changed meanwhile; try again")
		}
		return nil
	})
	return receipt, err
}

// guard prepares a bucket for a change that gives it versions. Gateways write objects of
// other buckets without a look at what is there: first that has to have ended everywhere,
// or such a write would replace all versions of an object.
func (o *Ops) guard(ctx context.Context, id object.BucketID, change func(*catalog.Bucket) error) error {
	b, rev, err := o.Store.Bucket(ctx, id)
	if err != nil {
		return err
	}

	then := *b
	if err := change(&then); err != nil || b.Versioning != setting.Unversioned || then.Versioning == setting.Unversioned {
		return err
	}
	if !b.Guarded {
		_, rev, err = o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
			b.Guarded = true
			return nil
		})
	}

	r, err := o.Done(ctx, rev, err)
	if err == nil && !r.Everywhere {
		err = fault.New(fault.Unavailable, "versioning is not enabled yet, because some processes have not confirmed the change: try again")
	}
	return err
}

// validateSettings returns the error of the first invalid change.
func validateSettings(settings []setting.Change) error {
	for _, c := range settings {
		if err := c.Validate(); err != nil {
			return err
		}
	}
	return nil
}
