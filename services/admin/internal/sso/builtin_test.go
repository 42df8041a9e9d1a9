package sso

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/internal/openid"
)

func TestUngranted(t *testing.T) {
	const all = "consoleAdmin diagnostics readonly readwrite writeonly"
	for name, c := range map[string]struct {
		claim         string
		granted, role []string
		want          string
	}{
		"groups":      {claim: "groups", want: all},
		"roles":       {claim: "roles", want: all},
		"policy":      {claim: "policy", want: all},
		"none":        {claim: "roles", granted: []string{"none"}, want: all},
		"all":         {claim: "roles", granted: []string{"all"}},
		"grants":      {claim: "groups", granted: []string{"readonly", " consoleAdmin"}, want: "diagnostics readwrite writeonly"},
		"role policy": {claim: "groups", role: []string{"readonly", " readwrite"}, want: "consoleAdmin diagnostics writeonly"},
	} {
		s := Service{Flow: openid.Flow{
			Provider:      &openid.Provider{Config: openid.Config{Options: openid.Options{PolicyClaim: c.claim, RolePolicies: c.role}}},
			ConsoleConfig: openid.ConsoleConfig{BuiltinPolicies: c.granted},
		}}
		if got := strings.Join(s.Ungranted(), " "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestValidateGrants(t *testing.T) {
	for value, valid := range map[string]bool{"none": true, "all": true, "all,none": false, "readonly, consoleAdmin": true, "none,readonly": false, "consoleadmin": false, "home": false, " ": false} {
		if err := ValidateGrants(strings.Split(value, ",")); (err == nil) != valid {
			t.Errorf("%q: got the error %v, want valid = %t", value, err, valid)
		}
	}
}
