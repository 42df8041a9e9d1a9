package sts

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// identityCodes are AWS's error codes for a refused web identity token.
var identityCodes = map[openid.Failure]webapi.Code{
	openid.Invalid:     webapi.NewCode("InvalidIdentityToken", http.StatusBadRequest, "The web identity token that was passed could not be validated."),
	openid.Expired:     webapi.NewCode("ExpiredTokenException", http.StatusBadRequest, "The web identity token that was passed is expired."),
	openid.Unreachable: webapi.NewCode("IDPCommunicationError", http.StatusBadRequest, "The identity provider cannot be reached. Try again."),
}

// identityError gives an error of the provider a message for the client and a cause for operators.
func identityError(err error) error {
	e, ok := errors.AsType[*openid.Error](err)
	if !ok {
		return err
	}
	return access.WithReason(&webapi.Error{Code: identityCodes[e.Failure], Detail: e.Message, Cause: e.Cause}, e.Error())
}

// peopleDirectory is the part of a control.View that maps claims to access.
type peopleDirectory interface {
	openid.KeyDirectory
	PersonName(name string) *catalog.PersonName
	HasProviderGroups() bool
}

func (s *Service) assumeWithWebIdentity(ctx context.Context, r *httpd.Request, form url.Values, about *webapi.About) (any, error) {
	if s.Provider == nil {
		return nil, webapi.Fail(accessDenied, "No identity provider is configured: see HANGAR_OIDC_ISSUER.")
	}
	name, err := sessionName(form, "web-identity")
	if err != nil {
		return nil, err
	}

	tokens := openid.Tokens{ID: form.Get("WebIdentityToken"), Access: form.Get("WebIdentityAccessToken")}
	user, err := s.Provider.Verify(ctx, tokens)
	if err != nil {
		return nil, identityError(err)
	}
	about.User = session.User{Subject: user.Subject, Person: user.Name()}

	v, ok := s.View().(peopleDirectory)
	if !ok {
		return nil, errors.New("the control state lists no keys")
	}
	k, err := s.namedKey(v, user, form.Get("RoleArn"))
	if err != nil && (len(user.PolicyNames()) > 0 || v.HasProviderGroups()) {
		k, err = s.ownKey(ctx, user, tokens)
	}
	if err != nil {
		return nil, err
	}

	grant := session.Grant{Name: name, User: about.User, Record: access.PersonRef{KeyID: user.KeyID()}}
	if record := s.View().Key(user.KeyID()); record != nil {
		grant.Record = access.RefTo(record)
	}
	if grant.Record.Check(s.View(), s.Now()) != nil {
		return nil, webapi.Fail(accessDenied, "An administrator has disabled the account of %s.", user.Name())
	}

	s.authenticated(about, k)
	c, err := s.issue(form, k, nil, grant, roleLifetime)
	if err != nil {
		return nil, err
	}
	return webIdentity{
		Namespace: namespace, Credentials: c, ARN: arnOf(k, &session.Token{Grant: grant}), ID: k.ID + ":" + name,
		Subject: user.Subject, RequestID: r.ID,
	}, nil
}

// namedKey selects one of the access keys that the user's claim names: the one in the role ARN, or
// the first if the ARN names no role.
func (s *Service) namedKey(v peopleDirectory, user *openid.Identity, role string) (*catalog.Key, error) {
	id := user.KeyID()
	user = user.WithoutNames(func(name string) bool {
		n := v.PersonName(name)
		return n != nil && len(n.Owners) > 0 && !slices.Contains(n.Owners, id)
	})

	named := user.Keys(v, s.Now())
	if len(named) == 0 {
		return nil, webapi.Fail(accessDenied, "The web identity token grants no access. %s", user.ExplainNoAccess())
	}

	_, wanted, _ := strings.Cut(role, ":role/")
	for _, k := range named {
		if wanted == "" || wanted == k.ID || wanted == k.Name {
			return k, nil
		}
	}
	return nil, webapi.Fail(accessDenied, "The role %.200q is not one of the access keys that the identity provider names: %.200q.", wanted, user.Values(s.Provider.KeyClaim))
}

// ownKey has the admin service attach the user's policies to the user's own key, and returns the key.
func (s *Service) ownKey(ctx context.Context, user *openid.Identity, tokens openid.Tokens) (*catalog.Key, error) {
	body, err := json.Marshal(tokens)
	if err != nil {
		return nil, err
	}

	answer, err := s.Management.Manage(ctx, adminapi.ManagementCall{Method: http.MethodPost, Command: openid.EnrollCommand, Body: body})
	if err != nil {
		return nil, fault.Wrap(fault.Unavailable, err, "the admin service cannot store the policies of a web identity")
	}
	if answer.Status != http.StatusOK {
		var refusal struct{ Message string }
		if err := json.Unmarshal(answer.Body, &refusal); err != nil {
			return nil, err
		}
		return nil, webapi.Fail(accessDenied, "%s", refusal.Message)
	}

	view := s.View()
	return access.Decide(ctx, s.Source(), &view, func(v access.Directory) (*catalog.Key, error) { return access.Key(v, user.KeyID(), s.Now()) })
}
