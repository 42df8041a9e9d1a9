package openid

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/sync/singleflight"
)

// Provider verifies the tokens of an identity provider. It contacts the provider only during a
// sign-in, and is safe for concurrent use.
type Provider struct {
	Config
	// Now is the clock for the age of signing keys.
	Now func() time.Time

	// cached is the last key set, and failure is the error of the last download, if it failed.
	cached  atomic.Pointer[keySet]
	failure atomic.Pointer[error]
	fetch   singleflight.Group
}

// Tokens are the tokens that a provider has issued to a user.
type Tokens struct {
	ID string `json:"id"`
	// Access is optional, and only used for Options.UserInfo.
	Access string `json:"access,omitempty"`
}

// EnrollCommand is the command of the adminapi.ManagementCall by which a gateway has the admin
// service store the policies of a user. The call has no key id, and its body is Tokens as JSON.
const EnrollCommand = "hangar/enroll-web-identity"

// Warnings reports why sign-ins fail, if the provider's keys could not be downloaded.
func (p *Provider) Warnings() []string {
	if err := p.failure.Load(); err != nil {
		return []string{"the last OpenID Connect sign-in failed: " + (*err).Error()}
	}
	return nil
}

// keySet returns signing keys that are younger than both the given age and their own limit. Expired
// keys are not used even while the provider is down, because it may have withdrawn one.
func (p *Provider) keySet(ctx context.Context, age time.Duration) (*keySet, error) {
	if s := p.cached.Load(); s != nil && p.Now().Sub(s.fetched) < min(age, s.maxAge) {
		return s, nil
	}

	_, err, _ := p.fetch.Do("", func() (any, error) {
		s, err := fetchKeySet(context.WithoutCancel(ctx), &p.Config, p.Now()) // other callers wait for the result too
		if err != nil {
			p.failure.Store(&err)
			return nil, err
		}
		p.cached.Store(s)
		p.failure.Store(nil)
		return s, nil
	})
	if err != nil {
		return nil, err
	}
	return p.cached.Load(), nil
}

// verifySignature checks the signature and the expiry of an ID token.
func (p *Provider) verifySignature(ctx context.Context, token string) (id *oidc.IDToken, keys *keySet, err error) {
	for _, age := range []time.Duration{maxKeySetAge, minKeySetAge} { // the provider may have added a key
		keys, err = p.keySet(ctx, age)
		if err != nil {
			return nil, nil, err
		}

		config := &oidc.Config{SupportedSigningAlgs: keys.Algorithms, SkipClientIDCheck: true, SkipIssuerCheck: true} // Verify checks both
		id, err = oidc.NewVerifier(keys.IssuerURL, keys, config).Verify(ctx, token)
		if err == nil {
			return id, keys, nil
		}
		if _, expired := errors.AsType[*oidc.TokenExpiredError](err); expired {
			return nil, nil, &Error{Expired, "The web identity token that was passed is expired. If it is new, check the clocks of the provider and this server.", err}
		}
	}
	const message = "The web identity token that was passed could not be validated. It must be an unencrypted ID token, signed with a key that the provider publishes (not HS256)."
	return nil, nil, &Error{Invalid, message, err}
}

// google is Google's issuer, as some of its tokens have it: without the scheme.
const google = "accounts.google.com"

// maxSubjectBytes is the limit in OpenID Connect Core, section 2.
const maxSubjectBytes = 255

// Verify checks the signature, expiry, issuer and audience of an ID token. Only the holder of a
// validly signed token learns which claim is wrong. All errors are of type *Error.
func (p *Provider) Verify(ctx context.Context, tokens Tokens) (*Identity, error) {
	id, keys, err := p.verifySignature(ctx, tokens.ID)
	if err != nil {
		return nil, err
	}

	switch {
	case id.Issuer != keys.IssuerURL && (id.Issuer != google || keys.IssuerURL != "https://"+google):
		return nil, invalid("The token's issuer (iss) differs from HANGAR_OIDC_ISSUER.", "the token's issuer is %.200q, not %q", id.Issuer, keys.IssuerURL)
	case !slices.Contains(id.Audience, p.ClientID):
		return nil, invalid("The token's audience (aud) does not include HANGAR_OIDC_CLIENT_ID. Send the ID token, or add an audience mapper at the provider.",
			"the token's audience is %.200q, not %q", id.Audience, p.ClientID)
	case len(id.Subject) > maxSubjectBytes:
		return nil, invalid("The token's subject (sub) is too long.", "the token's subject has more than %d bytes", maxSubjectBytes)
	}

	user := &Identity{Issuer: keys.IssuerURL, Subject: id.Subject, Issued: id.IssuedAt, nonce: id.Nonce, config: &p.Config}
	if err := id.Claims(&user.claims); err != nil {
		return nil, invalid("The token's claims are not a JSON object.", "decode the claims: %w", err)
	}
	if p.Options.UserInfo && tokens.Access != "" {
		if err := addUserInfo(ctx, user, keys.UserInfoURL, tokens.Access); err != nil {
			return nil, err
		}
	}
	return user, nil
}

// addUserInfo adds the claims from the UserInfo endpoint that the ID token lacks.
func addUserInfo(ctx context.Context, user *Identity, url, accessToken string) error {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()

	var claims map[string]any
	if _, err := fetchJSON(ctx, url, accessToken, &claims); err != nil {
		return err
	}
	if claims["sub"] != user.Subject {
		return invalid("The access token belongs to another user than the ID token.", "UserInfo does not describe the subject %q", user.Subject)
	}

	maps.Copy(claims, user.claims)
	user.claims = claims
	return nil
}
