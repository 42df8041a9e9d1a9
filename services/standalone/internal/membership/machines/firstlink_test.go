package machines

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestNewMachineIsUnpublishedUntilBothEndsSeeEachOther(t *testing.T) {
	// The order of the random ids decides which machine delays its dial, so both orders are tested.
	tested := map[bool]bool{}
	for len(tested) < 2 {
		inviter := start(t, options(t.TempDir(), "inviter"))
		o := options(t.TempDir(), "newcomer")
		if err := join(t, o, inviter.invite(t)); err != nil {
			t.Fatal(err)
		}
		n, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := n.Introduce(t.Context()); err != nil {
			t.Fatal(err)
		}
		if !inviter.Lookup(n.Self()).Unpublished() || n.Lookup(inviter.Self()).Unpublished() {
			t.Errorf("got the list %+v, want only the newcomer unpublished", inviter.Machines())
		}

		newcomer := run(t, n)
		newcomer.AwaitLinks(t.Context())
		for _, from := range []*site{inviter, newcomer} {
			if up := from.Survey(t.Context()); len(up) != 2 {
				t.Errorf("the %s finds %d machines up, want 2", from.o.Name, len(up))
			}
		}

		require.Until(t, "the newcomer has published its entry", func() bool { return !inviter.Lookup(n.Self()).Unpublished() })
		tested[n.Self().String() > inviter.Self().String()] = true
	}
}
