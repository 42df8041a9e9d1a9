package machines

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestInvitationRoundTrip(t *testing.T) {
	_, secret := addInvitation(nil, time.Now())
	l := Line{By: ID{1, 2, 3}, Addrs: []string{"home.example.org:3901", "[2001:db8::1]:3901"}, Secret: secret}
	got, err := ParseLine(" " + l.String() + "\n")
	if err != nil || got.By != l.By || strings.Join(got.Addrs, " ") != strings.Join(l.Addrs, " ") || string(got.Secret) != string(secret) {
		t.Fatalf("got %+v, %v; want the encoded invitation", got, err)
	}

	s := l.String()
	for i := range s {
		for _, c := range []byte("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_") {
			if _, err := ParseLine(s[:i] + string(c) + s[i+1:]); err == nil && c != s[i] {
				t.Errorf("a wrong character at %d is not noticed: %c", i, c)
			}
		}
		if _, err := ParseLine(s[:i]); err == nil {
			t.Errorf("%d characters are taken for a line", i)
		}
	}
}

func TestInvitationIsSingleUseAndExpires(t *testing.T) {
	now := time.Now()
	issued, secret := addInvitation(nil, now)
	issued, other := addInvitation(issued, now)
	a, b := ID{1}, ID{2}
	for _, c := range []struct {
		what   string
		secret []byte
		who    ID
		after  time.Duration
		want   string // part of the error; empty if the machine is admitted
	}{
		{"a made-up secret", make([]byte, secretBytes), a, 0, "does not know"},
		{"a part of the secret", secret[:secretBytes-1], a, 0, "does not know"},
		{"a fresh invitation", secret, a, 0, ""},
		{"the same machine again", secret, a, time.Minute, ""},
		{"the same machine, late", secret, a, 2 * time.Hour, ""},
		{"another machine", secret, b, time.Minute, "another machine"},
		{"an invitation from a clock that was ahead", other, b, -87600 * time.Hour, "was set back"},
		{"an old invitation", other, b, invitationLifetime + 5*time.Minute, "expired 5m0s ago"},
	} {
		next, err := redeem(issued, c.secret, c.who, now.Add(c.after))
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", c.what, err)
		}
		if err == nil {
			issued = next
		}
	}

	if issued, _ = addInvitation(issued, now.Add(invitationLifetime+invitationRetention+time.Second)); len(issued) != 1 {
		t.Errorf("%d invitations are remembered for ever", len(issued))
	}
	for range 2 * maxInvitations {
		issued, _ = addInvitation(issued, now)
	}

	if len(issued) != maxInvitations {
		t.Errorf("%d invitations are kept", len(issued))
	}
}

// site is a machine under test, on loopback.
type site struct {
	*Network
	dir   string
	stop  func()
	ended <-chan error // the result of Run
}

func options(dir, name string) Options {
	return Options{Dir: dir, Listen: "127.0.0.1:0", Name: name, Log: slog.New(slog.DiscardHandler), Access: func() Access { return Access{AccessKey: "GK1"} }}
}

// start runs a machine on the given data directory until the test ends or stop is called.
func start(t *testing.T, o Options) *site {
	t.Helper()
	n, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	return run(t, n)
}

// run is start for a machine that is already open.
func run(t *testing.T, n *Network) *site {
	t.Helper()
	var err error
	if _, joined := n.Cluster(); joined {
		err = n.Start(t.Context())
	} else {
		err = n.Bootstrap(t.Context(), "the cluster", "home")
	}
	if err != nil {
		t.Fatal(err)
	}

	n.Serve("echo", func(_ context.Context, c net.Conn) {
		defer c.Close()
		_, _ = io.Copy(c, c)
	})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	ended := make(chan error, 1)
	go func() {
		err := n.Run(ctx)
		ended <- err
		done <- err
	}()

	s := &site{Network: n, dir: n.o.Dir, ended: ended}
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil && !errors.Is(err, ErrRemoved) {
			t.Error(err)
		}
	})
	t.Cleanup(s.stop)
	return s
}

