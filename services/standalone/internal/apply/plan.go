package apply

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// phase orders the steps. A step may rely on ids that earlier phases create, because the store is
// read again before each phase.
type phase int

const (
	phaseCreate phase = iota
	// phaseMark records which items the file is about to create. The record is written before the
	// items, so that a crash leaves no unrecorded permission.
	phaseMark
	// Permissions are revoked before policies change, and granted afterwards. During a run, no key
	// has more access than it had before the run or will have after the run.
	phaseRevoke
	phaseConfigure
	phaseGrant
	phaseDelete
	phaseTargets
	phaseRules
)

// step is one change of a store.
type step struct {
	phase phase
	// subject is the prefix of the step's error messages.
	subject string
	// changes is empty for a step that only updates the record of the items that the file has
	// created.
	changes []Change
	do      func(context.Context) error
}

func (s step) id() string { return fmt.Sprint(s.phase, s.subject, s.changes) }

// planner compares a file with one snapshot of a store.
type planner struct {
	*run
	store *store

	steps    []step
	notices  []string
	failures []string
	// disputed lists the parts that the file would prune if identity.ambiguous were its earlier versions.
	disputed []string
	// declared maps each existing bucket to its name in the file.
	declared map[adminv2.BucketID]string
	// named maps each global bucket name in the file to the bucket, or to nil if the bucket does not
	// exist yet.
	named map[string]*adminv2.ApplyBucket
	// usedKeys and usedBuckets hold the keys and buckets that the file refers to, which are never
	// pruned.
	usedKeys    map[string]bool
	usedBuckets map[adminv2.BucketID]bool
}

func (r *run) plan(ctx context.Context) (*planner, error) {
	s, err := readStore(ctx, r.api, credentialsOf(r.file))
	if err != nil {
		return nil, err
	}
	if r.owner == "" {
		if r.identity, err = identify(r.file, s, r.options.Prune); err != nil {
			return nil, err
		}
	}

	p := &planner{
		run: r, store: s, declared: map[adminv2.BucketID]string{}, named: map[string]*adminv2.ApplyBucket{},
		usedKeys: map[string]bool{}, usedBuckets: map[adminv2.BucketID]bool{},
	}
	if err := p.matchBuckets(); err != nil {
		return nil, err
	}

	for id, k := range applyfile.Sorted(r.file.Keys) {
		if err := p.planKey(id, k); err != nil {
			return nil, err
		}
	}

	for name, b := range applyfile.Sorted(r.file.Buckets) {
		if err := p.planBucket(name, b, p.named[name]); err != nil {
			return nil, err
		}
	}

	if err := p.pruneBuckets(ctx); err != nil {
		return nil, err
	}
	return p, p.pruneKeys()
}

func credentialsOf(f *applyfile.File) (all []adminv2.Credential) {
	add := func(url, id string, s *applyfile.Secret) {
		if s.Value() != "" {
			all = append(all, adminv2.Credential{URL: url, AccessKeyID: id, SecretAccessKey: s.Value()})
		}
	}

	for id, k := range f.Keys {
		add("", id, k.Secret)
	}
	for _, b := range f.Buckets {
		for _, t := range b.Replication {
			add(t.URL, t.AccessKeyID, t.Secret)
		}
	}
	return all
}

// resource plans the changes of one bucket or access key. A "part" is a piece of a bucket or key
// that is created and pruned separately, such as one setting or one key's permissions: see
// docs/format/control.md.
type resource struct {
	*planner
	label string
	path  applyfile.Path
	// applied maps each item (such as a setting or a permission) that hangar apply created to the
	// name of the file that declared the item. The field `mark` is the planned change to that map.
	applied map[string]string
	mark    adminv2.AppliedChange
	// live holds the items, such as settings and permissions, that exist or are about to be created.
	live map[string]bool
}

func (p *planner) resource(label string, path applyfile.Path, applied map[string]string, mark adminv2.AppliedChange) *resource {
	mark.File = p.owner
	return &resource{planner: p, label: label, path: path, applied: applied, mark: mark, live: map[string]bool{}}
}

// diff compares the stored and the declared canonical value of an item, such as a setting. An unset
// item has an empty value. An item that the file does not declare changes only if it is pruned.
func (r *resource) diff(part, have, want string, declared bool) (c Change, differs bool) {
	r.live[part] = have != ""
	c = Change{Action: Update, Resource: r.label, Field: part, From: have, To: want}
	if declared && have != "" && want != "" {
		r.adopt(part)
	}

	switch {
	case have == want:
		return c, false
	case !declared && !r.mayPrune(part):
		r.reportKept(part)
		return c, false
	case !declared && !r.options.Prune:
		r.notice("%s: %s is no longer in the file: --prune removes it", r.label, part)
		return c, false
	case have == "":
		c.Action = Add
		r.record(part)
	case want == "":
		c.Action = Remove
	}
	return c, true
}

func (r *resource) add(at phase, do func(context.Context) error, changes ...Change) {
	subject := r.label
	if len(changes) == 1 && changes[0].Field != "" {
		subject += ": " + changes[0].Field
	}
	r.steps = append(r.steps, step{at, subject, changes, do})
}

func (p *planner) notice(format string, args ...any) {
	p.notices = append(p.notices, fmt.Sprintf(format, args...))
}

// useKey checks a reference to an access key.
func (p *planner) useKey(id string, at applyfile.Path) error {
	p.usedKeys[id] = true
	switch {
	case p.isRevoked(id): // planKey reports it
		return errSkipped
	case p.file.Keys[id] != nil, p.store.keys[id] != nil:
		return nil
	case p.store.keysByName[id] != nil:
		return p.file.Errorf(at, "%s is the name of a key: %s", id, p.store.idAdvice(id))
	}
	return p.missing(p.file.Errorf(at, "there is no access key with the id %.128q: declare it under keys, or remove it from the file", id))
}

// useBucket checks a reference to a bucket, and returns the bucket's id. The id is empty if the
// bucket does not exist yet.
func (p *planner) useBucket(name string, at applyfile.Path) (adminv2.BucketID, error) {
	b, inFile := p.named[name]
	if !inFile {
		b = p.store.buckets[name]
	}
	switch {
	case b != nil:
		p.usedBuckets[b.Info.ID] = true
		return b.Info.ID, nil
	case inFile:
		return "", nil
	}
	return "", p.missing(p.file.Errorf(at, "there is no bucket %.64q: declare it under buckets", name))
}

// missing handles a reference to a key or bucket that does not exist. With Options.SkipMissing it
// records a failure and returns errSkipped.
func (p *planner) missing(err error) error {
	if !p.options.SkipMissing {
		return err
	}
	p.failures = append(p.failures, err.Error())
	return errSkipped
}
