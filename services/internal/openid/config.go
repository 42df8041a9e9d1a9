// Package openid is the client of an OpenID Connect provider. It verifies ID tokens for STS and for
// the console, maps their claims to access keys and policies, and runs the console's authorization
// code flow.
package openid

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// ClaimOff is the value of Config.KeyClaim with which no claim names access keys.
const ClaimOff = "off"

// Config holds the settings that gateways and admin processes must share.
type Config struct {
	Issuer   string `env:"HANGAR_OIDC_ISSUER" desc:"Issuer URL of an OpenID Connect provider, for single sign-on in the console and for AssumeRoleWithWebIdentity. Set the HANGAR_OIDC_ settings on gateways and admin processes"`
	ClientID string `env:"HANGAR_OIDC_CLIENT_ID" desc:"Client id for which the provider issues tokens"`
	KeyClaim string `env:"HANGAR_OIDC_CLAIM" envDefault:"off" desc:"Claim in the tokens that contains the names or ids of the access keys whose permissions a user gets; off: none"`

	Options Options
}

// Options are the settings of Config that are off by default.
type Options struct {
	PolicyClaim  string   `env:"HANGAR_OIDC_POLICY_CLAIM" desc:"Claim in the tokens that contains the names of the policies that a user gets, as in MinIO; empty: none"`
	RolePolicies []string `env:"HANGAR_OIDC_ROLE_POLICY" desc:"Policies that every user of the provider gets, comma separated"`
	DiscoveryURL string   `env:"HANGAR_OIDC_DISCOVERY_URL" desc:"URL of the provider's discovery document, if Hangar cannot reach it below the issuer URL. Without HANGAR_OIDC_ISSUER, the document names the issuer"`
	UserInfo     bool     `env:"HANGAR_OIDC_USERINFO" envDefault:"false" desc:"Fetch the claims that the ID token lacks from the provider's UserInfo endpoint"`
}

// Enabled reports whether a provider is configured.
func (c *Config) Enabled() bool { return c.Issuer != "" || c.Options.DiscoveryURL != "" }

// GrantsKeys reports whether a claim names access keys.
func (c *Config) GrantsKeys() bool { return c.KeyClaim != "" && c.KeyClaim != ClaimOff }

// CanSelect reports whether a claim may give the permissions of k. It never gives the root user's key,
// or a first key that still has the name that Hangar chose, because no operator meant that as a grant.
func (c *Config) CanSelect(k *catalog.Key) bool {
	isRoot := k.Account != nil && k.Account.Owner
	isFirst := k.Name == catalog.ServerKeyName || k.Name == catalog.ClusterKeyName
	return c.GrantsKeys() && k.Parent == "" && k.Person() == nil && !isRoot && !isFirst
}

// GrantsPolicies reports whether users can get named policies.
func (c *Config) GrantsPolicies() bool {
	return c.Options.PolicyClaim != "" || len(c.Options.RolePolicies) > 0
}

// Validate implements config.Validator.
func (c *Config) Validate() error {
	switch {
	case c.Enabled() && c.ClientID == "":
		return errors.New("HANGAR_OIDC_ISSUER needs HANGAR_OIDC_CLIENT_ID: tokens for other clients are not accepted")
	case !c.Enabled() && c.GrantsPolicies():
		return errors.New("HANGAR_OIDC_POLICY_CLAIM and HANGAR_OIDC_ROLE_POLICY need HANGAR_OIDC_ISSUER")
	}
	return nil
}

// CallbackPath is the path below the admin address to which the provider sends the browser back.
// MinIO uses the same path.
const CallbackPath = "/oauth_callback"

// ConsoleConfig holds the settings that only admin processes need, mostly for the console's sign-in.
type ConsoleConfig struct {
	ClientSecret string   `env:"HANGAR_OIDC_CLIENT_SECRET" file:"true" desc:"Client secret for the console's sign-in; empty for a public client"`
	DisplayName  string   `env:"HANGAR_OIDC_DISPLAY_NAME" desc:"Name of the provider on the console's sign-in button; empty: its host name"`
	Scopes       []string `env:"HANGAR_OIDC_SCOPES" desc:"Scopes that the console requests besides openid, comma separated; empty: profile, email and, if that claim is used, groups, as far as the provider offers them"`
	RedirectURL  string   `env:"HANGAR_OIDC_REDIRECT_URL" desc:"The only redirect URI of the console, such as https://hangar.example.org/oauth_callback; empty: it follows from the address in the browser"`
	GroupsClaim  string   `env:"HANGAR_OIDC_GROUPS_CLAIM" envDefault:"groups" desc:"Claim in the tokens that contains the groups, for hangar people grant, HANGAR_OIDC_ADMINS and HANGAR_OIDC_BUILTIN_POLICIES"`
	Admins       []string `env:"HANGAR_OIDC_ADMINS" desc:"Groups whose members get the scope of an admin token in the console, each as GROUP=TOKEN with the token's name or id, comma separated. A name stays bound to the first token that had it"`

	BuiltinPolicies []string `env:"HANGAR_OIDC_BUILTIN_POLICIES" desc:"Built-in policies, such as readonly, that HANGAR_OIDC_POLICY_CLAIM may give, comma separated, or all or none. People lose the others. Empty: none, but all for a claim that MINIO_IDENTITY_OPENID_ variables select"`
}

// The values of ConsoleConfig.BuiltinPolicies that are not policy names.
const (
	AllBuiltinPolicies = "all"
	NoBuiltinPolicies  = "none"
)

// AdminGroup gives the members of a group the scope of the admin token with the given name or id.
type AdminGroup struct{ Group, Token string }

// AdminGroups parses Admins. A malformed entry has an empty field.
func (c *ConsoleConfig) AdminGroups() (all []AdminGroup) {
	for _, entry := range c.Admins {
		group, token, _ := strings.Cut(entry, "=")
		all = append(all, AdminGroup{strings.TrimSpace(group), strings.TrimSpace(token)})
	}
	return all
}

// Validate implements config.Validator.
func (c *ConsoleConfig) Validate() error {
	for i, g := range c.AdminGroups() {
		if g.Group == "" || g.Token == "" {
			return fmt.Errorf("HANGAR_OIDC_ADMINS: entry %d is not GROUP=TOKEN, with the name of an admin token", i+1)
		}
	}
	if c.RedirectURL != "" && (!isWebURL(c.RedirectURL) || !strings.HasSuffix(c.RedirectURL, CallbackPath)) {
		return fmt.Errorf("HANGAR_OIDC_REDIRECT_URL must be a URL that ends with %s, such as https://hangar.example.org%[1]s", CallbackPath)
	}
	return nil
}

func isWebURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "http" || u.Scheme == "https")
}
