package iam

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestSignInDoesNotDecodeOtherPeople(t *testing.T) {
	const people = 300
	c, _ := opstest.New(t)
	m, ctx := &Manager{Cluster: c}, t.Context()
	for i := range people {
		p := &catalog.Person{Subject: fmt.Sprint("Subject-", i), Folders: []string{fmt.Sprint("Name-", i)}}
		_, _, err := m.Store.CreateKey(ctx, catalog.Key{ID: fmt.Sprint("oidc-id-", i), Account: &catalog.Account{Person: p}})
		require.NoError(t, err)
	}
	v := require.Value(m.Store.Sync(ctx, m.Mirror))(t)
	v = require.Value(m.ReserveNames(ctx, v, "oidc-id-1", []string{"name-1", "new"}))(t)

	allocations := testing.AllocsPerRun(20, func() {
		require.Value(m.ReserveNames(ctx, v, "oidc-id-1", []string{"new"}))(t)
		for name, want := range map[string][]string{"NAME-2": {"oidc-id-2"}, "subject-3": {"oidc-id-3"}, "free": nil} {
			if got := NameOwners(v, name); !slices.Equal(got, want) {
				t.Errorf("%s belongs to %q, want %q", name, got, want)
			}
		}
		if got := v.NamesOf("oidc-id-1"); !slices.Equal(got, []string{"name-1", "new"}) {
			t.Errorf("oidc-id-1 owns the names %q", got)
		}
	})
	if allocations >= people {
		t.Errorf("%.0f allocations for %d people", allocations, people)
	}
}
