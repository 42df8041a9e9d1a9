package apply

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/apply/applyfile"
)

// The store records which file owns each part of a bucket or key, and a file prunes only its own
// parts. See docs/format/control.md.
const (
	// sharedOwner is the owner that release 1.0 recorded for all files without a name.
	sharedOwner = "default"
	// adoptedPrefix marks a part that existed before a file declared it.
	adoptedPrefix = "declared "
)

func isUnnamed(owner string) bool { return owner == sharedOwner || strings.Contains(owner, "@") }

// identify returns the owner that the file records: its name, or else its base name and a hash of its
// path. A file in a new directory, as in a CI job, continues the file of the same base name that owns
// one of its buckets or keys.
func identify(f *applyfile.File, s *store) (string, error) {
	if f.Name != "" {
		return f.Name, nil
	}
	keys, buckets := slices.Sorted(maps.Keys(f.Keys)), slices.Sorted(maps.Keys(f.Buckets))
	origin, err := filepath.Abs(f.Source())
	if err != nil {
		return "", err
	}
	if f.Source() == applyfile.Stdin {
		origin = fmt.Sprint(keys, buckets)
	}
	base := fmt.Sprintf("%.32s@", strings.ToValidUTF8(filepath.Base(f.Source()), "_"))
	own := fmt.Sprintf("%s%.4x", base, sha256.Sum256([]byte(origin)))
	known, earlier := false, map[string]bool{}
	visit := func(applied map[string]string, declared bool) {
		for _, owner := range applied {
			known = known || owner == own
			if declared && strings.HasPrefix(owner, base) {
				earlier[owner] = true
			}
		}
	}
	for id, k := range s.keys {
		visit(k.Applied, f.Keys[id] != nil)
	}
	for name, b := range s.buckets {
		visit(b.Applied, f.Buckets[name] != nil)
	}
	if known || len(earlier) != 1 {
		return own, nil
	}
	return slices.Collect(maps.Keys(earlier))[0], nil
}

// owns reports whether the store records the file as the owner of an entry.
func (r *resource) owns(entry string) bool { return r.applied[entry] == r.owner }

// record makes the file the owner of an entry.
func (r *resource) record(entry string) {
	if r.live[entry] = true; !r.owns(entry) {
		r.mark.Add = append(r.mark.Add, entry)
	}
}

// adopt takes ownership of an existing part that the file declares, unless a named file owns it.
func (r *resource) adopt(part string) {
	if r.applied[part] == "" {
		part = adoptedPrefix + part
	}
	if owner := r.applied[part]; owner == "" || isUnnamed(owner) {
		r.record(part)
	}
}

// mayPrune reports whether --prune removes an undeclared part. When a whole bucket or key leaves the
// file, it loses only the adopted parts that grant access: the others, such as an expiry or a quota,
// were made by hand and may still protect it.
func (r *resource) mayPrune(part, value string) bool {
	restricts := part == "policy" && strings.Contains(value, "Deny")
	return r.owns(part) || r.owns(adoptedPrefix+part) && (r.file.Has(r.path) || grantsAccess(part) && !restricts)
}

func grantsAccess(part string) bool {
	return strings.HasPrefix(part, permissionsPart("")) || slices.Contains([]string{"policy", "acl", "website", "createBuckets"}, part)
}

// noticeSharedOwner names an undeclared bucket or key that release 1.0 created. It may belong to any
// file without a name, so it is not pruned.
func (r *resource) noticeSharedOwner(part string) {
	if r.options.Prune && isUnnamed(r.owner) && r.applied[part] == sharedOwner {
		r.notice("%s is kept: Hangar 1.0 did not record which file created it. If this is the store's only file, add the line name: %s to prune it", r.label, sharedOwner)
	}
}

// finish plans the update of the ownership record. Entries of deleted parts are dropped, so that a
// part that is later created by hand is not pruned.
func (r *resource) finish() {
	for entry := range applyfile.Sorted(r.applied) {
		if r.owns(entry) && !r.live[strings.TrimPrefix(entry, adoptedPrefix)] {
			r.mark.Remove = append(r.mark.Remove, entry)
		}
	}
	if len(r.mark.Add)+len(r.mark.Remove) > 0 {
		subject := fmt.Sprint(r.label, ": record ", r.mark.Add, r.mark.Remove)
		r.steps = append(r.steps, step{phaseMark, subject, nil, r.call(adminclient.MarkApplied(r.mark).Request)})
	}
}
