package stream

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOwnUnixSocketCarriesTheContentOfFiles(t *testing.T) {
	content := random(3 << 20)
	path := filepath.Join(t.TempDir(), "segment")
	require.NoError(t, os.WriteFile(path, content, 0o600))
	file := require.Value(os.Open(path))(t)
	defer file.Close()

	addr := "@" + rand.Text()
	l := ListenOn(t.Context(), require.Value(net.Listen("unix", addr))(t), []string{addr}, false)
	defer l.Close()

	const offset = 7
	for size, wantComplete := range map[int]bool{len(content) - offset: true, len(content): false} {
		v := invite(t, l, func(c *Conn) { _ = c.SendFile(Frame{}, file, offset, int64(size)) })
		c := require.Value(Dial(t.Context(), v, time.Now(), func(context.Context, string) (net.Conn, error) { return net.Dial("unix", addr) }))(t)
		_, n, err := c.Receive()
		require.NoError(t, err)

		got := make([]byte, n)
		err = c.ReceivePayload(got)
		if (err == nil) != wantComplete || !bytes.HasPrefix(got, content[offset:]) || !c.FromFile() {
			t.Errorf("%d bytes: got the error %v, want the file's content, complete: %t", size, err, wantComplete)
		}
		c.End()
	}
}
