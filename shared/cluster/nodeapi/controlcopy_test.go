package nodeapi_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestControlCopy checks that an export of several parts arrives intact, and that a missing export
// is reported as NotFound.
func TestControlCopy(t *testing.T) {
	p := rpctest.Connected(t, rpctest.NATS(t), nil, rpc.Options{})
	file := filepath.Join(t.TempDir(), "control.export")
	stop, err := nodeapi.ServeControlCopy(p.Servers[0], "meta", p.Nodes[0], file)
	if err != nil {
		t.Fatal(err)
	}
	defer stop()

	node := nodeapi.Remote{Caller: p.Client, Service: "meta", Node: p.Nodes[0]}
	if _, err := node.ControlCopy(t.Context()); !fault.Is(err, fault.NotFound) {
		t.Errorf("a node without a copy: %v", err)
	}

	want := bytes.Repeat([]byte("0123456789"), 150_000)
	if err := os.WriteFile(file, want, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := node.ControlCopy(t.Context()); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes of %d, %v", len(got), len(want), err)
	}
}
