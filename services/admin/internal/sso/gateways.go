package sso

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Management serves openid.EnrollCommand, and passes other calls on. The command travels as a
// management call because existing NATS configurations let gateways send no new subject. s may be
// nil.
func (s *Service) Management(next adminapi.Management) adminapi.Management {
	return management{s, next}
}

type management struct {
	service *Service
	next    adminapi.Management
}

func (m management) Manage(ctx context.Context, c adminapi.ManagementCall) (adminapi.ManagementAnswer, error) {
	if c.Command != openid.EnrollCommand || c.KeyID != "" {
		return m.next.Manage(ctx, c)
	}

	err := m.enroll(ctx, c.Body)
	if refusal, ok := errors.AsType[*fault.Error](err); ok && refusal.Kind == fault.Denied {
		body, err := json.Marshal(struct{ Message string }{refusal.Msg})
		return adminapi.ManagementAnswer{Status: http.StatusForbidden, Body: body}, err
	}
	if err != nil {
		return adminapi.ManagementAnswer{}, fault.Wrap(fault.Unavailable, err, "enroll a web identity")
	}
	return adminapi.ManagementAnswer{Status: http.StatusOK}, nil
}

// enroll verifies the token again, so that a gateway cannot make anyone an administrator.
func (m management) enroll(ctx context.Context, body []byte) error {
	if m.service == nil || !m.service.Provider.GrantsPolicies() && !m.service.IAM.View().HasProviderGroups() {
		return fault.New(fault.Denied, "The admin service lacks the HANGAR_OIDC_ settings of the gateway: set them on all gateways and admin processes.")
	}

	var tokens openid.Tokens
	if err := json.Unmarshal(body, &tokens); err != nil {
		return err
	}
	user, err := m.service.Provider.Verify(ctx, tokens)
	if err != nil {
		return err
	}

	record, err := m.service.Enroll(ctx, user)
	if err == nil && !hasOwnAccess(m.service.IAM.View(), record.Person()) {
		return fault.New(fault.Denied, "The web identity token gives no policy, and names no access key that matches RoleArn.")
	}
	return err
}
