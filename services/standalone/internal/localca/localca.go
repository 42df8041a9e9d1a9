// Package localca serves HTTPS with a certificate from a CA in the server's data directory.
package localca

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Config holds the settings of the local CA.
type Config struct {
	Enabled bool     `env:"HANGAR_TLS_LOCAL" envDefault:"false" desc:"Serve HTTPS with a certificate from a local CA, which the first start creates in the data directory"`
	Names   []string `env:"HANGAR_TLS_LOCAL_NAMES" desc:"Host names and IP addresses for that certificate besides those of this machine, comma separated"`
}

// CA is the local CA of a server, with the settings of the services that use it.
type CA struct {
	Config
	// Dir is the data directory.
	Dir     string
	Gateway *gateway.Config
	Admin   *admin.Config
}

// localCADir is the directory of the local CA within the data directory.
const localCADir = "tls"

// File returns the path of the local CA's certificate within the data directory, or "" if the
// server does not use a local CA. With HANGAR_TLS_DOMAIN, the server still uses the local CA for
// all other host names. The command line and health checks connect to loopback, and must work while
// there is no public certificate.
func (c CA) File() string {
	if !c.Enabled && len(c.Gateway.ACME.Names()) == 0 {
		return ""
	}
	return filepath.Join(localCADir, secrets.LocalCAFile)
}

// Validate checks the settings of the local CA.
func (c CA) Validate() error {
	switch {
	case c.File() == "" && len(c.Names) > 0:
		return errors.New("HANGAR_TLS_LOCAL_NAMES needs HANGAR_TLS_LOCAL=true")
	case c.File() == "":
		return nil
	case c.Gateway.TLSCert+c.Admin.TLSCert != "":
		return errors.New("HANGAR_TLS_DOMAIN and HANGAR_TLS_LOCAL replace HANGAR_TLS_CERT and HANGAR_ADMIN_TLS_CERT: set only one of the two kinds")
	}

	for _, name := range c.localNames() {
		if !secrets.ValidName(name) {
			return fmt.Errorf("HANGAR_TLS_LOCAL_NAMES: %q is not a host name or IP address: write it like nas.lan or 192.168.1.5, without scheme or port", name)
		}
	}
	return nil
}

// localNames returns the host names that the local certificate must cover, according to the
// settings.
func (c CA) localNames() (names []string) {
	add := func(name string) { names = append(names, strings.ToLower(name)) }
	for _, name := range c.Names {
		add(strings.TrimSpace(name))
	}

	for _, addr := range []string{c.Gateway.S3Addr, c.Gateway.K2VAddr, c.Gateway.WebAddr, c.Admin.Addr} {
		if host, _, err := net.SplitHostPort(addr); err == nil && secrets.ValidName(strings.ToLower(host)) && !net.ParseIP(host).IsUnspecified() {
			add(host)
		}
	}

	for _, root := range []string{c.Gateway.RootDomain, c.Gateway.WebRootDomain} {
		if root = strings.Trim(root, "."); root != "" {
			add(root)
			add("*." + root)
		}
	}
	return names
}

// Use creates the local certificate if the settings require it, and configures the services
// to use the certificate. The returned notice has the fingerprints and the command that trusts the
// CA.
func (c CA) Use() (notice string, err error) {
	if c.File() == "" {
		return "", nil
	}

	dir := filepath.Join(c.Dir, localCADir)
	prints, err := secrets.MakeLocal(dir, c.localNames(), secrets.Date{Now: time.Now()})
	if err != nil {
		return "", err
	}

	file := filepath.Join(dir, secrets.LocalServerFile)
	c.Gateway.TLSCert, c.Gateway.TLSKey, c.Admin.TLSCert, c.Admin.TLSKey = file, file, file, file
	notice = "HTTPS uses a local CA."
	if names := c.Gateway.ACME.Names(); len(names) > 0 {
		notice = fmt.Sprintf("HTTPS uses ACME certificates for %s: hangar status warns while one is missing.\nOther names and addresses use a local CA.", strings.Join(names, ", "))
	}

	ca := filepath.Join(c.Dir, c.File())
	return fmt.Sprintf("%s\n\n  CA certificate  %s\n  CA SHA-256      %s\n  Server SHA-256  %s\n  To trust it     %s",
		notice, ca, prints.CA, prints.Server, trustCommand(runtime.GOOS, ca)), nil
}

// trustCommand returns the command that adds a CA to the trust store of an operating system. For
// Linux, the result is the Debian command.
func trustCommand(system, ca string) string {
	ca = shell.PathOn(system, ca)
	switch system {
	case "darwin":
		return "sudo security add-trusted-cert -d -r trustRoot -k /Library/Keychains/System.keychain " + ca
	case "windows":
		return "certutil -addstore Root " + ca
	case "freebsd":
		return "mkdir -p /usr/local/etc/ssl/certs && cp " + ca + " /usr/local/etc/ssl/certs/hangar.crt && certctl rehash"
	}
	return "sudo cp " + ca + " /usr/local/share/ca-certificates/hangar.crt && sudo update-ca-certificates"
}

// Renew checks whether the local certificate needs renewal: daily, and within a minute
// after the clock has been corrected. The services reload a changed certificate file by themselves.
// Without a guard, the wall clock counts as certain.
func (c CA) Renew(g *lifecycle.Group, jobs *work.Set, log *slog.Logger, guard *process.ClockGuard) {
	if c.File() == "" {
		return
	}

	dir := filepath.Join(c.Dir, localCADir)
	names := c.localNames()
	when := work.Schedule{Period: 24 * time.Hour, Poll: time.Minute}
	var checked secrets.Date
	g.Go("local certificate", func(ctx context.Context) error {
		return jobs.Repeat(ctx, "local-certificate", when, func(ctx context.Context) error {
			date := secrets.Date{Now: time.Now().Round(0), Certain: guard == nil || !guard.Jumped()}
			elapsed := date.Now.Sub(checked.Now)
			if date.Certain == checked.Certain && elapsed >= 0 && elapsed < when.Period {
				return work.ErrNotDue
			}

			checked = date
			_, err := secrets.MakeLocal(dir, names, date)
			if err != nil {
				log.WarnContext(ctx, "cannot renew the local certificate", "error", err)
			}
			return err
		})
	})
}
