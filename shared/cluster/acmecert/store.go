package acmecert

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// record is the stored state of a domain. The record of the empty domain has only AccountKey.
// Keys are PKCS #8, and certificates DER.
type record struct {
	AccountKey  []byte   `json:"accountKey,omitempty"`
	Certificate *keyPair `json:"certificate,omitempty"`
	// Attempts counts the certificate orders that were begun since the last success. No order may
	// begin before NextAttempt.
	Attempts    int       `json:"attempts,omitempty"`
	NextAttempt time.Time `json:"nextAttempt,omitzero"`
	// Holder identifies the latest attempt to order a certificate. Method is the challenge type of
	// that attempt, and Error is the reason why it failed.
	Holder string `json:"holder,omitempty"`
	Method string `json:"method,omitempty"`
	Error  string `json:"error,omitempty"`
	// Interrupted says that the latest attempt failed because its process was stopped.
	Interrupted bool `json:"interrupted,omitempty"`
	// Challenge is the response that the ACME server is about to ask for.
	Challenge *challenge `json:"challenge,omitempty"`
	// Pending is an order that may have been finalized, and whose certificate is not stored yet.
	Pending *pendingOrder `json:"pending,omitempty"`
}

type keyPair struct {
	Chain [][]byte `json:"chain"`
	Key   []byte   `json:"key"`
}

// challenge has Path and Response for http-01, or Certificate for tls-alpn-01.
type challenge struct {
	Path        string   `json:"path,omitempty"`
	Response    string   `json:"response,omitempty"`
	Certificate *keyPair `json:"certificate,omitempty"`
}

type pendingOrder struct {
	URL string `json:"url"`
	Key []byte `json:"key"`
}

// head is the unencrypted part of a row's value.
type head struct {
	Sealed bool `json:"sealed,omitempty"`
}

// rowTimeout bounds one read or write of a row.
const rowTimeout = 10 * time.Second

// quorumScope is for operations that must see the latest record.
var quorumScope = metaapi.Scope{Admission: metaapi.Internal, Quorum: true}

var rowsBucket = metaapi.LogBucket("certificates")

func (m *Manager) rowKey(domain string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: rowsBucket, Key: m.o.Directory + " " + domain}
}

// associatedData binds an encrypted record to its row.
func (m *Manager) associatedData(domain string) string { return "certificate " + m.rowKey(domain).Key }

// read returns the record of a domain, the zero record if it has none.
func (m *Manager) read(ctx context.Context, scope metaapi.Scope, domain string) (record, error) {
	ctx, cancel := context.WithTimeout(ctx, rowTimeout)
	defer cancel()
	row, err := scope.Bind(m.o.Rows).Get(ctx, m.rowKey(domain))
	if err != nil {
		return record{}, err
	}
	return m.decode(domain, row.Value)
}

// update applies the callback to the record of a domain atomically, and returns the new record. The
// callback may run more than once.
func (m *Manager) update(ctx context.Context, domain string, change func(*record) error) (r record, err error) {
	ctx, cancel := context.WithTimeout(ctx, rowTimeout)
	defer cancel()
	_, err = quorumScope.Bind(m.o.Rows).Update(ctx, m.rowKey(domain), func(row metaapi.Row) (v *metaapi.Value, err error) {
		if r, err = m.decode(domain, row.Value); err != nil {
			return nil, err
		}
		if err := change(&r); err != nil {
			return nil, err
		}
		return m.encode(domain, r)
	})
	return r, err
}

// encode encrypts the record if the process or the cluster has a root key.
func (m *Manager) encode(domain string, r record) (*metaapi.Value, error) {
	body, err := json.Marshal(r)
	if err != nil {
		return nil, err
	}

	ring := m.o.Keys()
	if ring.Seals() {
		id := ring.Stored().Secrets
		if !ring.Begun() {
			if id, err = ring.Root(); err != nil {
				return nil, err
			}
		}
		if body, err = ring.Seal(id, body, m.associatedData(domain)); err != nil {
			return nil, err
		}
	}
	h, err := json.Marshal(head{Sealed: ring.Seals()})
	return &metaapi.Value{Head: h, Body: body}, err
}

// decode is the inverse of encode. A process with a root key treats a record that it cannot
// authenticate as missing. Storage nodes have seen the private keys in a plaintext record, and a
// storage node could forge a challenge to obtain a certificate for itself.
func (m *Manager) decode(domain string, v *metaapi.Value) (r record, err error) {
	if v == nil {
		return r, nil
	}

	ring := m.o.Keys()
	body := v.Body
	var h head
	err = json.Unmarshal(v.Head, &h)
	switch {
	case !h.Sealed && ring.Seals():
		return r, nil
	case h.Sealed:
		body, err = ring.Unseal(body, m.associatedData(domain))
		if err != nil && ring.Begun() && ring.Has(ring.Stored().Secrets) {
			return r, nil
		}
	}

	if err == nil {
		err = json.Unmarshal(body, &r)
	}
	if err != nil {
		return record{}, fmt.Errorf("cannot read the stored certificate: %w", err)
	}
	return r, nil
}
