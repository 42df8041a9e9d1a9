package controlmerge

import (
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// mergeCredential handles the creation and deletion of a key or token, and otherwise calls edit. An id
// can be deleted and created again, so the time of creation tells the credentials apart.
func mergeCredential[T any](m *merger, created func(*T) time.Time, summary func(*T) string, edit func(base, ours, theirs *T)) {
	base, ours, theirs := versions[T](m)
	related := func(a, b *T) bool { return a != nil && b != nil && created(a).Equal(created(b)) }

	switch {
	case ours == nil:
		m.create("create it, %s", summary(theirs))
	case related(ours, theirs):
		if !related(base, ours) {
			base = nil
		}
		mergeFields(m, base, ours, theirs, edit)
	case base != nil && !related(base, ours): // we have replaced it
	case theirs != nil && base == nil:
		m.manual("both sides have created this id", "replace it, %s", summary(theirs))
	default:
		m.note(adminv2.ControlRevoke, "delete it")
		m.result[m.id] = nil
		if theirs != nil {
			m.manual("the id was used again after the deletion", "create it, %s", summary(theirs))
		}
	}
}

func (m *merger) mergeKey() {
	_, ours, theirs := versions[catalog.Key](m)
	if theirs == nil && ours.Person() != nil && ours.Expired(m.now) { // deleting the record would enable the person
		return
	}
	if ours == nil && theirs.Parent != "" && !m.willExist(control.KindKey, theirs.Parent) {
		return
	}
	mergeCredential(m, func(k *catalog.Key) time.Time { return k.Created }, summarizeKey, m.mergeKeyFields)
}

// summarizeKey describes all rights that the record of a key gives.
func summarizeKey(k *catalog.Key) string {
	rights := struct {
		CreateBuckets bool             `json:"createBuckets,omitempty"`
		Parent        string           `json:"parent,omitempty"`
		Policy        *policy.Document `json:"policy,omitempty"`
		Account       *catalog.Account `json:"account,omitempty"`
	}{k.AllowCreateBucket, k.Parent, ownPolicy(k), k.Account}
	if text := encode(rights); string(text) != "{}" {
		return "with " + string(text)
	}
	return "with its former secret"
}

// ownPolicy returns a key's policy, unless that is computed from named policies and groups.
func ownPolicy(k *catalog.Key) *policy.Document {
	if k.Governed() {
		return nil
	}
	return k.Policy
}

func (m *merger) mergeKeyFields(base, ours, theirs *catalog.Key) {
	m.mergeLabel("name", base.Name, &ours.Name, theirs.Name)
	m.mergeSecret(base, ours, theirs)
	m.mergeExpiry(base.Expires(m.now), ours.Expires(m.now), theirs.Expires(m.now), func(at *time.Time) { ours.SetExpiration(at, m.now) })

	disabled := ours.Disabled()
	mergeFlag("the lockout", base.Disabled(), &disabled, theirs.Disabled(), m.revokes, m.grants)
	if disabled != ours.Disabled() {
		ours.Disable(disabled, m.now)
	}

	mergeFlag("the right to create buckets", base.AllowCreateBucket, &ours.AllowCreateBucket, theirs.AllowCreateBucket, m.grants, m.revokes)
	m.mergeKeyPolicy(base, ours, theirs)
	m.mergeAccount(valueOf(base.Account), ours, valueOf(theirs.Account))
	m.mergeLocalAliases(base, ours, theirs)
	m.mergeSessions(&ours.Sessions, theirs.Sessions)
	if theirs.Rotations > ours.Rotations && m.revokes("end its temporary credentials") {
		ours.Rotations = theirs.Rotations
	}
}

// mergeSecret revokes each secret that they have revoked. Their new secret needs consent, so the key
// has a random one until then.
func (m *merger) mergeSecret(base, ours, theirs *catalog.Key) {
	accepts := func(k *catalog.Key, secret string) bool {
		return k.Secret == secret || k.Former != nil && k.Former.Secret == secret
	}
	rotated := theirs.Secret != base.Secret && theirs.Secret != ours.Secret
	if control.Unopened(theirs.Secret) || control.Unopened(base.Secret) { // such secrets are never equal
		rotated = theirs.Renewed.After(ours.Renewed)
	} else if old := ours.Former; old != nil && accepts(base, old.Secret) && !accepts(theirs, old.Secret) && m.revokes("revoke the previous secret") {
		ours.Former = nil
	}
	if !rotated {
		return
	}

	outdated := ours.Secret == base.Secret || control.Unopened(base.Secret)
	if outdated && m.revokes("revoke the secret, which was rotated") {
		if theirs.Former != nil && theirs.Former.Secret == ours.Secret {
			ours.Former = theirs.Former
		}
		ours.Secret = m.newSecret()
		ours.Renewed = theirs.Renewed
		ours.Rotations++
	}
	if ours.Person() == nil && !ours.Renewed.After(theirs.Renewed) && m.grants("accept the rotated secret") {
		ours.Secret = theirs.Secret
		ours.Renewed = theirs.Renewed
		ours.Rotations++
	}
}

// mergeExpiry repeats their change of an expiry. Nil means never.
func (m *merger) mergeExpiry(base, ours, theirs *time.Time, set func(*time.Time)) {
	earlier := func(a, b *time.Time) bool { return a != nil && (b == nil || a.Before(*b)) }
	text := "never"
	if theirs != nil {
		text = theirs.UTC().Format(time.RFC3339)
	}

	switch {
	case earlier(theirs, base) && earlier(theirs, ours) && m.revokes("set the expiry to %s", text),
		earlier(base, theirs) && earlier(ours, theirs) && m.grants("extend the expiry to %s", text):
		set(theirs)
	}
}

func (m *merger) mergeSessions(ours *catalog.Sessions, theirs catalog.Sessions) {
	missed := slices.DeleteFunc(slices.Clone(theirs.SignedOut), func(expiry int64) bool {
		return expiry < m.now.Unix() || theirs.Epoch < ours.Epoch || slices.Contains(ours.SignedOut, expiry)
	})
	if (theirs.Epoch > ours.Epoch || len(missed) > 0) && m.revokes("end the sessions that were signed out") {
		ours.Epoch = max(ours.Epoch, theirs.Epoch)
		ours.SignedOut = append(ours.SignedOut, missed...)
	}
}

func (m *merger) mergeKeyPolicy(base, ours, theirs *catalog.Key) {
	b, t := ownPolicy(base), ownPolicy(theirs)
	switch {
	case same(b, t) || same(ownPolicy(ours), t):
	case ours.Governed():
		if t != nil {
			m.manual("the key has named policies", "set the policy %s", t)
		}
	case ours.Parent == "":
		ours.Policy = m.mergeDocument(b, ours.Policy, t)
	default:
		m.mergeLimit(b, ours, t)
	}
}

// mergeLimit merges the policy of a service account. Without one, it has all rights of its parent.
func (m *merger) mergeLimit(base *policy.Document, ours *catalog.Key, theirs *policy.Document) {
	switch {
	case theirs == nil:
		if m.grants("give it all rights of %s", ours.Parent) {
			ours.Policy = nil
		}
	case ours.Policy == nil:
		if m.revokes("limit it to the policy %s", theirs) {
			ours.Policy = theirs
		}
	case base == nil: // an Allow of ours is no addition, but another limit
		ours.Policy = orEmpty(m.mergeDocument(ours.Policy, ours.Policy, theirs))
	default:
		ours.Policy = orEmpty(m.mergeDocument(base, ours.Policy, theirs))
	}
}

func (m *merger) mergeAccount(base catalog.Account, key *catalog.Key, theirs catalog.Account) {
	ours := valueOf(key.Account)
	m.mergeLabel("description", base.Description, &ours.Description, theirs.Description)
	mergeFlag("the rights of the root user", base.Owner, &ours.Owner, theirs.Owner, m.grants, m.revokes)
	ours.Policies = m.mergeAttached(base.Policies, ours.Policies, theirs.Policies)
	if base.Person != nil && ours.Person != nil && theirs.Person != nil {
		m.mergePerson(base.Person, ours.Person, theirs.Person)
	}
	if !same(ours, valueOf(key.Account)) {
		key.Account = &ours
	}

	if p := ours.Person; p != nil { // these entries say which attached policies come from a sign-in
		claimed := slices.Concat(p.Policies, valueOf(theirs.Person).Policies)
		claimed = slices.DeleteFunc(claimed, func(name string) bool {
			return !slices.Contains(ours.Policies, name) || !slices.Contains(p.Policies, name) && slices.Contains(base.Policies, name)
		})
		p.Policies = slices.Compact(slices.Sorted(slices.Values(claimed)))
	}
}

// mergePerson repeats only revocations, because the next sign-in brings back the rest.
func (m *merger) mergePerson(base, ours, theirs *catalog.Person) {
	withdraw := func(noun string, base, ours, theirs []string) []string {
		return mergeSet(base, ours, theirs, func(e string, add bool) bool { return !add && m.revokes("remove the %s %s", noun, e) })
	}
	ours.Keys = withdraw("role", base.Keys, ours.Keys, theirs.Keys)
	ours.AdminGroups = withdraw("admin group", base.AdminGroups, ours.AdminGroups, theirs.AdminGroups)
	ours.Groups = withdraw("group", base.Groups, ours.Groups, theirs.Groups)
	ours.Folders = withdraw("folder", base.Folders, ours.Folders, theirs.Folders)
	for _, name := range slices.Sorted(maps.Keys(ours.Claims)) {
		ours.Claims[name] = withdraw("claim "+name+" =", base.Claims[name], ours.Claims[name], theirs.Claims[name])
	}

	ours.Links = slices.DeleteFunc(ours.Links, func(l catalog.ShareLink) bool {
		return base.Link(l.ID, m.now) != nil && theirs.Link(l.ID, m.now) == nil && m.revokes("revoke the share link to %s/%s", l.Bucket, l.Key)
	})
	m.mergeSessions(&ours.Sessions, theirs.Sessions)
}

// mergeLocalAliases repeats changes of a key's own bucket names, which give no access.
func (m *merger) mergeLocalAliases(base, ours, theirs *catalog.Key) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(base.Aliases)), maps.Keys(theirs.Aliases))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		id, named := theirs.Aliases[name]
		switch {
		case id == base.Aliases[name] || ours.Aliases[name] != base.Aliases[name]:
		case !named:
			if m.recovers("remove the local alias %s", name) {
				delete(ours.Aliases, name)
			}
		case m.willExist(control.KindBucket, id.String()) && m.recovers("add the local alias %s", name):
			if ours.Aliases == nil {
				ours.Aliases = map[string]object.BucketID{}
			}
			ours.Aliases[name] = id
		}
	}
}

func (m *merger) mergeToken() {
	if _, ours, _ := versions[catalog.Token](m); m.id.Name == catalog.FileTokenID && (ours == nil || m.base[m.id] == nil) {
		return // each side creates it on demand
	}

	summary := func(t *catalog.Token) string { return "with the scope " + string(encode(t.Scope)) }
	mergeCredential(m, func(t *catalog.Token) time.Time { return t.Created }, summary, func(base, ours, theirs *catalog.Token) {
		m.mergeLabel("name", base.Name, &ours.Name, theirs.Name)
		ours.Scope = mergeRights(m, "operation", base.Scope, ours.Scope, theirs.Scope)
		ours.ExactScope = ours.ExactScope || theirs.ExactScope
		m.mergeExpiry(base.Expiration, ours.Expiration, theirs.Expiration, func(at *time.Time) { ours.SetExpiration(at, m.now) })
		m.mergeSessions(&ours.Sessions, theirs.Sessions)
		if theirs.Generation > ours.Generation && m.revokes("end its sessions and links") {
			ours.Generation = theirs.Generation
		}
	})
}
