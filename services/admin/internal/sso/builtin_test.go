package sso

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/internal/openid"
)

func TestUngranted(t *testing.T) {
	const all = "consoleAdmin diagnostics readonly readwrite writeonly"
	for name, c := range map[string]struct {
		claim, groupsClaim string
		granted, role      []string
		asMinIO            bool
		want               string
	}{
		"groups":                     {claim: "groups", groupsClaim: "teams", want: all},
		"configured groups claim":    {claim: "teams", groupsClaim: "teams", want: all},
		"nested groups":              {claim: "user.groups", groupsClaim: "groups", want: all},
		"groups with a prefix":       {claim: "cognito:groups", groupsClaim: "groups", want: all},
		"groups under a URL":         {claim: "https://example.org/groups", groupsClaim: "groups", want: all},
		"capitalized groups":         {claim: "Groups", groupsClaim: "groups", want: all},
		"dedicated claim in groups":  {claim: "groups.hangar", groupsClaim: "groups"},
		"dedicated claim":            {claim: "hangar", groupsClaim: "groups"},
		"policy also names admins":   {claim: "policy", groupsClaim: "policy"},
		"MinIO":                      {claim: "groups", asMinIO: true},
		"MinIO with a limit":         {claim: "groups", asMinIO: true, granted: []string{"none"}, want: all},
		"another claim with a limit": {claim: "roles", granted: []string{"none"}, want: all},
		"grants":                     {claim: "groups", granted: []string{"readonly", " consoleAdmin"}, want: "diagnostics readwrite writeonly"},
		"role policy":                {claim: "groups", role: []string{"readonly", " readwrite"}, want: "consoleAdmin diagnostics writeonly"},
	} {
		s := Service{Flow: openid.Flow{
			Provider:      &openid.Provider{Config: openid.Config{Options: openid.Options{PolicyClaim: c.claim, RolePolicies: c.role}}},
			ConsoleConfig: openid.ConsoleConfig{GroupsClaim: c.groupsClaim, BuiltinPolicies: c.granted},
		}}
		if got := strings.Join(s.Ungranted(c.asMinIO), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestValidateGrants(t *testing.T) {
	for value, valid := range map[string]bool{"none": true, "readonly, consoleAdmin": true, "none,readonly": false, "consoleadmin": false, "home": false, " ": false} {
		if err := ValidateGrants(strings.Split(value, ",")); (err == nil) != valid {
			t.Errorf("%q: got the error %v, want valid = %t", value, err, valid)
		}
	}
}
