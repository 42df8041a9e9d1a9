package miniousers

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestBatchesIncludeTheirDependencies(t *testing.T) {
	const users = 2 * batchItems
	in := adminv2.UserImport{Policies: map[string]json.RawMessage{"p": []byte("{}")}, Groups: []adminv2.ImportedGroup{{Name: "g", Policies: []string{"p"}}}}
	for i := range users {
		id := fmt.Sprintf("%04d", i)
		in.Users = append(in.Users, adminv2.ImportedUser{AccessKeyID: id, Groups: []string{"g"}})
		in.ServiceAccounts = append(in.ServiceAccounts, adminv2.ImportedServiceAccount{Parent: id})
	}

	sum, err := Import{Request: in}.Submit(t.Context(), func(_ context.Context, b adminv2.UserImport) (adminv2.UsersImported, error) {
		if len(b.Policies) != 1 || len(b.Groups) != 1 || len(b.Users) < len(b.ServiceAccounts) || len(b.Users)+len(b.ServiceAccounts) > batchItems {
			t.Errorf("a batch has %d policies, %d groups, %d users and %d service accounts", len(b.Policies), len(b.Groups), len(b.Users), len(b.ServiceAccounts))
		}
		return adminv2.UsersImported{Created: len(b.ServiceAccounts)}, nil
	})
	if err != nil || sum.Created != users || sum.Existing != users+2 {
		t.Errorf("got %+v, %v; want every user created once, and the other records existing", sum, err)
	}
}
