package httpapi

import (
	"cmp"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

func peopleOperations() []operation {
	return []operation{
		newest(read("ListPeople", tagRights, "The people who have signed in through the identity provider, and the access of its groups. An extension.", listPeople)),
		newest(read("GetPersonInfo", tagRights, "A person's access with its reasons, names, own keys and share links. An extension.", getPersonInfo,
			openapi.Parameter{Name: "id", Required: true, Summary: "The id of the person."})),
		auditBody(write("SetGroupAccess", tagRights, "Sets the access of a group of the identity provider to a bucket. An extension.", setGroupAccess)),
		auditBody(write("ReassignName", tagRights, "Gives a user name or email address, and so its folders, to another person. An extension.", reassignName)),
		write("SetCredentialLifetime", tagRights, "Sets the longest life of people's own keys and share links, and shortens existing ones. An extension.", setCredentialLifetime),
	}
}

func listPeople(c call) (adminv2.People, error) {
	v := c.s.ops.View()
	out := adminv2.People{People: []adminv2.Person{}, Grants: iam.Grants(v), LifetimeSeconds: v.PeopleSettings().LifetimeSeconds}
	if c.s.sso != nil {
		out.Provider = c.s.sso.Name()
	}
	for _, record := range v.People() {
		out.People = append(out.People, c.s.describePerson(v, record))
	}
	slices.SortStableFunc(out.People, func(a, b adminv2.Person) int { return cmp.Compare(a.Name, b.Name) })
	return out, nil
}

func (s *Server) describePerson(v *control.View, record *catalog.Key) adminv2.Person {
	p := record.Person()
	out := adminv2.Person{
		ID: record.ID, Name: p.Name, Subject: p.Subject, Created: record.Created,
		Disabled: record.Disabled(), Expired: !record.Disabled() && record.Expired(s.ops.Now()),
		Groups: p.Groups, Administrator: s.sso.AdminReasons(v, record),
	}
	for _, name := range p.Contested {
		if iam.IsContested(v, name, record.ID) { // it may have been reassigned since the sign-in
			out.Contested = append(out.Contested, name)
		}
	}
	for _, name := range p.NamesInUse() {
		if n := v.PersonName(name); n != nil && len(n.Owners) > 1 {
			out.Shared = append(out.Shared, name)
		}
	}
	return out
}

func getPersonInfo(c call) (none adminv2.PersonInfo, _ error) {
	v := c.s.ops.View()
	record := v.Key(c.Query("id"))
	if record.Person() == nil {
		return none, catalog.NoSuchKey(c.Query("id"))
	}

	out := adminv2.PersonInfo{
		Person: c.s.describePerson(v, record), Names: v.NamesOf(record.ID), Folders: record.Person().Folders,
		Policies: record.Account.Policies, Keys: c.s.describeOwnKeys(record), Links: c.s.describeLinks(record),
	}
	a := c.analyzer()
	a.Brief = true
	buckets := v.Buckets()
	for _, k := range c.s.roleKeys(v, record) {
		found, err := a.BucketsOf(c.ctx, k, buckets)
		if err != nil {
			return none, err
		}
		out.Access = append(out.Access, found...)
	}
	return out, nil
}

// roleKeys returns the keys that sign the S3 requests of a person's roles.
func (s *Server) roleKeys(v *control.View, record *catalog.Key) (keys []*catalog.Key) {
	for _, role := range s.sso.Roles(v, record.ID) {
		if k := keyOfSession(v, console.Session{Kind: role.Kind, ID: role.ID}); k != nil {
			keys = append(keys, k)
		}
	}
	return keys
}

// personOfKey returns the id of the person that a key stands for or belongs to, or "".
func personOfKey(k *catalog.Key) string {
	switch {
	case k.Person() != nil:
		return k.ID
	case k.Holder() != nil:
		return k.Holder().KeyID
	}
	return ""
}

func setGroupAccess(c call, in adminv2.GroupGrant) (nothing, error) {
	id, err := parseBucket(in.BucketID)
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.s.ops.IAM.SetGrant(c.ctx, in.Group, catalog.Grant{Bucket: id, Access: catalog.GrantAccess(in.Access)})
}

func reassignName(c call, in adminv2.NameAssignment) (nothing, error) {
	if in.Release == (in.PersonID != "") {
		return nothing{}, invalid("specify either personId or release")
	}
	return nothing{}, c.s.ops.IAM.ReassignName(c.ctx, in.Name, in.PersonID)
}

func setCredentialLifetime(c call, in adminv2.CredentialLifetime) (nothing, error) {
	return nothing{}, c.s.ops.IAM.SetLifetime(c.ctx, in.Seconds)
}