func (s *site) invite(t *testing.T) string {
	t.Helper()
	line, err := s.Invite(nil)
	if err != nil {
		t.Fatal(err)
	}
	return line
}

func join(t *testing.T, o Options, line string) error {
	t.Helper()
	return Join(t.Context(), o, Request{Line: line}, func(s string) { t.Log(s) }, func(a Access) error {
		if a.AccessKey != "GK1" {
			t.Errorf("access: %+v", a)
		}
		return nil
	})
}

// echoes retries a connection between two machines until the connection works.
func echoes(t *testing.T, from, to *site) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	require.Eventually(t, from.o.Name+" reaches "+to.o.Name, func() error {
		c, err := from.Dial(ctx, to.Self(), "echo")
		if err != nil {
			return err
		}
		defer c.Close()

		payload := []byte("hello")
		if _, err = c.Write(payload); err == nil {
			_, err = io.ReadFull(c, payload)
		}
		return err
	}, require.During(ctx))
}

func TestMachinesFindEachOther(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	ob, oc := options(t.TempDir(), "b"), options(t.TempDir(), "c")
	line := a.invite(t)
	if err := join(t, ob, line); err != nil {
		t.Fatal(err)
	}
	if err := join(t, oc, line); err == nil || !strings.Contains(err.Error(), "was already used by another machine") {
		t.Fatalf("an invitation that was used: %v", err)
	}
	if err := join(t, oc, a.invite(t)); err != nil {
		t.Fatalf("the same folder with a good one: %v", err)
	}

	if err := join(t, ob, line); err != nil {
		t.Fatalf("the same line again: %v", err)
	}

	// Neither machine b nor machine c can be dialed. Both are reached by asking them to dial back, or
	// through machine a as a relay.
	ob.Announce, oc.Announce = []string{"127.0.0.1:1"}, []string{"127.0.0.1:1"}
	b, c := start(t, ob), start(t, oc)
	for _, way := range [][2]*site{{b, a}, {a, b}, {b, c}, {c, b}, {a, a}} {
		echoes(t, way[0], way[1])
	}

	if _, err := b.Dial(t.Context(), a.Self(), "nothing"); err == nil {
		t.Error("what is not served was opened")
	}

	// A stopped machine is unreachable at once.
	c.stop()
	if _, err := b.Dial(t.Context(), c.Self(), "echo"); err == nil {
		t.Error("a machine that has stopped was reached")
	}

	c = start(t, oc)
	echoes(t, b, c)
	// Machine a restarts at a new address. Machine a dials b, and c learns the new address from b.
	b.stop()
	ob.Announce = nil
	b = start(t, ob)
	echoes(t, b, a)
	for _, other := range []*site{a, c} { // otherwise machine c could reach no machine after machine a has moved
		require.Until(t, "the new addresses of b are known", func() bool { return slices.Equal(other.snapshot().find(b.Self()).Addrs, b.addrs()) }, require.Within(20*time.Second))
	}

	a.stop()
	a = start(t, options(a.dir, "a"))
	echoes(t, a, c)
	echoes(t, c, a)
	if got := len(a.Machines()); got != 3 {
		t.Errorf("%d machines", got)
	}
	if h, joined := b.Cluster(); !joined || h.HostedHere || !h.Control.Has(a.Self()) || h.Zone != "b" {
		t.Errorf("got %+v, want a member in zone b, with the control state on a", h)
	}
}

