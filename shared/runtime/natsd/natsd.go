// Package natsd embeds a NATS server with JetStream, for a Hangar that brings
// its own broker and for tests. JetStream syncs every write to disk before it
// acknowledges: it holds the cluster's control state.
package natsd

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// MaxPayloadBytes is the largest message: a block of 8 MiB and what wraps it.
const MaxPayloadBytes = 8<<20 + 64<<10

// maxPendingBytes is how much may wait for one connection.
const maxPendingBytes = 128 << 20

// readyTimeout bounds how long a start may take, recovery of streams included.
const readyTimeout = 60 * time.Second

// User may connect, and may publish and subscribe to the subjects listed
// (patterns); empty lists allow everything.
type User struct {
	Name, Password     string
	Publish, Subscribe []string
}

// Options say how to run a server.
type Options struct {
	// Dir holds the streams. It is created with mode 0700 and locked.
	Dir string
	// Listen is the host:port for clients; port 0 picks a free one. Empty
	// means no socket at all: only InProcess reaches the server.
	Listen string
	// Private lets nobody in at Listen, which a server of a cluster needs all the same: only
	// InProcess reaches it.
	Private bool
	// Hurried does not sync each write, only all of them before Shutdown returns: for who
	// does everything again if the machine goes down before.
	Hurried bool
	// Name of the server, unique in its cluster. Generated when empty.
	Name string
	// MaxPayload in bytes; MaxPayloadBytes by default.
	MaxPayload int32
	// Users or Token restrict who may connect, in-process clients included.
	Users []User
	Token string
	// UsersFile is a file in the format of a NATS server's configuration; the
	// users in it, with their permissions and in their accounts, may connect.
	UsersFile string
	// Account is that of UsersFile in which the server's own process is: see Connect.
	Account string
	// TLSCert and TLSKey are files and turn on TLS for clients on the socket.
	// With TLSCA clients must present a certificate signed by it.
	TLSCert, TLSKey, TLSCA string
	// Cluster, when set, makes the server one of several. It needs Listen.
	Cluster *Cluster
	// Logger gets the server's warnings and errors; slog.Default() when nil.
	Logger *slog.Logger

	self self
}

// Server is a running NATS server.
type Server struct {
	nats    *server.Server
	beside  *server.Server // of one that is Alone; nil else
	lock    *os.File
	tls     *tls.Config // nil without TLS
	hurried string      // the directory to sync at the end; may be empty
	token   string      // of Options
	self    self
}

