package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// bucketPart is the key in resource.applied that records that the file created the bucket itself.
const bucketPart = "bucket"

func aliasPart(name string) string { return "alias " + name }

func permissionsPart(keyID string) string { return "permissions of " + keyID }

// bucketPlan plans the changes of one bucket.
type bucketPlan struct {
	*resource
	stored     *adminv2.ApplyBucket
	id         string
	have, want *applyfile.Bucket
}

// matchBuckets finds the existing bucket of each declaration, by any of its global names.
func (p *planner) matchBuckets() error {
	for name, want := range applyfile.Sorted(p.file.Buckets) {
		path := applyfile.Path{"buckets", name}
		names := append([]string{name}, want.Aliases...)
		var found *adminv2.ApplyBucket
		for _, alias := range names {
			b := p.store.buckets[alias]
			if found = cmp.Or(found, b); b != nil && b != found {
				return p.file.Errorf(path.With("aliases"), "%s is a name of another bucket: see hangar bucket info %s", alias, alias)
			}
		}

		for _, alias := range names {
			p.named[alias] = found
		}
		if found == nil {
			continue
		}
		if other := p.declared[found.Info.ID]; other != "" {
			return p.file.Errorf(path, "%s and %s are the same bucket in the store: declare it once, with aliases", other, name)
		}
		p.declared[found.Info.ID] = name
	}
	return nil
}

func (p *planner) newBucketPlan(name string, want *applyfile.Bucket, b *adminv2.ApplyBucket) (*bucketPlan, error) {
	id, logBucket := string(b.Info.ID), ""
	if want.Logging != nil {
		logBucket = want.Logging.Bucket
	}
	r := p.resource("bucket "+name, applyfile.Path{"buckets", name}, b.Applied, adminv2.AppliedChange{BucketID: id})
	r.live[bucketPart] = true
	have, err := p.store.describeBucket(b, name, logBucket)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.label, err)
	}
	return &bucketPlan{r, b, id, have, want}, nil
}

// planBucket plans the changes of a declared bucket. The parameter `stored` is nil if the bucket
// does not exist.
func (p *planner) planBucket(name string, want *applyfile.Bucket, stored *adminv2.ApplyBucket) error {
	b, err := p.newBucketPlan(name, want, cmp.Or(stored, &adminv2.ApplyBucket{Info: adminv2.BucketInfo{GlobalAliases: []string{name}}}))
	if err != nil {
		return err
	}
	if stored == nil {
		b.create(name)
	} else {
		b.adopt(bucketPart)
	}
	b.planAliases(append([]string{name}, want.Aliases...))
	return b.planParts()
}

func (b *bucketPlan) planParts() error {
	for _, plan := range []func() error{b.planSettings, b.planPermissions, b.planLocalAliases, b.planReplication} {
		if err := plan(); err != nil {
			return err
		}
	}
	b.finish()
	return nil
}

func (b *bucketPlan) create(name string) {
	b.add(phaseCreate, func(ctx context.Context) error {
		a, err := b.post(ctx, adminclient.CreateBucket(adminv2.NewBucket{GlobalAlias: &name}).Request)
		if hasCode(err, "BucketAlreadyExists") {
			return errSkipped
		}
		var made adminv2.BucketInfo
		if err == nil {
			err = a.Decode(&made)
		}
		if err == nil {
			_, err = b.post(ctx, adminclient.MarkApplied(adminv2.AppliedChange{BucketID: string(made.ID), File: b.owner, Add: []string{bucketPart, aliasPart(name)}}).Request)
		}
		return err
	}, Change{Action: Add, Resource: b.label})
}

// planNames adds and prunes a bucket's names in one namespace. For a bucket name, the two callbacks
// return the key in resource.applied and the Admin API request.
func (b *bucketPlan) planNames(have, want []string, part func(string) string, request func(*string) adminv2.AliasChange) {
	present := map[bool]string{true: "present"}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(have, want)))) {
		declared := slices.Contains(want, name)
		c, differs := b.diff(part(name), present[slices.Contains(have, name)], present[declared], declared)
		c.From, c.To = "", ""
		switch {
		case differs && declared:
			b.add(phaseGrant, b.call(adminclient.AddBucketAlias(request(&name)).Request), c)
		case differs:
			b.add(phaseDelete, b.call(adminclient.RemoveBucketAlias(request(&name)).Request), c)
		}
	}
}

