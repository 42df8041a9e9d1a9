package catalog

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

// maxSignedOut bounds Sessions.SignedOut. One more sign-out ends all sessions of the parent.
const maxSignedOut = 100

// Sessions records the sign-outs of one parent: an access key, an admin token or a person. The sessions
// themselves are stored only in cookies, and are identified by their expiry.
type Sessions struct {
	// Epoch is part of the signature of console sessions. Incrementing it ends all of them.
	Epoch int64 `json:"epoch,omitempty"`
	// SignedOut identifies the console sessions that were signed out, by their expiry in Unix seconds.
	SignedOut []int64 `json:"signedOut,omitempty"`
}

// SignOut ends the session with the given expiry, and forgets the sessions that have expired.
func (s *Sessions) SignOut(expires, now time.Time) {
	s.SignedOut = slices.DeleteFunc(s.SignedOut, func(end int64) bool { return end < now.Unix() })
	s.SignedOut = append(s.SignedOut, expires.Unix())
	if len(s.SignedOut) > maxSignedOut {
		s.SignedOut = nil
		s.Epoch++
	}
}

// IsSignedOut reports whether the session with the given expiry was signed out.
func (s *Sessions) IsSignedOut(expires time.Time) bool {
	return slices.Contains(s.SignedOut, expires.Unix())
}

// UnusedExpiry returns the latest expiry, up to the given one, that no signed-out session has.
func (s *Sessions) UnusedExpiry(expires time.Time) time.Time {
	for s.IsSignedOut(expires) {
		expires = expires.Add(-time.Second)
	}
	return expires
}

// SignIns is the record of the console sign-ins that have no parent in the control state.
type SignIns struct {
	// Configured are the sessions of the admin tokens in the configuration of admin processes.
	Configured Sessions `json:"configured,omitzero"`
	// UsedLinks maps the id of each used sign-in link to its expiry, in Unix seconds.
	UsedLinks map[string]int64 `json:"usedLinks,omitempty"`
}

// usedLinkRetention is how long a link is remembered after its expiry, for processes with a slow clock.
const usedLinkRetention = time.Hour

// UseLink marks a sign-in link as used, and reports whether it was unused before.
func (s *SignIns) UseLink(id string, expires, now time.Time) bool {
	if _, used := s.UsedLinks[id]; used {
		return false
	}
	if s.UsedLinks == nil {
		s.UsedLinks = map[string]int64{}
	}
	maps.DeleteFunc(s.UsedLinks, func(_ string, end int64) bool { return end < now.Add(-usedLinkRetention).Unix() })
	s.UsedLinks[id] = expires.Unix()
	return true
}

// BindSecret returns a signing secret that differs for each generation. Generation 0 leaves the
// secret unchanged, so that release 1.3 computes the same signature.
func BindSecret(secret string, generation int64) string {
	if secret == "" || generation == 0 {
		return secret
	}
	return secret + " " + strconv.FormatInt(generation, 10)
}
