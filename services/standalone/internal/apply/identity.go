package apply

import (
	"cmp"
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

	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
)

// sharedOwner is the owner that release 1.0 recorded for all files without a name.
const sharedOwner = "default"

var (
	// temporaryName matches standard input, /dev/fd/N, and the default names of mktemp and of
	// Python's tempfile module.
	temporaryName = regexp.MustCompile(`^(` + applyfile.Stdin + `|\d+|tmp\.?\w{8,}(\.\w+)?)$`)
	// pipePath matches the paths that all piped files share.
	pipePath = regexp.MustCompile(`^(` + applyfile.Stdin + `|/dev/stdin|/(dev|proc/self)/fd/\d+)$`)
	// variableName matches a name that may contain a process id, a time or random characters.
	variableName = regexp.MustCompile(`.[0-9A-Z]`)
)

// identity relates a file to the owners that the store has recorded. The path identifies a file
// without a name field, but a pipeline may render its file to a new path for each run.
// docs/reference/apply-file.md has the rules.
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

	owners := pathOwners(s)
	id := identity{owner: ownerOf(filepath.Base(path), path)}
	piped := pipePath.MatchString(f.Source())
	if piped {
		id.owner = pipedOwner(f, owners)
	}
	if _, known := owners[id.owner]; !known {
		id.findEarlierVersions(f, filepath.Dir(path), owners)
	}
	if !prune {
		return identity{owner: id.owner}, nil
	}

	// The entries of release 1.0 belong to this file, unless the store has another unnamed file. For a
	// piped file they are ambiguous.
	maps.DeleteFunc(owners, func(owner string, _ *footprint) bool { return id.includes(owner) })
	if len(owners) == 0 && piped {
		id.ambiguous = append(id.ambiguous, sharedOwner)
	} else if len(owners) == 0 {
		id.replaced = append(id.replaced, sharedOwner)
	}
	return id, nil
}

// pipedOwner identifies a piped file by the names of its keys and buckets.
func pipedOwner(f *applyfile.File, owners map[string]*footprint) string {
	names := fmt.Sprint(slices.Sorted(maps.Keys(f.Keys)), slices.Sorted(maps.Keys(f.Buckets)))
	owner := ownerOf(applyfile.Stdin, names)
	if p := owners[owner]; p != nil && !p.isWithin(f) { // releases up to 1.2 gave similar files one owner
		return ownerOf(applyfile.Stdin, names+" only")
	}
	return owner
}

// includes reports whether owner is the file, or one of its earlier versions.
func (id *identity) includes(owner string) bool {
	return owner == id.owner || slices.Contains(id.replaced, owner)
}

// footprint lists the keys and buckets on which an owner has entries. A bucket is the list of its names.
type footprint struct {
	keys    []string
	buckets [][]string
}

// pathOwners returns the owners that a path identifies.
func pathOwners(s *store) map[string]*footprint {
	owners := map[string]*footprint{}
	ownersOf := func(applied map[string]string) (found []*footprint) {
		for _, owner := range slices.Compact(slices.Sorted(maps.Values(applied))) {
			if baseOf(owner) != "" {
				owners[owner] = cmp.Or(owners[owner], &footprint{})
				found = append(found, owners[owner])
			}
		}
		return found
	}

	for id, k := range s.keys {
		for _, p := range ownersOf(k.Applied) {
			p.keys = append(p.keys, id)
		}
	}
	for _, b := range s.Buckets {
		for _, p := range ownersOf(b.Applied) {
			p.buckets = append(p.buckets, b.Info.GlobalAliases)
		}
	}
	return owners
}

// declaredIn counts the keys and buckets of the footprint that f declares.
func (p *footprint) declaredIn(f *applyfile.File) (keys, buckets int) {
	for _, id := range p.keys {
		if f.Keys[id] != nil {
			keys++
		}
	}
	for _, names := range p.buckets {
		if slices.ContainsFunc(names, func(name string) bool { return f.Buckets[name] != nil }) {
			buckets++
		}
	}
	return keys, buckets
}

// isWithin reports whether f declares all keys and buckets of the footprint.
func (p *footprint) isWithin(f *applyfile.File) bool {
	keys, buckets := p.declaredIn(f)
	return keys == len(p.keys) && buckets == len(p.buckets)
}

// matches reports whether f declares exactly the keys and buckets of the footprint. A file that lacks
// one of them may be a new version, or another file that shares the rest.
func (p *footprint) matches(f *applyfile.File) bool {
	return p.isWithin(f) && len(f.Keys) == len(p.keys) && len(f.Buckets) == len(p.buckets)
}

// findEarlierVersions classifies the result of pathOwners for a file at a new path in dir. File names
// only select the candidates, and never suffice to prune.
func (id *identity) findEarlierVersions(f *applyfile.File, dir string, owners map[string]*footprint) {
	base := baseOf(id.owner)
	var continued []string
	for owner, p := range applyfile.Sorted(owners) {
		other := baseOf(owner)
		temporary := temporaryName.MatchString(base) && temporaryName.MatchString(other) ||
			base == other && temporaryName.MatchString(filepath.Base(dir))
		variable := base != other && variableName.MatchString(base) && variableName.MatchString(other)
		deleted := base != applyfile.Stdin && wasDeletedFrom(dir, owner)
		moved := temporary || base == other || deleted || variable && dir == filepath.Clean(os.TempDir())
		keys, buckets := p.declaredIn(f)
		overlaps := keys+buckets > 0

		switch {
		case moved && p.matches(f):
			continued = append(continued, owner)
		case !overlaps && len(p.buckets) > 0 && len(f.Buckets) > 0:
			// Another application: a new version may replace all keys, but buckets hold data.
		case temporary, variable && deleted, overlaps && (moved || variable):
			id.ambiguous = append(id.ambiguous, owner)
		}
	}

	if len(continued) != 1 {
		id.ambiguous = append(id.ambiguous, continued...)
		return
	}
	id.ambiguous = nil
	if other := baseOf(continued[0]); other == base || temporaryName.MatchString(other) {
		id.owner = continued[0] // no record changes, so such runs can overlap
	} else {
		id.replaced = continued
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
