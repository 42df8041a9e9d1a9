package analyzer

import (
	"cmp"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// authenticate returns the credential that a check names. Errors: NotFound; an *access.Denial if the
// credential exists but is unusable.
func (a *Analyzer) authenticate(in adminv2.AccessCheck) (caller access.Caller, err error) {
	switch in.AdminTokenID {
	case "":
		s, err := a.simulate(in)
		return s.Caller(), err
	case catalog.ConfiguredTokenName:
		return access.Caller{Configured: true}, nil
	}

	caller.Token = a.view.Token(in.AdminTokenID)
	switch {
	case caller.Token == nil:
		return caller, catalog.NoSuchToken(in.AdminTokenID)
	case caller.Token.Expired(a.now):
		return caller, denial(caller.String() + " expired at " + caller.Token.Expiration.UTC().Format(time.RFC3339))
	}
	return caller, nil
}

// simulate returns the caller of a check as gateways see it. Errors: those of authenticate.
func (a *Analyzer) simulate(in adminv2.AccessCheck) (s access.Simulation, err error) {
	if in.AdminTokenID == "" {
		s, err = access.Simulate(a.view, in.AccessKeyID, a.now)
		switch {
		case err == nil:
			return s, nil
		case a.view.Key(in.AccessKeyID) == nil:
			return s, fault.Wrap(fault.NotFound, catalog.ErrNoSuchKey, "%.100q", in.AccessKeyID)
		}
		return s, denial(cmp.Or(access.Reason(err), err.Error()))
	}

	caller, err := a.authenticate(in)
	if err != nil {
		return s, err
	}
	token := caller.Token
	if caller.Configured { // the console creates this token at its first use
		token = &catalog.Token{ID: catalog.FileTokenID, Scope: catalog.FileTokenScope()}
	}
	if !token.AllowsObjects() {
		return s, denial("the scope of " + caller.String() + " gives no access to objects")
	}
	return access.Simulation{View: a.view, Key: &catalog.Key{ID: control.TokenKeyID(token.ID), Token: token}}, nil
}

func denial(reason string) error {
	return access.WithReason(fault.New(fault.Denied, "%s", reason), reason)
}