// Start runs a server and returns once it serves clients and JetStream. Its
// errors say what is wrong in one line: a directory that cannot be written or
// that another server holds, a port in use.
func Start(o Options) (*Server, error) {
	o.self = newSelf()
	opts, err := o.server()
	if err != nil {
		return nil, err
	}
	lock, err := lockDir(o.Dir)
	if err != nil {
		return nil, err
	}
	if len(opts.Accounts) > 0 {
		err = setAside(o.Dir)
	}
	if err == nil && o.Cluster == nil {
		err = forceVerification(o.Dir)
	} else if err == nil {
		err = checkReplica(o.Dir)
	}
	var s *server.Server
	if err == nil {
		s, err = start(opts, o.Logger)
	}
	var beside *server.Server
	if err == nil && o.Cluster != nil && o.Cluster.Alone {
		if beside, err = startCompanion(s, opts); err != nil {
			s.Shutdown()
			s.WaitForShutdown()
		}
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	made := &Server{nats: s, beside: beside, lock: lock, tls: opts.TLSConfig, token: o.Token, self: o.self}
	if o.Hurried {
		made.hurried = o.Dir
	}
	return made, nil
}

// Before is the folder, beside the streams, of those from before there were
// accounts.
const Before = "jetstream.before-accounts"

// setAside renames the streams of a server that had no accounts yet. With
// accounts it cannot serve them, and would call itself unhealthy for ever.
func setAside(dir string) error {
	streams := filepath.Join(dir, server.JetStreamStoreDir)
	accounts, err := os.ReadDir(streams)
	if err != nil {
		if errors.Is(err, os.ErrNotExist) {
			return nil
		}
		return fmt.Errorf("nats: %w", err)
	}
	old := false
	for _, a := range accounts {
		switch a.Name() {
		case server.DEFAULT_GLOBAL_ACCOUNT:
			all, err := os.ReadDir(filepath.Join(streams, a.Name(), "streams"))
			if err != nil && !errors.Is(err, os.ErrNotExist) {
				return fmt.Errorf("nats: %w", err)
			}
			old = len(all) > 0
		case server.DEFAULT_SYSTEM_ACCOUNT:
		default:
			return nil // there is something of an account
		}
	}
	if !old {
		return nil
	}
	aside := filepath.Join(dir, Before)
	if _, err := os.Lstat(aside); err == nil {
		return fmt.Errorf("nats: %s holds streams from before there were accounts, but so does %s: remove one", streams, aside)
	}
	if err := os.Rename(streams, aside); err != nil {
		return fmt.Errorf("nats: %w", err)
	}
	return nil
}

func start(opts *server.Options, logger *slog.Logger) (*server.Server, error) {
	s, err := server.NewServer(opts)
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	switch a := opts.CustomClientAuthentication.(type) {
	case *logins:
		a.serve(s)
	case *private:
		a.nats.Store(s)
	}
	log := newLog(logger)
	log.relayed = opts.Cluster.Advertise != ""
	s.SetLoggerV2(log, false, false, false)
	s.Start()

	if err := awaitReady(s, log.fatal); err != nil {
		s.Shutdown()
		s.WaitForShutdown()
		return nil, err
	}
	return s, nil
}

// awaitReady returns when s serves, or what keeps it from serving.
func awaitReady(s *server.Server, fatal <-chan error) error {
	for began := time.Now(); ; {
		// Short, so that a failed start is reported without delay.
		ready := s.ReadyForConnections(50 * time.Millisecond)
		select {
		case err := <-fatal:
			return err
		default:
		}
		switch {
		case ready && s.JetStreamEnabled():
			return nil
		case ready:
			return errors.New("nats: JetStream did not start")
		case time.Since(began) > readyTimeout:
			return fmt.Errorf("nats: not ready after %v", readyTimeout)
		}
	}
}

// server translates o.
func (o Options) server() (*server.Options, error) {
	opts := &server.Options{
		ServerName:             o.Name,
		DontListen:             o.Listen == "",
		JetStream:              true,
		StoreDir:               o.Dir,
		SyncAlways:             !o.Hurried,
		JetStreamMaxMemory:     256 << 20,
		JetStreamMaxStore:      64 << 30,
		DisableJetStreamBanner: true,
		MaxPayload:             MaxPayloadBytes,
		MaxPending:             maxPendingBytes,
		NoSigs:                 true,
		Authorization:          o.Token,
	}
	if o.MaxPayload != 0 {
		opts.MaxPayload = o.MaxPayload
	}
	var err error
	if o.Listen != "" {
		if opts.Host, opts.Port, err = splitListen(o.Listen); err != nil {
			return nil, err
		}
	}
	if err := o.users(opts); err != nil {
		return nil, err
	}
	if o.TLSCert != "" {
		if opts.TLSConfig, err = o.tls(o.TLSCA); err != nil {
			return nil, err
		}
		opts.TLS, opts.TLSVerify, opts.TLSTimeout = true, o.TLSCA != "", tlsTimeout
	}
	if o.Private {
		opts.CustomClientAuthentication = &private{self: o.self}
	}
	if o.Cluster != nil {
		return opts, o.cluster(opts)
	}
	return opts, nil
}

const (
	tlsTimeout = 5             // seconds of a handshake
	setting    = "HANGAR_NATS" // where an operator says which certificate
)

// tls is the server's certificate and, with ca, that others must have one.
func (o Options) tls(ca string) (*tls.Config, error) {
	c, err := certificate.Files{Cert: o.TLSCert, Key: o.TLSKey, Setting: setting, Log: o.Logger}.Server()
	if err != nil || ca == "" {
		return c, err
	}
	pem, err := smallfile.Read(ca)
	if err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	c.ClientAuth, c.ClientCAs = tls.RequireAndVerifyClientCert, x509.NewCertPool()
	if !c.ClientCAs.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("nats: there are no certificates in %s", ca)
	}
	return c, nil
}

