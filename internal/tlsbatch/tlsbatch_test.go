package tlsbatch

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
)

// loopbackConn is a connection that returns its written bytes to the reader, and counts the calls.
type loopbackConn struct {
	net.Conn
	bytes         bytes.Buffer
	reads, writes int
	broken        error
}

func (t *loopbackConn) Read(p []byte) (int, error) {
	t.reads++
	return t.bytes.Read(p)
}

func (t *loopbackConn) Write(p []byte) (int, error) {
	t.writes++
	if t.broken != nil {
		return 0, t.broken
	}
	return t.bytes.Write(p)
}

// TestBatchedHoldsNothingBack checks that the last write of a frame flushes all data and releases
// the buffer, for any sizes of writes and reads and any TLS overhead.
func TestBatchedHoldsNothingBack(t *testing.T) {
	for seed := range uint64(200) {
		source := rand.NewChaCha8([32]byte{byte(seed)})
		rng, below := rand.New(source), new(loopbackConn) //nolint:gosec // the same each time
		b := newConn(below)
		for range 3 {
			want := make([]byte, 1+rng.IntN(1<<rng.IntN(21)))
			_, _ = source.Read(want) // never fails
			b.Out.Announce(len(want) - rng.IntN(len(want)))
			for rest := want; len(rest) > 0; {
				n, err := b.Write(rest[:1+rng.IntN(min(len(rest), 1<<rng.IntN(20)))])
				rest = rest[n:]
				if err != nil {
					t.Fatal(err)
				}
			}

			got := make([]byte, len(want))
			for rest := got; len(rest) > 0; {
				n, err := b.Read(rest[:1+rng.IntN(min(len(rest), 1<<rng.IntN(20)))])
				rest = rest[n:]
				if err != nil {
					t.Fatalf("seed %d: %d bytes are missing: %v", seed, len(rest), err)
				}
			}
			if !bytes.Equal(got, want) || b.Out.unsent != nil || b.in != nil {
				t.Fatalf("seed %d: other bytes came, or a buffer is kept", seed)
			}
		}
	}
}

func TestBatchedSavesCalls(t *testing.T) {
	const record, block = 16 << 10, 1 << 20
	below := new(loopbackConn)
	b := newConn(below)
	b.Out.Announce(block)
	for piece := range slices.Chunk(make([]byte, block), record) {
		if _, err := b.Write(piece); err != nil {
			t.Fatal(err)
		}
	}

	for range block / record {
		if _, err := io.ReadFull(b, make([]byte, record)); err != nil {
			t.Fatal(err)
		}
	}

	if below.writes != 4 || below.reads != 5 {
		t.Errorf("a block took %d writes and %d reads, want 4 and 5", below.writes, below.reads)
	}
}

func TestBatchedReportsErrors(t *testing.T) {
	b := newConn(&loopbackConn{broken: io.ErrClosedPipe})
	b.more = true
	b.Out.Announce(2)
	_, _ = b.Write([]byte{1}) // this write is only buffered
	if _, err := b.Write([]byte{2}); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("the last write: %v", err)
	}
	if _, err := b.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a read at the end: %v", err)
	}
}
