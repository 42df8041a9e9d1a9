package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// TestWriteEndsOnlyWhenStuck checks that a long write on a slow link succeeds, and that a write
// times out once the peer stops reading.
func TestWriteEndsOnlyWhenStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ours, theirs := net.Pipe()
		defer ours.Close()

		message := make([]byte, 10*writeChunkBytes)
		go func() {
			for range 10 {
				time.Sleep(writeStallTimeout / 2)
				_, _ = io.CopyN(io.Discard, theirs, writeChunkBytes) // the writer reports any error
			}
		}()

		if n, err := (chunkedConn{ours}).Write(message); n != len(message) || err != nil {
			t.Errorf("over a slow way %d bytes went, %v", n, err)
		}
		began := time.Now()
		if n, err := (chunkedConn{ours}).Write(message); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != writeStallTimeout {
			t.Errorf("to a server that stands still %d bytes went, %v after %v", n, err, time.Since(began))
		}
	})
}

// nats.go holds the connection's lock during Dial, and Close waits for that lock.
func TestClosingEndsAReconnectionAttemptAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, closeConn := context.WithCancel(t.Context())
		d := &dialer{ctx: ctx, dial: func(ctx context.Context, _ string) (net.Conn, error) {
			time.Sleep(time.Second)
			return nil, ctx.Err()
		}}
		d.established.Store(true)
		defer d.running.Wait()

		began := time.Now()
		closeConn()
		if _, err := d.Dial("tcp", "nats:4222"); !errors.Is(err, context.Canceled) || time.Since(began) > 0 {
			t.Errorf("got %v after %v, want a cancellation at once", err, time.Since(began))
		}
	})
}
