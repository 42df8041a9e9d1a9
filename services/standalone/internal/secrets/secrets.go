// Package secrets makes what the processes of a cluster must keep to themselves
// or show each other: certificates, passwords, tokens, and the users of the
// message broker. Each process gets a folder of its own, so that it can be given
// that and nothing else.
//
//	ca.crt, ca.key           the authority that signs the cluster's certificates
//	credentials.json         how operators reach the cluster
//	nats/                    users.conf (hashes and permissions), tls.*, cluster.secret,
//	                         earlier-passwords.json
//	gateway/ meta/ blocks/   nats.password; the gateway also tls.*
//	admin/                   nats.password, control.password, admin.token, tls.*
//	balancer/                tls.pem
//
// Each folder holds a copy of ca.crt. Everything but that has mode 0600.
package secrets

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/crypto/bcrypt"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// Options say what to make.
type Options struct {
	// Dir holds everything. What is there already stays as it is.
	Dir string
	// Hosts are further names and addresses of the S3 endpoint and the Admin API.
	Hosts []string
	// NATSHosts are further names of the NATS servers.
	NATSHosts []string
	// S3Endpoint, K2VEndpoint and AdminEndpoint are the URLs at which the cluster
	// is reached; empty ones stay as they are, at first those of this machine. AdminEndpoint
	// may be a comma-separated list.
	S3Endpoint, K2VEndpoint, AdminEndpoint string
	// Region is recorded in credentials.json, unless it is empty.
	Region string
	// NewPasswords are services whose password for NATS is changed. The one before
	// holds for a day more.
	NewPasswords []string
	// Renew makes all certificates anew, not only those that end within a year.
	Renew bool
	// Owner is the user id that the processes run with; -1 leaves the files to
	// whoever makes them.
	Owner int
	// Notices, unless nil, gets a line for each certificate that is replaced.
	Notices io.Writer
}

// local are names under which an endpoint is reached on its machine.
var local = []string{"localhost", "127.0.0.1", "::1"}

// Make makes what is missing. The broker's users are made anew each time:
// their passwords stay, but what they may do follows the program. So are certificates
// in their last year, or if they lack a name.
func Make(o Options) error {
	for _, s := range o.NewPasswords {
		if !slices.ContainsFunc(broker.Users(), func(u broker.User) bool { return u.Service == s }) {
			return fmt.Errorf("unknown service %q: the services are gateway, meta, blocks and admin", s)
		}
	}
	if err := privatedir.Make(o.Dir); err != nil {
		return err
	}
	m := &maker{Options: o}
	if err := m.authority("Hangar cluster authority"); err != nil {
		return err
	}
	public := slices.Concat(strings.Fields(strings.Join(o.Hosts, " ")), local)
	for i, host := range public {
		public[i] = strings.Trim(host, "[]") // an IPv6 address as in a URL
	}
	for _, p := range []struct {
		folder string
		hosts  []string // none: it needs no certificate
	}{
		{"nats", slices.Concat([]string{"nats-1", "nats-2", "nats-3", "nats"}, o.NATSHosts, local)},
		{"gateway", append([]string{"gateway"}, public...)},
		{"balancer", append([]string{"balancer"}, public...)},
		{"admin", append([]string{"admin", "admin-1", "admin-2"}, public...)},
		{"meta", nil}, {"blocks", nil},
	} {
		if err := m.folder(p.folder, p.hosts); err != nil {
			return fmt.Errorf("%s: %w", p.folder, err)
		}
	}
	if err := m.users(); err != nil {
		return err
	}
	if _, err := m.once("nats/cluster.secret", catalog.NewSecret); err != nil {
		return err
	}
	if err := m.access(); err != nil {
		return err
	}
	return m.ownOperatorFiles()
}

// ownOperatorFiles lets the owner of m.Dir read the files that root, such as in a container, has
// created there.
func (m *maker) ownOperatorFiles() error {
	info, err := os.Stat(m.Dir)
	if err != nil {
		return err
	}
	if uid, gid, _ := osfile.Owner(info); os.Geteuid() == 0 && uid != 0 {
		for _, name := range []string{"ca.crt", "ca.key", datadir.AccessFile} {
			err = errors.Join(err, os.Lchown(filepath.Join(m.Dir, name), uid, gid))
		}
	}
	return err
}

type maker struct {
	Options
	ca *authority
}

