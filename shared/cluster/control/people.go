package control

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

const (
	keyPeopleSettings = "people.settings"
	prefixPersonName  = "people.name."
)

// nameDigest ignores letter case. It hashes the name, whose length the provider decides.
func nameDigest(name string) string {
	sum := sha256.Sum256([]byte(strings.ToLower(name)))
	return hex.EncodeToString(sum[:16])
}

func keyOfPersonName(name string) string { return prefixPersonName + nameDigest(name) }
func nameUserPrefix(name string) string  { return indexNameUser + nameDigest(name) }
func personPrefix(name string) string    { return indexSubject + nameDigest(name) }
func ownedNamePrefix(id string) string   { return indexOwnedName + id + indexSeparator }

// indexPerson returns the index entries of the person of an access key, if it has one.
func indexPerson(k *catalog.Key) (index []string) {
	p := k.Person()
	if p == nil {
		return nil
	}
	for _, name := range p.NamesInUse() {
		index = append(index, nameUserPrefix(name)+k.ID)
	}
	return append(index, personPrefix(p.Subject)+k.ID)
}

// indexPersonName returns the index entries of the record of a name.
func indexPersonName(value []byte) (index []string, err error) {
	n, err := decodeRecord[catalog.PersonName](value)
	if err != nil {
		return nil, err
	}
	for _, id := range n.Owners {
		index = append(index, ownedNamePrefix(id)+n.Name)
	}
	return index, nil
}

// People returns the records of the OpenID Connect users, ordered by id.
func (v *View) People() []*catalog.Key {
	all := decodeAll[catalog.Key](v, prefixKey+"oidc-", packedRecord.exists)
	return slices.DeleteFunc(all, func(k *catalog.Key) bool { return k.Person() == nil })
}

// HasProviderGroups reports whether some group of the OpenID Connect provider has access.
func (v *View) HasProviderGroups() bool {
	for _, g := range v.Groups() {
		if g.ProviderGroup != "" && g.InEffect() {
			return true
		}
	}
	return false
}

// PersonName returns the record of a name, or nil if there is none.
func (v *View) PersonName(name string) *catalog.PersonName {
	return recordByKey[catalog.PersonName](v, keyOfPersonName(name))
}

// NamesOf returns the sorted names that the person with the given key id owns.
func (v *View) NamesOf(keyID string) []string {
	return slices.Collect(scanIndex(v.index, ownedNamePrefix(keyID)))
}

// PeopleUsingName returns the sorted key ids of the people who use a name, in any letter case: see
// catalog.Person.NamesInUse.
func (v *View) PeopleUsingName(name string) []string {
	return slices.Collect(scanIndex(v.index, nameUserPrefix(name)))
}

// PeopleWithSubject returns the sorted key ids of the people who have a subject, in any letter case.
func (v *View) PeopleWithSubject(subject string) []string {
	return slices.Collect(scanIndex(v.index, personPrefix(subject)))
}

// UpdatePersonName applies change to the record of a name. A new record is passed as the zero value.
func (s *Store) UpdatePersonName(ctx context.Context, name string, change func(*catalog.PersonName) error) (catalog.Revision, error) {
	return upsert(ctx, s, keyOfPersonName(name), change)
}

// PeopleSettings returns the settings for all people.
func (v *View) PeopleSettings() catalog.PeopleSettings {
	return valueOf(recordByKey[catalog.PeopleSettings](v, keyPeopleSettings))
}

// UpdatePeopleSettings applies change to the settings for all people.
func (s *Store) UpdatePeopleSettings(ctx context.Context, change func(*catalog.PeopleSettings)) (catalog.Revision, error) {
	return upsert(ctx, s, keyPeopleSettings, func(stored *catalog.PeopleSettings) error {
		change(stored)
		return nil
	})
}
