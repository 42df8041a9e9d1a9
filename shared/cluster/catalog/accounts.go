package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Account holds the attributes of an access key that are set through MinIO's admin API.
type Account struct {
	// Owner is true for the key of the root user, which the server's configuration names. As in
	// MinIO, the root user may do everything.
	Owner bool `json:"owner,omitempty"`
	// Policies are the names of the policies attached to the key.
	Policies []string `json:"policies,omitempty"`
	// Joined is true if Key.Policy was computed from the attached policies and the policies of the
	// key's groups. A computed policy can grant any action, including actions that are otherwise
	// reserved for bucket owners.
	Joined bool `json:"joined,omitempty"`
	// Groups are the groups whose policies are part of the key's Policy.
	Groups []string `json:"groups,omitempty"`
	// Administrator is true if one of the key's policies grants administrative access.
	Administrator bool `json:"administrator,omitempty"`
	// Disabled is true for an access key whose requests are refused. Earlier versions of Hangar check
	// only Key.Expiration. For a disabled key, Key.Expiration therefore holds the time of disabling,
	// and Until holds the real expiration: see Key.Expires.
	Disabled bool       `json:"disabled,omitempty"`
	Until    *time.Time `json:"until,omitempty"`
	// Description is free-form text.
	Description string `json:"description,omitempty"`
	// Person is set if the key stands for an OpenID Connect user.
	Person *Person `json:"person,omitempty"`
	// Holder is set for a service account that such a user has created.
	Holder *Holder `json:"holder,omitempty"`
}

// Administrates reports whether the key may change users, policies and quotas.
func (k *Key) Administrates() bool {
	return k.Parent == "" && k.Account != nil && (k.Account.Owner || k.Account.Administrator)
}

// IsOwner reports whether the key belongs to the root user: see Account.Owner.
func (k *Key) IsOwner() bool { return k.Parent == "" && k.Account != nil && k.Account.Owner }

// JudgeAdmin returns the policy's verdict on an action of MinIO's admin API, such as
// admin:ListUsers. The callback returns the values of condition keys, and may be nil.
func (k *Key) JudgeAdmin(action string, facts func(key string) []string) policy.Verdict {
	switch {
	case k.Governed() && k.Policy.MinIO():
		return k.Policy.Judge(&policy.Request{Action: action, Principal: k.ID, Facts: facts})
	case k.Administrates():
		return policy.Allowed
	}
	return policy.Silent
}

// Governed reports whether the key's policy was computed from attached policies: see
// Account.Joined.
func (k *Key) Governed() bool { return k.Parent == "" && k.Account != nil && k.Account.Joined }

// Disabled reports whether an administrator has disabled the key.
func (k *Key) Disabled() bool { return k.Account != nil && k.Account.Disabled }

// Expires returns the key's expiration, whether the key is disabled or not; nil for never.
func (k *Key) Expires(now time.Time) *time.Time {
	// Earlier versions of Hangar wrote a new expiration of a disabled key straight into Expiration.
	if k.Disabled() && k.Expiration != nil && !k.Expiration.After(now.Add(disabledSkew)) {
		return k.Account.Until
	}
	return k.Expiration
}

// disabledSkew is how far ahead the clock of the process that disabled a key may have been.
const disabledSkew = 15 * time.Minute

// SetExpiration changes the key's expiration, nil for never. A disabled key stays disabled.
func (k *Key) SetExpiration(at *time.Time, now time.Time) { k.setState(k.Disabled(), at, now) }

// Disable disables or enables the key, and keeps its expiration.
func (k *Key) Disable(disabled bool, now time.Time) { k.setState(disabled, k.Expires(now), now) }

func (k *Key) setState(disabled bool, expires *time.Time, now time.Time) {
	if k.Person() != nil && (disabled || k.Expired(now)) { // enabling a person must revive nothing
		k.EndPersonCredentials()
	}

	// Both directions count, because release 1.3 or the clock may make the other change.
	unusable := disabled || expires != nil && !now.Before(*expires)
	if unusable != k.Expired(now) {
		k.Rotations++
	}

	if disabled {
		a := k.account()
		a.Disabled = true
		a.Until = expires
		k.Expiration = new(now.UTC())
		return
	}
	k.Expiration = expires
	if k.Disabled() {
		a := k.account()
		a.Disabled, a.Until = false, nil
	}
}

// account replaces k.Account with a copy that may be modified, and returns the copy.
func (k *Key) account() *Account {
	a := *cmp.Or(k.Account, &Account{}) // other readers of the in-memory control state may share the original
	k.Account = &a
	return &a
}

// ChangeAccount applies the callback to a copy of the key's Account, and stores the copy in the
// key.
func (k *Key) ChangeAccount(change func(*Account)) { change(k.account()) }

// NamedPolicy is a policy that can be attached to keys and groups.
type NamedPolicy struct {
	// Text is the policy document as submitted, in MinIO's dialect: see policy.OfMinIO.
	Text    json.RawMessage `json:"text"`
	Created time.Time       `json:"created"`
	Updated time.Time       `json:"updated"`
}

// Group is a set of access keys that share policies.
type Group struct {
	Members  []string  `json:"members"`
	Policies []string  `json:"policies,omitempty"`
	Disabled bool      `json:"disabled,omitempty"`
	Updated  time.Time `json:"updated"`
	// ProviderGroup, if set, is a group at the OpenID Connect provider whose people are members too.
	ProviderGroup string `json:"providerGroup,omitempty"`
	// Grants stand for generated policies, which apply like attached ones.
	Grants []Grant `json:"grants,omitempty"`
}

// Errors for missing policies and groups. They are wrapped in a *fault.Error.
var (
	ErrNoSuchPolicy = errors.New("no such policy")
	ErrNoSuchGroup  = errors.New("no such group")
)

// ValidName returns an error if name is not a valid name for a policy or a group.
func ValidName(what, name string) error {
	if !printableName(name) {
		return fault.New(fault.Invalid, "the name of a %s has 1 to %d bytes of printable characters, and no space first or last", what, maxNameBytes)
	}
	return nil
}

// NoSuchGroup is the error for a group that does not exist.
func NoSuchGroup(name string) error { return fault.Wrap(fault.NotFound, ErrNoSuchGroup, "%q", name) }

// Gives reports whether the key's attached policies allow an action on the bucket with the given
// names, regardless of the request's conditions.
func (k *Key) Gives(names []string, action string) bool {
	return k.allows(policy.Request{Action: action, Buckets: names, Facts: k.identity})
}

// GivesFor is like Gives, but identifies the bucket by its id as well as by its global aliases.
func (k *Key) GivesFor(id object.BucketID, names []string, action string) bool {
	return k.allows(policy.Request{Action: action, Buckets: append(names, id.String(), id.Long()), BucketID: id.String(), Facts: k.identity})
}

func (k *Key) allows(r policy.Request) bool {
	r.Principal = k.ID
	return k.Governed() && k.Policy != nil && k.Policy.Judge(&r) == policy.Allowed
}

// Confirms is like Gives, for a request that a gateway has already authorized. The gateway has
// evaluated the conditions of a MinIO policy, so Confirms treats the conditions as met.
func (k *Key) Confirms(names []string, action string) bool {
	if !k.Policy.MinIO() {
		return k.Gives(names, action)
	}
	return k.allows(policy.Request{Action: action, Buckets: names, Facts: policy.AllJudged(k.ID)})
}

// identity returns the values of the policy variables that name the key.
func (k *Key) identity(variable string) []string {
	if variable == "aws:username" || variable == "aws:userid" {
		return []string{k.ID}
	}
	return nil
}
