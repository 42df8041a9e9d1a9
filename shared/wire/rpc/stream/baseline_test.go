package stream

import (
	"crypto/md5"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zeebo/xxh3"
	"lukechampine.com/blake3"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/internal/test/require"
)

// BenchmarkDownloadBaseline measures the CPU time of each step that a block needs on its way from the
// page cache of a node to a client. A transfer counts both of its ends. A part copy adds the MD5, and
// every request reads a row from each replica.
func BenchmarkDownloadBaseline(b *testing.B) {
	const blockBytes, blocks = 1 << 20, 64
	block := random(blockBytes)
	measure := func(name string, step func(i int64) error) {
		b.Run(name, func(b *testing.B) {
			began := cputime.Process()
			for i := int64(0); b.Loop(); i++ {
				require.NoError(b, step(i))
			}
			b.ReportMetric((cputime.Process()-began).Seconds()*1e3/float64(b.N), "cpu-ms/op")
		})
	}

	file := require.Value(os.Create(filepath.Join(b.TempDir(), "segment")))(b)
	defer file.Close()
	for range blocks {
		require.Value(file.Write(block))(b)
	}

	measure("read", func(i int64) error {
		_, err := file.ReadAt(block, i%blocks*blockBytes)
		xxh3.Hash(block)
		return err
	})
	measure("hash", func(int64) error {
		blake3.Sum256(block)
		return nil
	})
	measure("TLS", newTransfer(b, block, true))
	measure("TCP", newTransfer(b, block, false))
	measure("MD5", func(int64) error {
		md5.Sum(block)
		return nil
	})
	measure("row", newTransfer(b, block[:256], true))
}

// newTransfer returns a function that downloads a block over a direct connection on loopback.
func newTransfer(b *testing.B, block []byte, encrypt bool) func(int64) error {
	ln := require.Value(net.Listen("tcp", "127.0.0.1:0"))(b)
	l := newListener(ln, []string{ln.Addr().String()})
	if encrypt { // Listen never encrypts on loopback
		l.tls = require.Value(ephemeralTLSConfig())(b)
	}
	l.start(b.Context(), false)
	b.Cleanup(func() { l.Close() })

	invitation := require.Value(l.Invite(func(c *Conn) {
		for {
			if _, _, err := c.Receive(); err != nil || c.Send(Frame{Payload: block}) != nil {
				return
			}
		}
	}))(b)
	if invitation.Encrypted != encrypt {
		b.Fatalf("got encryption %t, want %t", invitation.Encrypted, encrypt)
	}

	c := require.Value(Dial(b.Context(), invitation, time.Now(), nil))(b)
	b.Cleanup(c.End)
	received := make([]byte, len(block))
	return func(int64) error {
		if err := c.Send(Frame{}); err != nil {
			return err
		}
		if _, _, err := c.Receive(); err != nil {
			return err
		}
		return c.ReceivePayload(received)
	}
}
