package loss

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// errReadOnly ends an update without a write.
var errReadOnly = errors.New("nothing to write")

// Delete permanently deletes a version, or the parts of an upload, if every replica confirms that the
// content is lost. Errors: Invalid; Denied under Object Lock; Conflict or Unavailable while a node is
// down; Corrupt if the object's row or version history cannot be read.
func (f *Finder) Delete(ctx context.Context, at versions.Location, versionID, uploadID string) (deleted bool, err error) {
	name, isVersion := record.ParseVersionName(versionID)
	upload, err := object.ParseVersionID(uploadID)
	isUpload := err == nil
	if isVersion == isUpload {
		return false, fault.New(fault.Invalid, "specify either a version id or an upload id")
	}
	if err := f.checkDeletable(ctx, at); err != nil {
		return false, err
	}

	if isUpload {
		return f.strict().deleteParts(ctx, at, upload)
	}
	return f.strict().deleteVersion(ctx, at, name)
}

// checkDeletable fails unless the key is valid, and every metadata node of the layout is up. A read fails
// as Corrupt once a majority is corrupt, whatever the other replicas have.
func (f *Finder) checkDeletable(ctx context.Context, at versions.Location) error {
	switch {
	case at.Key == "" || len(at.Key) > object.MaxKeyBytes:
		return fault.New(fault.Invalid, "specify a key of up to %d bytes", object.MaxKeyBytes)
	case !f.reachesStorage():
		return fault.New(fault.NotImplemented, "this admin service has no connection to the storage services")
	}

	alive, err := f.Fleet.Confirm(ctx, nodeapi.Quiet)
	if err != nil {
		return err
	}

	l := f.View().Layout
	if l == nil || slices.ContainsFunc(l.Meta.Nodes, func(n object.NodeID) bool { return !alive.Up(n) }) {
		return fault.New(fault.Conflict, "a metadata node is down, and may have an intact copy: bring it back, or remove it from the layout")
	}
	return nil
}

func (c checker) deleteVersion(ctx context.Context, at versions.Location, name record.VersionName) (deleted bool, err error) {
	// The check reads the object's row, so it runs between two updates rather than inside one.
	var checked record.ObjectHead
	_, err = c.store.Update(ctx, at, func(change *versions.Change) error {
		head, err := change.Find(name)
		if err != nil {
			return err
		}
		checked = *head
		return errReadOnly
	})
	if !errors.Is(err, errReadOnly) {
		return false, unlessGone(err)
	}
	if err := c.checkVersion(ctx, at, &checked); !fault.Is(err, fault.Corrupt) {
		return false, err
	}

	outcome, err := c.store.Update(ctx, at, func(change *versions.Change) error {
		removed, err := change.Remove(name, false)
		if err == nil && removed.Version != checked.Version {
			return versions.ErrNoSuchVersion // a new upload has replaced the null version
		}
		return err
	})
	if err != nil {
		return false, unlessGone(err)
	}

	c.Blocks.Release(ctx, blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: checked.Version})
	return true, c.store.Tidy(ctx, outcome)
}

func unlessGone(err error) error {
	if errors.Is(err, versions.ErrNoSuchVersion) {
		return nil
	}
	return err
}

func (c checker) deleteParts(ctx context.Context, at versions.Location, upload object.VersionID) (deleted bool, err error) {
	err = c.checkUpload(ctx, at, upload, func(part blockapi.Owner, _ error) error {
		result, err := c.store.Purger().Purge(ctx, part)
		if result != blockapi.PurgedNothing {
			deleted = true
			c.Blocks.Release(ctx, blockapi.Released{Bucket: at.Bucket, Key: at.Key, Version: upload, Manifest: part.Manifest})
		}
		return err
	})
	return deleted, err
}
