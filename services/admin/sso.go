package admin

import (
	"hangar.example/hangar.git/services/admin/internal/sso"
	"hangar.example/hangar.git/services/internal/openid"
)

// newSSO returns nil unless an identity provider is configured.
func (s *Service) newSSO() *sso.Service {
	if !s.cfg.OIDC.Enabled() {
		return nil
	}

	provider := &openid.Provider{Config: s.cfg.OIDC, Now: s.deps.Now}
	service := &sso.Service{Flow: openid.Flow{Provider: provider, ConsoleConfig: s.cfg.OIDCConsole}, IAM: s.ops.IAM}
	s.ops.IAM.Ungranted = service.Ungranted()
	s.ops.Problems.Withdrawals = service.Withdrawals
	s.deps.Warn("single sign-on", service.Warnings)
	return service
}
