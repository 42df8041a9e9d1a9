package apply

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/domain/policy"
)

// The store records which file owns each part of a bucket or key, and a file prunes only its own
// parts. See docs/format/control.md.
const (
	// adoptedPrefix marks a part that existed before a file declared it.
	adoptedPrefix = "declared "
	policyPart    = "policy"
)

// owns reports whether the store records the file as the owner of an entry.
func (r *resource) owns(entry string) bool { return r.includes(r.applied[entry]) }

// record makes the file the owner of an entry.
func (r *resource) record(entry string) {
	r.live[entry] = true
	if !r.owns(entry) {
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

// mayPrune reports whether --prune removes an undeclared part. A part that was made by hand is removed
// only if it grants access or deletes objects. Any other, such as a quota, may be a protection.
func (r *resource) mayPrune(part string) bool {
	switch {
	case r.owns(part):
		return true
	case !r.owns(adoptedPrefix + part):
		return false
	case part == "cors", part == lifecyclePart, part == historyPart:
		return r.file.Has(r.path) // a bucket that leaves the file keeps working as before
	}
	return grantsAccess(part)
}

func grantsAccess(part string) bool {
	return strings.HasPrefix(part, permissionsPart("")) || slices.Contains([]string{policyPart, "acl", "website", "createBuckets"}, part)
}

// prunedPolicy returns the rest of an undeclared policy after pruning, or nil if nothing remains. A
// policy that was made by hand keeps its Deny statements.
func (r *resource) prunedPolicy(stored *policy.Document) (rest *policy.Document, err error) {
	if stored == nil || r.owns(policyPart) || !r.owns(adoptedPrefix+policyPart) {
		return rest, nil
	}

	rest, err = denyStatements(stored)
	if err != nil || rest == nil {
		return nil, err
	}
	if !r.file.Has(r.path) {
		return stored, nil
	}
	if r.options.Prune {
		r.notice("%s: the policy keeps its Deny statements, because the file did not create it", r.label)
	}
	return rest, nil
}

// denyStatements returns d without its Allow statements, or nil if it has no others.
func denyStatements(d *policy.Document) (rest *policy.Document, err error) {
	var text struct {
		Version   string `json:",omitempty"`
		Statement any
	}
	decoder := json.NewDecoder(strings.NewReader(d.String()))
	decoder.UseNumber()
	if err := decoder.Decode(&text); err != nil {
		return nil, err
	}

	all, isList := text.Statement.([]any)
	if !isList {
		all = []any{text.Statement}
	}
	denials := slices.DeleteFunc(slices.Clone(all), isAllow)
	switch len(denials) {
	case 0:
		return rest, nil
	case len(all):
		return d, nil
	}

	text.Statement = denials
	encoded, err := json.Marshal(text)
	if err != nil {
		return nil, err
	}
	if d.Bucket() == "" {
		return policy.ForKey(encoded)
	}
	return policy.ForBucket(encoded, d.Bucket())
}

func isAllow(statement any) bool {
	fields, _ := statement.(map[string]any)
	for name, value := range fields {
		if strings.EqualFold(name, "Effect") {
			return strings.EqualFold(fmt.Sprint(value), "Allow")
		}
	}
	return false
}

// reportKept explains why pruning keeps an undeclared part that may once have been in the file.
func (r *resource) reportKept(part string) {
	if !r.options.Prune {
		return
	}

	label, whole := r.label, part == keyPart || part == bucketPart
	if !whole {
		label += ": " + part
	}
	owner := cmp.Or(r.applied[part], r.applied[adoptedPrefix+part])
	access := part == keyPart || grantsAccess(part)
	const advice = "remove it by hand if it is obsolete, and give each file a name field"

	switch {
	case r.includes(owner):
		if !whole && r.file.Has(r.path) {
			r.notice("%s is kept, because the file did not create it: remove it by hand if it is obsolete", label)
		}
	case slices.Contains(r.ambiguous, owner) && (access || r.applied[part] != ""):
		r.disputed = append(r.disputed, fmt.Sprintf("%s (from %s)", label, cmp.Or(baseOf(owner), "Hangar 1.0")))
	case !isUnnamed(r.owner):
	case owner == sharedOwner && (whole || access):
		r.notice("%s is kept, because Hangar 1.0 did not record which of the store's files created it: %s", label, advice)
	case part == keyPart && temporaryName.MatchString(baseOf(owner)):
		r.notice("%s is kept, because another file (%s) declared it: %s", label, baseOf(owner), advice)
	}
}

// finish plans the update of the ownership record. Entries of deleted parts are dropped, so that a
// part that is later created by hand is not pruned.
func (r *resource) finish() {
	for entry, owner := range applyfile.Sorted(r.applied) {
		switch {
		case !r.includes(owner):
		case owner != r.owner: // only its owner can drop an entry, so that waits for the next round
			r.mark.Add = append(r.mark.Add, entry)
		case !r.live[strings.TrimPrefix(entry, adoptedPrefix)]:
			r.mark.Remove = append(r.mark.Remove, entry)
		}
	}

	if len(r.mark.Add)+len(r.mark.Remove) > 0 {
		subject := fmt.Sprint(r.label, ": record ", r.mark.Add, r.mark.Remove)
		r.steps = append(r.steps, step{phaseMark, subject, nil, r.call(adminclient.MarkApplied(r.mark).Request)})
	}
}
