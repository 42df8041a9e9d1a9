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

// errReadOnly ends an update that only looks up a version, whose content row may be missing.
var errReadOnly = errors.New("nothing to write")

// Delete permanently deletes a version, or the parts of an upload, if every replica confirms that the
// content is lost. Errors: Invalid; Denied under Object Lock; Conflict or Unavailable while a node is
// down; Conflict if only the version history is incomplete; Corrupt if the object's row cannot be read.
func (f *Finder) Delete(ctx context.Context, at versions.Location, versionID, uploadID string) (deleted bool, err error) {
	name, isVersion := record.ParseVersionName(versionID)
	upload, err := object.ParseVersionID(uploadID)
	isUpload := err == nil
	switch {
	case isVersion == isUpload || at.Key == "" || len(at.Key) > object.MaxKeyBytes:
		return false, fault.New(fault.Invalid, "specify a key, and either a version id or an upload id")
	case !f.reachesStorage():
		return false, fault.New(fault.NotImplemented, "this admin service has no connection to the storage services")
	}
	if err := f.checkMetadataUp(ctx); err != nil {
		return false, err
	}

	if isUpload {
		return f.strict().deleteParts(ctx, at, upload)
	}
	return f.strict().deleteVersion(ctx, at, name)
}

// checkMetadataUp fails unless every metadata node of the layout is up. A read fails as Corrupt once a
// majority is corrupt, whatever the other replicas have.
func (f *Finder) checkMetadataUp(ctx context.Context) error {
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
	switch err := c.checkVersion(ctx, at, &checked); {
	case err == nil:
		return false, c.checkHistory(ctx, at)
	case !fault.Is(err, fault.Corrupt):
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

// checkHistory fails if a page of an object's version history is lost. The ids of the versions on that page
// are lost with it, so the scan lists the object's intact latest version instead. Errors: Conflict, or the
// error of a failed read.
func (c checker) checkHistory(ctx context.Context, at versions.Location) error {
	for below, more := (*record.VersionName)(nil), true; more; {
		var heads []record.ObjectHead
		var err error
		heads, more, err = c.store.List(ctx, at, below, scanPageObjects)
		if fault.Is(err, fault.Corrupt) {
			return fault.New(fault.Conflict, "the listed version of %q is intact, but a part of its version history is lost, and cannot be deleted", at.Key)
		}
		if err != nil || len(heads) == 0 {
			return err
		}
		below = new(heads[len(heads)-1].Place())
	}
	return nil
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
