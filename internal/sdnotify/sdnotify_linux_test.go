package sdnotify

import (
	"crypto/rand"
	"net"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestWaitingServiceDoesNotBlockTheBoot(t *testing.T) {
	socket := "@hangar-test-" + rand.Text()
	manager := require.Value(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket}))(t)
	t.Cleanup(func() { require.NoError(t, manager.Close()) })
	t.Setenv("NOTIFY_SOCKET", socket)

	ReadyAfter(time.Millisecond, "still\nwaiting")

	require.NoError(t, manager.SetReadDeadline(time.Now().Add(time.Minute)))
	message := make([]byte, 100)
	n := require.Value(manager.Read(message))(t)
	if got, want := string(message[:n]), "READY=1\nSTATUS=still waiting"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
