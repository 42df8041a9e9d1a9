// Package analyzer explains who can access a bucket, and why. It decides nothing itself: all
// verdicts come from package access, which also authorizes the gateway's requests.
package analyzer

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Analyzer analyzes one snapshot of the control state. It is not safe for concurrent use.
type Analyzer struct {
	// Brief omits the actions and the statement of each grant.
	Brief bool
	// Operations lists the Admin API operations by name.
	Operations map[string]access.AdminOperation
	view       *control.View
	now        time.Time
	// Keys returns the callers for all access keys.
	Keys     func() []Caller
	policies func() map[string]*catalog.NamedPolicy
	// origins caches the results of originsOf.
	origins map[keyRule]origin
}

// origin is the source of a statement in a merged policy.
type origin struct {
	name string
	// groups are the provider's groups whose grants generated the statement.
	groups []string
}

type keyRule struct {
	keyID string
	rule  access.Rule
}

// New returns an Analyzer. The callback returns the policies that can be attached to keys.
func New(v *control.View, now time.Time, policies func() map[string]*catalog.NamedPolicy) *Analyzer {
	a := &Analyzer{view: v, now: now, policies: sync.OnceValue(policies), origins: map[keyRule]origin{}}
	a.Keys = sync.OnceValue(func() (all []Caller) {
		for _, k := range v.Keys() {
			all = append(all, a.Key(k))
		}
		return all
	})
	return a
}

// Caller is a principal whose access can be listed.
type Caller struct {
	principal adminv2.PrincipalAccess
	requests  access.Simulation
}

// Key returns the caller for an access key.
func (a *Analyzer) Key(k *catalog.Key) Caller {
	s, err := access.Simulate(a.view, k.ID, a.now)
	c := Caller{adminv2.PrincipalAccess{Kind: adminv2.PrincipalKey, ID: k.ID, Name: cmp.Or(k.Name, k.ID), Parent: k.Parent}, s}
	if k.Token != nil {
		c.principal.Kind, c.principal.ID = adminv2.PrincipalToken, k.Token.ID
	}
	if err != nil {
		c.principal.Inactive = cmp.Or(access.Reason(err), err.Error())
	}
	return c
}

// Tokens returns the callers for the admin tokens with access to objects.
func (a *Analyzer) Tokens() (all []Caller) {
	for _, t := range a.view.Tokens() {
		if k := a.view.TokenKey(control.TokenKeyID(t.ID)); k != nil {
			all = append(all, a.Key(k))
		}
	}
	return all
}

// groups returns the callers that stand for anonymous requests and for every key.
func (a *Analyzer) groups() []Caller {
	return []Caller{
		{adminv2.PrincipalAccess{Kind: adminv2.PrincipalAnonymous, Name: "anonymous"}, access.Simulation{View: a.view}},
		// No policy can name this id as a principal, and it reads well inside a prefix.
		{adminv2.PrincipalAccess{Kind: adminv2.PrincipalAnyKey, Name: "any key"}, access.Simulation{View: a.view, Key: &catalog.Key{ID: "${aws:username}"}}},
	}
}

// Bucket lists the access to b of anonymous requests, of every key, and of the given callers.
func (a *Analyzer) Bucket(ctx context.Context, b *catalog.Bucket, callers ...Caller) (adminv2.BucketAccess, error) {
	out := adminv2.BucketAccess{
		BucketID: adminv2.BucketID(b.ID.Long()), Name: a.view.BucketLabel(b.ID), Principals: []adminv2.PrincipalAccess{},
	}
	groups := a.groups()

	var common []adminv2.AccessGrant
	for i, c := range slices.Concat(groups, callers) {
		if err := ctx.Err(); err != nil {
			return out, err
		}

		p := c.principal
		if p.Inactive == "" {
			p.Grants = slices.DeleteFunc(a.grants(c.requests, b), func(g adminv2.AccessGrant) bool {
				return slices.ContainsFunc(common, func(other adminv2.AccessGrant) bool { return reflect.DeepEqual(g, other) })
			})
		}
		if i < len(groups) {
			common = append(common, p.Grants...)
		}
		if len(p.Grants) == 0 {
			if b.Keys[p.ID] == (catalog.Permission{}) {
				continue
			}
			p.Inactive = cmp.Or(p.Inactive, "policies override its bucket permission")
		}

		for j := 0; a.Brief && j < len(p.Grants); j++ {
			p.Grants[j].Actions = nil
		}
		out.Principals = append(out.Principals, p)
	}
	return out, nil
}

