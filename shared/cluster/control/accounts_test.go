package control

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestGroupsOfAKeyFollowChangesWithoutDecodingGroups(t *testing.T) {
	b := startBrokerThat(t, true)
	s, m := b.store(), b.mirror(MirrorOptions{})
	setMembers := func(group string, members ...string) {
		require.Value(s.UpdateGroup(ctx(t), group, true, func(g *catalog.Group) error {
			g.Members = members
			return nil
		}))(t)
	}
	const others = 50
	for i := range others {
		setMembers(fmt.Sprint("other-", i), "alice2")
	}
	setMembers("staff / zürich", "alice", "bob")
	setMembers("admins", "alice")
	setMembers("former", "alice")
	setMembers("former", "bob")

	v := b.sync(s, m)
	if got, want := v.GroupsOf("alice"), []string{"admins", "staff / zürich"}; !slices.Equal(got, want) {
		t.Errorf("groups: got %q, want %q", got, want)
	}
	if allocations := testing.AllocsPerRun(10, func() { v.GroupsOf("alice") }); allocations >= others {
		t.Errorf("the lookup took %.0f allocations beside %d other groups", allocations, others)
	}
}
