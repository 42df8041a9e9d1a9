package natsd_test

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/runtime/natsd"
)

// TestProxyGivesTheRightsOfOneUser: a client has the permissions of the user that the caller of
// Proxy has chosen, regardless of its first or a later CONNECT.
func TestProxyGivesTheRightsOfOneUser(t *testing.T) {
	users := filepath.Join(t.TempDir(), "users.conf")
	config := `accounts { A { users: [{user: low, password: a, permissions: {publish: "mine"}}, {user: high, password: b}] } }`
	if err := os.WriteFile(users, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}

	s := start(t, natsd.Options{Dir: t.TempDir(), UsersFile: users, Account: "A"})
	const connect, mine, other = "CONNECT {\"verbose\":false}\r\n", "PUB mine 0\r\n\r\nPING\r\n", "PUB other 0\r\n\r\nPING\r\n"
	for name, c := range map[string]struct{ says, want string }{
		"its own subject":       {connect + mine, "PONG"},
		"another subject":       {connect + other, "Permissions Violation"},
		"another name":          {"CONNECT {\"user\":\"high\",\"User\":\"high\"}\r\n" + other, "Permissions Violation"},
		"another name, later":   {connect + "CONNECT {\"user\":\"high\"}\r\n" + other, "Authorization Violation"},
		"no CONNECT":            {other, "EOF"},
		"an endless first line": {"CONNECT " + strings.Repeat(" ", 1<<20), "EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()

			_ = near.SetDeadline(time.Now().Add(time.Minute))
			go func() { _ = s.Proxy(far, "low") }()
			answers := bufio.NewReader(near)
			if info, err := answers.ReadString('\n'); err != nil || !strings.HasPrefix(info, "INFO") {
				t.Fatalf("got %q, %v; want an INFO line", info, err)
			}

			go fmt.Fprint(near, c.says)
			got, err := answers.ReadString('\n')
			if got = fmt.Sprint(got, err); !strings.Contains(got, c.want) {
				t.Errorf("the server answers %q, want %q", got, c.want)
			}
		})
	}
}
