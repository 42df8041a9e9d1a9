// Package forward is the contract by which an admin process forwards the console's S3 requests to
// the S3 port of a gateway.
//
// Each gateway generates a random Secret at startup, and announces the secret in its Endpoint. The
// secret authenticates the browser's address, which policies and the audit log need. The secret
// also proves that a response comes from the announcing gateway. Finally, the gateway's TLS key for
// forwarded requests is derived from the secret, so that the admin process needs no certificate
// authority.
package forward

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/sealkey"
)

const (
	// Header is the HTTP header that holds the signed Client in a request, and the result of
	// Secret.Receipt in the response.
	Header = "X-Hangar-Forwarded"
	// Host is the Host header and the TLS server name of forwarded requests. The name is never
	// resolved in DNS.
	Host = "console.hangar.invalid"

	sealPurpose = "gateway endpoint"
)

// Secret is shared by one gateway process and the admin processes.
type Secret []byte

// NewSecret returns a random secret.
func NewSecret() Secret { return Secret(rand.Text()) }

func (s Secret) mac(parts ...string) []byte {
	m := hmac.New(sha256.New, s)
	m.Write([]byte(strings.Join(parts, "\n")))
	return m.Sum(nil)
}

// Client is the browser on whose behalf a request is forwarded.
type Client struct {
	Addr netip.Addr
	// Secure is true if the browser used TLS. TLSVersion, such as "1.3", is empty if a proxy
	// terminated TLS.
	Secure     bool
	TLSVersion string
}

// Sign returns the value of Header for one request. The parameter `target` is the request's raw
// path and query.
func (s Secret) Sign(c Client, method, target string) string {
	text := fmt.Sprintf("%s,%t,%s", c.Addr, c.Secure, c.TLSVersion)
	return text + "," + hex.EncodeToString(s.mac("request", text, method, target))
}

// Verify returns the client in a value of Header, or false if the value was not signed for this request.
func (s Secret) Verify(value, method, target string) (Client, bool) {
	parts := strings.Split(value, ",")
	if len(parts) != 4 {
		return Client{}, false
	}
	addr, addrErr := netip.ParseAddr(parts[0])
	secure, secureErr := strconv.ParseBool(parts[1])
	c := Client{addr, secure, parts[2]}
	return c, addrErr == nil && secureErr == nil && hmac.Equal([]byte(s.Sign(c, method, target)), []byte(value))
}

// Receipt returns the value of Header in the response to a request that had the given value.
func (s Secret) Receipt(value string) string { return hex.EncodeToString(s.mac("response", value)) }

func (s Secret) tlsKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(s.mac("tls")) }

// ServerTLS returns a TLS configuration that presents the key derived from the secret to clients
// that ask for the server name Host. All other clients get the given configuration.
func (s Secret) ServerTLS(conf *tls.Config) *tls.Config {
	key := s.tlsKey()
	both := conf.Clone()
	template := &x509.Certificate{DNSNames: []string{Host}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		panic(err) // the template and the type of the key are constant
	}

	own := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
	both.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case hello.ServerName == Host:
			return own, nil
		case conf.GetConfigForClient != nil:
			return conf.GetConfigForClient(hello)
		}
		return conf, nil
	}
	return both
}

// clientTLS returns a TLS configuration that accepts only the server key derived from the secret.
func (s Secret) clientTLS() *tls.Config {
	pinned := s.tlsKey().Public().(ed25519.PublicKey)
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: Host,
		InsecureSkipVerify: true, // VerifyConnection checks the key instead of a chain
		VerifyConnection: func(state tls.ConnectionState) error {
			if !pinned.Equal(state.PeerCertificates[0].PublicKey) {
				return errors.New("the server does not have the key that the gateway announced")
			}
			return nil
		},
	}
}

// Endpoint is the S3 port of one gateway.
type Endpoint struct {
	// Addrs are host:port pairs, to be tried in order. Loopback addresses are valid only on the
	// machine that the field Hostname names.
	Addrs    []string `json:"addrs"`
	Hostname string   `json:"hostname"`
	TLS      bool     `json:"tls,omitempty"`
	Secret   Secret   `json:"secret"`
}

// Announcement encodes e for the gateway's status. In a cluster with a keyring the announcement is
// encrypted, so that a machine without the root key can neither read the secret nor pose as a
// gateway. Announcement returns nil if this process lacks the encryption key.
func (e Endpoint) Announcement(ring *sealkey.Ring) []byte {
	text, err := json.Marshal(e)
	if err == nil && ring.Begun() {
		text, err = ring.Seal(ring.Stored().Secrets, text, sealPurpose)
	}
	if err != nil {
		return nil
	}
	return text
}

// ReadAnnouncement decodes an announcement, and reports whether it is valid.
func ReadAnnouncement(ring *sealkey.Ring, text []byte) (e Endpoint, ok bool) {
	var err error
	if ring.Begun() {
		text, err = ring.Unseal(text, sealPurpose)
	}
	ok = err == nil && json.Unmarshal(text, &e) == nil && len(e.Secret) > 0
	return e, ok
}
