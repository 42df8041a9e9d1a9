package machines

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// invitationLifetime is how long an invitation is valid, by the clock of the inviter.
	invitationLifetime = time.Hour
	// invitationRetention is how long an invitation is kept after it expires, so that a late join
	// gets a precise error.
	invitationRetention = 7 * 24 * time.Hour
	// maxInvitations bounds the number of stored invitations. The oldest invitations are dropped
	// first.
	maxInvitations = 200

	secretBytes   = 20
	checksumBytes = 4
	// linePrefix marks a string as an invitation, and holds the version of its format.
	linePrefix = "hangar1-"
)

// Line is an invitation as the joining machine receives it: the argument of hangar join.
type Line struct {
	// By is the inviter, and Addrs are its addresses as host:port.
	By     ID
	Addrs  []string
	Secret []byte
	// StorageOnly makes the machine join without a gateway. The flag is encoded as an extra last
	// address, which earlier Hangar versions merely fail to dial.
	StorageOnly bool
}

const storageOnly = "storage-only"

// String encodes the invitation as linePrefix, followed by the base64 of the id, the secret, the
// comma-separated addresses and a checksum. The checksum is a prefix of the SHA-256 of the other
// fields.
func (l Line) String() string {
	if l.StorageOnly {
		l.Addrs = append(slices.Clip(l.Addrs), storageOnly)
	}
	b := append(append(l.By[:len(l.By):len(l.By)], l.Secret...), strings.Join(l.Addrs, ",")...)
	sum := sha256.Sum256(b)
	return linePrefix + base64.RawURLEncoding.EncodeToString(append(b, sum[:checksumBytes]...))
}

var errMistyped = errors.New("the invitation is incomplete or mistyped: copy the whole line that hangar invite printed")

// ParseLine decodes the result of Line.String.
func ParseLine(s string) (l Line, err error) {
	s = strings.TrimSpace(s)
	if !strings.HasPrefix(s, linePrefix) {
		if strings.HasPrefix(s, "hangar") && strings.Contains(s, "-") {
			return l, errors.New("the invitation is from another version of Hangar: both machines need the same version")
		}
		return l, errMistyped
	}

	// Decode strictly, because the checksum does not cover the last character's unused bits.
	b, err := base64.RawURLEncoding.Strict().DecodeString(strings.TrimPrefix(s, linePrefix))
	if err != nil || len(b) < len(l.By)+secretBytes+checksumBytes {
		return l, errMistyped
	}

	b, sum := b[:len(b)-checksumBytes], b[len(b)-checksumBytes:]
	if want := sha256.Sum256(b); string(want[:checksumBytes]) != string(sum) {
		return l, errMistyped
	}

	copy(l.By[:], b)
	l.Secret, l.Addrs = b[len(l.By):len(l.By)+secretBytes], strings.Split(string(b[len(l.By)+secretBytes:]), ",")
	if last := len(l.Addrs) - 1; l.Addrs[last] == storageOnly {
		l.Addrs, l.StorageOnly = l.Addrs[:last], true
	}
	return l, nil
}

// invitation is the inviter's record of an invitation. The record holds only a hash of the secret.
type invitation struct {
	Hash  []byte    `json:"hash"` // SHA-256 of the secret
	Until time.Time `json:"until"`
	// By is the machine that has redeemed the invitation.
	By *ID `json:"by,omitempty"`
}

// addInvitation appends a new invitation to the list, drops old invitations, and returns the new
// secret.
func addInvitation(issued []invitation, now time.Time) ([]invitation, []byte) {
	issued = slices.DeleteFunc(slices.Clone(issued), func(i invitation) bool { return now.After(i.Until.Add(invitationRetention)) })
	if n := len(issued); n >= maxInvitations {
		issued = issued[n-maxInvitations+1:]
	}
	secret := make([]byte, secretBytes)
	_, _ = rand.Read(secret) // never fails
	hash := sha256.Sum256(secret)
	return append(issued, invitation{Hash: hash[:], Until: now.Add(invitationLifetime)}), secret
}

// redeem marks an invitation as used by the given machine. The same machine may redeem the
// invitation again, since the response may have been lost. Errors are meant for the joining
// machine's operator.
func redeem(issued []invitation, secret []byte, id ID, now time.Time) ([]invitation, error) {
	hash := sha256.Sum256(secret)
	at := -1
	for i := range issued {
		if subtle.ConstantTimeCompare(issued[i].Hash, hash[:]) == 1 {
			at = i
		}
	}

	const another = "run hangar invite there again for a new one"
	switch {
	case at < 0:
		return nil, errors.New("the inviting machine does not know this invitation: " + another)
	case issued[at].By != nil && *issued[at].By == id:
		return issued, nil
	case issued[at].By != nil:
		return nil, errors.New("this invitation was already used by another machine: " + another)
	case issued[at].Until.Sub(now) > 24*invitationLifetime:
		return nil, errors.New("the inviting machine's clock was set back after this invitation was made: " + another)
	case now.After(issued[at].Until):
		return nil, fmt.Errorf("this invitation expired %v ago: %s", now.Sub(issued[at].Until).Round(time.Minute), another)
	}

	issued = slices.Clone(issued)
	issued[at].By = &id
	return issued, nil
}
