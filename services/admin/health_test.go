package admin_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// TestFailingDiskShows: a node that is up and says that its disk takes no
// writes makes no quorum, and the cluster's health says why.
func TestFailingDiskShows(t *testing.T) {
	t.Parallel()
	s := start(t)
	in := bootInput()
	var failing atomic.Pointer[string]
	var readOnly atomic.Bool
	fine := ""
	failing.Store(&fine)
	for _, role := range in.Roles {
		conn, err := rpc.Connect(s.ctx(), rpc.Options{InProcess: s.srv.InProcess(), Node: role.Node, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		status := func() (s nodeapi.Status) {
			if role.Service == "meta" {
				s.Failing, s.ReadOnly = *failing.Load(), readOnly.Load()
			}
			return s
		}
		leave, err := nodeapi.Register(conn.NATS(), process.Describe(role.Service, "test", "a", role.Node), status)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := leave(); err != nil {
				t.Error(err)
			}
		})
	}
	if _, err := s.svc.Bootstrap(s.ctx(), in); err != nil {
		t.Fatal(err)
	}
	await := func(status, ok, reason string) {
		t.Helper()
		var got map[string]any
		require.Eventually(t, fmt.Sprintf("health %s with %s working nodes and the reason %q", status, ok, reason), func() error {
			got = s.want(200, "GET", "/v2/GetClusterHealth", nil).json
			return require.That(got["status"] == status && fmt.Sprint(got["storageNodesOk"]) == ok && strings.Contains(fmt.Sprint(got["reasons"]), reason), "got %v", got)
		}, require.Within(30*time.Second))
	}
	await("healthy", "2", "")
	full := "the disk is full"
	failing.Store(&full)
	await("unavailable", "1", full)
	s.want(503, "GET", "/health", nil) // it may fail at reads too
	readOnly.Store(true)
	require.Until(t, "/health answers 200", func() bool { return s.call("GET", "/health", nil).status == 200 }, require.Within(30*time.Second))
	await("unavailable", "1", full)
	failing.Store(&fine)
	await("healthy", "2", "")
}
