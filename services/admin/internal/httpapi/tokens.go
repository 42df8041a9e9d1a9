package httpapi

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// scopeWords are what a scope may name besides the operations under /v2/.
var scopeWords = []string{"*", catalog.ScopeReadOnly, scopeMetrics, "Health", "CheckDomain", catalog.ScopeReadObjects, catalog.ScopeWriteObjects, catalog.ScopeManageObjectLock}

// checkScope refuses a scope that names an unknown operation.
func checkScope(c call, scope *[]string) error {
	if scope == nil {
		return nil
	}
	for _, name := range *scope {
		if c.s.methods[name] == "" && !slices.Contains(scopeWords, name) {
			return invalid("scope: there is no operation with this name: " + name)
		}
	}
	return nil
}

// The tokens of the configuration.
var (
	configuredAdmin   = adminv2.TokenInfo{Name: "admin token (from the configuration)", Scope: []string{"*"}}
	configuredMetrics = adminv2.TokenInfo{Name: "metrics token (from the configuration)", Scope: []string{scopeMetrics}}
)

func listAdminTokens(c call) ([]adminv2.TokenInfo, error) {
	out := []adminv2.TokenInfo{configuredAdmin}
	if c.s.metricsToken != nil {
		out = append(out, configuredMetrics)
	}
	for _, t := range c.s.ops.View().Tokens() {
		out = append(out, wire.DescribeToken(t, c.s.ops.Now()))
	}
	return out, nil
}

func getAdminTokenInfo(c call) (info adminv2.TokenInfo, err error) {
	by, value, err := one(c, "id", "search")
	if err != nil {
		return info, err
	}
	v := c.s.ops.View()
	t := v.Token(value)
	if by == "search" {
		if t, err = findToken(v, value); err != nil {
			return info, err
		}
	}
	if t == nil {
		return info, catalog.NoSuchToken(value)
	}
	return wire.DescribeToken(t, c.s.ops.Now()), nil
}

// findToken finds the one token whose id begins with pattern, or whose name it is.
func findToken(v *control.View, pattern string) (found *catalog.Token, err error) {
	for _, t := range v.Tokens() {
		if !strings.HasPrefix(t.ID, pattern) && !strings.EqualFold(t.Name, pattern) {
			continue
		}
		if found != nil {
			return nil, invalid("several admin tokens match " + pattern)
		}
		found = t
	}
	if found == nil {
		return nil, invalid("no admin token matches " + pattern)
	}
	return found, nil
}

func getCurrentAdminTokenInfo(c call) (adminv2.TokenInfo, error) {
	if c.token == nil {
		return configuredAdmin, nil
	}
	return wire.DescribeToken(c.token, c.s.ops.Now()), nil
}

func createAdminToken(c call, in adminv2.TokenChange) (made adminv2.NewToken, err error) {
	if err := checkScope(c, in.Scope); err != nil {
		return made, err
	}
	secret, t, receipt, err := c.s.ops.Keys.CreateToken(c.ctx, c.token, in)
	if err := c.applied(receipt, err); err != nil {
		return made, err
	}
	return adminv2.NewToken{TokenInfo: wire.DescribeToken(t, c.s.ops.Now()), SecretToken: secret}, nil
}

func updateAdminToken(c call, in adminv2.TokenChange) (info adminv2.TokenInfo, err error) {
	if err := checkScope(c, in.Scope); err != nil {
		return info, err
	}
	t, receipt, err := c.s.ops.Keys.UpdateToken(c.ctx, c.token, c.Query("id"), in)
	if err := c.applied(receipt, err); err != nil {
		return info, err
	}
	return wire.DescribeToken(t, c.s.ops.Now()), nil
}

func deleteAdminToken(c call, _ nothing) (nothing, error) {
	return nothing{}, c.applied(c.s.ops.Keys.DeleteToken(c.ctx, c.Query("id")))
}
