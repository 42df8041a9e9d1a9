package controlmerge

import (
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

func (m *merger) mergeBucket() {
	base, ours, theirs := versions[catalog.Bucket](m)
	switch {
	case theirs == nil:
		m.manual("it may have newer objects", "delete it")
		return
	case ours == nil && (m.base == nil || !m.isNew(m.id)): // without a base, only --revive creates it
		return
	case ours == nil:
		m.note(adminv2.ControlRecover, "create it")
		ours = withoutAccess(theirs)
	}

	if base == nil && m.base != nil {
		base = withoutAccess(theirs)
	}
	mergeFields(m, base, ours, theirs, m.mergeBucketFields)
}

// withoutAccess returns a bucket with only the properties that its objects and restrictions depend on.
func withoutAccess(b *catalog.Bucket) *catalog.Bucket {
	return &catalog.Bucket{
		ID: b.ID, Created: b.Created, Guarded: b.Guarded, HistoryFrom: b.HistoryFrom, PrefixHistoryFrom: b.PrefixHistoryFrom,
		Sources: b.Sources, Cloning: b.Cloning, Applied: b.Applied,
		Settings: setting.Settings{
			Versioning: b.Versioning, ObjectLock: b.ObjectLock, ProtectedHistory: b.ProtectedHistory, Encryption: b.Encryption,
			PublicAccessBlock: b.PublicAccessBlock, DenyScope: b.DenyScope, LeadingSlash: b.LeadingSlash,
		},
	}
}

func (m *merger) mergeBucketFields(base, ours, theirs *catalog.Bucket) {
	m.mergePermissions(base, ours, theirs)
	ours.Policy = m.mergeDocument(base.Policy, ours.Policy, theirs.Policy)
	ours.ACL = mergeRights(m, "ACL grant", base.ACL, ours.ACL, theirs.ACL)
	m.mergePublicAccessBlock(valueOf(base.PublicAccessBlock), ours, valueOf(theirs.PublicAccessBlock))
	m.mergeTargets(base, ours, theirs)
	m.withdrawLifecycleRules(base.Lifecycle, ours, theirs.Lifecycle)

	for _, kind := range setting.Kinds() {
		name := kind.About().Name
		was, value := kind.Value(&base.Settings), kind.Value(&theirs.Settings)
		if same(was, value) || same(kind.Value(&ours.Settings), value) {
			continue
		}
		if decide := m.settingDecider(name, was, kind.Value(&ours.Settings), value); decide != nil {
			m.mergeSetting(ours, setting.Change{Name: name, Value: encode(value)}, decide)
		}
	}
}

// withdrawLifecycleRules removes the rules that they have removed or edited, because these would expire
// the objects that the merge restores. Their new rules need consent.
func (m *merger) withdrawLifecycleRules(base setting.Lifecycle, ours *catalog.Bucket, theirs setting.Lifecycle) {
	if !m.hasBase || len(theirs) == 0 { // settingDecider handles the removal of all rules
		return
	}

	var kept setting.Lifecycle
	for _, rule := range ours.Lifecycle {
		isRule := func(other setting.LifecycleRule) bool { return same(other, rule) }
		if !slices.ContainsFunc(base, isRule) || slices.ContainsFunc(theirs, isRule) {
			kept = append(kept, rule)
		}
	}
	if len(kept) < len(ours.Lifecycle) {
		m.mergeSetting(ours, setting.Change{Name: "lifecycle", Value: encode(kept)}, m.revokes)
	}
}

// settingDecider classifies their change of a setting. It returns nil for a change that is not repeated
// here. An unknown setting needs consent.
func (m *merger) settingDecider(name string, base, ours, theirs any) decider {
	switch name {
	case "policy", "acl", "publicAccessBlock":
		return nil
	case "maxBytes", "maxObjects", "tags", "location", "acceleration", "mfaDelete":
		if !same(base, ours) {
			return nil
		}
		return m.recovers
	case "versioning", "objectLock", "protectedHistory", "encryption": // these protect data
		if ours == nil {
			return m.recovers
		}
	case "website", "cors", "lifecycle", "notifications", "logging", "replication", "staleReads": // these expose or delete data
		if theirs == nil {
			return m.revokes
		}
	case "ownership":
		if value, _ := theirs.(setting.Ownership); !value.HasACLs() {
			return m.revokes
		}
	}
	return m.grants
}

func (m *merger) mergeSetting(ours *catalog.Bucket, c setting.Change, decide decider) {
	text := fmt.Sprintf("set %s to %s", c.Name, c.Value)
	if string(c.Value) == "null" {
		text = "remove the setting " + c.Name
	}
	if !decide("%s", text) {
		return
	}

	next := clone(ours)
	err := next.ApplySettings(m.now, c)
	if err == nil && c.Name == "replication" {
		err = next.ValidDestinations()
		for i := range next.Remotes { // the new rules may cover objects that a target lacks
			next.Remotes[i].Compare("")
		}
	}
	if err != nil {
		m.changes = m.changes[:len(m.changes)-1]
		m.manual(control.Reason(err), "%s", text)
		return
	}
	*ours = *next
}

func (m *merger) mergePermissions(base, ours, theirs *catalog.Bucket) {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(base.Keys)), maps.Keys(theirs.Keys))
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		if !m.willExist(control.KindKey, id) { // the deletion of a key removes its permissions
			continue
		}

		key := m.describe(control.RecordID{Kind: control.KindKey, Name: id})
		next := ours.Keys[id]
		withdrawn := base.Keys[id].Without(theirs.Keys[id])
		if lost := next.Without(next.Without(withdrawn)); lost != (catalog.Permission{}) && m.revokes("withdraw %v from %s", rights(lost), key) {
			next = next.Without(lost)
		}
		if added := theirs.Keys[id].Without(base.Keys[id]).Without(next); added != (catalog.Permission{}) && m.grants("give %v to %s", rights(added), key) {
			next = next.With(added)
		}

		if next == (catalog.Permission{}) {
			delete(ours.Keys, id)
		} else if ours.Keys == nil {
			ours.Keys = map[string]catalog.Permission{id: next}
		} else {
			ours.Keys[id] = next
		}
	}
}

