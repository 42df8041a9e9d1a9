package policy

import (
	"errors"
	"strings"
	"testing"
)

func TestMalformedMinIOPoliciesAreRefused(t *testing.T) {
	for wrong, why := range map[string]string{
		`{"Version":"2008-10-17","Statement":[]}`: "version",
		`[]`:                              "valid JSON",
		``:                                "valid JSON",
		`{"Statement":[7]}`:               "not a JSON object",
		`{"Statement":[],"Statement":[]}`: "twice",
		`{"Statement":[{"Effect":"Allow","Action":"s3:Nonsense","Resource":"arn:aws:s3:::photos"}]}`: "s3:Nonsense",
	} {
		if _, err := OfMinIO([]byte(wrong)); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%s: %v, want %s", wrong, err, why)
		} else if _, ok := errors.AsType[*Error](err); !ok {
			t.Errorf("%s: %T", wrong, err)
		}
	}
}
