package stream

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"
)

// echo answers each request with the request's content.
func echo(c *Conn) {
	for {
		f, n, err := c.Receive()
		if err != nil {
			return
		}
		f.Payload = make([]byte, n)
		if c.ReceivePayload(f.Payload) != nil || c.Send(f) != nil {
			return
		}
	}
}

func listen(t *testing.T, addr string, encrypt bool) *Listener {
	t.Helper()
	l, err := Listen(t.Context(), addr, nil, encrypt, true)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

func invite(t *testing.T, l *Listener, serve func(*Conn)) Invitation {
	t.Helper()
	v, err := l.Invite(serve)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestExchange checks that frames arrive unchanged over plain TCP, TLS and a Unix socket.
func TestExchange(t *testing.T) {
	for name, c := range map[string]struct {
		addr           string
		encrypt, local bool
	}{
		"plain":     {"127.0.0.1:0", false, false},
		"loopback":  {"127.0.0.1:0", true, false},
		"encrypted": {":0", true, false},
		"local":     {":0", true, true},
	} {
		t.Run(name, func(t *testing.T) {
			if c.local && runtime.GOOS != "linux" {
				t.Skip("needs Linux: abstract sockets")
			}

			l := listen(t, c.addr, c.encrypt)
			v := invite(t, l, echo)
			if v.Encrypted != (name == "encrypted" || name == "local") {
				t.Errorf("encrypted: %v", v.Encrypted)
			}

			_, port, err := net.SplitHostPort(v.Addrs[0])
			if err != nil {
				t.Fatal(err)
			}

			v.Addrs = []string{"127.0.0.1:" + port}
			if !c.local {
				v.Local = ""
			}

			s, err := Dial(t.Context(), v, time.Now(), nil)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if (TCP(s.Conn) == nil) != c.local || (s.batch != nil) != (name == "encrypted") {
				t.Errorf("the connection rests on %T, batched: %v", s.raw, s.batch != nil)
			}

			for _, n := range []int{0, 1, 100_000, MaxPayloadBytes} {
				want := Frame{Status: 3, Trace: []byte("trace"), Head: []byte("head"), Budget: 5 * time.Second, Payload: make([]byte, n)}
				_, _ = rand.Read(want.Payload) // never fails
				sent := make(chan error, 1)
				go func() { sent <- s.Send(want) }()
				got, size, err := s.Receive()
				if err != nil || <-sent != nil {
					t.Fatal(err)
				}

				got.Payload = make([]byte, size)
				if err := s.ReceivePayload(got.Payload); err != nil || !bytes.Equal(got.Payload, want.Payload) ||
					string(got.Trace) != "trace" || string(got.Head) != "head" || got.Status != 3 || got.Budget != want.Budget {
					t.Fatalf("%d bytes: %+v, %v", n, got.Status, err)
				}
			}
		})
	}
}

// TestPayloadAsFileDescriptor checks that a payload that is passed as a file descriptor can be read
// like any other payload.
func TestPayloadAsFileDescriptor(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: abstract sockets")
	}

	content := make([]byte, 300_000)
	_, _ = rand.Read(content) // never fails
	path := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}

	v := invite(t, listen(t, "127.0.0.1:0", false), func(c *Conn) {
		for {
			if _, _, err := c.Receive(); err != nil {
				return
			}
			f, err := os.Open(path)
			if err != nil || !c.PassesFiles() || c.SendFile(Frame{Head: []byte("x")}, f, 1000, 200_000) != nil {
				return
			}
			f.Close()
		}
	})

	s, err := Dial(t.Context(), v, time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	for range 3 {
		if err := s.Send(Frame{}); err != nil {
			t.Fatal(err)
		}
		f, n, err := s.Receive()
		if err != nil || string(f.Head) != "x" || !s.FromFile() {
			t.Fatalf("%q, from a file: %v, %v", f.Head, s.FromFile(), err)
		}
		got := make([]byte, n)
		if err := s.ReceivePayload(got); err != nil || !bytes.Equal(got, content[1000:201_000]) {
			t.Fatalf("%d bytes, %v", n, err)
		}
	}
}

// TestUninvitedPeersAreRefused checks that Dial fails with a wrong secret, a wrong id, the wrong TLS mode, or an
// expired invitation.
func TestUninvitedPeersAreRefused(t *testing.T) {
	for _, addr := range []string{"127.0.0.1:0", ":0"} {
		l := listen(t, addr, true)
		good := invite(t, l, echo)
		_, port, err := net.SplitHostPort(good.Addrs[0])
		if err != nil {
			t.Fatal(err)
		}

		good.Addrs, good.Local = []string{"127.0.0.1:" + port}, ""
		for name, spoil := range map[string]func(v *Invitation){
			"another secret":   func(v *Invitation) { v.Secret = random(secretBytes) },
			"another id":       func(v *Invitation) { v.ID = random(idBytes) },
			"not as encrypted": func(v *Invitation) { v.Encrypted = !v.Encrypted },
			"one that has ended": func(v *Invitation) {
				l.mu.Lock()
				defer l.mu.Unlock()
				l.invitees[string(v.ID)].until = time.Now()
			},
		} {
			v := good
			spoil(&v)
			if c, err := Dial(t.Context(), v, time.Now(), nil); err == nil {
				c.Close()
				t.Errorf("%s, %s: let in", addr, name)
			}
		}
	}
}

// TestCorruptFrameIsRejected checks that a frame that was corrupted in transit is rejected.
func TestCorruptFrameIsRejected(t *testing.T) {
	a, b := net.Pipe()
	defer a.Close()
	defer b.Close()

	from, to := newConn(a, time.Time{}), newConn(b, time.Time{})
	good, err := from.encodeHeader(Frame{Head: []byte("head"), Trace: []byte("trace"), Budget: time.Second}, 0, 0)
	if err != nil {
		t.Fatal(err)
	}

	for i := range good {
		spoiled := bytes.Clone(good)
		spoiled[i] ^= 0x10
		to.in.Reset(bytes.NewReader(spoiled))
		if _, _, err := to.Receive(); !errors.Is(err, ErrDamaged) && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("byte %d: %v", i, err)
		}
	}

	to.in.Reset(bytes.NewReader(good))
	if _, _, err := to.Receive(); err != nil {
		t.Error(err)
	}
}

// TestCloseEndsConnections checks that Close does not wait for an idle caller.
func TestCloseEndsConnections(t *testing.T) {
	l := listen(t, "127.0.0.1:0", false)
	served := make(chan struct{})
	v := invite(t, l, func(c *Conn) { close(served); echo(c) })
	s, err := Dial(context.Background(), v, time.Now(), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()

	<-served
	l.Close()
	if _, _, err := s.Receive(); err == nil {
		t.Error("still there")
	}
	if _, err := l.Invite(echo); err == nil {
		t.Error("a closed listener invites")
	}
}
