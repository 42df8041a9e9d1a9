package natsd

import (
	"crypto/rand"
	"fmt"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/freespace"
)

// minFreeBytes is the free disk space that the control state needs: room for a few large records
// and for the server's own files.
const minFreeBytes = 32 << 20

// Trouble returns the reason why the server cannot store the control state, or "". The other
// servers of a cluster continue without a failed server, so nothing else reveals that a replica is
// missing.
func (s *Server) Trouble() string {
	if err := s.Gone(); err != nil {
		return err.Error()
	}
	if free, err := freespace.Ask(s.lock.Name()); err == nil && free < minFreeBytes {
		return fmt.Sprintf("its disk has %d MiB free: make room there", free>>20)
	}
	// Healthz would also check the listeners, and fails if the listener check takes more than a
	// millisecond.
	if !s.nats.JetStreamEnabled() {
		return "JetStream not enabled: restart the server once its disk is in order"
	}
	return ""
}

// self holds the credentials of the server's own process, for servers that have accounts. The
// password is random for each start, and never leaves the process.
type self struct{ name, password string }

func newSelf() self { return self{"server-" + rand.Text(), rand.Text()} }

// user returns the NATS user of the server's own process, in the account with the given name.
func (u self) user(accounts []*server.Account, name string) *server.User {
	user := &server.User{Username: u.name, Password: u.password}
	for _, a := range accounts {
		if a.Name == name {
			user.Account = a
		}
	}
	return user
}

// Connect returns an in-process connection to the server, with the credentials of Login.
func (s *Server) Connect() (*nats.Conn, error) {
	who := nats.UserInfo(s.self.name, s.self.password)
	if s.token != "" {
		who = nats.Token(s.token)
	}
	nc, err := nats.Connect("", nats.Name("NATS server"), nats.InProcessServer(s.nats), who)
	if err != nil {
		return nil, fmt.Errorf("nats: connect to itself: %w", err)
	}
	return nc, nil
}
