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

// keyOfPersonName ignores letter case. It hashes the name, whose length the provider decides.
func keyOfPersonName(name string) string {
	sum := sha256.Sum256([]byte(strings.ToLower(name)))
	return prefixPersonName + hex.EncodeToString(sum[:16])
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
func (v *View) NamesOf(keyID string) (names []string) {
	for _, n := range byName[catalog.PersonName](v, prefixPersonName) {
		if slices.Contains(n.Owners, keyID) {
			names = append(names, n.Name)
		}
	}
	slices.Sort(names)
	return names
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
