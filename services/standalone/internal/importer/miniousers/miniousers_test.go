package miniousers

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestConvertGivesNoMoreRights keeps every limit, and leaves out service accounts with unknown rights.
func TestConvertGivesNoMoreRights(t *testing.T) {
	statement := func(effect, action string) string {
		return fmt.Sprintf(`{"Version":"2012-10-17","Statement":[{"Effect":%q,"Action":[%q]}]}`, effect, action)
	}
	account := func(claims string) []byte {
		return fmt.Appendf(nil, `{"credentials":{"secretKey":"s","parentUser":"ann","sessionToken":"x.%s.x"}}`, base64.RawURLEncoding.EncodeToString([]byte(claims)))
	}
	embedded := func(policy string) []byte {
		return account(`{"sa-policy":"embedded-policy","sessionPolicy":"` + base64.StdEncoding.EncodeToString([]byte(policy)) + `"}`)
	}

	ids, err := FromFiles(map[string][]byte{
		"policies/consoleAdmin/policy.json":         []byte(statement("Allow", "admin:*")),
		"users/ann/identity.json":                   []byte(`{"credentials":{"secretKey":"s"}}`),
		"policydb/users/ann.json":                   []byte(`{"policy":"readonly,deleted,consoleAdmin"}`),
		"service-accounts/admin-only/identity.json": embedded(statement("Allow", "admin:Prometheus")),
		"service-accounts/unlimited/identity.json":  embedded(`{"Version":"","Statement":null}`),
		"service-accounts/ldap/identity.json":       account(`{"sa-policy":"inherited-policy","ldapUser":"ann"}`),
		"service-accounts/no-claim/identity.json":   account(`{}`),
		"service-accounts/expired/identity.json":    []byte(`{"credentials":{"expiration":"2020-01-01T00:00:00Z"}}`),
	})
	if err != nil {
		t.Fatal(err)
	}

	got := ids.Convert("root", time.Now())
	if users := got.Request.Users; len(users) != 1 || !slices.Equal(users[0].Policies, []string{"readonly", "consoleAdmin"}) || got.Request.Policies["consoleAdmin"] == nil {
		t.Errorf("users: %+v", users)
	}
	if accounts := got.Request.ServiceAccounts; len(accounts) != 2 || accounts[0].Policy == nil || accounts[1].Policy != nil {
		t.Errorf("service accounts: %+v", accounts)
	}

	var failed []string
	for _, text := range got.Failures {
		name, _, _ := strings.Cut(text, ":")
		failed = append(failed, name)
	}

	if !slices.Equal(failed, []string{"service account ldap", "service account no-claim"}) {
		t.Errorf("failures: %q", got.Failures)
	}
}
