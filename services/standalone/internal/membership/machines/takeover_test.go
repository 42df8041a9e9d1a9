package machines

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestStoppedMachineLearnsWithoutWriting(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	stopped := options(t.TempDir(), "b")
	require.NoError(t, join(t, stopped, a.invite(t)))
	require.NoError(t, a.SetGroup(Group{Edition: 7, Hosts: []ID{a.Self()}}))
	file := filepath.Join(stopped.Dir, File)
	before := require.Value(os.ReadFile(file))(t)

	n := require.Value(OpenStopped(stopped))(t)
	require.NoError(t, n.applyUpdate(a.Self(), message{Control: a.snapshot().Control}))
	if after := require.Value(os.ReadFile(file))(t); !bytes.Equal(before, after) {
		t.Errorf("%s has changed before the takeover", File)
	}

	require.NoError(t, n.TakeOver(t.Context(), nil, func(Group) error { return nil }))
	s := require.Value(readState(stopped.Dir))(t)
	if s.Control.Edition != 1007 {
		t.Errorf("edition of the control group: got %d, want 1007", s.Control.Edition)
	}
	if s.member(a.Self()) == nil {
		t.Error("the previous host was removed")
	}
}

func TestTakeoverSupersedesMissedGroupChanges(t *testing.T) {
	a := start(t, options(t.TempDir(), "a"))
	stopped := options(t.TempDir(), "b")
	require.NoError(t, join(t, stopped, a.invite(t)))
	missed := Group{Edition: 4, Hosts: []ID{a.Self()}}

	n := require.Value(OpenStopped(stopped))(t)
	require.NoError(t, n.TakeOver(t.Context(), nil, func(Group) error { return nil }))
	s := require.Value(readState(stopped.Dir))(t)
	s.merge(nil, missed)
	if !s.Control.Has(n.Self()) {
		t.Errorf("the returning host has undone the takeover: the control group is %+v", s.Control)
	}
}

func TestListenAddrCoversPublishedAddrs(t *testing.T) {
	interfaces := []net.Addr{&net.IPNet{IP: net.ParseIP("192.0.2.1")}, &net.IPNet{IP: net.ParseIP("2001:db8::1")}}
	for published, want := range map[string]string{
		"":                                    ":3901",
		"198.51.100.1:443":                    ":3901",
		"127.0.0.2:4000":                      "127.0.0.2:4000",
		"home.example.org:443 192.0.2.1:4000": "192.0.2.1:4000",
		"192.0.2.1:4000 [2001:db8::1]:4000":   ":4000",
	} {
		if got := listenAddr(strings.Fields(published), interfaces); got != want {
			t.Errorf("%q: got %q, want %q", published, got, want)
		}
	}
}
