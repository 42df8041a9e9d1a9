package apply

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/apply/applyfile"
)

// sharedOwner is the owner that release 1.0 recorded for all files without a name.
const sharedOwner = "default"

var (
	// temporaryName matches standard input, /dev/fd/N, and the default names of mktemp and of
	// Python's tempfile module.
	temporaryName = regexp.MustCompile(`^(` + applyfile.Stdin + `|\d+|tmp\.?\w{8,}(\.\w+)?)$`)
	// variableName matches a name that may contain a process id, a time or random characters.
	variableName = regexp.MustCompile(`.[0-9A-Z]`)
)

// identity relates a file to the owners that the store has recorded. The path identifies a file
// without a name field, but a pipeline may render its file to a new path for each run.
// docs/operations/apply.md has the rules.
type identity struct {
	// owner is recorded for the file's entries.
	owner string
	// replaced lists the earlier versions of the file, whose entries it takes over.
	replaced []string
	// ambiguous lists the owners that may be earlier versions or other files.
	ambiguous []string
}

func isUnnamed(owner string) bool { return owner == sharedOwner || strings.Contains(owner, "@") }

// ownerOf returns the owner for a base name, and the path or the content that tells such files apart.
func ownerOf(base, origin string) string {
	return fmt.Sprintf("%.32s@%.4x", strings.ToValidUTF8(base, "_"), sha256.Sum256([]byte(origin)))
}

// baseOf returns the base name in a result of ownerOf, and "" for any other owner.
func baseOf(owner string) string { return owner[:max(0, strings.LastIndex(owner, "@"))] }

// identify returns the identity of a file. Only a run that prunes takes over undeclared entries, so
// that a file can be split by applying each part without pruning.
func identify(f *applyfile.File, s *store, prune bool) (identity, error) {
	if f.Name != "" {
		return identity{owner: f.Name}, nil
	}

	path, err := filepath.Abs(f.Source())
	if err != nil {
		return identity{}, err
	}
	origin := path
	if f.Source() == applyfile.Stdin {
		origin = fmt.Sprint(slices.Sorted(maps.Keys(f.Keys)), slices.Sorted(maps.Keys(f.Buckets)))
	}

	id := identity{owner: ownerOf(filepath.Base(path), origin)}
	owners := pathOwners(f, s)
	if _, known := owners[id.owner]; !known {
		id.findEarlierVersions(filepath.Dir(path), owners)
	}
	if !prune {
		return identity{owner: id.owner}, nil
	}

	// The entries of release 1.0 belong to this file, unless the store has another unnamed file.
	maps.DeleteFunc(owners, func(owner string, _ relation) bool { return id.includes(owner) })
	if len(owners) == 0 {
		id.replaced = append(id.replaced, sharedOwner)
	}
	return id, nil
}

// includes reports whether owner is the file, or one of its earlier versions.
func (id *identity) includes(owner string) bool {
	return owner == id.owner || slices.Contains(id.replaced, owner)
}

// relation compares the entries of an owner with a file.
type relation struct {
	// overlaps is true if the owner has an entry on a bucket or key that the file declares.
	overlaps bool
	// bothHaveBuckets is true if the owner has an entry on any bucket, and the file declares one.
	bothHaveBuckets bool
}

// pathOwners returns the owners that a path identifies, and their relation to f.
func pathOwners(f *applyfile.File, s *store) map[string]relation {
	owners := map[string]relation{}
	visit := func(applied map[string]string, found relation) {
		for _, owner := range applied {
			if baseOf(owner) == "" {
				continue
			}
			r := owners[owner]
			r.overlaps = r.overlaps || found.overlaps
			r.bothHaveBuckets = r.bothHaveBuckets || found.bothHaveBuckets
			owners[owner] = r
		}
	}

	for id, k := range s.keys {
		visit(k.Applied, relation{overlaps: f.Keys[id] != nil})
	}
	for name, b := range s.buckets {
		visit(b.Applied, relation{overlaps: f.Buckets[name] != nil, bothHaveBuckets: len(f.Buckets) > 0})
	}
	return owners
}

// findEarlierVersions classifies the result of pathOwners for a file at a new path in dir.
func (id *identity) findEarlierVersions(dir string, owners map[string]relation) {
	base := baseOf(id.owner)
	var continued, disjoint []string
	for owner, r := range applyfile.Sorted(owners) {
		other := baseOf(owner)
		temporary := temporaryName.MatchString(base) && temporaryName.MatchString(other) ||
			base == other && temporaryName.MatchString(filepath.Base(dir))
		variable := base != other && variableName.MatchString(base) && variableName.MatchString(other)
		deleted := base != applyfile.Stdin && wasDeletedFrom(dir, owner)

		switch {
		case r.overlaps && temporary:
			continued = append(continued, owner)
			id.replaced = append(id.replaced, owner)
		case r.overlaps && base == other:
			continued = append(continued, owner)
		case r.overlaps && (deleted || variable && dir == filepath.Clean(os.TempDir())):
			id.replaced = append(id.replaced, owner)
		case !r.overlaps && r.bothHaveBuckets:
			// Another application: a new version may replace all keys, but buckets hold data.
		case temporary:
			disjoint = append(disjoint, owner)
		case variable && (r.overlaps || deleted):
			id.ambiguous = append(id.ambiguous, owner)
		}
	}

	switch {
	case len(continued) == 1:
		id.owner = continued[0] // no record changes, so such runs can overlap
	case len(continued)+len(id.replaced) > 0:
	case len(disjoint) == 1:
		id.replaced = disjoint
	default:
		id.ambiguous = append(id.ambiguous, disjoint...)
	}
}

// wasDeletedFrom reports whether an owner's file was in dir, and no longer exists.
func wasDeletedFrom(dir, owner string) bool {
	base := baseOf(owner)
	path := filepath.Join(dir, base)
	if ownerOf(base, path) != owner {
		return false
	}

	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
