package garage

import (
	"cmp"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
)

// rpcTLS returns the TLS configuration of both ends of rpc_bind_addr. They derive the same key from
// rpc_secret and the node id, and accept only a peer that has it. So a command needs the same two
// values as in Garage, and neither crosses the network.
func rpcTLS(secret []byte, nodeID string) (*tls.Config, error) {
	seed, err := hkdf.Key(sha256.New, secret, []byte(nodeID), "hangar garage rpc", ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	public := key.Public().(ed25519.PublicKey)
	certificate, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{}, &x509.Certificate{}, public, key)
	if err != nil {
		return nil, err
	}

	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth:         tls.RequireAnyClientCert,
		InsecureSkipVerify: true, //nolint:gosec // VerifyConnection checks the key
		VerifyConnection: func(c tls.ConnectionState) error {
			if len(c.PeerCertificates) == 0 || !public.Equal(c.PeerCertificates[0].PublicKey) {
				return errors.New("the other side has a different rpc_secret or node id")
			}
			return nil
		},
	}, nil
}

// client returns a client of the server that --rpc-host names, or else the configuration file.
func (o Options) client() (_ *adminclient.Client, err error) {
	c := &configFile{}
	if o.RPCHost == "" || o.RPCSecret == (Secret{}) {
		if c, err = readConfig(o.ConfigFile); err != nil {
			return nil, err
		}
	}
	secret, err := o.rpcSecret(c)
	if err != nil {
		return nil, err
	}

	id, addr, complete := strings.Cut(o.RPCHost, "@")
	if o.RPCHost == "" {
		addr = c.rpcAddr()
		if id, err = c.readNodeID(); err != nil {
			return nil, err
		}
	} else if !complete || len(id) != 64 {
		return nil, errors.New("--rpc-host or GARAGE_RPC_HOST must be ID@HOST:PORT, with the full id from garage node id")
	}

	config, err := rpcTLS(secret, strings.ToLower(id))
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{TLSClientConfig: config}
	return &adminclient.Client{Access: adminclient.Access{Endpoint: "https://" + addr}, HTTP: &http.Client{Transport: transport}}, nil
}

// rpcAddr returns the address at which commands reach the server.
func (c *configFile) rpcAddr() string {
	local := c.RPCAddr
	if host, _, _ := net.SplitHostPort(local); host == "" || net.ParseIP(host).IsUnspecified() {
		local = "127.0.0.1:" + port(local)
	}
	return cmp.Or(c.RPCPublicAddr, local)
}

func port(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
