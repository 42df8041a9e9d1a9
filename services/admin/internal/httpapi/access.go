package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/analyzer"
	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

var (
	withAccess    = openapi.Parameter{Name: "access", Type: "boolean", Summary: "Adds the effective access, and to a GET the last use of keys; true only. An extension."}
	withKeyPolicy = openapi.Parameter{Name: "folderPolicy", Type: "boolean", Summary: "Also revokes from a key policy that was generated for a folder of this bucket; true only. An extension."}
)

func accessOperations() []operation {
	return []operation{
		newest(query("CheckAccess", tagRights, "Decides a hypothetical request, and names the deciding rules. An extension.", checkAccess)),
		newest(read("ListBucketAccess", tagRights, "Everyone who can read, list, write or administer a bucket. An extension.", listBucketAccess,
			openapi.Parameter{Name: "bucket", Required: true, Summary: "A global alias, the id, or a prefix of the id."})),
		read("ListDenials", tagRights, "The latest denied requests, with their reasons. An extension.", listDenials,
			openapi.Parameter{Name: "requestId", Summary: "Only the request with this x-amz-request-id."}),
		newest(read("ListPolicies", tagRights, "The named policies, including the built-in ones. An extension.", listPolicies)),
		write("SetPolicy", tagRights, "Creates or replaces a named policy, and applies it to its users. An extension.", setPolicy),
		write("DeletePolicy", tagRights, "Deletes a named policy that no user has. An extension.", deletePolicy,
			openapi.Parameter{Name: "name", Required: true, Summary: "The name of the policy."}),
	}
}

func (c call) analyzer() *analyzer.Analyzer {
	a := analyzer.New(c.s.ops.View(), c.s.ops.Now(), c.s.ops.IAM.NamedPolicies)
	a.Operations = c.s.operations
	return a
}

func checkAccess(c call, in adminv2.AccessCheck) (adminv2.AccessDecision, error) {
	v := c.s.ops.View()
	record := v.Key(in.AccessKeyID)
	if record.Person() == nil || in.AdminTokenID != "" {
		return c.analyzer().Check(c.ctx, c.s.ops.Reports.Rows, in)
	}

	var roles []analyzer.Role
	for _, r := range c.s.sso.Roles(v, record.ID) {
		role := analyzer.Role{Name: r.Name, AccessKeyID: r.ID}
		if r.Kind == console.ByToken {
			role = analyzer.Role{Name: r.Name, AdminTokenID: r.ID}
		}
		roles = append(roles, role)
	}
	return c.analyzer().CheckPerson(c.ctx, c.s.ops.Reports.Rows, in, record, roles)
}

func listBucketAccess(c call) (none adminv2.BucketAccess, _ error) {
	b, err := findBucket(c.s.ops.View(), c.Query("bucket"))
	if err != nil {
		return none, err
	}
	if b == nil {
		return none, catalog.NoSuchBucket(c.Query("bucket"))
	}
	a := c.analyzer()
	found, err := a.Bucket(c.ctx, b, slices.Concat(a.Keys(), a.Tokens())...)
	found.GroupGrants = grantsByBucket(c.s.ops.View())[found.BucketID]
	return found, err
}

func grantsByBucket(v *control.View) map[adminv2.BucketID][]adminv2.GroupGrant {
	all := map[adminv2.BucketID][]adminv2.GroupGrant{}
	for _, g := range iam.Grants(v) {
		id := adminv2.BucketID(g.BucketID)
		all[id] = append(all[id], g)
	}
	return all
}

func listDenials(c call) (adminv2.Denials, error) {
	return c.s.ops.Reports.Denials(c.ctx, strings.TrimSpace(c.Query("requestId"))), nil
}

// offerAccess adds the parameter withAccess to the operations that return buckets or keys. The
// analysis is optional because it reads all keys or all buckets.
func offerAccess(all []operation) []operation {
	for i := range all {
		extend(&all[i], addBucketAccess)
		extend(&all[i], addKeyAccess)
		extend(&all[i], addLastUse)
	}
	return all
}

// extend makes an operation that returns T or []T pass its response to the callback on request.
func extend[T any](o *operation, add func(call, []T) error) {
	if o.Out != typeOf[T]() && o.Out != typeOf[[]T]() {
		return
	}

	serve := o.serve
	o.Parameters = append(slices.Clip(o.Parameters), withAccess)
	o.serve = func(c call) (any, error) {
		answer, err := serve(c)
		if err != nil || c.Query(withAccess.Name) != "true" {
			return answer, err
		}
		if list, ok := answer.([]T); ok {
			return list, add(c, list)
		}

		one := []T{answer.(T)}
		if err = add(c, one); err != nil && c.Method() != http.MethodGet { // the change was made, and the response may hold a new secret
			c.s.log.WarnContext(c.ctx, "analyzing access after a change", "error", err)
			return answer, nil
		}
		return one[0], err
	}
}

func addBucketAccess(c call, infos []adminv2.BucketInfo) error {
	a := c.analyzer()
	a.Brief = true
	groupGrants := grantsByBucket(c.s.ops.View())
	for i := range infos {
		if b := c.s.ops.View().Resolve(nil, string(infos[i].ID)); b != nil {
			found, err := a.Bucket(c.ctx, b, a.Keys()...)
			if err != nil {
				return err
			}
			infos[i].Access = found.Principals
			infos[i].GroupGrants = groupGrants[found.BucketID]
			infos[i].HistoryErasers = a.HistoryErasers(b, found.Principals)
		}
	}
	return nil
}

func addKeyAccess(c call, infos []adminv2.KeyInfo) (err error) {
	v := c.s.ops.View()
	a := c.analyzer()
	a.Brief = true
	buckets := v.Buckets()
	lastUse := func(*catalog.Key) *adminv2.KeyUse { return nil }
	if c.Method() == http.MethodGet { // a revocation does not wait for nodes that are down
		lastUse = c.s.ops.Reports.KeyUse(c.ctx)
	}

	for i := 0; i < len(infos) && err == nil; i++ {
		if k := v.Key(infos[i].AccessKeyID); k != nil {
			infos[i].LastUse = lastUse(k)
			infos[i].ServiceAccounts = v.Children(k.ID)
			infos[i].CreatesByPolicy = k.Governed() && k.Policy != nil || k.Parent != ""
			infos[i].Access, err = a.BucketsOf(c.ctx, k, buckets)
		}
	}
	return err
}

func addLastUse(c call, items []adminv2.KeyItem) error {
	lastUse := c.s.ops.Reports.KeyUse(c.ctx)
	for i := range items {
		items[i].LastUse = lastUse(c.s.ops.View().Key(items[i].ID))
	}
	return nil
}
