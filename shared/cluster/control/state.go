package control

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

// entry is the raw form of a record, as read from or written to the stream.
type entry struct {
	value  []byte
	rev    catalog.Revision
	marker bool // a delete marker
}

// state accumulates the messages of the control stream in memory, and is the source of Views. A
// state is not safe for concurrent use; Mirror.mu guards it.
type state struct {
	log      *slog.Logger
	revision catalog.Revision
	access   catalog.Revision // see View.Access
	// complete is the revision at which the state last caught up with the end of the stream. It is 0
	// if the state has never caught up.
	complete catalog.Revision

	// origin is the state from which this state was cloned; nil if this state started empty.
	origin *state

	records *records
	index   *index
	// changed lists the keys of the records applied since the last snapshot. The list is filled only
	// after the state has caught up with the stream for the first time.
	changed []string

	cluster  catalog.Cluster
	layout   *catalog.Layout
	staged   *catalog.StagedLayout
	history  *catalog.History
	lease    *catalog.Lease
	ages     *catalog.Ages
	lines    *catalog.Lines
	backlog  *catalog.Backlog
	keyring  *keyring // never nil
	markers  Markers
	defaults Defaults
	hadKeys  bool // see View.HadKeys
}

func newState(log *slog.Logger) *state {
	return &state{log: log, records: newRecords(), index: newIndex(), keyring: new(keyring)}
}

// clone returns an independent copy of s.
func (s *state) clone(log *slog.Logger) *state {
	c := *s
	c.log = log
	c.records = s.records.Clone()
	c.index = s.index.Clone()
	c.changed = nil
	return &c
}

// apply adds one message of the stream to the state. Duplicate and older messages are ignored.
func (s *state) apply(key string, value []byte, marker bool, rev catalog.Revision) {
	was, had := get(s.records, key)
	if had && rev <= was.rev() {
		return
	}

	s.revision = max(s.revision, rev)
	if decidesAccess(key) {
		s.access = max(s.access, rev)
	}

	flags := byte(isMarker)
	index := []string(nil)
	err := s.applySingleton(key, value, marker)
	if !marker && err == nil {
		flags, index, err = indexRecord(key, value)
	}
	if err != nil {
		// Treat the record as absent: a record that this process cannot fully decode must neither grant
		// access nor place data.
		flags, index = isUnreadable, nil
		s.log.Error("control record refused", "key", key, "revision", rev, "error", err)
	}

	s.reindex(was, index)
	s.records.ReplaceOrInsert(packRecord(key, flags, rev, value))
	if s.complete > 0 {
		s.changed = append(s.changed, key)
	}
}

// reindex replaces the index entries of a record's previous version with the given entries.
func (s *state) reindex(was packedRecord, now []string) {
	if was != "" && !was.is(isMarker|isUnreadable) {
		_, before, _ := indexRecord(was.key(), was.value()) // the record was decoded successfully before
		for _, l := range before {
			s.index.Delete(l)
		}
	}
	for _, l := range now {
		s.index.ReplaceOrInsert(l)
	}
}

// The kinds of entries in the secondary index. An index entry concatenates its kind, the lookup key
// and the result.
const (
	indexAlias        = "n" // bucket id → global alias
	indexLocalAlias   = "l" // bucket id → access key id, local alias
	indexPermission   = "r" // access key id → id of a bucket on which the key has a permission
	indexPolicyBucket = "p" // bucket name in a policy → id of the access key with that policy
	indexChild        = "c" // access key id → id of one of its service accounts
	indexMember       = "m" // access key id → name of a group that lists it
	indexKeyName      = "k" // name of an access key → its id
	indexOwner        = "o" // → id of an access key of the root user
	indexNameUser     = "u" // digest of a name → key id of a person who uses it
	indexSubject      = "s" // digest of a subject → key id of its person
	indexOwnedName    = "w" // key id of a person → a name that the person owns
	indexSeparator    = "\x00"
)

const bucketIDBytes = len(object.BucketID{})

func aliasPrefix(b object.BucketID) string      { return indexAlias + string(b[:]) }
func localAliasPrefix(b object.BucketID) string { return indexLocalAlias + string(b[:]) }
func permissionPrefix(key string) string        { return indexPermission + key + indexSeparator }
func policyBucketPrefix(bucket string) string   { return indexPolicyBucket + bucket + indexSeparator }
func childPrefix(key string) string             { return indexChild + key + indexSeparator }
func memberPrefix(key string) string            { return indexMember + key + indexSeparator }
func keyNamePrefix(name string) string          { return indexKeyName + name + indexSeparator }

