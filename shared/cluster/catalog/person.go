package catalog

import (
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/policy"
)

// PersonPrefix begins the name of a person's key, so that no user can choose the name of another key.
const PersonPrefix = "oidc:"

// ErrPersonDisabled is the cause of a refusal to delete the key of a disabled person.
var ErrPersonDisabled = errors.New("the person is disabled")

// Person marks an access key as the record of an OpenID Connect user. A sign-in creates and updates
// the key. The person never learns its secret, and gets only temporary credentials, which end when
// the key is disabled or deleted.
type Person struct {
	Issuer  string `json:"issuer"`
	Subject string `json:"subject"`
	Name    string `json:"name"`
	// Issued is the issue time of the ID token that last changed the record.
	Issued time.Time `json:"issued,omitzero"`
	// Policies are the entries of Account.Policies that come from the token.
	Policies []string `json:"policies,omitempty"`
	// Claims are the values of jwt: variables and condition keys in policies.
	Claims map[string][]string `json:"claims,omitempty"`
	// Keys are the ids of the access keys that the token names.
	Keys []string `json:"keys,omitempty"`
	// AdminGroups are the person's groups that have the scope of an admin token.
	AdminGroups []string `json:"adminGroups,omitempty"`
	// Groups are the person's groups at the provider: see Group.ProviderGroup.
	Groups []string `json:"groups,omitempty"`
	// Folders are the person's current and former names, each of which is a folder under FolderAccess.
	Folders []string `json:"folders,omitempty"`
	// Contested are the names in the token that belong to another person, and so grant nothing.
	Contested []string `json:"contested,omitempty"`
	// Withdrawn are the built-in policies that the person has lost since the last sign-in, because the
	// operator has not granted them. The list is only for reports.
	Withdrawn []string `json:"withdrawn,omitempty"`

	Sessions
	// Links are the share links that were not revoked.
	Links []ShareLink `json:"links,omitempty"`
}

// NameClaims are the claims whose values belong to one person: see PersonName.
var NameClaims = []string{"preferred_username", "email"}

// NamesInUse returns the sorted names on which the person's access may depend. p may be nil.
func (p *Person) NamesInUse() []string {
	if p == nil {
		return nil
	}
	names := slices.Clone(p.Folders)
	for _, claim := range NameClaims {
		names = append(names, p.Claims[claim]...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ShareLink is the record of a person's presigned URL, which works only while the record exists.
type ShareLink struct {
	ID string `json:"id"`
	// Role is the id of the access key whose rights the link uses or, with Admin, of the admin token.
	Role    string    `json:"role"`
	Admin   bool      `json:"admin,omitempty"`
	Bucket  string    `json:"bucket"`
	Key     string    `json:"key"`
	Expires time.Time `json:"expires"`
}

// Link returns the unexpired share link with the given id, or nil. p may be nil.
func (p *Person) Link(id string, now time.Time) *ShareLink {
	if p == nil {
		return nil
	}
	i := slices.IndexFunc(p.Links, func(l ShareLink) bool { return l.ID == id && now.Before(l.Expires) })
	if i < 0 {
		return nil
	}
	return &p.Links[i]
}

// Holder ties a service account to the person who created it.
type Holder struct {
	// KeyID and Generation are those of the person's record.
	KeyID      string `json:"key"`
	Generation int64  `json:"generation"`
}

// Holder returns the person who created the key for their own use, or nil.
func (k *Key) Holder() *Holder {
	if k.Account == nil {
		return nil
	}
	return k.Account.Holder
}

// HolderLostAccess reports whether k is the own key of a person who has since been disabled or
// deleted, or may no longer act as its parent. lookup returns a key by its id.
func (k *Key) HolderLostAccess(lookup func(id string) *Key, now time.Time) bool {
	h := k.Holder()
	if h == nil {
		return false
	}
	record := lookup(h.KeyID)
	if record.Person() == nil || record.Expired(now) || record.Generation() != h.Generation {
		return true
	}
	return k.Parent != record.ID && !slices.Contains(record.Person().Keys, k.Parent)
}

// EndPersonCredentials permanently ends the sessions, temporary credentials, own keys and share links
// of the person that k stands for. All of them depend on the generation of its secret.
func (k *Key) EndPersonCredentials() {
	k.Secret = NewSecret()
	k.Former = nil
}

// PersonName records who owns a user name or an email address. It outlives the owner's key, as the
// files under that name do.
type PersonName struct {
	Name string `json:"name"`
	// Owners are key ids. There are none after a release, and several only if people shared the name
	// before names were recorded.
	Owners []string `json:"owners"`
}

// PeopleSettings are the operator's choices for all people.
type PeopleSettings struct {
	// LifetimeSeconds is the longest life of own keys and share links. With 0, they expire with the
	// console session that created them.
	LifetimeSeconds int64 `json:"lifetimeSeconds,omitempty"`
	// AdminTokens maps each token name in HANGAR_OIDC_ADMINS to the id of the first admin token that had it.
	AdminTokens map[string]string `json:"adminTokens,omitempty"`
}

// Person returns the OpenID Connect user that the key stands for, or nil. k may be nil.
func (k *Key) Person() *Person {
	if k == nil || k.Account == nil {
		return nil
	}
	return k.Account.Person
}

// TextFor returns the policy as it applies to the key k, with the claims of its person, if any.
func (p *NamedPolicy) TextFor(k *Key) ([]byte, error) {
	if k.Person() == nil {
		return p.Text, nil
	}
	return policy.BindClaims(p.Text, k.Person().Claims)
}
