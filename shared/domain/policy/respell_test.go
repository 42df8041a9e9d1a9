package policy_test

import (
	"cmp"
	"testing"

	"hangar.example/hangar.git/shared/domain/policy"
)

func TestRespellChangesOnlyElementNames(t *testing.T) {
	for text, want := range map[string]string{
		`{"statement":[{"sid":null,"principal":{"aws":"*"},"CONDITION":{"effect":{"id":1.50}}}]}`: `{"Statement":[{"Condition":{"effect":{"id":1.50}},"Principal":{"AWS":"*"}}]}`,
		`{"Version":"1", "Statement":{"Condition":null}}`:                                         "",
		`{"Statement":{"Effect":"Allow","effect":"Deny"}}`:                                        "",
		`{"statement":{"Effect":"Deny","Effect":"Allow"}}`:                                        "",
		`{"version":"1"} {}`: "",
		`]`:                  "",
	} {
		if got := string(policy.Respell([]byte(text))); got != cmp.Or(want, text) {
			t.Errorf("%s became %s", text, got)
		}
	}
}
