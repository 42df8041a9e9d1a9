// Package controlmerge recovers the changes of keys, buckets and permissions that a restore of the
// control state has missed. It compares a returned copy ("theirs") with the state at the fork ("base"),
// and repeats the differences in the store ("ours"). Revocations win, and a change that may widen access
// needs consent and a valid signature. See docs/adr/0066.
package controlmerge

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

type records = map[control.RecordID]any

// source is a copy with changes that the store has not seen.
type source struct {
	theirs control.Snapshot
	// base is nil if no copy from the time of the fork is left. A missed change then cannot be told from
	// a later change of the store, and only deletions of keys and tokens are repeated.
	base records
}

// options are the inputs of a merge other than records.
type options struct {
	// consent also makes the changes with the action ControlGrant.
	consent   bool
	now       time.Time
	newSecret func() string
}

// merge returns the records after a merge, and lists all changes. It does no I/O, and modifies no argument.
func merge(ours records, sources []source, o options) (records, []adminv2.ControlChange) {
	m := &merger{options: o, result: maps.Clone(ours)}
	for _, s := range sources {
		m.mergeSource(s)
	}

	if o.consent && len(sources) > 1 { // one source may have revoked a grant of another
		again := &merger{options: options{now: o.now, newSecret: o.newSecret}, result: m.result}
		for _, s := range sources {
			again.mergeSource(s)
		}
	}
	return m.result, m.changes
}

// merger is the state of one merge. The functions for each kind of record ask it whether to make a change.
type merger struct {
	options
	source
	result  records
	changes []adminv2.ControlChange
	// bucketNames are for descriptions, and prefer the source's names.
	bucketNames map[object.BucketID]string

	// These describe the current record.
	id      control.RecordID
	label   string
	hasBase bool
}

func (m *merger) mergeSource(s source) {
	m.source = s
	m.bucketNames = aliasesOf(m.result)
	maps.Copy(m.bucketNames, aliasesOf(s.theirs.Records))

	for _, id := range sortedIDs(s.base, s.theirs.Records) {
		base, theirs := s.base[id], s.theirs.Records[id]
		if s.base != nil && same(base, theirs) || same(m.result[id], theirs) {
			continue
		}
		m.id = id
		m.label = m.describe(id)
		m.hasBase = s.base != nil

		switch record := cmp.Or(theirs, m.result[id]).(type) {
		case *catalog.Key:
			m.mergeKey()
		case *catalog.Token:
			m.mergeToken()
		case *catalog.Bucket:
			m.mergeBucket()
		case *catalog.Alias:
			m.mergeAlias()
		case *catalog.NamedPolicy:
			m.mergeNamedPolicy()
		case *catalog.Group:
			m.mergeGroup()
		case *catalog.PersonName:
			m.label = "name " + record.Name
			m.mergeOpaque()
		default:
			m.mergeOpaque()
		}
	}
	m.nameRecoveredBuckets()
}

// sortedIDs returns the ids in the order in which records must be created.
func sortedIDs(a, b records) []control.RecordID {
	ids := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.SortFunc(ids, func(x, y control.RecordID) int {
		return cmp.Or(cmp.Compare(x.Rank(), y.Rank()), cmp.Compare(x.Name, y.Name))
	})
	return slices.Compact(ids)
}

// describe names a record for people.
func (m *merger) describe(id control.RecordID) string {
	name := ""
	switch record := cmp.Or(m.theirs.Records[id], m.result[id]).(type) {
	case *catalog.Key:
		name = record.Name
	case *catalog.Token:
		name = record.Name
	case *catalog.Bucket:
		name = m.bucketNames[record.ID]
	}

	if name == "" {
		return id.Kind + " " + id.Name
	}
	return fmt.Sprintf("%s %s (%s)", id.Kind, name, id.Name)
}

func (m *merger) note(action, format string, args ...any) {
	m.changes = append(m.changes, adminv2.ControlChange{Action: action, Record: m.label, Text: fmt.Sprintf(format, args...)})
}

// manual lists a change that is left to the operator.
func (m *merger) manual(reason, format string, args ...any) {
	m.note(adminv2.ControlManual, "%s (%s)", fmt.Sprintf(format, args...), reason)
}

// revokes lists a change that takes access away, and reports whether to make it.
func (m *merger) revokes(format string, args ...any) bool {
	if !m.hasBase {
		m.manual("the store may be newer", format, args...)
		return false
	}
	m.note(adminv2.ControlRevoke, format, args...)
	return true
}

