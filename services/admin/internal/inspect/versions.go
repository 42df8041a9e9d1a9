package inspect

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// maxScansPerPage bounds the pages of rows that one call of ListDeleted scans.
const maxScansPerPage = 20

// ListDeleted lists the deleted objects of a versioned bucket after the given key. It also returns
// the cursor for the next call, which is "" at the end. A page may be empty although more pages
// follow.
func (o *Objects) ListDeleted(ctx context.Context, bucket object.BucketID, prefix, after string) (found []adminv2.DeletedObject, next string, err error) {
	if err := o.checkBucket(ctx, bucket); err != nil {
		return nil, "", err
	}

	r := metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Prefix: prefix, FromKey: after, FromExcluded: after != "", Limit: pageSize}
	for range maxScansPerPage {
		page, err := o.Rows.Scan(ctx, r)
		if err != nil {
			return nil, "", err
		}

		for _, e := range page.Entries {
			r.FromKey, r.FromExcluded = e.Key, true
			if !metaapi.Hides(metaapi.Objects, e.Head) {
				continue
			}

			past, _, err := metaapi.ParsePast(e.Head)
			if err != nil {
				return nil, "", err
			}

			marker, err := record.DecodeObjectHead(e.Head)
			if err != nil {
				return nil, "", err
			}

			some := past.Bytes > 0
			if past.Count > 1 && !some { // the older versions are empty objects or delete markers
				if some, err = o.hasContent(ctx, versions.Location{Bucket: bucket, Key: e.Key}); err != nil {
					return nil, "", err
				}
			}
			if some {
				found = append(found, adminv2.DeletedObject{Key: e.Key, Deleted: marker.Modified, Versions: past.Count - 1, Bytes: past.Bytes})
			}
		}

		if !page.More {
			return found, "", nil
		}
		if len(found) >= pageSize {
			break
		}
	}
	return found, r.FromKey, nil
}

// hasContent reports whether any of an object's newest pageSize versions is not a delete marker.
func (o *Objects) hasContent(ctx context.Context, at versions.Location) (bool, error) {
	all, _, err := o.versions().List(ctx, at, nil, pageSize)
	return slices.ContainsFunc(all, func(h record.ObjectHead) bool { return !h.Marker }), err
}

// ListVersions lists the versions of an object newest first, starting after the given version id,
// and reports whether there are more versions. Errors: NotFound; Invalid if the version id is
// malformed.
func (o *Objects) ListVersions(ctx context.Context, bucket object.BucketID, key, after string) ([]record.ObjectHead, bool, error) {
	if err := o.checkBucket(ctx, bucket); err != nil {
		return nil, false, err
	}

	var behind *record.VersionName
	if after != "" {
		name, ok := record.ParseVersionName(after)
		if !ok {
			return nil, false, fault.New(fault.Invalid, "%q is not a version id", after)
		}
		behind = &name
	}

	all, more, err := o.versions().List(ctx, versions.Location{Bucket: bucket, Key: key}, behind, pageSize)
	if err == nil && len(all) == 0 && behind == nil {
		err = fault.Wrap(fault.NotFound, ErrNoSuchObject, "%q", key)
	}
	return all, more, err
}

func (o *Objects) versions() versions.Store { return versions.Store{Rows: o.Rows, Now: o.Now} }

// errNotDeleted aborts the update of an object that has nothing to undelete.
var errNotDeleted = errors.New("the object is not deleted")

// Undelete restores deleted objects by removing the delete markers above their newest version. Each
// object is updated separately. It returns the keys of the objects that it restored.
func (o *Objects) Undelete(ctx context.Context, bucket object.BucketID, keys []string) (restored []string, err error) {
	if err := o.checkBucket(ctx, bucket); err != nil {
		return nil, err
	}

	done := make([]bool, len(keys))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(restoreConcurrency)
	for i, key := range keys {
		g.Go(func() (err error) {
			done[i], err = o.undelete(ctx, versions.Location{Bucket: bucket, Key: key})
			return err
		})
	}

	err = g.Wait()
	for i, key := range keys {
		if done[i] {
			restored = append(restored, key)
		}
	}
	return restored, err
}

func (o *Objects) undelete(ctx context.Context, at versions.Location) (bool, error) {
	var rules setting.Notifications
	b := o.Mirror.View().Bucket(at.Bucket)
	if b != nil {
		rules = b.Notifications
	}
	teller := events.Tell(ctx, &events.Occasion{Restored: true}, nil, rules, at, o.Now)
	copies := replication.Tell(ctx, "", nil, b.RemotesOf(at.Key), at, o.Now)

	store := o.versions()
	store.Rows = metaapi.Scope{Admission: metaapi.Internal, Notes: copies.Notes(teller.Notes())}.Bind(store.Rows)

	var last *versions.Change
	began := store.Now()
	out, err := store.Update(ctx, at, copies.Deciding(teller.Deciding(func(c *versions.Change) error {
		last = c
		if c.Latest() == nil || !c.Latest().Marker {
			return errNotDeleted
		}
		for h := c.Latest(); h != nil && h.Marker; h = c.Latest() {
			if _, err := c.Remove(h.Name(), false); err != nil {
				return err
			}
		}
		if c.Latest() == nil {
			return errNotDeleted // the object has only delete markers
		}
		return nil
	})))
	if errors.Is(err, errNotDeleted) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := o.versions().Tidy(ctx, out); err != nil {
		o.Log.WarnContext(ctx, "cannot remove the rows of delete markers; the versions repair will remove them", "error", err)
	}

	records := pointintime.Records{Rows: o.Rows, Bucket: at.Bucket}
	if err := records.RecordRemovals(ctx, at.Key, last, began); err != nil {
		o.Log.WarnContext(ctx, "cannot record an undeletion; a rewind will report the object's history as incomplete", "error", err)
	}
	return true, nil
}
