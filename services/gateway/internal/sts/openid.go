package sts

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/sync/singleflight"

	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
)

var (
	invalidIdentity = webapi.NewCode("InvalidIdentityToken", http.StatusBadRequest, "The web identity token that was passed could not be validated.")
	expiredIdentity = webapi.NewCode("ExpiredTokenException", http.StatusBadRequest, "The web identity token that was passed is expired.")
	providerFails   = webapi.NewCode("IDPCommunicationError", http.StatusBadRequest, "The identity provider cannot be reached. Try again.")
)

// OpenID is a Provider that uses OpenID Connect.
type OpenID struct {
	// Issuer is the provider's URL, and ClientID is the audience of its tokens. Claim is the name of
	// the token claim that lists access keys.
	Issuer, ClientID, Claim string
	// Now is the clock for the age of signing keys.
	Now func() time.Time

	// cached is the last key set, and failure is the error of the last download, if it failed.
	cached  atomic.Pointer[keySet]
	failure atomic.Pointer[error]
	fetch   singleflight.Group
}

// Warnings reports why sign-ins fail, if the provider's keys could not be downloaded.
func (o *OpenID) Warnings() []string {
	if err := o.failure.Load(); err != nil {
		return []string{"the last OpenID Connect sign-in failed: " + (*err).Error()}
	}
	return nil
}

// keySet returns signing keys that are younger than both the given age and their own limit. Expired
// keys are not used even while the provider is down, because it may have withdrawn one.
func (o *OpenID) keySet(ctx context.Context, age time.Duration) (*keySet, error) {
	if s := o.cached.Load(); s != nil && o.Now().Sub(s.fetched) < min(age, s.maxAge) {
		return s, nil
	}
	_, err, _ := o.fetch.Do("", func() (any, error) {
		s, err := fetchKeySet(context.WithoutCancel(ctx), o.Issuer, o.Now()) // other callers wait for the result too
		if err != nil {
			o.failure.Store(&err)
			return nil, err
		}
		o.cached.Store(s)
		o.failure.Store(nil)
		return s, nil
	})
	switch {
	case errors.Is(err, errMisconfigured):
		return nil, rejected(invalidIdentity, "The OpenID Connect issuer is misconfigured on this server. Its operator finds the details with hangar status.", err)
	case err != nil:
		return nil, rejected(providerFails, "", err)
	}
	return o.cached.Load(), nil
}

// rejected returns an error with a message for the client and a cause for operators.
func rejected(code webapi.Code, message string, cause error) error {
	return access.WithReason(&webapi.Error{Code: code, Detail: message, Cause: cause}, cause.Error())
}

// verify checks a token's signature, expiry, issuer and audience. Only the holder of a validly
// signed token learns which claim is wrong.
func (o *OpenID) verify(ctx context.Context, token string) (id *oidc.IDToken, err error) {
	for _, age := range []time.Duration{maxKeySetAge, minKeySetAge} { // the provider may have added a key
		keys, unavailable := o.keySet(ctx, age)
		if unavailable != nil {
			return nil, unavailable
		}
		config := &oidc.Config{SupportedSigningAlgs: keys.algorithms, SkipClientIDCheck: true, SkipIssuerCheck: true} // both are checked below
		if id, err = oidc.NewVerifier(o.Issuer, keys, config).Verify(ctx, token); err == nil {
			break
		}
		if _, expired := errors.AsType[*oidc.TokenExpiredError](err); expired {
			return nil, rejected(expiredIdentity, "", err)
		}
	}
	const google = "accounts.google.com" // omits the scheme from the issuer of some tokens
	switch {
	case err != nil:
		return nil, rejected(invalidIdentity, "", err)
	case id.Issuer != o.Issuer && (id.Issuer != google || o.Issuer != "https://"+google):
		return nil, rejected(invalidIdentity, "The token's issuer (iss) differs from HANGAR_OIDC_ISSUER.", fmt.Errorf("the token's issuer is %.200q, not %q", id.Issuer, o.Issuer))
	case !slices.Contains(id.Audience, o.ClientID):
		return nil, rejected(invalidIdentity, "The token's audience (aud) does not include HANGAR_OIDC_CLIENT_ID. Send the ID token, or add an audience mapper at the provider.",
			fmt.Errorf("the token's audience is %.200q, not %q", id.Audience, o.ClientID))
	case len(id.Subject) > maxSubjectBytes:
		return nil, webapi.Fail(invalidIdentity, "The token's subject (sub) has more than %d bytes.", maxSubjectBytes)
	}
	return id, nil
}

// maxSubjectBytes is the limit in OpenID Connect Core, section 2.
const maxSubjectBytes = 255

// Keys implements Provider.
func (o *OpenID) Keys(ctx context.Context, token string) (keys []string, subject string, err error) {
	id, err := o.verify(ctx, token)
	if err != nil {
		return nil, "", err
	}
	var claims map[string]any
	if err := id.Claims(&claims); err != nil {
		return nil, "", &webapi.Error{Code: invalidIdentity, Cause: err}
	}
	switch named := claims[o.Claim].(type) {
	case string:
		keys = strings.FieldsFunc(named, func(r rune) bool { return r == ',' }) // MinIO also accepts a comma-separated list
	case []any:
		for _, one := range named {
			if name, _ := one.(string); name != "" { // an empty name would match every unnamed key
				keys = append(keys, name)
			}
		}
	}
	if len(keys) == 0 {
		return nil, id.Subject, webapi.Fail(accessDenied, "The web identity token names no access key: its claim %q is missing or empty.", o.Claim)
	}
	return keys, id.Subject, nil
}