// BucketsOf lists the buckets to which a key has more access than every other key.
func (a *Analyzer) BucketsOf(ctx context.Context, k *catalog.Key, buckets []*catalog.Bucket) ([]adminv2.BucketAccess, error) {
	all := []adminv2.BucketAccess{}
	c := a.Key(k)
	for _, b := range buckets {
		found, err := a.Bucket(ctx, b, c)
		if err != nil {
			return nil, err
		}
		found.Principals = slices.DeleteFunc(found.Principals, func(p adminv2.PrincipalAccess) bool { return p.ID == "" })
		if len(found.Principals) > 0 {
			all = append(all, found)
		}
	}
	slices.SortFunc(all, func(x, y adminv2.BucketAccess) int { return cmp.Compare(x.Name, y.Name) })
	return all, nil
}

// Remaining lists the ways in which the holder of a key still has permissions that were revoked.
func (a *Analyzer) Remaining(ctx context.Context, b *catalog.Bucket, k *catalog.Key, revoked catalog.Permission) (left []adminv2.PrincipalAccess, err error) {
	classes := map[string]bool{"read": revoked.Read, "list": revoked.Read, "write": revoked.Write, "administer": revoked.Owner}
	found, err := a.Bucket(ctx, b, a.Key(k))
	for _, p := range found.Principals {
		p.Grants = slices.DeleteFunc(p.Grants, func(g adminv2.AccessGrant) bool {
			// With a bucket policy, an owner can grant itself any access again.
			return !slices.Contains(g.Actions, "s3:PutBucketPolicy") && !slices.ContainsFunc(g.Permissions, func(class string) bool { return classes[class] })
		})
		if len(p.Grants) > 0 {
			left = append(left, p)
		}
	}
	return left, err
}

// Public summarizes anonymous access to a bucket. It returns nil for a private bucket.
func Public(v *control.View, b *catalog.Bucket) *adminv2.PublicAccess {
	grants := (&Analyzer{view: v, Brief: true}).grants(access.Simulation{View: v}, b)
	if len(grants) == 0 {
		return nil
	}

	p := &adminv2.PublicAccess{Conditional: true}
	for _, g := range grants {
		p.Permissions = appendNew(p.Permissions, g.Permissions...)
		p.Conditional = p.Conditional && g.Conditional
	}

	switch classes := strings.Join(p.Permissions, ", "); {
	case !slices.ContainsFunc(grants, func(g adminv2.AccessGrant) bool { return g.Rule.Mechanism != string(access.ObjectACL) }):
		p.Label = "objects can be public"
	case p.Conditional:
		p.Label = "public under conditions: " + classes
	default:
		p.Label = "public: " + classes
	}
	return p
}

// describe names a rule that applies to the key k.
func (a *Analyzer) describe(r access.Rule, k *catalog.Key) adminv2.AccessRule {
	out := adminv2.AccessRule{Mechanism: string(r.Mechanism), Name: r.String()}
	if !a.Brief {
		out.Statement = r.Statement.JSON()
	}
	if r.Mechanism == access.AttachedPolicy && r.Statement != (policy.Statement{}) {
		id := keyRule{k.ID, r}
		if _, known := a.origins[id]; !known {
			a.origins[id] = a.originsOf(r, k)
		}
		out.Name = cmp.Or(a.origins[id].name, out.Name)
		out.Groups = a.origins[id].groups
	}
	return out
}

// originsOf traces a statement of the merged policy of k back to the attached policies and grants.
func (a *Analyzer) originsOf(r access.Rule, k *catalog.Key) origin {
	var origins, groups []string
	search := func(names []string, via string) {
		for _, name := range names {
			p := a.policies()[name]
			if p == nil {
				continue
			}

			text, err := p.TextFor(k)
			if err != nil {
				continue
			}
			if d, err := policy.OfMinIO(text); err == nil {
				if s, ok := r.Statement.In(d); ok {
					origins = append(origins, fmt.Sprintf("%s %q%s, %s", r.Mechanism, name, via, s))
				}
			}
		}
	}

	search(k.Account.Policies, "")
	for _, name := range k.Account.Groups {
		g := a.view.Group(name)
		if g == nil {
			continue
		}

		search(g.Policies, fmt.Sprintf(" of the group %q", name))
		if d, err := policy.OfMinIO(g.GrantPolicies(k)...); err == nil {
			if _, ok := r.Statement.In(d); ok {
				origins = append(origins, fmt.Sprintf("grant to the group %q", g.ProviderGroup))
				groups = append(groups, g.ProviderGroup)
			}
		}
	}
	return origin{strings.Join(origins, "; "), groups}
}

func appendNew(list []string, more ...string) []string {
	for _, s := range more {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}
