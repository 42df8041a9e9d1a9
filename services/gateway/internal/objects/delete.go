package objects

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// deleter deletes objects and versions.
type deleter struct {
	*settings
	fence     *fence
	checker   *checker
	committer *committer
}

// Delete implements Store.
func (s *deleter) Delete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error) {
	if err := checkKey(at.Key); err != nil {
		return Deleted{}, err
	}
	defer s.fence.writes.Enter().Leave() // before the look at the bucket

	mode := s.versioning(at.Bucket)
	if at.VersionID != "" && (mode != Unversioned || at.VersionID != record.NullVersion) {
		return s.deleteVersion(ctx, at, cond)
	}
	if mode == Unversioned {
		err := s.committer.replace(ctx, at, nil, object.VersionID{}, cond)
		if !errors.Is(err, errGuarded) {
			return Deleted{}, err
		}
		mode = s.versioning(at.Bucket)
	}
	return s.deleteLatest(ctx, at, cond, mode)
}

// deleteLatest handles a delete without a version id.
func (s *deleter) deleteLatest(ctx context.Context, at Location, cond WriteConditions, mode Versioning) (Deleted, error) {
	out, err := s.committer.change(ctx, at, func(c *versions.Change) error {
		if err := s.checker.check(cond, at.Key, c.Row); err != nil {
			return err
		}
		if mode.Visible() {
			return c.Mark(mode == Enabled)
		}
		if c.Current() == nil {
			return errNoChange
		}
		_, err := c.Remove(c.Current().Name(), false)
		return err
	})
	if errors.Is(err, errNoChange) {
		return Deleted{}, nil
	}

	if err != nil || !mode.Visible() {
		return Deleted{}, err
	}
	return Deleted{VersionID: out.Latest.Name().String(), Marker: true}, nil
}

// deleteVersion removes the version at the given location, if the preconditions hold for that
// version.
func (s *deleter) deleteVersion(ctx context.Context, at Location, cond WriteConditions) (d Deleted, err error) {
	_, err = s.committer.change(ctx, at, func(c *versions.Change) error {
		if name, ok := record.ParseVersionName(at.VersionID); ok && !cond.IsZero() {
			head, err := c.Find(name)
			if err != nil {
				return err
			}
			if err := s.checker.checkHead(cond, at.Key, head, time.Time{}); err != nil {
				return err
			}
		}

		if d = removeVersion(c, at.VersionID, cond.Bypass); d.Err == nil && d.VersionID == "" {
			return errNoChange
		}
		return d.Err
	})
	if errors.Is(err, errNoChange) {
		err = nil
	}
	return Deleted{VersionID: at.VersionID, Marker: d.Marker}, err
}

// DeleteVersions implements Store.
func (s *deleter) DeleteVersions(ctx context.Context, targets []Location, bypass bool) []Deleted {
	if len(targets) == 0 {
		return nil
	}

	at := Location{Bucket: targets[0].Bucket, Key: targets[0].Key}
	all := make([]Deleted, len(targets))
	err := checkKey(at.Key)
	if err == nil {
		_, err = s.committer.change(ctx, at, func(c *versions.Change) error {
			changed := false
			for i, target := range targets {
				if err := s.checker.authorizeChange(ctx, target, c); err != nil {
					all[i] = Deleted{Err: err}
					continue
				}
				all[i] = removeVersion(c, target.VersionID, bypass)
				changed = changed || all[i].Err == nil && all[i].VersionID != ""
			}
			if !changed {
				return errNoChange
			}
			return nil
		})
	}
	for i, target := range targets {
		if err != nil && !errors.Is(err, errNoChange) {
			all[i] = Deleted{Err: err}
		}
		all[i].VersionID = target.VersionID
	}
	return all
}

// removeVersion removes a version permanently. A missing version is not an error, and leaves
// VersionID empty.
func removeVersion(c *versions.Change, id string, bypass bool) Deleted {
	name, ok := record.ParseVersionName(id)
	if !ok {
		return Deleted{Err: invalidVersion(id)}
	}
	gone, err := c.Remove(name, bypass)
	switch {
	case errors.Is(err, versions.ErrNoSuchVersion):
		return Deleted{}
	case err != nil:
		return Deleted{Err: err}
	}
	return Deleted{VersionID: id, Marker: gone.Marker}
}
