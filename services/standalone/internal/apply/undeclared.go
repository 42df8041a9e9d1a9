package apply

import (
	"cmp"
	"context"
	"slices"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/apply/applyfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// noticeUndeclaredAccess lists the access that pruning leaves alone, on the buckets that the file
// declares or has declared. The server's evaluator decides who has access.
func (p *planner) noticeUndeclaredAccess(ctx context.Context) {
	for _, b := range p.store.Buckets {
		name := p.declared[b.Info.ID]
		if name == "" && !p.includes(b.Applied[bucketPart]) && !p.includes(b.Applied[adoptedPrefix+bucketPart]) {
			continue
		}

		list, err := adminclient.ListBucketAccess.With("bucket", string(b.Info.ID)).Fetch(ctx, p.api)
		if err != nil { // for example, a token without this scope
			p.notice("Access that the file does not declare could not be listed: %v", err)
			return
		}

		for _, who := range list.Principals {
			for _, g := range who.Grants {
				if !p.declaresGrant(name, who, access.Mechanism(g.Rule.Mechanism)) && !p.declaresGroups(name, g.Rule) {
					p.notice("bucket %s: access that the file does not declare: %s: %s, by %s", list.Name, cmp.Or(who.ID, who.Name), g.Summary, g.Rule.Name)
				}
			}
		}
	}
}

// declaresGrant reports whether the file declares the source of a grant. Administrators count as declared.
func (p *planner) declaresGrant(bucket string, who adminv2.PrincipalAccess, by access.Mechanism) bool {
	if k := p.store.keys[who.ID]; who.Kind == adminv2.PrincipalToken || k != nil && k.Owner {
		return true
	}
	return slices.ContainsFunc(map[access.Mechanism][]applyfile.Path{
		access.Permission:   {{"buckets", bucket, "permissions", who.ID}},
		access.KeyPolicy:    {{"keys", who.ID, "policy"}, {"keys", who.ID, "folder"}},
		access.BucketPolicy: {{"buckets", bucket, "policy"}},
		access.BucketACL:    {{"buckets", bucket, "acl"}},
		access.Website:      {{"buckets", bucket, "website"}},
		access.ObjectACL:    {{"buckets", bucket, "ownership"}},
	}[by], p.file.Has)
}
