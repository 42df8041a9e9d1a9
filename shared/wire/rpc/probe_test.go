package rpc_test

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestProbeUplink checks that the uplink counts as working only if a NATS server other than the
// first configured server responds.
func TestProbeUplink(t *testing.T) {
	t.Parallel()
	start := func() string {
		s, err := natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Shutdown)
		return strings.TrimPrefix(s.ClientURL(), "nats://")
	}

	local, remote := start(), start()
	alias, hung := rpctest.NewLine(t, local), rpctest.NewLine(t, remote)
	hung.Rate.Store(1)
	for name, c := range map[string]struct {
		servers []string
		want    bool
	}{
		"no other server":                     {[]string{local}, false},
		"the first server at another address": {[]string{local, alias.Addr()}, false},
		"the other server hangs":              {[]string{local, hung.Addr()}, false},
		"one of two other servers hangs":      {[]string{local, hung.Addr(), remote}, true},
	} {
		if got := connect(t, rpc.Options{URL: strings.Join(c.servers, ",")}).ProbeUplink(t.Context()); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}

	if rpctest.Connect(t, rpctest.NATS(t), rpc.Options{}).ProbeUplink(t.Context()) {
		t.Error("a server in this process counts as another one")
	}
}
