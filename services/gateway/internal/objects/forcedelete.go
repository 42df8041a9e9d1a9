package objects

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
)

// forceDeleter serves MinIO's forced deletes. For the key "a" or "a/", MinIO erases all versions of
// "a" and of the keys below "a/". It erases the folder object "a/" only if the request names it.
//
// A request is authorized for one object or version, so forceDeleter never deletes more than that.
// It refuses the request if MinIO would delete more.
type forceDeleter struct {
	*settings
	deleter *deleter
	lister  *lister
}

// ForceDelete implements Store.
func (s *forceDeleter) ForceDelete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error) {
	if err := checkKey(at.Key); err != nil {
		return Deleted{}, err
	}
	if err := s.checkOtherKeys(ctx, at); err != nil {
		return Deleted{}, err
	}

	mode := s.versioning(at.Bucket)
	if at.VersionID == "" && !mode.Visible() {
		return s.deleter.Delete(ctx, at, cond)
	}

	stored, err := s.newestVersions(ctx, at)
	if err != nil {
		return Deleted{}, err
	}
	for _, version := range stored {
		if !deleteErases(at, mode, version.VersionID) {
			return Deleted{}, fault.Wrap(fault.Invalid, ErrVersionsRemain, "")
		}
	}

	if len(stored) == 0 && at.VersionID == "" && cond.IsZero() {
		return Deleted{}, nil // Delete would add a delete marker
	}
	return s.deleter.Delete(ctx, at, cond)
}

// checkOtherKeys fails if MinIO would also erase another key. Its errors name no key, because the
// caller may lack the permission to list.
func (s *forceDeleter) checkOtherKeys(ctx context.Context, at Location) error {
	name, isFolder := strings.CutSuffix(at.Key, "/")
	folder := name + "/"
	below, err := s.firstVersions(ctx, ListVersionsInput{Bucket: at.Bucket, Prefix: folder, AfterKey: folder, Limit: 1})
	if err != nil {
		return err
	}
	if len(below) > 0 {
		return fault.Wrap(fault.Invalid, ErrFolderRemains, "")
	}
	if !isFolder {
		return nil
	}

	sameName, err := s.newestVersions(ctx, Location{Bucket: at.Bucket, Key: name})
	if err != nil {
		return err
	}
	if len(sameName) > 0 {
		return fault.Wrap(fault.Invalid, ErrObjectRemains, "")
	}
	return nil
}

// newestVersions returns up to two versions or delete markers of an object. That is enough to tell
// whether one deletion can erase them all.
func (s *forceDeleter) newestVersions(ctx context.Context, at Location) ([]Info, error) {
	found, err := s.firstVersions(ctx, ListVersionsInput{Bucket: at.Bucket, Prefix: at.Key, Limit: 2})
	return slices.DeleteFunc(found, func(version Info) bool { return version.Key != at.Key }), err
}

// firstVersions returns the first page of a listing that concurrent deletions have not emptied.
func (s *forceDeleter) firstVersions(ctx context.Context, in ListVersionsInput) ([]Info, error) {
	for {
		page, err := s.lister.ListVersions(ctx, in)
		if err != nil || len(page.Versions) > 0 || !page.More {
			return page.Versions, err
		}
		in.AfterKey = page.NextKey
	}
}

// deleteErases reports whether Delete of the location permanently removes the version with this id.
func deleteErases(at Location, mode Versioning, id string) bool {
	if at.VersionID == "" {
		return mode != Enabled && id == record.NullVersion
	}
	// MinIO's clients may format an id of Hangar as a UUID.
	return at.VersionID == id || strings.ReplaceAll(at.VersionID, "-", "") == id
}
