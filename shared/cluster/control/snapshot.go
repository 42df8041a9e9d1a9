package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// The values of RecordID.Kind.
const (
	KindToken  = "token"
	KindPolicy = "policy"
	KindPeople = "people"
	KindKey    = "key"
	KindGroup  = "group"
	KindBucket = "bucket"
	KindAlias  = "alias"
)

// RecordID names a record that decides access. Name is an id, or the name of a policy, group or alias.
type RecordID struct{ Kind, Name string }

// Rank orders the kinds so that a record follows the records that it refers to.
func (id RecordID) Rank() int { return slices.Index(portable, id.Kind) }

func (id RecordID) key() string { return id.Kind + "." + escapeName(id.Name) }

// Snapshot holds the decoded records that decide access, with their secrets in plaintext.
type Snapshot struct {
	// Records has pointers to the types of package catalog, and nil for a tombstone.
	Records map[RecordID]any
	// Unverified records lack a signature that the store requires, or have an undecryptable secret.
	Unverified map[RecordID]bool
}

// recordType has the operations that depend on the Go type of a record.
type recordType struct {
	decode  func([]byte) (any, error)
	replace func(ctx context.Context, s *Store, key string, was, next any) (catalog.Revision, error)
}

func typeFor[T any]() recordType {
	return recordType{func(b []byte) (any, error) { return decodeRecord[T](b) }, replaceRecord[T]}
}

func (id RecordID) recordType() recordType {
	switch {
	case id.Kind == KindToken:
		return typeFor[catalog.Token]()
	case id.Kind == KindPolicy:
		return typeFor[catalog.NamedPolicy]()
	case id.Kind == KindKey:
		return typeFor[catalog.Key]()
	case id.Kind == KindGroup:
		return typeFor[catalog.Group]()
	case id.Kind == KindBucket:
		return typeFor[catalog.Bucket]()
	case id.Kind == KindAlias:
		return typeFor[catalog.Alias]()
	case id.key() == keyPeopleSettings:
		return typeFor[catalog.PeopleSettings]()
	}
	return typeFor[catalog.PersonName]()
}

// Snapshot decodes the View's records. Errors: Corrupt, NotImplemented.
func (v *View) Snapshot() (Snapshot, error) { return snapshotOf(v.records, v.Seals(), v.Cluster.ID) }

// Snapshot decodes the copy's records, and verifies them with the given keys. Errors: Corrupt,
// NotImplemented.
func (c *Copy) Snapshot(ring *sealkey.Ring) (Snapshot, error) {
	return snapshotOf(c.state.records, ring, c.Cluster)
}

func snapshotOf(all *records, ring *sealkey.Ring, cluster string) (Snapshot, error) {
	out := Snapshot{map[RecordID]any{}, map[RecordID]bool{}}
	for r := range under(all, "") {
		if !isSigned(r.key()) {
			continue
		}
		kind, name := kindAndName(r.key())
		id := RecordID{kind, unescapeName(name)}
		if r.is(isMarker | isDeleted) {
			out.Records[id] = nil
			continue
		}

		record, err := id.recordType().decode(r.value())
		if err == nil && r.is(isUnreadable) {
			err = fault.New(fault.Corrupt, "the record is invalid")
		}
		if err != nil {
			return out, fault.Wrap(fault.KindOf(err), err, "%s", r.key())
		}
		openSecrets(ring, r.key(), record)
		out.Records[id] = record

		_, signed := verifyRecord(ring, cluster, r)
		holder, hasSecrets := record.(secretHolder)
		unopened := hasSecrets && slices.ContainsFunc(holder.Secrets(), func(s *string) bool { return Unopened(*s) })
		if unopened || ring.Stored().Authenticated && !signed {
			out.Unverified[id] = true
		}
	}
	return out, nil
}

// Keyring returns the copy's keyring. The caller must not modify it.
func (c *Copy) Keyring() *sealkey.Keyring { return &c.state.keyring.stored }

// Seals returns catalog.Cluster.Seals of the copy.
func (c *Copy) Seals() []string { return c.state.cluster.Seals }

// UnitedSeals returns the keys that this process would have after uniting the copies' keyrings with
// the cluster's.
func (v *View) UnitedSeals(copies []*Copy) (*sealkey.Ring, error) {
	ring := v.Seals()
	for _, c := range copies {
		next, err := ring.Change(time.Now(), func(d *sealkey.Draft) error { return d.Unite(c.Keyring()) })
		if errors.Is(err, sealkey.ErrUnchanged) {
			continue
		}
		if err != nil {
			return nil, err
		}
		ring = sealkey.Open(valueOf(v.roots.Load()), next)
	}
	return ring, nil
}

// ReplaceRecord writes a record if it still has the value was. Both values are as in Snapshot.Records.
// It does not update the records that refer to this one. Errors: Conflict.
func (s *Store) ReplaceRecord(ctx context.Context, id RecordID, was, next any) (catalog.Revision, error) {
	return id.recordType().replace(ctx, s, id.key(), was, next)
}

func replaceRecord[T any](ctx context.Context, s *Store, key string, was, next any) (catalog.Revision, error) {
	now, e, err := loadEntry[T](ctx, s, key)
	if err != nil {
		return 0, err
	}

	found, err := json.Marshal(now)
	expected, invalid := json.Marshal(was)
	switch {
	case err != nil || invalid != nil:
		return 0, fault.Wrap(fault.Internal, errors.Join(err, invalid), "encode %q", key)
	case !bytes.Equal(found, expected):
		return 0, fault.New(fault.Conflict, "%q was changed", key)
	case next == nil:
		return s.remove(ctx, key, e.rev)
	}
	return rewrite(ctx, s, key, next.(*T), e)
}
