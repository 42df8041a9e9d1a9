package openid

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// Flow runs the authorization code flow with PKCE. It keeps no state, so an attempt can finish in
// another process. All errors are of type *Error.
type Flow struct {
	Provider *Provider
	ConsoleConfig
}

// Attempt holds the values that tie the steps of one sign-in together.
type Attempt struct {
	State, Nonce, Verifier, RedirectURL string
	// NeedsGroups is set if groups have access that the settings do not show.
	NeedsGroups bool
	// Reauthenticate makes the provider ask for an account, even if the browser has a session there.
	Reauthenticate bool
	// SignedOut is the time of a sign-out in this browser, if any. An earlier authentication is refused.
	SignedOut time.Time
}

// maxClockSkew is how far the provider's clock may be behind.
const maxClockSkew = time.Minute

// Name returns the provider's name for display.
func (f *Flow) Name() string {
	host := ""
	if u, err := url.Parse(cmp.Or(f.Provider.Issuer, f.Provider.Options.DiscoveryURL)); err == nil {
		host = u.Hostname()
	}
	return cmp.Or(f.DisplayName, host, "OpenID Connect")
}

// Start returns the URL of the provider's sign-in page.
func (f *Flow) Start(ctx context.Context, a Attempt) (string, error) {
	// Recent discovery shows that the provider is up, before the browser leaves the console.
	keys, err := f.Provider.keySet(ctx, minKeySetAge)
	if err != nil {
		return "", err
	}
	if !isWebURL(keys.AuthURL) {
		return "", invalid("The identity provider has no sign-in page (authorization_endpoint).", "the authorization endpoint is %.200q", keys.AuthURL)
	}

	options := []oauth2.AuthCodeOption{oidc.Nonce(a.Nonce), oauth2.S256ChallengeOption(a.Verifier)}
	if a.Reauthenticate {
		options = append(options, f.reauthentication(keys.IssuerURL, a.SignedOut)...)
	}
	return f.client(&keys.discovery, a).AuthCodeURL(a.State, options...), nil
}

// reauthentication returns the parameters that make a provider ask for an account again.
func (f *Flow) reauthentication(issuer string, signedOut time.Time) []oauth2.AuthCodeOption {
	// Google cannot be made to authenticate again, so its auth_time would only lock people out.
	if issuer == "https://"+google {
		return []oauth2.AuthCodeOption{oauth2.SetAuthURLParam("prompt", "select_account")}
	}

	options := []oauth2.AuthCodeOption{oauth2.SetAuthURLParam("prompt", "login")}
	if signedOut.Unix() > 0 {
		// max_age obliges the provider to send auth_time. Some providers ignore the value 0.
		seconds := max(f.Provider.Now().Unix()-signedOut.Unix(), 1)
		options = append(options, oauth2.SetAuthURLParam("max_age", strconv.FormatInt(seconds, 10)))
	}
	return options
}

// SignOutURL returns the provider's sign-out page, or "" if it has none. The URL has no return address,
// because a provider refuses the whole request if that address is not registered.
func (f *Flow) SignOutURL(ctx context.Context) (string, error) {
	keys, err := f.Provider.keySet(ctx, minKeySetAge)
	if err != nil || !isWebURL(keys.SignOutURL) {
		return "", err
	}

	separator := "?"
	if strings.Contains(keys.SignOutURL, "?") {
		separator = "&"
	}
	return keys.SignOutURL + separator + "client_id=" + url.QueryEscape(f.Provider.ClientID), nil
}

