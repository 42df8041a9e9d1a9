package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// refused runs a hangar command that must fail with a one-line error containing the given text.
func (h *home) refused(want string, args ...string) {
	h.t.Helper()
	out, err := h.TryHangar(args...)
	notices := strings.Count(out, "Trying again.\n") // printed if a dial times out
	if err == nil || !strings.Contains(out, want) || strings.Count(out, "\n")-notices != 1 {
		h.t.Errorf("want %q: %v\n%s", want, err, out)
	}
}

func rewrite(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestWrongInvitations checks that an invitation is refused, with the reason, if it is expired,
// belongs to another cluster, or was already used. The same data directory must then be able to
// join with a valid invitation.
func TestWrongInvitations(t *testing.T) {
	t.Parallel()
	net, ctx := netns.New(t), harness.Context(t)
	a := newHome(t, net, "a")
	b := newHome(t, net, "b")
	other := newHome(t, net, "other")
	clock := filepath.Join(t.TempDir(), "clock")
	rewrite(t, clock, "0s")
	a.found("HANGAR_TEST_CLOCK_FILE=" + clock)
	old := b.join(a)
	rewrite(t, clock, "65m")
	b.refused("this invitation expired 5m", old...)
	b.refused("mistyped", "join", strings.ToLower(old[1]))
	b.refused(`no service "gatewy"`, append(b.join(a), "--services", "gatewy")...)
	b.refused("repeat hangar join", "server")

	line := b.join(a)
	b.start([]string{"HANGAR_TEST_CLOCK_OFFSET=-87600h"}, append(line, "--services", "gateway")...) // a machine without a real-time clock
	other.refused("already used by another machine", line...)
	if out := a.Hangar("layout", "show"); strings.Contains(out, "Staged") {
		t.Errorf("a gateway is given a role:\n%s", out)
	}
	b.Stop()
	b.refused("different --services or --witness", append(line, "--witness")...)
	if err := os.RemoveAll(other.Dir); err != nil {
		t.Fatal(err)
	}
	other.found()
	b.refused("belongs to a different cluster", b.join(other)...)

	rewrite(t, clock, "0s")
	b.start(nil, "server")
	all := stored{}
	all.add(ctx, b, "through the gateway", 2<<20)
	all.check(ctx, a)
	if out := b.Hangar("status", "--verbose"); strings.Count(out, " blocks ") != 1 || strings.Count(out, " gateway ") < 2 {
		t.Errorf("b is to run a gateway and no storage:\n%s", out)
	}
}

// TestSixMachines joins three machines concurrently, while the control state is being replicated to
// them. A fifth machine is killed while it joins, and the sixth machine is invited with a host name
// that does not resolve yet.
func TestSixMachines(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	net, ctx := netns.New(t), harness.Context(t)
	var homes []*home
	for _, name := range strings.Fields("a b c d e f") {
		homes = append(homes, newHome(t, net, name))
	}
	a, killed, named, all := homes[0], homes[4], homes[5], stored{}
	a.found()
	all.add(ctx, a, "first", 2<<20)

	for i, h := range homes[1:4] {
		h.Launch([]string{fmt.Sprintf("HANGAR_TEST_CLOCK_OFFSET=%dm", 5*(i-1))}, h.join(a)...)
	}
	for _, h := range homes[1:4] {
		h.Process.AwaitReady()
	}

	line := killed.join(homes[rand.N(4)])
	for range 5 {
		killed.Launch(nil, line...)
		after := rand.N(300 * time.Millisecond)
		t.Logf("killed after %v", after)
		time.Sleep(after) // kills at a random moment
		killed.Kill()
	}
	if state, _ := os.ReadFile(filepath.Join(killed.Dir, "machine.json")); strings.Contains(string(state), `"cluster"`) {
		line = []string{"server"} // the machine has joined already
	}
	killed.start(nil, line...)

	// A start can fail while the control state moves, so wait for the move
	// to end.
	a.awaitControlHosts(ctx, 3)
	by := homes[rand.N(5)]
	t.Logf("%s invites by name", by.Name())
	named.joinByName(by)

	for _, h := range homes {
		h.says(ctx, " up ", 5, "machine", "list")
	}
	named.says(ctx, " in zone ", 10, "layout", "show")
	named.Hangar("layout", "config", "--copies", "3")
	named.Hangar("layout", "apply", "--yes", "--wait")
	a.Kill()
	all.add(ctx, killed, "second", 2<<20)
	all.check(ctx, named)
}

// joinByName joins through a host name that resolves only after the first attempts. The machine
// gets its own /etc/hosts and no working name server.
func (h *home) joinByName(by *home) {
	h.t.Helper()
	const name = "home.hangar.test"
	by.Stop()
	by.start([]string{"HANGAR_CLUSTER_ANNOUNCE=" + name + ":3901"}, "server")
	hosts := filepath.Join(h.t.TempDir(), "hosts")
	resolver := filepath.Join(h.t.TempDir(), "resolv.conf")
	rewrite(h.t, hosts, "127.0.0.1 localhost\n")
	rewrite(h.t, resolver, "nameserver 127.0.0.1\n")
	script := `mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/resolv.conf && shift && exec "$@"`
	h.Wrapper = []string{"unshare", "--mount", "sh", "-c", script, hosts, resolver}
	h.Launch(nil, h.join(by)...)
	h.Wrapper = nil
	h.Process.AwaitOutput("lookup " + name)
	rewrite(h.t, hosts, fmt.Sprintf("127.0.0.1 localhost\n%s %s\n", by.Addr(), name))
	h.Process.AwaitReady()
}

// TestMachineIsRelocated copies the data to a second machine on the local network, and then restarts
// that machine at another site behind NAT. The first machine then changes its address too, and is
// found through HANGAR_CLUSTER_PEERS.
func TestMachineIsRelocated(t *testing.T) {
	t.Parallel()
	net, ctx := netns.New(t), harness.Context(t)
	a, b, all := newHome(t, net, "a"), newHome(t, net, "b"), stored{}
	a.found()
	all.add(ctx, a, "photo", 8<<20)
	b.start(nil, b.join(a)...)
	a.Hangar("layout", "config", "--copies", "2")
	a.Hangar("layout", "apply", "--yes", "--wait")

	b.Stop()
	b.relocate(net.Host(t, "b carried", "at the parents"))
	behindNAT := "HANGAR_CLUSTER_ADDR=127.0.0.1:3901"
	before := net.Carried(a.Zone())
	b.start([]string{behindNAT}, "server")
	all.add(ctx, a, "note", 100_000)
	b.holds(ctx, 8<<20+100_000, 9<<20)
	if sent := net.Carried(a.Zone()) - before; sent > 4<<20 {
		t.Errorf("%d bytes crossed the line to a machine that was filled", sent)
	}
	all.check(ctx, b)

	a.Stop()
	b.Stop()
	a.relocate(net.Host(t, "a carried", "at the new flat"))
	a.start(nil, "server")
	b.start([]string{behindNAT, "HANGAR_CLUSTER_PEERS=" + a.AddrPort(3901)}, "server")
	all.add(ctx, b, "another note", 100_000)
	all.check(ctx, a)
}
