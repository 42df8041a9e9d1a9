package connlimit

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// pipes is a listener that returns a new in-memory connection from every Accept.
type pipes struct{ net.Listener }

func (pipes) Accept() (net.Conn, error) {
	server, _ := net.Pipe()
	return server, nil
}

func TestEvictsLeastRecentlyUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ln := Listener(pipes{}, 2)
		var conns []net.Conn
		accept := func(wantOpen string) {
			t.Helper()
			c, err := ln.Accept()
			if err != nil {
				t.Fatal(err)
			}

			conns = append(conns, c)
			open := ""
			for i, c := range conns {
				if c.SetDeadline(time.Time{}) == nil { // fails once a pipe is closed
					open += string(rune('a' + i))
				}
			}
			if open != wantOpen {
				t.Fatalf("open connections: %s, want %s", open, wantOpen)
			}
		}

		start := time.Now()
		accept("a")
		release := Protect(tls.Server(conns[0], nil))
		accept("ab")
		accept("abc")
		accept("acd")
		if waited := time.Since(start); waited != grace {
			t.Errorf("a new connection was evicted after %v", waited)
		}

		release()
		accept("ade")
		accept("aef")
		accept("efg")
		if err := errors.Join(conns[5].Close(), conns[6].Close()); err != nil {
			t.Fatal(err)
		}
		accept("eh")
	})
}