// TestNonMembersAreRefused: a machine outside the cluster learns neither the names of members nor
// their services.
func TestNonMembersAreRefused(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	stranger, err := Open(options(t.TempDir(), "x"))
	if err != nil {
		t.Fatal(err)
	}

	at := a.addrs()[0]
	for what, h := range map[string]hello{
		"open": {Open: "echo"}, "link": {Link: true}, "relay": {Relay: &ID{}}, "answer": {DialBack: "x"}, "relayed": {Relayed: true}, "nothing": {},
	} {
		c, err := stranger.dial(t.Context(), at, a.Self())
		if err != nil {
			t.Fatal(err)
		}
		if r, err := sendHello(t.Context(), c, h); err == nil || errors.As(err, new(refusal)) {
			t.Errorf("%s: %+v, %v", what, r, err)
		}
	}

	c, err := stranger.dial(t.Context(), at, a.Self())
	if err != nil {
		t.Fatal(err)
	}

	r, err := sendHello(t.Context(), c, hello{Join: &joinRequest{Secret: make([]byte, secretBytes), Name: "x"}})
	if err == nil || !strings.Contains(err.Error(), "does not know this invitation") || r.Joined != nil {
		t.Errorf("a made-up invitation: %+v, %v", r, err)
	}
	if _, err := stranger.dial(t.Context(), at, ID{1}); !errors.Is(err, errWrongPeer) {
		t.Errorf("another machine than was meant: %v", err)
	}
	if n := len(a.Machines()); n != 1 {
		t.Errorf("%d machines", n)
	}
}

// TestRemovedMachineIsLockedOut: all members refuse a removed machine, at once and after their
// restarts, and the machine learns of its removal.
func TestRemovedMachineIsLockedOut(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	var others []*site
	for _, name := range []string{"b", "c", "d"} {
		o := options(t.TempDir(), name)
		if err := join(t, o, a.invite(t)); err != nil {
			t.Fatal(err)
		}
		others = append(others, start(t, o))
	}
	b, c, d := others[0], others[1], others[2]
	for _, way := range [][2]*site{{c, a}, {a, c}, {c, b}, {b, c}, {b, d}, {d, b}} {
		echoes(t, way[0], way[1])
	}
	used := make([]net.Conn, 0, 2) // open connections end, regardless of which end dialed
	for _, way := range [][2]*site{{c, b}, {a, c}} {
		conn, err := way[0].Dial(t.Context(), way[1].Self(), "echo")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		used = append(used, conn)
	}
	d.stop() // learns of the removal after its restart
	if unreached, err := a.Remove(t.Context(), c.Self()); err != nil || len(unreached) != 1 || unreached[0].ID != d.Self() {
		t.Fatalf("not heard by %v, %v", unreached, err)
	}
	for _, conn := range used {
		_ = conn.SetDeadline(time.Now().Add(20 * time.Second)) // fails if the connection is closed already
		if _, err := conn.Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a connection goes on: %v", err)
		}
	}
	if err := <-c.ended; !errors.Is(err, ErrRemoved) {
		t.Errorf("the machine that was removed goes on or ends with %v", err)
	}
	if _, err := Open(options(c.dir, "c")); !errors.Is(err, ErrRemoved) {
		t.Errorf("it starts again: %v", err)
	}
	if err := join(t, options(c.dir, "c"), a.invite(t)); err == nil || !strings.Contains(err.Error(), "choose an empty directory") {
		t.Errorf("it joins with its old folder: %v", err)
	}
	d = start(t, options(d.dir, "d"))
	require.Until(t, "d knows that c was removed", func() bool { return d.snapshot().member(c.Self()) == nil }, require.Within(20*time.Second))
	b.stop()
	b = start(t, options(b.dir, "b"))

	// A machine that runs on a stolen copy of the key does not know of the removal.
	for _, at := range []*site{a, b, d} {
		for _, h := range []hello{{Open: "echo"}, {Link: true}, {Relay: new(b.Self())}} {
			conn, err := c.dial(t.Context(), at.addrs()[0], at.Self())
			if err == nil {
				_, err = sendHello(t.Context(), conn, h)
			}
			if !errors.Is(err, ErrRemoved) {
				t.Errorf("%+v at %s: %v", h, at.o.Name, err)
			}
		}
	}
	if _, err := a.Remove(t.Context(), a.Self()); err == nil {
		t.Error("a machine removes itself")
	}
	if err := join(t, options(t.TempDir(), "c"), a.invite(t)); err != nil {
		t.Errorf("an empty folder: %v", err)
	}
}
