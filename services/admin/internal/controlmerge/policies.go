package controlmerge

import (
	"cmp"
	"encoding/json"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// statement is one statement of a policy. Two statements with the same canonical text are equal.
type statement struct {
	text json.RawMessage
	deny bool
}

// statementsOf returns the canonical texts of a policy's statements, and adds the statements to known.
func statementsOf(document []byte, known map[string]statement) (canonical []string) {
	var top struct{ Statement json.RawMessage }
	var list []json.RawMessage
	if json.Unmarshal(document, &top) != nil || top.Statement == nil {
		return nil // there is no policy
	}
	if json.Unmarshal(top.Statement, &list) != nil {
		list = []json.RawMessage{top.Statement}
	}

	for _, text := range list {
		var s struct{ Effect string }
		deny := json.Unmarshal(text, &s) == nil && s.Effect == "Deny"
		id := policy.Canonical(text)
		known[id] = statement{text, deny}
		canonical = append(canonical, id)
	}
	return canonical
}

// mergeStatements merges policies as sets of statements: removing an Allow or adding a Deny never widens
// access. An edited statement is thus removed at once, and its new form needs consent. Any text may be nil.
func (m *merger) mergeStatements(base, ours, theirs []byte) (merged []json.RawMessage, changed, asTheirs bool) {
	known := map[string]statement{}
	b, t, o := statementsOf(base, known), statementsOf(theirs, known), statementsOf(ours, known)
	next := mergeSet(b, o, t, func(id string, add bool) bool {
		decide := m.grants
		if add == known[id].deny {
			decide = m.revokes
		}
		if add {
			return decide("add the statement %s", encode(known[id].text))
		}
		return decide("remove the statement %s", encode(known[id].text))
	})

	merged = []json.RawMessage{}
	for _, id := range next {
		merged = append(merged, known[id].text)
	}
	return merged, !slices.Equal(next, o), slices.Equal(slices.Sorted(slices.Values(next)), slices.Sorted(slices.Values(t)))
}

// withMember returns a JSON object with another value of one member.
func withMember(object []byte, name string, value any) json.RawMessage {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(object, &members); err != nil {
		panic(err) // the object was validated when its record was decoded
	}
	members[name] = encode(value)
	return encode(members)
}

func textOf(d *policy.Document) []byte {
	if d == nil {
		return nil
	}
	return []byte(d.String())
}

// mergeDocument is mergeStatements for the policy of a key or bucket. The result is nil if it is empty.
func (m *merger) mergeDocument(base, ours, theirs *policy.Document) *policy.Document {
	listed := len(m.changes)
	statements, changed, asTheirs := m.mergeStatements(textOf(base), textOf(ours), textOf(theirs))
	switch {
	case !changed:
		return ours
	case len(statements) == 0:
		return nil
	case asTheirs && (ours == nil || ours.MinIO() == theirs.MinIO()):
		return theirs
	}

	template := cmp.Or(ours, theirs)
	stored := withMember(encode(template), "document", withMember(textOf(template), "Statement", statements))
	merged := new(policy.Document)
	if err := json.Unmarshal(withMember(stored, "written", ""), merged); err != nil {
		m.changes = m.changes[:listed]
		m.manual("the policies cannot be combined: "+err.Error(), "set the policy %s", textOf(theirs))
		return ours
	}
	return merged
}

// orEmpty returns a policy that allows nothing in place of nil.
func orEmpty(d *policy.Document) *policy.Document {
	if d != nil {
		return d
	}
	empty, err := policy.OfMinIO()
	if err != nil {
		panic(err) // there is no input
	}
	return empty
}

func (m *merger) mergeNamedPolicy() {
	base, ours, theirs := versions[catalog.NamedPolicy](m)
	switch {
	case ours == nil:
		m.create("create it as %s", encode(theirs.Text))
	case theirs == nil && m.base != nil && base == nil: // we have created it
	case theirs == nil && !m.isAttached(m.id.Name):
		if m.revokes("delete it") {
			m.result[m.id] = nil
		}
	case theirs == nil: // it must exist while it is attached
		mergeFields(m, base, ours, new(catalog.NamedPolicy), m.mergePolicyText)
	default:
		mergeFields(m, base, ours, theirs, m.mergePolicyText)
	}
}

func (m *merger) mergePolicyText(base, ours, theirs *catalog.NamedPolicy) {
	if statements, changed, _ := m.mergeStatements(base.Text, ours.Text, theirs.Text); changed {
		ours.Text = withMember(ours.Text, "Statement", statements)
		ours.Updated = m.now.UTC()
	}
}

// isAttached reports whether a key or group of the store has a named policy, and may keep it.
func (m *merger) isAttached(name string) bool {
	attached := func(record any) bool {
		switch r := record.(type) {
		case *catalog.Key:
			return slices.Contains(valueOf(r.Account).Policies, name)
		case *catalog.Group:
			return slices.Contains(r.Policies, name)
		}
		return false
	}

	for id, record := range m.result {
		detached := attached(m.base[id]) && !attached(m.theirs.Records[id]) && !m.denies(name)
		if attached(record) && !detached {
			return true
		}
	}
	return false
}

// denies reports whether one of the named policies has a Deny, so that losing it may widen access.
func (m *merger) denies(names ...string) bool {
	known := map[string]statement{}
	for _, name := range names {
		if p, ok := m.result[control.RecordID{Kind: control.KindPolicy, Name: name}].(*catalog.NamedPolicy); ok {
			statementsOf(p.Text, known)
		}
	}
	for _, s := range known {
		if s.deny {
			return true
		}
	}
	return false
}

// withdraws decides about the loss of the named policies.
func (m *merger) withdraws(names ...string) decider {
	if m.denies(names...) {
		return m.grants
	}
	return m.revokes
}

// mergeAttached merges the names of the policies of a key or group.
func (m *merger) mergeAttached(base, ours, theirs []string) []string {
	return mergeSet(base, ours, theirs, func(name string, add bool) bool {
		if !add {
			return m.withdraws(name)("detach the policy %s", name)
		}
		builtIn := m.theirs.Records[control.RecordID{Kind: control.KindPolicy, Name: name}] == nil
		return (builtIn || m.willExist(control.KindPolicy, name)) && m.grants("attach the policy %s", name)
	})
}

func (m *merger) mergeGroup() {
	base, ours, theirs := versions[catalog.Group](m)
	switch {
	case ours == nil:
		if m.isNew(m.id) && m.grants("create it as %s", encode(theirs)) {
			group := clone(theirs)
			group.Members = slices.DeleteFunc(group.Members, func(id string) bool { return !m.willExist(control.KindKey, id) })
			m.result[m.id] = group
		}
	case theirs != nil:
		mergeFields(m, base, ours, theirs, m.mergeGroupFields)
	case m.base != nil && base == nil: // we have created it
	case m.withdraws(ours.Policies...)("delete it"):
		m.result[m.id] = nil
	}
}

func (m *merger) mergeGroupFields(base, ours, theirs *catalog.Group) {
	leaves := m.withdraws(ours.Policies...)
	ours.Members = mergeSet(base.Members, ours.Members, theirs.Members, func(id string, add bool) bool {
		member := m.describe(control.RecordID{Kind: control.KindKey, Name: id})
		if !m.willExist(control.KindKey, id) { // the deletion of a key removes it from its groups
			return false
		}
		return add && m.grants("add %s", member) || !add && leaves("remove %s", member)
	})
	ours.Policies = m.mergeAttached(base.Policies, ours.Policies, theirs.Policies)
	ours.Grants = mergeRights(m, "grant", base.Grants, ours.Grants, theirs.Grants)
	mergeFlag("the lockout", base.Disabled, &ours.Disabled, theirs.Disabled, leaves, m.grants)

	decide := m.grants
	if theirs.ProviderGroup == "" {
		decide = leaves
	}
	changed := theirs.ProviderGroup != base.ProviderGroup && theirs.ProviderGroup != ours.ProviderGroup
	if changed && decide("set the provider's group to %q", theirs.ProviderGroup) {
		ours.ProviderGroup = theirs.ProviderGroup
	}
}
