package minioapi

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

func TestServiceAccountFieldsAreBounded(t *testing.T) {
	text := func(n int) *string { return new(strings.Repeat("x", n)) }
	limit := func(n int) **policy.Document {
		const before, after = `{"Statement":{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::a/`, `"}}`
		d, err := policy.ForKey([]byte(before + *text(n - len(before+after)) + after))
		if err != nil {
			t.Fatal(err)
		}
		return &d
	}

	for excess := range 2 {
		for name, set := range map[string]iam.ServiceAccount{
			"name": {Name: text(128 + excess)}, "description": {Description: text(1024 + excess)}, "policy": {Limit: limit(4096 + excess)},
		} {
			if err := (&call{ownOnly: true}).checkAccountSize(set); fault.Is(err, fault.Invalid) != (excess > 0) {
				t.Errorf("%s, %d bytes above the limit: %v", name, excess, err)
			}
		}
	}
}
