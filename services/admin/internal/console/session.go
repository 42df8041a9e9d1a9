package console

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"strconv"
	"strings"
	"time"
)

// Kind is the type of credential with which a session was started.
type Kind string

// The kinds of credential.
const (
	// ByConfigured is the admin token from the server's configuration.
	ByConfigured Kind = "admin"
	// ByToken is an admin token stored in the control state.
	ByToken Kind = "token"
	// ByKey is an S3 access key.
	ByKey Kind = "key"
	// ByTicket is a one-time sign-in link, which acts as the admin token that requested the link.
	ByTicket Kind = "ticket"
	// Pending is a single sign-on that waits for the identity provider. It grants nothing.
	Pending Kind = "pending"
)

// Session identifies the signed-in user. A session is stored only in an HttpOnly cookie, so any
// admin process can verify it. A session ends when its token or access key expires or is revoked.
type Session struct {
	Kind Kind
	// ID is the id of the token or access key; empty for the configured token.
	ID      string
	Expires time.Time
	// Person is the key id of the record of the OpenID Connect user who acts as the token or key, if any.
	Person string
}

var encoding = base64.RawURLEncoding

// SessionLifetime is how long a session is valid.
const SessionLifetime = 12 * time.Hour

// Encode returns the session as text, signed with a secret that is derived from its token or access
// key.
func (s Session) Encode(secret string) string {
	text := string(s.Kind) + "." + encoding.EncodeToString([]byte(s.ID)) + "." + strconv.FormatInt(s.Expires.Unix(), 10)
	if s.Person != "" {
		text += "." + encoding.EncodeToString([]byte(s.Person))
	}
	return text + "." + encoding.EncodeToString(sign(secret, text))
}

// URLToken returns a token that proves that a page of this session made a URL. The token is useless
// without the session cookie.
func (s Session) URLToken(secret string) string { return s.Derive(secret, "url") }

// Derive returns an unguessable value that is specific to the session and a purpose.
func (s Session) Derive(secret, purpose string) string {
	return encoding.EncodeToString(sign(secret, purpose+"\x00"+s.Encode(secret)))
}

func sign(secret, text string) []byte {
	m := hmac.New(sha256.New, []byte("hangar console\x00"+secret))
	m.Write([]byte(text))
	return m.Sum(nil)
}

// Open decodes and verifies the result of Session.Encode. The callback returns the session's
// secret, or "" if the session's token or key is no longer valid.
func Open(text string, now time.Time, secretOf func(Session) string) (s Session, ok bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 4 && len(parts) != 5 {
		return s, false
	}
	end, err := strconv.ParseInt(parts[2], 10, 64)
	id, wrong := encoding.DecodeString(parts[1])
	if err != nil || wrong != nil {
		return s, false
	}
	s = Session{Kind: Kind(parts[0]), ID: string(id), Expires: time.Unix(end, 0)}
	if len(parts) == 5 {
		person, err := encoding.DecodeString(parts[3])
		if err != nil {
			return s, false
		}
		s.Person = string(person)
	}

	if s.Expires.Sub(now) > SessionLifetime+24*time.Hour { // issued by a clock that was far ahead
		return s, false
	}

	secret := secretOf(s)
	return s, secret != "" && now.Before(s.Expires) && hmac.Equal([]byte(s.Encode(secret)), []byte(text))
}