// grants lists a change that may widen access, and reports whether to make it.
func (m *merger) grants(format string, args ...any) bool {
	switch {
	case !m.hasBase:
		m.manual("the store may be newer", format, args...)
	case m.theirs.Unverified[m.id]:
		m.manual("the copy's record cannot be verified", format, args...)
	default:
		m.note(adminv2.ControlGrant, format, args...)
		return m.consent
	}
	return false
}

// recovers lists a change that does not affect access, and reports whether to make it.
func (m *merger) recovers(format string, args ...any) bool {
	if !m.hasBase || m.theirs.Unverified[m.id] {
		return m.grants(format, args...)
	}
	m.note(adminv2.ControlRecover, format, args...)
	return true
}

// decider is revokes, grants or recovers.
type decider func(format string, args ...any) bool

// versions returns the three versions of the current record, each nil if it does not exist.
func versions[T any](m *merger) (base, ours, theirs *T) {
	base, _ = m.base[m.id].(*T)
	ours, _ = m.result[m.id].(*T)
	theirs, _ = m.theirs.Records[m.id].(*T)
	return base, ours, theirs
}

// mergeFields lets a function edit a copy of our record. Without a base, it sees each difference as
// their change, and makes none.
func mergeFields[T any](m *merger, base, ours, theirs *T, edit func(base, ours, theirs *T)) {
	if base == nil {
		base = ours
		m.hasBase = false
	}
	next := clone(ours)
	edit(base, next, theirs)
	if m.hasBase {
		m.result[m.id] = next
	}
}

// isNew reports whether the source has created a record that the store has never had.
func (m *merger) isNew(id control.RecordID) bool {
	_, known := m.result[id] // also as a tombstone
	return !known && m.base[id] == nil && m.theirs.Records[id] != nil
}

// willExist reports whether a record exists, or would be created with consent.
func (m *merger) willExist(kind, name string) bool {
	id := control.RecordID{Kind: kind, Name: name}
	return m.result[id] != nil || m.isNew(id) && m.base != nil && !m.theirs.Unverified[id]
}

// create offers the source's version of a new record.
func (m *merger) create(format string, args ...any) {
	if m.isNew(m.id) && m.grants(format, args...) {
		m.result[m.id] = m.theirs.Records[m.id]
	}
}

// mergeOpaque offers to replace a record whose effect on access is not known.
func (m *merger) mergeOpaque() {
	theirs := m.theirs.Records[m.id]
	if m.grants("set to %s", encode(theirs)) {
		m.result[m.id] = theirs
	}
}

// mergeSet repeats their additions and removals in our set. change reports whether to make one.
func mergeSet[T comparable](base, ours, theirs []T, change func(element T, add bool) bool) []T {
	for _, e := range base {
		if !slices.Contains(theirs, e) && slices.Contains(ours, e) && change(e, false) {
			ours = slices.DeleteFunc(slices.Clone(ours), func(other T) bool { return other == e })
		}
	}
	for _, e := range theirs {
		if !slices.Contains(base, e) && !slices.Contains(ours, e) && change(e, true) {
			ours = append(slices.Clip(ours), e)
		}
	}
	return ours
}

// mergeRights is mergeSet for elements that only give access.
func mergeRights[T comparable](m *merger, noun string, base, ours, theirs []T) []T {
	return mergeSet(base, ours, theirs, func(e T, add bool) bool {
		if add {
			return m.grants("add the %s %v", noun, e)
		}
		return m.revokes("remove the %s %v", noun, e)
	})
}

// mergeFlag repeats their change of a flag. set and unset decide about each direction.
func mergeFlag(name string, base bool, ours *bool, theirs bool, set, unset decider) {
	switch {
	case theirs == base || theirs == *ours:
	case theirs && set("turn on %s", name), !theirs && unset("turn off %s", name):
		*ours = theirs
	}
}

// mergeLabel repeats their change of a name or description, unless we have changed it too.
func (m *merger) mergeLabel(noun, base string, ours *string, theirs string) {
	if m.hasBase && theirs != base && *ours == base && m.recovers("set the %s %q", noun, theirs) {
		*ours = theirs
	}
}

func encode(v any) []byte {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err) // the value was decoded from JSON
	}
	return text
}

func same(a, b any) bool { return bytes.Equal(encode(a), encode(b)) }

func clone[T any](v *T) *T {
	out := new(T)
	if err := json.Unmarshal(encode(v), out); err != nil {
		panic(err) // the value was decoded from JSON
	}
	return out
}

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
