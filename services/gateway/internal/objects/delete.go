package objects

import (
	"context"
	"errors"
	"slices"
	"time"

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

// deletesRow reports whether a delete removes the object's row without regard to versions.
func deletesRow(at Location, mode Versioning) bool {
	return mode == Unversioned && (at.VersionID == "" || at.VersionID == record.NullVersion)
}

// removal is a delete that is expressed as a change to an object's versions.
type removal struct {
	at     Location
	decide func(*versions.Change) error
	// results has one element per target. Each call of decide overwrites them.
	results []Deleted
	// absent has the indexes of the results for versions that decide has not found.
	absent []int
}

// finishRemoval records the deletion of absent versions, and returns the results, given the error of the
// change.
func (s *deleter) finishRemoval(ctx context.Context, r *removal, err error) []Deleted {
	if err != nil && !errors.Is(err, errNoChange) {
		return slices.Repeat([]Deleted{{VersionID: r.at.VersionID, Err: err}}, len(r.results))
	}
	if len(r.absent) == 0 || s.versioning(r.at.Bucket) == Unversioned {
		return r.results
	}

	var names []record.VersionName
	for _, i := range r.absent {
		name, _ := record.ParseVersionName(r.results[i].VersionID) // removeVersion has accepted it
		names = append(names, name)
	}
	err = s.committer.versions.DeleteAbsent(ctx, r.at.object(), names...)
	for _, i := range r.absent {
		r.results[i].Err = err
	}
	return r.results
}

func (s *deleter) removalOf(at Location, cond WriteConditions, mode Versioning) *removal {
	if at.VersionID == "" {
		return s.latestRemoval(at, cond, mode)
	}
	return s.versionRemoval(at, cond)
}

// latestRemoval handles a delete without a version id.
func (s *deleter) latestRemoval(at Location, cond WriteConditions, mode Versioning) *removal {
	r := &removal{at: at, results: make([]Deleted, 1)}
	r.decide = func(c *versions.Change) error {
		if err := s.checker.check(cond, at.Key, c.Row); err != nil {
			return err
		}
		if mode.Visible() {
			if err := c.Mark(mode == Enabled); err != nil {
				return err
			}
			r.results[0] = Deleted{VersionID: c.Latest().Name().String(), Marker: true}
			return nil
		}

		if c.Current() == nil {
			return errNoChange
		}
		_, err := c.Remove(c.Current().Name(), false)
		return err
	}
	return r
}

// versionRemoval removes the version at the given location, if the preconditions hold for that
// version.
func (s *deleter) versionRemoval(at Location, cond WriteConditions) *removal {
	r := &removal{at: at, results: make([]Deleted, 1)}
	r.decide = func(c *versions.Change) error {
		if name, ok := record.ParseVersionName(at.VersionID); ok && !cond.IsZero() {
			head, err := c.Find(name)
			if err != nil {
				return err
			}
			if err := s.checker.checkHead(cond, at.Key, head, time.Time{}); err != nil {
				return err
			}
		}

		d := removeVersion(c, at.VersionID, cond.Bypass)
		r.results[0] = Deleted{VersionID: at.VersionID, Marker: d.Marker}
		r.absent = nil
		if d.Err == nil && d.VersionID == "" {
			r.absent = []int{0}
			return errNoChange
		}
		return d.Err
	}
	return r
}

// versionsRemoval removes several versions of one object. Each may fail by itself.
func (s *deleter) versionsRemoval(ctx context.Context, targets []Location, bypass bool) *removal {
	r := &removal{at: Location{Bucket: targets[0].Bucket, Key: targets[0].Key}, results: make([]Deleted, len(targets))}
	r.decide = func(c *versions.Change) error {
		changed := false
		r.absent = nil
		for i, target := range targets {
			d := Deleted{Err: s.checker.authorizeChange(ctx, target, c)}
			if d.Err == nil {
				d = removeVersion(c, target.VersionID, bypass)
			}
			if d.Err == nil && d.VersionID == "" {
				r.absent = append(r.absent, i)
			}
			changed = changed || d.Err == nil && d.VersionID != ""
			d.VersionID = target.VersionID
			r.results[i] = d
		}
		if !changed {
			return errNoChange
		}
		return nil
	}
	return r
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
