package adminapi

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"maps"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// A request names the access key on whose behalf it is made, and may carry secrets. Any machine can
// send and read messages on NATS, so once the control state requires signatures, requests and
// responses are encrypted with the keyring. In an encrypted message, the Head is the constant
// sealedHead, and the Payload is the ciphertext. A request's ciphertext contains a nonce, the time
// in Unix seconds and the message. A response's ciphertext contains only the message, and is bound
// to the request's nonce.
const (
	sealedHead = "sealed"
	nonceBytes = 16
	stampBytes = nonceBytes + 8
	// maxAge is the largest accepted difference between a request's time and the server's clock, as
	// for S3 signatures.
	maxAge = 15 * time.Minute
	// keyless is the error message of an admin process without the root key. keylessTries bounds how
	// often a request is sent in order to reach a process that has the key.
	keyless      = "this admin process has no root key"
	keylessTries = 20
)

// Keys returns the process's current keyring.
type Keys func() *sealkey.Ring

func sealMessage(ring *sealkey.Ring, prefix []byte, m rpc.Message, purpose string) (rpc.Message, error) {
	plain := append(append(binary.BigEndian.AppendUint32(prefix, uint32(len(m.Head))), m.Head...), m.Payload...)
	sealed, err := ring.Seal(ring.Stored().Secrets, plain, purpose)
	return rpc.Message{Head: []byte(sealedHead), Payload: sealed}, err
}

// openMessage is the inverse of sealMessage, and returns the first n bytes of the plaintext
// separately.
func openMessage(ring *sealkey.Ring, n int, m rpc.Message, purpose string) (prefix []byte, _ rpc.Message, err error) {
	plain, err := ring.Unseal(m.Payload, purpose)
	if err != nil {
		return nil, m, err
	}
	if len(plain) < n+4 || int64(binary.BigEndian.Uint32(plain[n:])) > int64(len(plain)-n-4) {
		return nil, m, fault.New(fault.Corrupt, "an encrypted message is too short")
	}
	end := n + 4 + int(binary.BigEndian.Uint32(plain[n:]))
	return plain[:n], rpc.Message{Head: plain[n+4 : end], Payload: plain[end:]}, nil
}

// SealedCaller returns a caller for NewClient that encrypts requests if the cluster requires signed
// control state records.
func SealedCaller(c rpc.Caller, keys Keys) rpc.Caller { return sealedCaller{c, keys} }

type sealedCaller struct {
	rpc.Caller
	keys Keys
}

func (c sealedCaller) Call(ctx context.Context, t rpc.Target, m rpc.Message) (answer rpc.Message, err error) {
	ring := c.keys()
	if !ring.Stored().Authenticated {
		return c.Caller.Call(ctx, t, m)
	}

	stamp := make([]byte, nonceBytes)
	_, _ = rand.Read(stamp) // never fails
	stamp = binary.BigEndian.AppendUint64(stamp, uint64(time.Now().Unix()))
	if m, err = sealMessage(ring, stamp, m, "request "+t.Subject); err != nil {
		return answer, err
	}

	for range keylessTries {
		if answer, err = c.Caller.Call(ctx, t, m); !fault.Is(err, fault.NoRootKey) {
			break
		}
		err = fault.New(fault.Unavailable, keyless) // the client may retry
	}

	if err != nil {
		return answer, err
	}
	_, answer, err = openMessage(c.keys(), 0, answer, "answer "+string(stamp))
	return answer, fault.Wrap(fault.Indeterminate, err, "answer of the admin service")
}

// SealedServer returns a server for Serve. If the cluster requires signed control state records,
// the server accepts only requests from a SealedCaller, and refuses replays.
func SealedServer(s rpc.Server, keys Keys) rpc.Server {
	return &sealedServer{Server: s, keys: keys, seen: map[string]time.Time{}}
}

type sealedServer struct {
	rpc.Server
	keys Keys

	mu sync.Mutex
	// seen maps the nonce and timestamp of each recent request to the request's time. pruned is the
	// time at which old entries were last removed from the map. mu guards both fields.
	seen   map[string]time.Time
	pruned time.Time
}

func (s *sealedServer) HandleQueue(subject string, h rpc.Handler) (stop func(), err error) {
	return s.Server.HandleQueue(subject, func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
		ring := s.keys()
		sealed := string(m.Head) == sealedHead
		switch {
		case !sealed && !ring.Stored().Authenticated:
			return h(ctx, m)
		case !sealed: // the gateway's copy of the control state may just be behind, so the error lets the client retry
			return rpc.Message{}, fault.New(fault.Unavailable, "the request does not prove that the gateway has the root key")
		case !ring.Has(ring.Stored().Secrets):
			return rpc.Message{}, fault.New(fault.NoRootKey, keyless)
		}

		stamp, request, err := openMessage(ring, stampBytes, m, "request "+subject)
		if err == nil {
			err = s.checkReplay(stamp)
		}
		if err != nil {
			return rpc.Message{}, fault.Wrap(fault.Unavailable, err, "the request of a gateway is refused")
		}

		answer, err := h(ctx, request)
		if err != nil {
			return answer, err
		}
		return sealMessage(ring, nil, answer, "answer "+string(stamp))
	})
}

// checkReplay refuses a request that is too old or was already served.
func (s *sealedServer) checkReplay(stamp []byte) error {
	now := time.Now()
	sent := time.Unix(int64(binary.BigEndian.Uint64(stamp[nonceBytes:])), 0)
	if now.Sub(sent).Abs() > maxAge {
		return fault.New(fault.Denied, "it is old, or the clocks of gateway and admin process differ by more than %s", maxAge)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if now.Sub(s.pruned) > time.Minute {
		maps.DeleteFunc(s.seen, func(_ string, sent time.Time) bool { return now.Sub(sent) > maxAge })
		s.pruned = now
	}
	if _, replayed := s.seen[string(stamp)]; replayed {
		return fault.New(fault.Denied, "it is a replay of an earlier request")
	}
	s.seen[string(stamp)] = sent
	return nil
}