// Finish checks the query parameters of the provider's callback, and redeems its code.
func (f *Flow) Finish(ctx context.Context, a Attempt, callback map[string]string) (*Identity, error) {
	if callback["state"] != a.State {
		return nil, invalid("The response of the provider belongs to another sign-in (wrong state). Start again, in a single tab.", "wrong state")
	}
	if code := callback["error"]; code != "" {
		return nil, refusal(code, callback["error_description"], a)
	}

	keys, err := f.Provider.keySet(ctx, maxKeySetAge)
	if err != nil {
		return nil, err
	}
	if issuer := callback["iss"]; issuer != "" && issuer != keys.IssuerURL { // RFC 9207
		return nil, invalid("The response comes from another issuer (iss) than HANGAR_OIDC_ISSUER.", "the callback's issuer is %.200q, not %q", issuer, keys.IssuerURL)
	}

	tokens, err := f.exchange(ctx, &keys.discovery, a, callback["code"])
	if err != nil {
		return nil, err
	}
	user, err := f.Provider.Verify(ctx, tokens)
	if err != nil {
		return nil, err
	}

	if user.nonce != a.Nonce {
		return nil, invalid("The ID token belongs to another sign-in (wrong nonce). Start again.", "wrong nonce")
	}
	if party, ok := user.claims["azp"]; ok && party != f.Provider.ClientID {
		return nil, invalid("The ID token was issued to another client (azp) than HANGAR_OIDC_CLIENT_ID.", "the token's authorized party is %.200q", party)
	}
	if seconds, _ := user.claims["auth_time"].(float64); seconds > 0 && time.Unix(int64(seconds), 0).Add(maxClockSkew).Before(a.SignedOut) {
		return nil, invalid("The provider reused a session from before the last sign-out in this browser. Sign out at the provider, and start again.",
			"the token's auth_time precedes the sign-out at %s", a.SignedOut.UTC().Format(time.RFC3339))
	}
	return user, nil
}

func (f *Flow) exchange(ctx context.Context, d *discovery, a Attempt, code string) (Tokens, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()

	token, err := f.client(d, a).Exchange(ctx, code, oauth2.VerifierOption(a.Verifier))
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok && refused.ErrorCode != "" {
		return Tokens{}, refusal(refused.ErrorCode, refused.ErrorDescription, a)
	}
	if err != nil {
		return Tokens{}, unreachable(err)
	}

	id, _ := token.Extra("id_token").(string)
	if id == "" {
		return Tokens{}, invalid("The provider returned no ID token: allow the scope openid for the client.", "the token response has no id_token")
	}
	return Tokens{ID: id, Access: token.AccessToken}, nil
}

func (f *Flow) client(d *discovery, a Attempt) *oauth2.Config {
	endpoint := oauth2.Endpoint{AuthURL: d.AuthURL, TokenURL: d.TokenURL}
	if f.ClientSecret == "" || len(d.AuthMethods) > 0 && !slices.Contains(d.AuthMethods, "client_secret_basic") {
		endpoint.AuthStyle = oauth2.AuthStyleInParams
	}
	return &oauth2.Config{ClientID: f.Provider.ClientID, ClientSecret: f.ClientSecret, Endpoint: endpoint, RedirectURL: a.RedirectURL, Scopes: f.scopes(d.Scopes, a.NeedsGroups)}
}

// scopes returns the scopes to request. Providers refuse a request for a scope that they lack.
func (f *Flow) scopes(offered []string, needsGroups bool) []string {
	all := strings.Fields(strings.Join(f.Scopes, " "))
	if len(all) == 0 {
		all = slices.DeleteFunc([]string{"profile", "email"}, func(scope string) bool { return len(offered) > 0 && !slices.Contains(offered, scope) })

		const groups = "groups"
		used := f.Provider.KeyClaim == groups || f.Provider.Options.PolicyClaim == groups || (needsGroups || len(f.Admins) > 0) && f.GroupsClaim == groups
		if used && slices.Contains(offered, groups) {
			all = append(all, groups)
		}
	}

	if !slices.Contains(all, oidc.ScopeOpenID) {
		all = slices.Insert(all, 0, oidc.ScopeOpenID)
	}
	return all
}

// refusal explains an error code of RFC 6749.
func refusal(code, description string, a Attempt) *Error {
	advice := "Start again."
	switch code {
	case "invalid_client", "unauthorized_client":
		advice = "Check HANGAR_OIDC_CLIENT_ID and HANGAR_OIDC_CLIENT_SECRET, and that the client may use the authorization code flow."
	case "invalid_scope":
		advice = "Set HANGAR_OIDC_SCOPES to scopes that the client may request."
	case "invalid_grant":
		advice = "The code has expired or was already used: start again."
	case "invalid_request", "redirect_uri_mismatch":
		advice = "Check that the client has the redirect URI " + a.RedirectURL + "."
	case "access_denied":
		advice = "The sign-in was canceled, or the provider does not let this account use the application."
	}

	reason := strings.TrimSpace(fmt.Sprintf("%.60s %.300s", code, description))
	return invalid(fmt.Sprintf("The identity provider refused the sign-in (%s). %s", reason, advice), "the provider refused: %s", reason)
}
