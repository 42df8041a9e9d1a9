// Package machines maintains the list of the machines in a cluster, issues invitations, and
// provides encrypted connections between any two machines. Each machine needs at most one open
// port.
//
// A machine is identified by its key pair. A member accepts the keys of other members, and accepts
// an unknown key only with an invitation. Each pair of machines keeps one long-lived connection,
// called the link, and opens a new connection for every other use. A machine behind NAT is asked
// over its link to dial back. If both ends are behind NAT, a third machine relays their TLS
// connection without being able to decrypt it.
package machines

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"time"
)

// ID identifies a machine permanently. An ID is a prefix of the SHA-256 of the machine's public
// key.
type ID [16]byte

// String returns the id in hexadecimal digits.
func (id ID) String() string { return hex.EncodeToString(id[:]) }

// MarshalText implements encoding.TextMarshaler.
func (id ID) MarshalText() ([]byte, error) { return []byte(id.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (id *ID) UnmarshalText(text []byte) error {
	b, err := hex.DecodeString(string(text))
	if err != nil || len(b) != len(id) {
		return fmt.Errorf("%q is not a machine id", text)
	}
	copy(id[:], b)
	return nil
}

func idOf(key ed25519.PublicKey) (id ID) {
	sum := sha256.Sum256(key)
	copy(id[:], sum[:])
	return id
}

// errWrongPeer means that the peer's key is not that of the expected machine.
var errWrongPeer = errors.New("a different machine answers at that address")

// peerID returns the id of the machine at the other end of a TLS connection.
func peerID(s tls.ConnectionState) (id ID, err error) {
	if len(s.PeerCertificates) != 1 {
		return id, errWrongPeer
	}
	key, ok := s.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok {
		return id, errWrongPeer
	}
	return idOf(key), nil
}

// tlsConfig returns the id of a key and a TLS configuration with a self-signed certificate for it.
// Peers check only the key in the certificate, because clocks may be wrong, and names and addresses
// change.
func tlsConfig(seed []byte) (id ID, conf *tls.Config, err error) {
	if len(seed) != ed25519.SeedSize {
		return id, nil, errors.New("the key of this machine is corrupt")
	}

	key := ed25519.NewKeyFromSeed(seed)
	public, _ := key.Public().(ed25519.PublicKey)
	of := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, of, of, public, key)
	if err != nil {
		return id, nil, err
	}

	return idOf(public), &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		// The handshake proves that the peer has its private key. Both ends then check the key with
		// peerID.
		ClientAuth: tls.RequireAnyClientCert, InsecureSkipVerify: true,
	}, nil
}
