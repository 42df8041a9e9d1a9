// Package session issues and verifies temporary credentials (STS). The credentials expire, and have
// at most the permissions of their parent access key. The cluster stores no session state: all
// state is in the session token, which is signed with the parent key's secret. Any gateway can
// therefore verify a token, and a token becomes invalid together with its parent key.
package session

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// MaxTokenBytes bounds the size of a token. A token with the longest session policy, 2,048
// characters, fits.
const MaxTokenBytes = 6 << 10

// prefix is the start of every temporary access key id, as at AWS.
const prefix = "ASIA"

// encoding is strict base64, so that each token has exactly one valid spelling.
var encoding = base64.RawURLEncoding.Strict()

// Grant is the content of a session token.
type Grant struct {
	// Parent is the id of the access key from which the credentials are derived.
	Parent string `json:"parent"`
	// Generation identifies the parent key's secret across rotations: see catalog.Key.Generation. The
	// field is 0 in tokens that earlier releases issued.
	Generation int64 `json:"generation,omitempty"`
	// Incarnation is the cluster's at the time of issue: see catalog.Cluster.
	Incarnation int64 `json:"incarnation,omitempty"`
	// Name is the session name that the client chose.
	Name string `json:"name,omitempty"`
	User
	// Record is set for an OpenID Connect user, except in tokens that earlier releases issued.
	Record access.PersonRef `json:"record,omitzero"`
	// Expires is truncated to whole seconds.
	Expires time.Time `json:"expires"`
	// Policy is the session policy, which restricts the parent's permissions. It may be empty.
	Policy string `json:"policy,omitempty"`
	// Unique is a random value that distinguishes otherwise identical sessions.
	Unique []byte `json:"unique"`
}

// User is the OpenID Connect user to whom credentials were issued, if any.
type User struct {
	Subject string `json:"subject,omitempty"`
	// Person is the user's name for display.
	Person string `json:"person,omitempty"`
}

// Credentials are the temporary credentials that a client signs requests with.
type Credentials struct {
	KeyID, Secret, Token string
	Expires              time.Time
}

// Issue creates temporary credentials for g, signed with the secret of the parent access key.
func Issue(g Grant, parentSecret string) (Credentials, error) {
	g.Expires = g.Expires.UTC().Truncate(time.Second)
	g.Unique = make([]byte, 12)
	_, _ = rand.Read(g.Unique) // never fails on the platforms Go supports
	body, err := json.Marshal(g)
	if err != nil {
		return Credentials{}, fault.Wrap(fault.Internal, err, "encode a session")
	}
	token := encoding.EncodeToString(body)
	token += "." + encoding.EncodeToString(derive(parentSecret, "token", token))
	keyID, secret := credentials(token, parentSecret)
	return Credentials{keyID, secret, token, g.Expires}, nil
}

// credentials derives the access key id and secret of a token.
func credentials(token, parentSecret string) (keyID, secret string) {
	id := base32.StdEncoding.EncodeToString(derive(parentSecret, "id", token))
	return prefix + id[:16], hex.EncodeToString(derive(parentSecret, "secret", token))
}

// derive derives a secret for one purpose from another secret.
func derive(secret, purpose, text string) []byte {
	m := hmac.New(sha256.New, []byte("hangar session\x00"+secret))
	m.Write([]byte(purpose + "\x00" + text))
	return m.Sum(nil)
}

// Token is a parsed session token that has not been verified.
type Token struct {
	Grant
	text string
	// verified is set by Memoize.
	verified *verification
}

// verification is the argument and the result of a successful Verify.
type verification struct{ parentSecret, keyID, secret string }

// Read parses a token without verifying it. Errors: Invalid.
func Read(text string) (*Token, error) {
	invalid := fault.New(fault.Invalid, "The provided token is malformed or otherwise invalid.")
	body, mac, ok := strings.Cut(text, ".")
	if !ok || mac == "" || len(text) > MaxTokenBytes {
		return nil, invalid
	}

	plain, err := encoding.DecodeString(body)
	if err != nil {
		return nil, invalid
	}

	t := &Token{text: text}
	if json.Unmarshal(plain, &t.Grant) != nil || t.Parent == "" {
		return nil, invalid
	}
	return t, nil
}

// UserOf returns Grant.User of a token that was verified before. The token may be empty.
func UserOf(token string) User {
	if token != "" {
		if t, err := Read(token); err == nil {
			return t.User
		}
	}
	return User{}
}

// Verify returns the token's access key id and secret. ok is false if the token was not signed with
// parentSecret.
func (t *Token) Verify(parentSecret string) (keyID, secret string, ok bool) {
	if v := t.verified; v != nil && v.parentSecret == parentSecret {
		return v.keyID, v.secret, true
	}

	body, mac, _ := strings.Cut(t.text, ".")
	given, err := encoding.DecodeString(mac)
	if err != nil || !hmac.Equal(given, derive(parentSecret, "token", body)) {
		return "", "", false
	}
	keyID, secret = credentials(t.text, parentSecret)
	return keyID, secret, true
}

// Memoize makes later calls of Verify with this secret cheap. It changes no result, and must be
// called before the token is shared between goroutines.
func (t *Token) Memoize(parentSecret string) {
	if keyID, secret, ok := t.Verify(parentSecret); ok {
		t.verified = &verification{parentSecret, keyID, secret}
	}
}

// maxRemaining is the life of the longest share link, and a day for clock skew.
const maxRemaining = 8 * 24 * time.Hour

// Expired reports whether the session has ended, or was issued by a clock that was far ahead.
func (t *Token) Expired(now time.Time) bool {
	return !now.Before(t.Expires) || t.Expires.Sub(now) > maxRemaining
}

// Origin returns the secret of the parent access key that signed the token, or false if none of the
// key's valid secrets signed it.
func (t *Token) Origin(parent *catalog.Key, now time.Time) (catalog.Secret, bool) {
	for _, s := range parent.ValidSecrets(now) {
		if _, _, ok := t.Verify(s.Text); ok && cmp.Or(t.Generation, parent.FirstGeneration()) == s.Generation {
			return s, true
		}
	}
	return catalog.Secret{}, false
}