// indexRecord validates a record of a kind that has many instances, such as an access key or a
// bucket, and returns the record's flags and index entries. The result depends on the given record
// alone, so the order of changes does not matter.
func indexRecord(key string, value []byte) (flags byte, index []string, err error) {
	switch kind, name := kindAndName(key); kind {
	case "key":
		k, err := decodeRecord[catalog.Key](value)
		if err == nil && (escapeName(k.ID) != name || k.Secret == "") {
			err = fault.New(fault.Corrupt, "key record without its id or secret")
		}
		if err != nil {
			return 0, nil, err
		}

		index = indexPerson(k)
		if k.Name != "" {
			index = append(index, keyNamePrefix(k.Name)+k.ID)
		}
		if k.Parent != "" {
			return 0, append(index, childPrefix(k.Parent)+k.ID), nil
		}

		for name, id := range k.Aliases {
			index = append(index, localAliasPrefix(id)+k.ID+indexSeparator+name)
		}
		if k.Account != nil && k.Account.Owner {
			index = append(index, indexOwner+k.ID)
		}
		if k.Policy != nil {
			for _, p := range k.Policy.Parts() {
				index = append(index, policyBucketPrefix(p.Bucket)+k.ID)
			}
		}
	case "bucket":
		b, err := decodeRecord[catalog.Bucket](value)
		if err == nil && keyOfBucket(b.ID) != key {
			err = fault.New(fault.Corrupt, "bucket record of another id")
		}
		if err != nil {
			return 0, nil, err
		}

		switch b.State {
		case catalog.BucketDeleted:
			flags = isDeleted
		case catalog.BucketDeleting:
			flags = isDeleting
		}

		for id := range b.Keys {
			index = append(index, permissionPrefix(id)+string(b.ID[:]))
		}
	case "alias":
		a, err := decodeRecord[catalog.Alias](value)
		if err != nil {
			return 0, nil, err
		}
		index = []string{aliasPrefix(a.Bucket) + name}
	case "token":
		t, err := decodeRecord[catalog.Token](value)
		if err == nil && t.ID != name {
			err = fault.New(fault.Corrupt, "token record of another id")
		}
		return 0, nil, err
	case "policy":
		_, err := decodeRecord[catalog.NamedPolicy](value)
		return 0, nil, err
	case "people":
		if strings.HasPrefix(key, prefixPersonName) {
			index, err = indexPersonName(value)
			return 0, index, err
		}
	case "group":
		g, err := decodeRecord[catalog.Group](value)
		if err == nil && escapeName(unescapeName(name)) != name {
			err = fault.New(fault.Corrupt, "group record with a malformed name")
		}
		if err != nil {
			return 0, nil, err
		}
		for _, id := range g.Members {
			index = append(index, memberPrefix(id)+unescapeName(name))
		}
	}
	return flags, index, nil
}

// applySingleton decodes a record of a kind that has one instance, such as the layout, into its
// field of the state. It also sets hadKeys.
func (s *state) applySingleton(key string, value []byte, marker bool) (err error) {
	kind, _ := kindAndName(key)
	switch kind {
	case keyCluster:
		c, err := decodeUnless[catalog.Cluster](marker, value)
		if later := levelOf(value); later > feature.Newest {
			s.cluster.Level = later // the process exits when it sees an unsupported level, and uses the previous cluster record until then
			return err
		}
		s.cluster = valueOf(c)
		return err
	case keyLayout:
		s.layout, err = decodeUnless[catalog.Layout](marker, value)
	case keyStaged:
		s.staged, err = decodeUnless[catalog.StagedLayout](marker, value)
	case keyHistory:
		s.history, err = decodeUnless[catalog.History](marker, value)
	case keyLease:
		s.lease, err = decodeUnless[catalog.Lease](marker, value)
	case keyAges:
		s.ages, err = decodeUnless[catalog.Ages](marker, value)
	case keyLines:
		s.lines, err = decodeUnless[catalog.Lines](marker, value)
	case keyBacklog:
		s.backlog, err = decodeUnless[catalog.Backlog](marker, value)
	case keyKeyring:
		k, err := decodeUnless[keyringRecord](marker, value)
		if err == nil { // an unreadable keyring must not turn encryption off
			s.keyring = &keyring{stored: valueOf(k).Keyring}
		}
		return err
	case keyMarkers:
		k, err := decodeUnless[Markers](marker, value)
		s.markers = valueOf(k)
		return err
	case keyDefaults:
		d, err := decodeUnless[Defaults](marker, value)
		s.defaults = valueOf(d)
		s.hadKeys = s.hadKeys || len(s.defaults.Keys) > 0
		return err
	case "key":
		s.hadKeys = true
	}
	return err // records of unknown kinds are stored but not decoded
}

func decodeUnless[T any](marker bool, value []byte) (*T, error) {
	if marker {
		return nil, nil
	}
	return decodeRecord[T](value)
}

// snapshot returns a View of the state. The new View shares unchanged data with the previous View.
func (s *state) snapshot(old *View) *View {
	v := &View{
		Revision: s.revision, Access: s.access, Cluster: s.cluster, Layout: s.layout, Staged: s.staged,
		History: s.history, Lease: s.lease, Ages: s.ages, Lines: s.lines, Defaults: s.defaults, HadKeys: s.hadKeys,
		records: s.records.Clone(), index: s.index.Clone(), keys: old.keys, buckets: old.buckets, aliases: old.aliases,
		nameCache: new(sync.Map), found: new(lookups), Backlog: s.backlog, keyring: s.keyring, roots: old.roots, verifier: old.verifier,
	}
	changed := s.changed
	s.changed = nil
	return v.verifier.filter(v, s, changed)
}

// last returns the n most recently written records, newest first.
func (s *state) last(n int) (last []packedRecord) {
	newer := func(a, b packedRecord) int { return cmp.Compare(b.rev(), a.rev()) }
	for r := range under(s.records, "") {
		if len(last) == n && newer(r, last[n-1]) > 0 {
			continue
		}
		at, _ := slices.BinarySearchFunc(last, r, newer)
		last = slices.Insert(last, at, r)[:min(len(last)+1, n)]
	}
	return last
}
