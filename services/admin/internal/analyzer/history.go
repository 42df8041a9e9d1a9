package analyzer

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// erasingActions delete versions, have them expire or overwritten, or grant the permission to. A
// protected history leaves only the first one effective for non-owners.
var erasingActions = []access.Action{
	{Name: "s3:DeleteObjectVersion", Need: access.Write, OnObject: true},
	{Name: "s3:PutLifecycleConfiguration", Need: access.Own},
	{Name: "s3:PutBucketVersioning", Need: access.Own},
	{Name: "s3:PutBucketPolicy", Need: access.Own},
}

// HistoryErasers names the principals of Analyzer.Bucket that may be able to delete versions
// permanently. The result is nil for a bucket that never had versioning.
func (a *Analyzer) HistoryErasers(b *catalog.Bucket, principals []adminv2.PrincipalAccess) []string {
	if b.Versioning == setting.Unversioned {
		return nil
	}

	callers := a.groups()
	for _, p := range principals {
		if k := a.view.Key(p.ID); k != nil && p.Inactive == "" {
			callers = append(callers, a.Key(k))
		}
	}

	names := []string{}
	for _, c := range callers {
		actions := erasingActions
		if b.ProtectedHistory != nil && !b.Keys[c.principal.ID].Owner {
			actions = actions[:1]
		}

		allowed := func(action access.Action) bool {
			return len(c.requests.Rules(b, action, []string{""}, 0, unknownFacts(c.requests, ""), policy.Possibly)) > 0
		}
		if slices.ContainsFunc(actions, allowed) {
			names = append(names, c.principal.Name)
		}
	}
	return names
}

// ActiveWriters names the keys that may write to b, and were used on any bucket since the given time.
func (a *Analyzer) ActiveWriters(b *catalog.Bucket, since time.Time, lastUse func(*catalog.Key) *adminv2.KeyUse) (names []string) {
	for _, k := range a.view.Keys() {
		if used := lastUse(k).Time; used == nil || used.Before(since) {
			continue
		}
		if c := a.Key(k); c.principal.Inactive == "" && MayWrite(c.requests, b) {
			names = append(names, c.principal.Name)
		}
	}
	return names
}

// Readers lists the principals that may read or list objects of b.
func (a *Analyzer) Readers(ctx context.Context, b *catalog.Bucket) ([]adminv2.PrincipalAccess, error) {
	reads := func(g adminv2.AccessGrant) bool {
		return slices.Contains(g.Permissions, "read") || slices.Contains(g.Permissions, "list")
	}

	all, err := a.Bucket(ctx, b, slices.Concat(a.Keys(), a.Tokens())...)
	return slices.DeleteFunc(all.Principals, func(p adminv2.PrincipalAccess) bool { return !slices.ContainsFunc(p.Grants, reads) }), err
}
