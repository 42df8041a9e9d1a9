// Package keyservice wraps and unwraps root keys with an external key service: the transit engine
// of Vault or OpenBao, or MinIO's KES. A process unwraps its keys once, at startup, so client
// requests never wait for the service.
package keyservice

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/smallfile"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// Config holds the settings for root keys and key services; see package config.
type Config struct {
	Keys       string `env:"HANGAR_SEAL_KEY" file:"true" desc:"Root keys for encryption at rest, from hangar seal key new: the first encrypts, and all decrypt. Set it on gateways and admin processes. Without a key, data is stored in plaintext"`
	VaultAddr  string `env:"HANGAR_SEAL_VAULT_ADDR" desc:"Address of the Vault or OpenBao server whose transit engine unwraps root keys, such as https://vault.example.org:8200"`
	VaultToken string `env:"HANGAR_SEAL_VAULT_TOKEN" file:"true" desc:"Token for that server; empty behind a Vault proxy that adds a token"`
	VaultMount string `env:"HANGAR_SEAL_VAULT_MOUNT" envDefault:"transit" desc:"Path of the transit engine, with the namespace before it if there is one"`
	KESAddr    string `env:"HANGAR_SEAL_KES_ADDR" desc:"Address of the KES server that unwraps root keys, such as https://kes.example.org:7373"`
	Cert       string `env:"HANGAR_SEAL_TLS_CERT" desc:"File with the client certificate for the key service; required for KES"`
	Key        string `env:"HANGAR_SEAL_TLS_KEY" desc:"File with the private key of that certificate"`
	CA         string `env:"HANGAR_SEAL_TLS_CA" desc:"File with the CA certificate of the key service; empty: the system's CAs"`
}

// Lines parses the root keys. It fails if a wrapped key needs a key service that is not configured.
func (c *Config) Lines() ([]sealkey.Line, error) {
	lines, err := sealkey.Parse(c.Keys)
	if err != nil {
		return nil, fmt.Errorf("HANGAR_SEAL_KEY: %w", err)
	}
	for _, l := range lines {
		if l.Wrapped == nil {
			continue
		}
		if _, err := c.address(l.Wrapped.Service); err != nil {
			return nil, fmt.Errorf("key %s: %w", l.ID, err)
		}
	}
	return lines, nil
}

func (c *Config) address(service string) (*url.URL, error) {
	setting, addr := "HANGAR_SEAL_VAULT_ADDR", c.VaultAddr
	if service == sealkey.KES {
		setting, addr = "HANGAR_SEAL_KES_ADDR", c.KESAddr
	}
	u, err := url.Parse(addr)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s must be the address of the key service, beginning with https://", setting)
	}
	return u, nil
}

// Wrap encrypts a root key with the named key of a key service. Wrap then checks that the result
// decrypts, because all data would be lost if the root key could not be unwrapped.
func (c *Config) Wrap(ctx context.Context, service, name string, k sealkey.Key) (l sealkey.Line, err error) {
	answer, err := c.call(ctx, service, "encrypt", name, message{Plaintext: base64.StdEncoding.EncodeToString(k.Secret())})
	if err != nil {
		return l, err
	}
	l = sealkey.Line{ID: k.ID(), Wrapped: &sealkey.Wrapped{Service: service, Name: name, Ciphertext: answer.Ciphertext}}
	_, err = c.Unwrap(ctx, l)
	return l, err
}

// Unwrap returns the root key in one line of a key file, and calls the key service if the key is
// wrapped.
func (c *Config) Unwrap(ctx context.Context, l sealkey.Line) (k sealkey.Key, err error) {
	if l.Key != nil {
		return *l.Key, nil
	}

	answer, err := c.call(ctx, l.Wrapped.Service, "decrypt", l.Wrapped.Name, message{Ciphertext: l.Wrapped.Ciphertext})
	if err != nil {
		return k, err
	}

	secret, err := base64.StdEncoding.DecodeString(answer.Plaintext)
	if err == nil {
		k, err = sealkey.FromSecret(secret)
	}
	if err != nil || k.ID() != l.ID {
		return sealkey.Key{}, fmt.Errorf("%s returned a key other than %s", l.Wrapped.Service, l.ID)
	}
	return k, nil
}

// message is the JSON body of a request or response, for both services.
type message struct {
	Plaintext  string `json:"plaintext,omitempty"`
	Ciphertext string `json:"ciphertext,omitempty"`
	// Data and Errors are Vault's result and errors. Message is the error of KES.
	Data    *message `json:"data,omitempty"`
	Errors  []string `json:"errors,omitempty"`
	Message string   `json:"message,omitempty"`
}

const (
	callTimeout   = 10 * time.Second
	largestAnswer = 64 << 10
)

var validName = regexp.MustCompile(`^\w[\w.-]*$`)

func (c *Config) call(ctx context.Context, service, operation, name string, in message) (out message, err error) {
	u, err := c.address(service)
	if err != nil {
		return out, err
	}
	if !validName.MatchString(name) {
		return out, fmt.Errorf("%q cannot be the name of a key of %s", name, service)
	}

	header, path := http.Header{"Content-Type": {"application/json"}}, "key"
	if service == sealkey.Vault {
		path = c.VaultMount
		header.Set("X-Vault-Request", "true")
		if c.VaultToken != "" {
			header.Set("X-Vault-Token", c.VaultToken)
		}
	}

	if out, err = c.post(ctx, u.JoinPath("v1", path, operation, name), header, in); err != nil {
		return out, fmt.Errorf("%s does not %s with its key %s: %w", service, operation, name, err)
	}
	if out.Data != nil {
		out = *out.Data
	}
	return out, nil
}

func (c *Config) post(ctx context.Context, to *url.URL, header http.Header, in message) (out message, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	body, err := json.Marshal(in)
	if err != nil {
		return out, err
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
	if err != nil {
		return out, err
	}

	request.Header = header
	secure, err := c.tls()
	if err != nil {
		return out, err
	}

	client := http.Client{
		Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true},
		// Do not follow redirects: the token and the key may go only to the configured address.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}

	response, err := client.Do(request)
	if err != nil {
		return out, err
	}
	defer response.Body.Close()

	err = json.NewDecoder(io.LimitReader(response.Body, largestAnswer)).Decode(&out)
	if response.StatusCode != http.StatusOK {
		said := strings.Join(strings.Fields(strings.Join(append(out.Errors, out.Message), " ")), " ")
		return out, fmt.Errorf("%s: %.200s", response.Status, said)
	}
	return out, err
}

func (c *Config) tls() (*tls.Config, error) {
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.Cert != "" || c.Key != "" {
		pair, err := smallfile.KeyPair(c.Cert, c.Key)
		if err != nil {
			return nil, fmt.Errorf("HANGAR_SEAL_TLS_CERT and HANGAR_SEAL_TLS_KEY: %w", err)
		}
		conf.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}

	if c.CA != "" {
		text, err := smallfile.Read(c.CA)
		if err != nil {
			return nil, fmt.Errorf("HANGAR_SEAL_TLS_CA: %w", err)
		}
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.New("HANGAR_SEAL_TLS_CA: the file has no certificate")
		}
	}
	return conf, nil
}