func rights(p catalog.Permission) (names []string) {
	for i, has := range []bool{p.Read, p.Write, p.Owner} {
		if has {
			names = append(names, []string{"read", "write", "owner"}[i])
		}
	}
	return names
}

func (m *merger) mergePublicAccessBlock(base setting.PublicAccessBlock, bucket *catalog.Bucket, theirs setting.PublicAccessBlock) {
	ours := valueOf(bucket.PublicAccessBlock)
	mergeFlag("BlockPublicAcls", base.BlockPublicAcls, &ours.BlockPublicAcls, theirs.BlockPublicAcls, m.revokes, m.grants)
	mergeFlag("IgnorePublicAcls", base.IgnorePublicAcls, &ours.IgnorePublicAcls, theirs.IgnorePublicAcls, m.revokes, m.grants)
	mergeFlag("BlockPublicPolicy", base.BlockPublicPolicy, &ours.BlockPublicPolicy, theirs.BlockPublicPolicy, m.revokes, m.grants)
	mergeFlag("RestrictPublicBuckets", base.RestrictPublicBuckets, &ours.RestrictPublicBuckets, theirs.RestrictPublicBuckets, m.revokes, m.grants)
	if ours != valueOf(bucket.PublicAccessBlock) {
		ours.Removed = false
		bucket.PublicAccessBlock = &ours
	}
}

// mergeTargets merges the replication targets. A removed target takes its rules with it.
func (m *merger) mergeTargets(base, ours, theirs *catalog.Bucket) {
	for _, r := range base.Remotes {
		if theirs.Remote(r.ID) == nil && ours.Remote(r.ID) != nil && m.revokes("remove the replication target %s", r.Name) {
			ours.Remotes = slices.DeleteFunc(ours.Remotes, func(other catalog.Remote) bool { return other.ID == r.ID })
			ours.Replication = slices.DeleteFunc(ours.Replication, func(rule setting.ReplicationRule) bool { return ours.Destination(rule.Destination) == nil })
		}
	}

	sameAddress := func(a, b *catalog.Remote) bool {
		return a != nil && a.Endpoint == b.Endpoint && a.Bucket == b.Bucket && a.KeyID == b.KeyID && a.Secret == b.Secret && a.Authority == b.Authority
	}
	for _, r := range theirs.Remotes {
		was, now := base.Remote(r.ID), ours.Remote(r.ID)
		if sameAddress(was, &r) || sameAddress(now, &r) || was != nil && now == nil {
			continue
		}
		if m.grants("set the replication target %s to %s/%s with the key %s", r.Name, r.Endpoint, r.Bucket, r.KeyID) {
			r.Compare("")
			ours.Remotes = append(slices.DeleteFunc(ours.Remotes, func(other catalog.Remote) bool { return other.ID == r.ID }), r)
		}
	}
}

// mergeAlias returns their name to a recovered bucket. Any other change of a name needs consent, because
// policies refer to buckets by name.
func (m *merger) mergeAlias() {
	base, ours, theirs := versions[catalog.Alias](m)
	if theirs == nil {
		bucketStays := m.theirs.Records[bucketID(ours.Bucket)] != nil
		if same(base, ours) && bucketStays && m.grants("remove it from %s", m.describe(bucketID(ours.Bucket))) {
			m.result[m.id] = nil
		}
		return
	}

	bucket := bucketID(theirs.Bucket)
	if m.result[bucket] == nil {
		return
	}
	decide := m.grants
	if ours == nil && m.base[bucket] == nil {
		decide = m.recovers
	} else if ours != nil && !same(base, ours) { // we have given the name to another bucket
		return
	}
	if decide("give it to %s", m.describe(bucket)) {
		m.result[m.id] = theirs
	}
}

// nameRecoveredBuckets gives a substitute name to each recovered bucket that could not get its own.
func (m *merger) nameRecoveredBuckets() {
	names := aliasesOf(m.result)
	for _, id := range sortedIDs(m.theirs.Records, nil) {
		alias, ok := m.theirs.Records[id].(*catalog.Alias)
		if !ok || names[alias.Bucket] != "" || m.base == nil || m.base[bucketID(alias.Bucket)] != nil || m.result[bucketID(alias.Bucket)] == nil {
			continue
		}
		name := fmt.Sprintf("recovered-%.16s", alias.Bucket)
		m.label = m.describe(bucketID(alias.Bucket))
		m.note(adminv2.ControlRecover, "name it %s", name)
		m.result[control.RecordID{Kind: control.KindAlias, Name: name}] = alias
		names[alias.Bucket] = name
	}
}

func bucketID(id object.BucketID) control.RecordID {
	return control.RecordID{Kind: control.KindBucket, Name: id.String()}
}

// aliasesOf returns the first global alias of each bucket.
func aliasesOf(all records) map[object.BucketID]string {
	names := map[object.BucketID]string{}
	for id, record := range all {
		if alias, ok := record.(*catalog.Alias); ok && (names[alias.Bucket] == "" || id.Name < names[alias.Bucket]) {
			names[alias.Bucket] = id.Name
		}
	}
	return names
}
