package natsd

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/crypto/bcrypt"
)

func hash(t *testing.T, password string) string {
	t.Helper()
	h, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
	if err != nil {
		t.Fatal(err)
	}
	return string(h)
}

// writeAt writes a file with an explicit modification time, because file system timestamps are
// coarse.
func writeAt(t *testing.T, path string, content []byte, at time.Time) {
	t.Helper()
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chtimes(path, at, at); err != nil {
		t.Fatal(err)
	}
}

// TestPasswordRotationWithoutRestart: a new password works without a restart. The old password
// works until its grace period ends, and the connections that used it are then closed.
func TestPasswordRotationWithoutRestart(t *testing.T) {
	dir := t.TempDir()
	users, began := filepath.Join(dir, "users.conf"), time.Now()
	config := func(password string) []byte {
		return fmt.Appendf(nil, `accounts { A { users: [{user: meta, password: %q, permissions: {publish: "a", subscribe: "_INBOX.>"}}] } }`, hash(t, password))
	}
	writeAt(t, users, config("old"), began)
	opts, err := Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", UsersFile: users, Logger: slog.New(slog.DiscardHandler)}.server()
	if err != nil {
		t.Fatal(err)
	}
	s, err := start(opts, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	enter := func(user, password string) (*nats.Conn, error) {
		c, err := nats.Connect(s.ClientURL(), nats.UserInfo(user, password), nats.NoReconnect())
		if err == nil {
			t.Cleanup(c.Close)
		}
		return c, err
	}
	check := func(when string, want map[string]bool) {
		t.Helper()
		for password, welcome := range want {
			if _, err := enter("meta", password); (err == nil) != welcome {
				t.Errorf("%s: %q: %v", when, password, err)
			}
		}
	}
	check("at first", map[string]bool{"old": true, "new": false, "": false})
	if _, err := enter("", ""); err == nil {
		t.Error("a client without a name is let in")
	}

	lend := func(until time.Time, at time.Time) {
		b, err := json.Marshal(map[string][]Earlier{"meta": {{Hash: hash(t, "old"), Until: until}}})
		if err != nil {
			t.Fatal(err)
		}
		writeAt(t, filepath.Join(dir, EarlierFile), b, at)
	}
	lend(began.Add(time.Hour), began)
	writeAt(t, users, config("new"), began.Add(time.Second))
	check("after the change", map[string]bool{"old": true, "new": true, "other": false})

	// The login must happen before the old password expires, and a busy machine can miss that
	// deadline.
	var c *nats.Conn
	for lifetime := 500 * time.Millisecond; c == nil; lifetime *= 2 {
		until := time.Now().Add(lifetime)
		lend(until, began.Add(2*lifetime))
		if c, err = enter("meta", "old"); err != nil && time.Now().Before(until) {
			t.Fatal(err)
		}
	}
	if ended := c.StatusChanged(nats.CLOSED); !c.IsClosed() {
		select {
		case <-ended:
		case <-time.After(time.Minute):
			t.Error("a connection outlives the password that it was made with")
		}
	}
	check("after its time", map[string]bool{"old": false, "new": true})
}