func (b *bucketPlan) planAliases(want []string) {
	b.planNames(b.stored.Info.GlobalAliases, want, aliasPart, func(name *string) adminv2.AliasChange {
		return adminv2.AliasChange{BucketID: b.id, GlobalAlias: name}
	})
}

func (b *bucketPlan) planLocalAliases() error {
	for _, id := range allKeys(b.have.LocalAliases, b.want.LocalAliases) {
		want := b.want.LocalAliases[id]
		if len(want) > 0 {
			if err := b.checkLocalAliases(id, want); errors.Is(err, errSkipped) {
				continue
			} else if err != nil {
				return err
			}
		}
		b.planNames(b.have.LocalAliases[id], want, func(name string) string { return "local alias " + name + " of " + id }, func(name *string) adminv2.AliasChange {
			return adminv2.AliasChange{BucketID: b.id, AccessKeyID: &id, LocalAlias: name}
		})
	}
	return nil
}

func (b *bucketPlan) checkLocalAliases(id string, names []string) error {
	at := b.path.With("localAliases", id)
	if k := b.store.keys[id]; k != nil {
		for _, other := range k.Info.Buckets {
			if other.ID != b.stored.Info.ID && slices.ContainsFunc(names, func(name string) bool { return slices.Contains(other.LocalAliases, name) }) {
				return b.file.Errorf(at, "the key has this name for another bucket: see hangar key info %s", shell.Quote(id))
			}
		}
	}
	return b.useKey(id, at)
}

// allKeys returns the keys of two maps, sorted.
func allKeys[V any](a, b map[string]V) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b)))))
}

// pruneBuckets plans the pruning of the buckets that the file does not declare.
func (p *planner) pruneBuckets(ctx context.Context) error {
	for i := range p.store.Buckets {
		stored := &p.store.Buckets[i]
		if p.declared[stored.Info.ID] != "" || len(stored.Applied) == 0 {
			continue
		}
		b, err := p.newBucketPlan(cmp.Or(nameOf(stored, ""), string(stored.Info.ID)), &applyfile.Bucket{}, stored)
		if err != nil {
			return err
		}
		b.path = applyfile.Path{"undeclared"} // a path that does not exist in the file, for any bucket name
		if err := b.prune(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (b *bucketPlan) prune(ctx context.Context) error {
	switch {
	case !b.owns(bucketPart):
		b.reportKept(bucketPart)
		names := b.stored.Info.GlobalAliases
		if !slices.ContainsFunc(names, func(name string) bool { return !b.owns(aliasPart(name)) }) {
			b.planAliases(names) // a bucket must keep at least one name
		} else {
			b.planAliases(nil)
		}
		return b.planParts()
	case !b.options.Prune:
		b.notice("%s is no longer in the file: --prune deletes it if it is empty", b.label)
		return nil
	case b.usedBuckets[b.stored.Info.ID]:
		b.notice("%s is no longer under buckets, and is kept because the file still refers to it", b.label)
		return b.planPermissions()
	}

	hasData, err := b.checkData(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", b.label, err)
	}
	if hasData { // the bucket's settings may protect its data
		b.notice("%s is no longer in the file, and is kept with its settings because it has data", b.label)
		return b.planPermissions()
	}

	b.add(phaseDelete, func(ctx context.Context) error {
		_, err := b.post(ctx, adminclient.DeleteBucket.With("id", b.id).Request)
		if hasCode(err, "BucketNotEmpty") { // the server checks again while it blocks writes
			b.hasData[b.stored.Info.ID] = true
			return errSkipped
		}
		return err
	}, Change{Action: Remove, Resource: b.label})
	return nil
}

// checkData reports whether a bucket has data. Unfinished multipart uploads count as data, because
// DeleteBucket would abort them.
func (b *bucketPlan) checkData(ctx context.Context) (bool, error) {
	if b.hasData[b.stored.Info.ID] {
		return true, nil
	}
	info, err := adminclient.GetBucketInfo.With("id", b.id).Fetch(ctx, b.api)
	return info.Objects+info.NoncurrentVersions+info.UnfinishedUploads+info.K2VItems > 0, err
}
