package target

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/domain/setting"
)

// address is the parsed URL of a target, with the options that the operator gave.
type address struct {
	*url.URL
	// secret is the password or token that follows the URL after a space.
	secret string
	// tls is nil for a connection without encryption.
	tls *tls.Config

	// options holds the URL options that have not been read yet. The field `known` lists the option
	// names that the target supports.
	options url.Values
	known   []string
	// wrong is the error for the first option with an invalid value.
	wrong error
}

// newAddress parses the options of a URL. A webhook's options are in the fragment, because the
// query is sent to the webhook.
func newAddress(u *url.URL, s scheme, secret string) (a *address, err error) {
	text := u.RawQuery
	if s.kind == setting.WebhookTarget {
		text = u.EscapedFragment()
	}
	a = &address{URL: u, secret: secret}
	if a.options, err = url.ParseQuery(strings.ReplaceAll(text, "+", "%2B")); err != nil { // keep the + of base64 values
		return nil, errors.New("options are written NAME=VALUE&NAME=VALUE, with %25 for a percent sign")
	}
	if s.secure {
		a.tls, err = a.tlsConfig()
	}
	return a, err
}

// values returns all values of an option and marks the option as read.
func (a *address) values(name string) []string {
	all := a.options[name]
	delete(a.options, name)
	a.known = append(a.known, name)
	return all
}

// text returns the value of an option, or "" if it is not set.
func (a *address) text(name string) string { return cmp.Or(a.values(name)...) }

// choice returns an option that must be one of the given values. The first of the values is the
// default.
func (a *address) choice(name string, values ...string) string {
	v := cmp.Or(a.text(name), values[0])
	if !slices.Contains(values, v) {
		a.wrong = cmp.Or(a.wrong, fmt.Errorf("the option %s must be one of: %s", name, strings.TrimPrefix(strings.Join(values, ", "), ", ")))
	}
	return v
}

// number returns an integer option within the given bounds. The default is the lower bound.
func (a *address) number(name string, least, most int) int {
	n, err := strconv.Atoi(cmp.Or(a.text(name), strconv.Itoa(least)))
	if err != nil || n < least || n > most {
		a.wrong = cmp.Or(a.wrong, fmt.Errorf("the option %s must be a number from %d to %d", name, least, most))
	}
	return n
}

// optionError returns an error for an invalid or unknown option. Call optionError after the target
// has read all its options.
func (a *address) optionError() error {
	if a.wrong != nil {
		return a.wrong
	}
	for _, name := range slices.Sorted(maps.Keys(a.options)) {
		if a.options.Get(name) != "" { // a name without a value is an ordinary URL fragment
			return fmt.Errorf("%s:// has no option %.20q; there are: %s", a.Scheme, name, strings.Join(a.known, ", "))
		}
	}
	return nil
}

// name returns the path of the URL, which is a topic, a subject or a key.
func (a *address) name() string { return strings.TrimPrefix(a.Path, "/") }

// credentials returns the user and password. A secret after the URL takes precedence over a
// password in the URL.
func (a *address) credentials() (user, password string) {
	password, _ = a.User.Password()
	return a.User.Username(), cmp.Or(a.secret, password)
}

// hostPort returns the host and port. The two arguments are the default ports without and with TLS.
func (a *address) hostPort(plain, secure string) string {
	if a.tls != nil {
		plain = secure
	}
	return net.JoinHostPort(a.Hostname(), cmp.Or(a.Port(), plain))
}

// tlsConfig builds the TLS configuration from the URL options `verify`, `ca`, `cert` and `key`.
func (a *address) tlsConfig() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: a.choice("verify", "on", "off") == "off"}
	if file := a.text("ca"); file != "" {
		pem, err := smallfile.Read(file)
		if err != nil {
			return nil, fmt.Errorf("the option ca: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("the option ca: %s holds no certificate in PEM", file)
		}
	}

	cert, key := a.text("cert"), a.text("key")
	if cert == "" && key == "" {
		return c, nil
	}

	// The certificate and key files are read for each connection, so that a renewed certificate needs
	// no restart.
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		pair, err := smallfile.KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("the options cert and key: %w", err)
		}
		return &pair, nil
	}
	_, err := c.GetClientCertificate(nil)
	return c, err
}

// dial connects to a host, with TLS if the URL scheme requires it.
func (a *address) dial(ctx context.Context, network, host string) (net.Conn, error) {
	plain := &net.Dialer{Timeout: connectTimeout}
	if a.tls == nil {
		return plain.DialContext(ctx, network, host)
	}
	return (&tls.Dialer{NetDialer: plain, Config: a.tls}).DialContext(ctx, network, host)
}
