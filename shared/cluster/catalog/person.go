package catalog

import (
	"time"

	"hangar.example/hangar.git/shared/domain/policy"
)

// PersonPrefix begins the name of a person's key, so that no user can choose the name of another key.
const PersonPrefix = "oidc:"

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
