// Package stream carries requests and answers between two processes on direct connections that
// bypass NATS. The package does not decide access rights: a Listener accepts any caller that proves
// that it holds an Invitation from that Listener.
package stream

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"time"

	"hangar.example/hangar.git/internal/tlsbatch"
)

// Invitation lets its holder connect to a Listener. An Invitation is a credential, and must stay
// secret.
type Invitation struct {
	// Addrs lists the listener's addresses as host:port, in order of preference.
	Addrs []string `json:"addrs"`
	// Local is the Unix socket for processes on the same machine, or empty if the listener has no
	// Unix socket.
	Local string `json:"local,omitempty"`
	// ID identifies the invitation. In the handshake, both sides prove that they know Secret without
	// sending it.
	ID     []byte `json:"id"`
	Secret []byte `json:"secret"`
	// Encrypted is true if the caller must use TLS.
	Encrypted bool `json:"encrypted"`
	// Pipeline is true if a connection may carry many requests at once. Release 1.3 sends small
	// requests over NATS unless it is set.
	Pipeline bool `json:"pipeline,omitempty"`
	// Patient is always true. It tells release 1.3 that a request's timeout starts with its last byte.
	Patient bool `json:"patient,omitempty"`
	// Lasts is the lifetime of the Invitation and its connections, counted from the time of issue.
	Lasts time.Duration `json:"lasts"`
}

// In the handshake, the caller first chooses TLS or plaintext. Both sides then prove that they know
// the secret, with an HMAC that is bound to this connection:
//
//	caller: "HG" 1 mode   mode 1: TLS 1.3 follows
//	caller: id, nonce     16 bytes each
//	node:   nonce, proof  16 and 32 bytes
//	caller: proof         32 bytes; requests may follow at once
const (
	version             = 1
	plain, encrypted    = 0, 1
	idBytes             = 16
	secretBytes         = 32
	proofBytes          = sha256.Size
	handshakeTimeout    = 5 * time.Second
	label               = "EXPORTER-hangar-stream"
	byCaller, byNode    = "caller", "node"
	certificateLifetime = 100 * 365 * 24 * time.Hour
	certificateBackdate = -time.Hour // allows for clock skew
)

// errRefused gives no reason, because the listener reveals none to an unauthenticated caller.
var errRefused = errors.New("the other side refuses the invitation")

// proof returns the HMAC by which one side of the handshake proves that it knows the secret. The
// HMAC is valid only for the given role and connection.
func proof(secret []byte, role string, binding, id, caller, node []byte) []byte {
	m := hmac.New(sha256.New, secret)
	for _, part := range [][]byte{[]byte(role), binding, id, caller, node} {
		// Concatenation is unambiguous: the id and the nonces have fixed lengths, and the channel
		// binding is empty or has a fixed length.
		m.Write(part)
	}
	return m.Sum(nil)
}

// channelBinding returns keying material that only the two ends of a TLS connection know, or nil
// without TLS.
func channelBinding(c net.Conn) ([]byte, error) {
	t, ok := c.(*tls.Conn)
	if !ok {
		return nil, nil
	}
	state := t.ConnectionState()
	return state.ExportKeyingMaterial(label, nil, secretBytes)
}

func random(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

// A Way is a function that dials an address. A nil Way dials TCP.
type Way func(ctx context.Context, addr string) (net.Conn, error)

// Dial connects with an Invitation that was requested at invitedAt. Dial tries the addresses in
// order, and returns the joined errors if all addresses fail.
func Dial(ctx context.Context, v Invitation, invitedAt time.Time, way Way) (*Conn, error) {
	if way == nil {
		way = func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		}
	}
	if len(v.Addrs) == 0 {
		return nil, errors.New("the invitation has no address")
	}
	if v.Local != "" {
		if c, err := dialLocally(ctx, v); err == nil {
			return newLocal(c, invitedAt.Add(v.Lasts)), nil
		} // the listener is on another machine, or in another network namespace
	}

	var failed []error
	for _, addr := range v.Addrs {
		attempt, cancel := context.WithTimeout(ctx, handshakeTimeout/time.Duration(len(v.Addrs)))
		c, err := dial(attempt, v, way, addr)
		cancel()
		if err == nil {
			return newConn(c, invitedAt.Add(v.Lasts)), nil
		}
		failed = append(failed, err)
	}
	return nil, errors.Join(failed...)
}

