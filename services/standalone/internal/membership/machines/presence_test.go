package machines

import (
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

// joinSite starts a machine that has joined with an invitation from the given machine.
func joinSite(t *testing.T, by *site, name string, announce ...string) *site {
	t.Helper()
	o := options(t.TempDir(), name)
	o.Announce = announce
	if err := join(t, o, by.invite(t)); err != nil {
		t.Fatal(err)
	}
	return start(t, o)
}

// deadEnd returns the address of a test listener that closes every connection, to simulate a closed
// port.
func deadEnd(t *testing.T) string {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			c.Close()
		}
	}()
	return l.Addr().String()
}

func TestSurveyFindsRelayedMachines(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	b, c := joinSite(t, a, "b", deadEnd(t)), joinSite(t, a, "c", deadEnd(t))
	for _, from := range []*site{a, b} {
		var up Survey
		require.Until(t, "three machines are up", func() bool { up = from.Survey(t.Context()); return len(up) == 3 }, require.Within(20*time.Second))
		if ids := up.Dependents(a.Self()); len(ids) != 2 || !slices.Contains(ids, b.Self()) || !slices.Contains(ids, c.Self()) {
			t.Errorf("seen from %s, %v depend on a", from.o.Name, ids)
		}
		if ids := up.Dependents(b.Self()); len(ids) > 0 {
			t.Errorf("seen from %s, %v depend on b", from.o.Name, ids)
		}
	}

	c.stop()
	if _, up := b.Survey(t.Context())[c.Self()]; up {
		t.Error("a stopped machine is up")
	}
}

// TestNewLinkEndsRelayedConnections: two machines with a link do not depend on their former relay.
func TestNewLinkEndsRelayedConnections(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	b, c := joinSite(t, a, "b", deadEnd(t)), joinSite(t, a, "c", deadEnd(t))
	require.Until(t, "b and c know each other", func() bool {
		return len(b.Survey(t.Context())) == 3 && b.Lookup(c.Self()) != nil && c.Lookup(b.Self()) != nil
	}, require.Within(20*time.Second))
	relayed, err := b.Dial(t.Context(), c.Self(), "echo")
	if err != nil {
		t.Fatal(err)
	}
	defer relayed.Close()
	if err := relayed.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}

	// Simulate that the port of machine c has become reachable from machine b.
	direct, err := b.dial(t.Context(), c.listener.Addr().String(), c.Self())
	if err != nil {
		t.Fatal(err)
	}
	r, err := sendHello(t.Context(), direct, hello{Link: true, RunID: b.runID})
	if err != nil {
		t.Fatal(err)
	}
	go b.serveLink(t.Context(), c.Self(), r.RunID, direct, true)

	if _, err := relayed.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the relayed connection is still open: %v", err)
	}
}

// TestLinkReturnsAfterADuplicateEnds: after two machines have dialed each other at once, each may
// use a different connection as the link. If only one of the two connections ends, both machines
// must get a link again.
func TestLinkReturnsAfterADuplicateEnds(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	b := joinSite(t, a, "b", deadEnd(t))
	var first *link
	require.Until(t, "a link from a to b", func() bool { first = a.linkTo(b.Self()); return first != nil }, require.Within(20*time.Second))

	// Only machine a records this second link.
	duplicate, err := b.dialDirect(t.Context(), a.Self())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := sendHello(t.Context(), duplicate, hello{Link: true, RunID: b.runID}); err != nil {
		t.Fatal(err)
	}
	var update message // machine a sends the update after it has recorded the link
	if err := receive(duplicate, &update, maxFrameBytes); err != nil {
		t.Fatal(err)
	}
	duplicate.Close()
	select {
	case <-first.ended:
	case <-time.After(time.Minute):
		t.Fatal("b keeps a link that a has forgotten")
	}
	require.Until(t, "a and b are linked", func() bool { return a.Linked(b.Self()) && b.Linked(a.Self()) }, require.Within(20*time.Second))
}

func TestSecondRelayEndsTheDependence(t *testing.T) {
	a, b, c, d := ID{1}, ID{2}, ID{3}, ID{4}
	up := Survey{a: {links: []ID{b, c, d}}, b: {links: []ID{a, c, d}}, c: {}, d: {}}
	if ids := up.Dependents(a); len(ids) > 0 {
		t.Errorf("%v depend on one of two relays", ids)
	}
}

// TestCloneIsRefused: a clone of a machine is refused by any machine that has a link to the
// original, and by the original itself.
func TestCloneIsRefused(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	b := joinSite(t, a, "b", deadEnd(t))
	require.Until(t, "a has an address and a link to b", func() bool { return a.Linked(b.Self()) && len(a.Lookup(a.Self()).Addrs) > 0 }, require.Within(20*time.Second))
	open := func(of *site) *Network {
		o := options(t.TempDir(), "clone")
		state, err := os.ReadFile(filepath.Join(of.dir, File))
		if err = errors.Join(err, os.WriteFile(filepath.Join(o.Dir, File), state, 0o600)); err != nil {
			t.Fatal(err)
		}
		n, err := Open(o)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	for _, of := range []*site{a, b} {
		if _, err := open(of).Introduce(t.Context()); !errors.Is(err, ErrClone) {
			t.Errorf("a clone of %s: %v", of.o.Name, err)
		}
	}

	// A clone that reached no machine at startup is refused when it opens its first link.
	late := open(b)
	if err := late.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := late.Run(t.Context()); !errors.Is(err, ErrClone) {
		t.Errorf("a running clone: %v", err)
	}
	echoes(t, a, b)

	b.stop()
	if answered, err := open(b).Introduce(t.Context()); err != nil || !slices.Equal(answered, []ID{a.Self()}) {
		t.Errorf("a machine that was moved: %v answered, %v", answered, err)
	}
}

func TestMachineBehindNATRecoversFromAFailedDial(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	b := joinSite(t, a, "b", deadEnd(t))
	require.Until(t, "a link from b to a", func() bool { return b.linkTo(a.Self()) != nil }, require.Within(20*time.Second))
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := b.dialDirect(expired, a.Self()); err == nil {
		t.Fatal("a dial succeeded after its deadline")
	}
	echoes(t, b, a)
}