// folder makes the folder of a process, with its certificate if it needs one.
func (m *maker) folder(name string, hosts []string) error {
	dir := filepath.Join(m.Dir, name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := m.own(dir); err != nil {
		return err
	}
	if err := m.write(filepath.Join(name, "ca.crt"), m.ca.pem); err != nil || hosts == nil {
		return err
	}
	names, exists, err := m.checkRenewal(dir, hosts)
	if err != nil || exists && names == nil {
		return err
	}
	for _, h := range names {
		if !slices.Contains(hosts, h) {
			hosts = append(hosts, h)
		}
	}
	if err := m.writeCertificate(name, hosts); err != nil || !exists || m.Notices == nil {
		return err
	}
	_, err = fmt.Fprintf(m.Notices, "The certificate in %s was replaced, and lasts %d years. Update any copies of it, and see hangar init renew.\n", dir, certificateYears)
	return err
}

// writeCertificate issues the certificate of a process.
func (m *maker) writeCertificate(name string, hosts []string) error {
	cert, key, err := m.ca.issue(name, hosts)
	if err != nil {
		return err
	}
	if name == "balancer" { // HAProxy wants both in one file, where an operator may have put another certificate
		if has, err := smallfile.Read(filepath.Join(m.Dir, name, "tls.pem")); err != nil || m.issued(has) != nil {
			if err := m.write("balancer/tls.pem", append(bytes.Clone(cert), key...)); err != nil {
				return err
			}
		}
	}
	if err := m.write(filepath.Join(name, "tls.crt"), cert); err != nil {
		return err
	}
	return m.write(filepath.Join(name, "tls.key"), key)
}

// users makes a password for each user of the broker, and the file with their
// hashes and permissions.
func (m *maker) users() error {
	hashes, changed := map[string]string{}, map[string]string{}
	earlier, err := m.earlier()
	if err != nil {
		return err
	}
	for _, u := range broker.Users() {
		password, err := m.once(PasswordFile(u), catalog.NewSecret)
		if err != nil {
			return err
		}
		if slices.Contains(m.NewPasswords, u.Service) {
			if err := earlier.retire(u.Name, password); err != nil {
				return err
			}
			password = catalog.NewSecret()
			changed[PasswordFile(u)] = password + "\n"
		}
		// The least cost will do: a password of 256 random bits cannot be guessed.
		hash, err := bcrypt.GenerateFromPassword([]byte(password), bcrypt.MinCost)
		if err != nil {
			return err
		}
		hashes[u.Name] = string(hash)
	}
	var b bytes.Buffer
	if err := broker.WriteConfig(&b, hashes); err != nil {
		return err
	}
	// Servers know the new passwords before anybody has them.
	if err := m.writeEarlier(earlier); err != nil {
		return err
	}
	if err := m.write("nats/users.conf", b.Bytes()); err != nil {
		return err
	}
	for name, password := range changed {
		if err := m.write(name, []byte(password)); err != nil {
			return err
		}
	}
	return nil
}

// PasswordFile is where the password of a user is, below Options.Dir.
func PasswordFile(u broker.User) string {
	if u.Name == u.Service {
		return u.Service + "/nats.password"
	}
	return u.Service + "/" + u.Name + ".password"
}

// access makes the admin token, the first key, and the file that says how to
// reach the cluster.
func (m *maker) access() error {
	token, err := m.once(datadir.AdminTokenFile, catalog.NewSecret)
	if err != nil {
		return err
	}
	a, err := datadir.ReadAccess(m.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		a, err = datadir.Access{Region: "hangar", AccessKey: catalog.NewKeyID(), SecretKey: catalog.NewSecret(), CA: "ca.crt"}, nil
	}
	if err != nil {
		return err
	}
	a.AdminToken = token // a run that was cut short may have made it anew
	a.Region = cmp.Or(m.Region, a.Region)
	a.S3Endpoint = cmp.Or(dialable(m.S3Endpoint), a.S3Endpoint, "https://127.0.0.1:3900")
	a.K2VEndpoint = cmp.Or(dialable(m.K2VEndpoint), a.K2VEndpoint, "https://127.0.0.1:3904")
	if m.AdminEndpoint != "" {
		a.AdminEndpoint, a.AdminFallbacks, _ = strings.Cut(dialable(m.AdminEndpoint), ",")
	}
	a.AdminEndpoint = cmp.Or(a.AdminEndpoint, "https://127.0.0.1:3903")
	return datadir.WriteAccess(m.Dir, a)
}

// dialable replaces the wildcard address in the URL of a listener with loopback.
func dialable(endpoint string) string {
	return strings.NewReplacer("//0.0.0.0:", "//127.0.0.1:", "//[::]:", "//[::1]:").Replace(endpoint)
}

// once returns what the file holds; if there is none it is made.
func (m *maker) once(name string, make func() string) (string, error) {
	b, err := smallfile.Read(filepath.Join(m.Dir, name))
	if err == nil {
		return strings.TrimSpace(string(b)), nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	s := make()
	return s, m.write(name, []byte(s+"\n"))
}

// write replaces a file atomically and durably. The authority's certificate is no secret.
func (m *maker) write(name string, content []byte) error {
	f, err := atomicfile.Create(filepath.Join(m.Dir, name))
	if err != nil {
		return err
	}
	defer f.Discard()
	_, err = f.Write(content)
	if err == nil && filepath.Base(name) == "ca.crt" {
		err = f.Chmod(0o644)
	}
	if err != nil {
		return err
	}
	if filepath.Dir(name) != "." {
		if err := m.own(f.Name()); err != nil {
			return err
		}
	}
	return f.Commit()
}

// own gives a file of a process to its user.
func (m *maker) own(path string) error {
	if folder := filepath.Dir(path); m.Owner < 0 && os.Geteuid() == 0 && folder != filepath.Clean(m.Dir) {
		info, err := os.Stat(folder) // an earlier run has given it to the process's user
		if err != nil {
			return err
		}
		if uid, gid, _ := osfile.Owner(info); uid != 0 {
			return os.Lchown(path, uid, gid)
		}
	}
	if m.Owner < 0 || m.Owner == os.Getuid() {
		return nil
	}
	return os.Chown(path, m.Owner, m.Owner)
}
