package control

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// In a cluster with a keyring, the records of access keys, buckets, aliases, admin tokens, policies
// and groups end with a signature. Only a process with a root key can make a signature. The Store
// signs the records, and the verifier of each mirror checks the signatures. See docs/adr/0049.

// signedKinds are the kinds of records that need a signature, because they determine who has
// permissions and where data is sent.
var signedKinds = []string{"key", "bucket", "alias", "token", "policy", "group", "people"}

func isSigned(key string) bool {
	kind, _ := kindAndName(key)
	return slices.Contains(signedKinds, kind)
}

// The signature is the last field of a record's JSON envelope, in the form "STAMP.SIGNATURE". STAMP
// is a revision that the writer had seen, and is at least the revision of the replaced record.
const authBegin, authEnd = `,"auth":"`, `"}`

// cutAuth splits a record into the envelope without its closing brace, and the text of the auth
// field, which is nil in an unsigned record.
func cutAuth(value []byte) (body, auth []byte) {
	if rest, ok := bytes.CutSuffix(value, []byte(authEnd)); ok {
		if at := bytes.LastIndex(rest, []byte(authBegin)); at >= 0 {
			return rest[:at], rest[at+len(authBegin):]
		}
	}
	return bytes.TrimSuffix(value, []byte("}")), nil
}

// authContext binds a signature to the cluster, the record's key and a revision that the writer had
// seen.
func authContext(cluster, key string, stamp catalog.Revision) []byte {
	return fmt.Appendf(nil, "record %q %q %d\n", cluster, key, stamp)
}

// signRecord returns the record with a new signature. Errors: Corrupt; sealkey.ErrMissing.
func signRecord(ring *sealkey.Ring, cluster, key string, stamp catalog.Revision, value []byte) ([]byte, error) {
	// Exports compact and escape JSON, so only compact, escaped JSON passes through an export
	// unchanged.
	var e envelope
	err := json.Unmarshal(value, &e)
	if err == nil {
		value, err = json.Marshal(e)
	}
	if err != nil {
		return nil, fault.Wrap(fault.Corrupt, err, "control record %q", key)
	}
	body, _ := cutAuth(value)
	signature, err := ring.Sign(authContext(cluster, key, stamp), body)
	return fmt.Appendf(body, "%s%d.%x%s", authBegin, stamp, signature, authEnd), err
}

// verifyRecord returns the revision that is stamped in a record's signature, and whether the
// signature is valid.
func verifyRecord(ring *sealkey.Ring, cluster string, r packedRecord) (stamp catalog.Revision, valid bool) {
	body, auth := cutAuth(r.value())
	number, digits, _ := bytes.Cut(auth, []byte("."))
	stamp, err := strconv.ParseUint(string(number), 10, 64)
	signature, notHex := hex.AppendDecode(nil, digits)
	return stamp, err == nil && notHex == nil && ring.Verify(signature, authContext(cluster, r.key(), stamp), body)
}

// signs reports whether records of the kinds in signedKinds are written with a signature. Signing
// starts before signatures are required, so that no writer replaces a record with an unsigned
// version after Authenticate has signed that record.
func (v *View) signs() bool { return v.Seals().Begun() }

// CheckSigning returns an error if this process lacks the root key that it needs to change signed
// records. Errors: sealkey.ErrMissing.
func (v *View) CheckSigning() error {
	ring := v.Seals()
	if !v.signs() || ring.Has(ring.Stored().Secrets) {
		return nil
	}
	return fault.Wrap(fault.Invalid, sealkey.ErrMissing, "Keys, tokens and buckets can only be changed on a machine with the root key. On this server %s.", ring.Missing(ring.Stored().Secrets))
}

// sign adds a signature to an entry if the kind of record needs a signature. The parameter `expect`
// is the revision that the entry replaces.
func (s *Store) sign(key string, e entry, expect catalog.Revision) (_ entry, err error) {
	if s.mirror == nil || !isSigned(key) {
		return e, nil
	}
	v := s.mirror.View()
	if err := v.CheckSigning(); err != nil || e.marker || !v.signs() {
		return e, err
	}
	e.value, err = signRecord(v.Seals(), v.Cluster.ID, key, max(expect, v.Revision), e.value)
	return e, err
}

// verified replaces a record read from the control stream with the version that the mirror trusts,
// so that an update never signs forged content. The returned record keeps the revision that it has
// in the stream.
func (s *Store) verified(ctx context.Context, key string, e entry) (entry, error) {
	if s.mirror == nil || e.marker && key != keyKeyring || key != keyKeyring && !isSigned(key) {
		return e, nil
	}

	// A View that was not verified may not yet contain the change that makes signatures mandatory.
	if v := s.mirror.View(); !v.signs() || v.CheckSigning() != nil {
		return e, nil
	}
	if _, err := s.known(); err != nil {
		return e, err
	}

	ctx, cancel := withDeadline(ctx)
	defer cancel()

	if err := s.mirror.WaitRevision(ctx, e.rev); err != nil {
		return e, unavailable(err)
	}
	v := s.mirror.View()
	if v.refused[key].placeholder {
		return e, fault.New(fault.Conflict, "the record %s has no valid signature: see hangar seal status", key)
	}

	trusted := entry{marker: true}
	if raw, ok := get(v.unverified().records, key); ok {
		trusted.rev = raw.rev()
	}
	if r, ok := get(v.records, key); ok && !r.is(isMarker) {
		trusted.value = r.value()
		trusted.marker = false
	}
	return trusted, nil
}

// Authenticate signs all existing records of the kinds in signedKinds, and then makes signatures
// mandatory. All live processes must have the keyring.
// Authenticate is safe to interrupt and repeat. Errors: NotImplemented; sealkey.ErrMissing.
func (s *Store) Authenticate(ctx context.Context) error {
	for {
		v, err := s.Sync(ctx, s.mirror)
		if err != nil || v.Seals().Stored().Authenticated {
			return err
		}
		if !v.signs() {
			return fault.New(fault.NotImplemented, "signed records need a keyring")
		}

		complete := true
		for r := range under(v.records, "") {
			if !isSigned(r.key()) || r.is(isMarker|isUnreadable) {
				continue
			}
			if _, valid := verifyRecord(v.Seals(), v.Cluster.ID, r); valid {
				continue
			}
			complete = false
			if _, err := s.write(ctx, r.key(), entry{value: r.value()}, r.rev()); err != nil && !fault.Is(err, fault.Conflict) {
				return err
			}
		}

		if complete {
			_, err := s.ChangeKeyring(ctx, (*sealkey.Draft).Authenticate)
			return err
		}
	}
}
