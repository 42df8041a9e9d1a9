package natsd

import (
	"crypto/subtle"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/crypto/bcrypt"
)

// EarlierFile is the name of a JSON file beside Options.UsersFile. The file lists each user's
// replaced passwords, which remain valid for a grace period.
const EarlierFile = "earlier-passwords.json"

// Earlier is a password that was replaced.
type Earlier struct {
	Hash  string    `json:"hash"` // bcrypt
	Until time.Time `json:"until"`
}

// logins authenticates clients against the current passwords in the users file and in EarlierFile.
// The set of users and their permissions stay as they were when the server started.
type logins struct {
	path string
	log  *slog.Logger
	now  func() time.Time
	self self

	mu             sync.Mutex
	nats           *server.Server         // guarded by mu; nil until serve is called
	users          map[string]server.User // guarded by mu; with the current passwords
	earlier        map[string][]Earlier   // guarded by mu
	usersModTime   time.Time              // guarded by mu; of the users file when it was last read
	earlierModTime time.Time              // guarded by mu; of EarlierFile when it was last read
}

var _ server.Authentication = (*logins)(nil)

func newLogins(path string, users []*server.User, log *slog.Logger) *logins {
	l := &logins{path: path, log: log, now: time.Now, users: map[string]server.User{}, usersModTime: modTime(path)}
	for _, u := range users {
		l.users[u.Username] = *u
	}
	return l
}

// modTime returns the modification time of a file, or zero if it does not exist.
func modTime(path string) time.Time {
	st, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return st.ModTime()
}

// serve sets the NATS server in which accounts are looked up. serve must be called before clients
// connect.
func (l *logins) serve(s *server.Server) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.nats = s
}

// Check implements server.Authentication.
func (l *logins) Check(c server.ClientAuthentication) bool {
	given := c.GetOpts()
	l.mu.Lock()
	l.refresh()
	user, known := l.users[given.Username]
	earlier, nats := l.earlier[given.Username], l.nats
	l.mu.Unlock()
	if !known || nats == nil {
		return false
	}

	if !l.isProxied(c) && !passwordMatches(user.Password, given.Password) {
		until := l.earlierExpiry(earlier, given.Password)
		if until.IsZero() {
			return false
		}
		user.ConnectionDeadline = until // the client then reconnects with the new password
	}

	if user.Account != nil {
		a, err := nats.LookupAccount(user.Account.Name)
		if err != nil {
			return false
		}
		user.Account = a
	}
	c.RegisterUser(&user)
	return true
}

// isProxied reports whether Server.Proxy has logged a client in.
func (l *logins) isProxied(c server.ClientAuthentication) bool {
	from := c.RemoteAddress()
	given := c.GetOpts()
	return l.self.password != "" && from != nil && from.Network() == inProcess && passwordMatches(l.self.proxyPassword(given.Username), given.Password)
}

// earlierExpiry returns the end of the grace period if the presented password was replaced but is
// still valid. For any other password, earlierExpiry returns zero.
func (l *logins) earlierExpiry(earlier []Earlier, given string) time.Time {
	for _, e := range earlier {
		if l.now().Before(e.Until) && passwordMatches(e.Hash, given) {
			return e.Until
		}
	}
	return time.Time{}
}

// passwordMatches compares a password with the stored one, which is in plaintext or a bcrypt hash.
func passwordMatches(stored, given string) bool {
	if strings.HasPrefix(stored, "$2") {
		return bcrypt.CompareHashAndPassword([]byte(stored), []byte(given)) == nil
	}
	return subtle.ConstantTimeCompare([]byte(stored), []byte(given)) == 1
}

// refresh rereads the users file and EarlierFile if they have changed. Checking both modification
// times at each login is cheaper than the bcrypt comparison. The caller holds mu.
func (l *logins) refresh() {
	if at := modTime(l.path); !at.Equal(l.usersModTime) && !at.IsZero() {
		file, err := server.ProcessConfigFile(l.path)
		if err != nil {
			l.log.Warn("cannot load the changed users file", "file", l.path, "err", err)
			return
		}

		l.usersModTime = at
		for _, u := range file.Users {
			if known, ok := l.users[u.Username]; ok {
				known.Password = u.Password
				l.users[u.Username] = known
			}
		}
		l.log.Info("the passwords of users were read again", "file", l.path)
	}

	path := filepath.Join(filepath.Dir(l.path), EarlierFile)
	at := modTime(path)
	if at.Equal(l.earlierModTime) {
		return
	}

	earlier, err := ReadEarlier(path)
	if err != nil {
		l.log.Warn("earlier passwords are not accepted", "file", path, "err", err)
	}
	l.earlier, l.earlierModTime = earlier, at
}

// ReadEarlier reads an EarlierFile. A missing file yields nil.
func ReadEarlier(path string) (map[string][]Earlier, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var all map[string][]Earlier
	err = json.Unmarshal(b, &all)
	return all, err
}

// inProcess is the network name of the connections from Server.InProcess, which use net.Pipe.
const inProcess = "pipe"

// systemUser is the user with which Server.Expel logs in to the system account of a server with
// Options.Private. The user has the same password as the server's own process.
const systemUser = "orders"

// private is an authenticator that accepts in-process connections only.
type private struct {
	self self
	nats atomic.Pointer[server.Server] // set before there are clients
}

// Check implements server.Authentication.
func (p *private) Check(c server.ClientAuthentication) bool {
	from := c.RemoteAddress()
	if from == nil || from.Network() != inProcess {
		return false
	}
	if given := c.GetOpts(); given.Username == systemUser && given.Password == p.self.password {
		c.RegisterUser(&server.User{Username: systemUser, Account: p.nats.Load().SystemAccount()})
	}
	return true
}