func dial(ctx context.Context, v Invitation, way Way, addr string) (net.Conn, error) {
	c, err := way(ctx, addr)
	if err != nil {
		return nil, err
	}

	stop := context.AfterFunc(ctx, func() { c.Close() })
	greeted, err := clientHandshake(ctx, c, v)
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", addr, err)
	}
	return greeted, nil
}

// clientHandshake runs the caller's side of the handshake.
func clientHandshake(ctx context.Context, c net.Conn, v Invitation) (net.Conn, error) {
	mode := byte(plain)
	if v.Encrypted {
		mode = encrypted
	}
	if _, err := c.Write([]byte{'H', 'G', version, mode}); err != nil {
		return nil, err
	}

	if v.Encrypted {
		// The certificate need not be verified. The HMAC proofs below are bound to this TLS session, so
		// a man in the middle can neither forge nor forward them.
		t := tls.Client(tlsbatch.Wrap(c), &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, ServerName: "hangar"})
		if err := t.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		c = t
	}

	binding, err := channelBinding(c)
	if err != nil {
		return nil, err
	}

	nonce := random(idBytes)
	if _, err := c.Write(append(append([]byte(nil), v.ID...), nonce...)); err != nil {
		return nil, err
	}

	var answer [idBytes + proofBytes]byte
	if _, err := io.ReadFull(c, answer[:]); err != nil {
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return nil, errRefused
		}
		return nil, err
	}

	node := answer[:idBytes]
	if !hmac.Equal(answer[idBytes:], proof(v.Secret, byNode, binding, v.ID, nonce, node)) {
		return nil, errors.New("the listener at this address did not issue the invitation")
	}
	_, err = c.Write(proof(v.Secret, byCaller, binding, v.ID, nonce, node))
	return c, err
}

// serverHandshake runs the listener's side of the handshake. The callback returns the secret of an
// Invitation, or nil if the Invitation is unknown or expired.
func serverHandshake(c net.Conn, conf *tls.Config, find func(id []byte) (secret []byte)) (net.Conn, []byte, error) {
	if err := c.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return nil, nil, err
	}

	var first [4]byte
	if _, err := io.ReadFull(c, first[:]); err != nil {
		return nil, nil, err
	}
	if string(first[:3]) != "HG\x01" || first[3] > encrypted || conf != nil && first[3] != encrypted {
		return nil, nil, errRefused
	}

	if first[3] == encrypted {
		if conf == nil {
			return nil, nil, errRefused
		}
		t := tls.Server(tlsbatch.Wrap(c), conf)
		if err := t.Handshake(); err != nil { //nolint:noctx // the deadline above bounds it
			return nil, nil, err
		}
		c = t
	}

	binding, err := channelBinding(c)
	if err != nil {
		return nil, nil, err
	}

	var hello [2 * idBytes]byte
	if _, err := io.ReadFull(c, hello[:]); err != nil {
		return nil, nil, err
	}

	id := hello[:idBytes]
	caller := hello[idBytes:]
	node := random(idBytes)
	secret := find(id)
	if secret == nil {
		return nil, nil, errRefused
	}
	if _, err := c.Write(append(node, proof(secret, byNode, binding, id, caller, node)...)); err != nil {
		return nil, nil, err
	}

	var shown [proofBytes]byte
	if _, err := io.ReadFull(c, shown[:]); err != nil {
		return nil, nil, err
	}
	if subtle.ConstantTimeCompare(shown[:], proof(secret, byCaller, binding, id, caller, node)) != 1 {
		return nil, nil, errRefused
	}
	return c, id, c.SetDeadline(time.Time{})
}

// ephemeralTLSConfig returns a configuration with a new self-signed certificate. TLS requires a
// certificate, but callers do not verify it.
func ephemeralTLSConfig() (*tls.Config, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}

	now := time.Now()
	of := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: now.Add(certificateBackdate), NotAfter: now.Add(certificateLifetime)}
	der, err := x509.CreateCertificate(rand.Reader, of, of, key.Public(), key)
	if err != nil {
		return nil, err
	}

	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
	}, nil
}