func (o Options) users(opts *server.Options) error {
	for _, u := range o.Users {
		opts.Users = append(opts.Users, u.server())
	}
	if o.UsersFile == "" {
		return nil
	}
	file, err := server.ProcessConfigFile(o.UsersFile)
	if err != nil {
		return fmt.Errorf("nats: users: %w", err)
	}
	if len(file.Users)+len(file.Nkeys) == 0 {
		return fmt.Errorf("nats: there are no users in %s", o.UsersFile)
	}
	opts.Users, opts.Nkeys, opts.AuthTimeout = append(opts.Users, file.Users...), file.Nkeys, file.AuthTimeout
	opts.Accounts = file.Accounts
	if o.self.name != "" { // or everybody without a name and a password would be let in
		opts.Users = append(opts.Users, o.self.user(opts.Accounts, o.Account))
	}
	if len(file.Nkeys) == 0 { // logins knows passwords only
		l := newLogins(o.UsersFile, opts.Users, cmp.Or(o.Logger, slog.Default()))
		l.self = o.self
		opts.CustomClientAuthentication = l
	}
	return nil
}

func (u User) server() *server.User {
	su := &server.User{Username: u.Name, Password: u.Password}
	if len(u.Publish)+len(u.Subscribe) == 0 {
		return su
	}
	su.Permissions = &server.Permissions{Response: &server.ResponsePermission{
		MaxMsgs: server.DEFAULT_ALLOW_RESPONSE_MAX_MSGS, Expires: server.DEFAULT_ALLOW_RESPONSE_EXPIRATION,
	}}
	if len(u.Publish) > 0 {
		su.Permissions.Publish = &server.SubjectPermission{Allow: u.Publish}
	}
	if len(u.Subscribe) > 0 {
		su.Permissions.Subscribe = &server.SubjectPermission{Allow: u.Subscribe}
	}
	return su
}

// splitListen reads host:port; the server takes -1, not 0, for any free port.
func splitListen(addr string) (host string, port int, err error) {
	host, p, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, fmt.Errorf("nats: listen address %q: %w", addr, err)
	}
	if port, err = strconv.Atoi(p); err != nil || port < 0 || port > 65535 {
		return "", 0, fmt.Errorf("nats: listen address %q: port must be 0 to 65535", addr)
	}
	return host, cmp.Or(port, server.RANDOM_PORT), nil
}

// lockDir creates dir, checks that it can be written and keeps other servers
// out for as long as the file is open: JetStream itself does not.
func lockDir(dir string) (*os.File, error) {
	if dir == "" {
		return nil, errors.New("nats: no directory for JetStream given")
	}
	if err := privatedir.Make(dir); err != nil {
		return nil, fmt.Errorf("nats: data directory: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "LOCK"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("nats: data directory: %w", err)
	}
	if err := osfile.TryLock(f); err != nil {
		_ = f.Close()
		if errors.Is(err, osfile.ErrLocked) {
			return nil, fmt.Errorf("nats: data directory %s is in use by another process", dir)
		}
		return nil, fmt.Errorf("nats: locking data directory %s: %w", dir, err)
	}
	return f, nil
}

// ClientURL is where clients on this machine connect; empty without a socket.
func (s *Server) ClientURL() string {
	if s.nats.Addr() == nil {
		return ""
	}
	return s.nats.ClientURL()
}

// RoutesAddr is where other servers of the cluster connect; nil for one that is alone.
func (s *Server) RoutesAddr() net.Addr {
	if a := s.nats.ClusterAddr(); a != nil {
		return a
	}
	return nil
}

// InProcess connects without a socket; see rpc.Options.
func (s *Server) InProcess() nats.InProcessConnProvider { return s.nats }

// Shutdown stops the server and returns when all is on disk and released.
func (s *Server) Shutdown() {
	for _, x := range []*server.Server{s.beside, s.nats} {
		if x != nil {
			x.Shutdown()
			x.WaitForShutdown()
		}
	}
	if s.hurried != "" {
		if err := syncAll(s.hurried); err != nil {
			slog.Error("cannot sync the files of NATS: a power failure may lose recent writes", "dir", s.hurried, "error", err)
		}
	}
	_ = s.lock.Close() // a local server has none
}

// syncAll makes everything below a directory durable.
func syncAll(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return osfile.Sync(path)
	})
}
