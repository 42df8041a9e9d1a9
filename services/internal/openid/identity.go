package openid

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Identity is a user with a verified ID token.
type Identity struct {
	Issuer, Subject string
	// Issued is the time at which the provider issued the token.
	Issued time.Time

	claims map[string]any
	nonce  string
	config *Config
}

// KeyID returns the id of the user's own access key record: see catalog.Person. It depends only on
// the issuer and the subject, because users can often change their other claims.
func (id *Identity) KeyID() string {
	sum := sha256.Sum256([]byte(id.Issuer + "\x00" + id.Subject))
	return "oidc-" + hex.EncodeToString(sum[:16])
}

// Name returns a name for display, which need not be unique.
func (id *Identity) Name() string {
	const shorten = "%.60s" // fits in the name of a key
	for _, claim := range []string{"preferred_username", "email", "name"} {
		if name, _ := id.claims[claim].(string); name != "" {
			return fmt.Sprintf(shorten, name)
		}
	}
	return fmt.Sprintf(shorten, id.Subject)
}

// Names returns the display name and the values of catalog.NameClaims, sorted.
func (id *Identity) Names() []string {
	all := []string{id.Name()}
	for _, claim := range catalog.NameClaims {
		all = append(all, id.Values(claim)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// WithoutNames returns the identity without the name claims that have a contested value.
func (id *Identity) WithoutNames(contested func(name string) bool) *Identity {
	reduced := *id
	reduced.claims = maps.Clone(id.claims)
	for _, claim := range catalog.NameClaims {
		values := id.Values(claim)
		if claim == id.config.KeyClaim || claim == id.config.Options.PolicyClaim { // it is read as a list
			for _, name := range names(id.claims[claim]) {
				values = append(values, strings.TrimSpace(name))
			}
		}
		if slices.ContainsFunc(values, contested) {
			delete(reduced.claims, claim)
		}
	}
	return &reduced
}

// claim returns a claim, which may be nested, as in realm_access.roles.
func (id *Identity) claim(name string) any {
	if value, ok := id.claims[name]; ok {
		return value
	}

	var value any = id.claims
	for part := range strings.SplitSeq(name, ".") {
		object, _ := value.(map[string]any)
		value = object[part]
	}
	return value
}

// Has reports whether the token contains a claim, even an empty one.
func (id *Identity) Has(claim string) bool { return id.claim(claim) != nil }

// Omits reports whether the token says that a claim has a value that it does not contain. Entra ID
// does so if a person has too many groups, with a distributed claim (OpenID Connect Core, section
// 5.6.2) or with hasgroups.
func (id *Identity) Omits(claim string) bool {
	distributed, _ := id.claims["_claim_names"].(map[string]any)
	hasGroups := claim == "groups" && slices.Contains(id.Values("hasgroups"), "true")
	return !id.Has(claim) && (distributed[claim] != nil || hasGroups)
}

// Values returns the text of a claim, or the texts in it if the claim is a list.
func (id *Identity) Values(claim string) []string { return texts(id.claim(claim)) }

func texts(claim any) (all []string) {
	switch value := claim.(type) {
	case string:
		all = append(all, value)
	case bool:
		all = append(all, strconv.FormatBool(value))
	case []any:
		for _, element := range value {
			text, _ := element.(string)
			all = append(all, text)
		}
	}
	return slices.DeleteFunc(all, func(text string) bool { return text == "" }) // it would match every unnamed key
}

// names reads a claim that is a list or, as in MinIO, a comma-separated string.
func names(claim any) []string {
	switch value := claim.(type) {
	case string:
		return strings.FieldsFunc(value, func(r rune) bool { return r == ',' })
	case []any:
		return texts(value)
	}
	return nil
}

// KeyDirectory is the part of a control.View that finds access keys.
type KeyDirectory interface {
	Key(id string) *catalog.Key
	KeysNamed(name string) (ids []string)
}

// Keys selects the usable access keys that the user's claim names, in the order of the claim.
func (id *Identity) Keys(v KeyDirectory, now time.Time) (named []*catalog.Key) {
	if !id.config.GrantsKeys() {
		return nil
	}

	seen := map[string]bool{}
	for _, name := range names(id.claims[id.config.KeyClaim]) {
		ids := append(v.KeysNamed(name), name)
		slices.Sort(ids)
		for _, keyID := range ids {
			if k := v.Key(keyID); k != nil && !seen[keyID] && id.config.CanSelect(k) && !k.Expired(now) {
				seen[keyID] = true
				named = append(named, k)
			}
		}
	}
	return named
}

// PolicyNames returns the sorted names of the user's policies, which need not exist.
func (id *Identity) PolicyNames() []string {
	all := slices.Clone(id.config.Options.RolePolicies)
	if claim := id.config.Options.PolicyClaim; claim != "" {
		all = append(all, names(id.claim(claim))...)
	}
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}

	slices.Sort(all)
	return slices.Compact(all)
}

// ExplainNoAccess tells a user why the claims name neither an access key nor a policy.
func (id *Identity) ExplainNoAccess() string {
	var reasons []string
	if id.config.GrantsKeys() {
		reasons = append(reasons, id.ExplainClaim(id.config.KeyClaim, "HANGAR_OIDC_CLAIM", "access key that a claim may select"))
	} else {
		reasons = append(reasons, "A claim can name access keys only if HANGAR_OIDC_CLAIM is set.")
	}
	if claim := id.config.Options.PolicyClaim; claim != "" {
		reasons = append(reasons, id.ExplainClaim(claim, "HANGAR_OIDC_POLICY_CLAIM", "policy"))
	}
	if len(id.config.Options.RolePolicies) > 0 {
		reasons = append(reasons, "No policy in HANGAR_OIDC_ROLE_POLICY exists.")
	}
	if !id.config.GrantsPolicies() {
		reasons = append(reasons, "A claim can name policies only if HANGAR_OIDC_POLICY_CLAIM is set.")
	}

	present := strings.Join(slices.Sorted(maps.Keys(id.claims)), ", ")
	reasons = append(reasons, fmt.Sprintf("The token has these claims: %.400s.", present))
	if !id.config.Options.UserInfo {
		reasons = append(reasons, "If the provider sends a missing claim only from its UserInfo endpoint, as Authelia does, set HANGAR_OIDC_USERINFO=true.")
	}
	return strings.Join(reasons, " ")
}

// ExplainClaim says that a claim, which the given setting selects, names no item of the given kind.
func (id *Identity) ExplainClaim(claim, setting, kind string) string {
	values := id.Values(claim)
	if len(values) == 0 {
		return fmt.Sprintf("The claim %q (%s) is missing or empty.", claim, setting)
	}
	return fmt.Sprintf("No %s matches the claim %q (%s), which is %.200q.", kind, claim, setting, strings.Join(values, ", "))
}
