package httpapi

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Gateways do not know the configured admin token, so its links are signed with the stored token
// catalog.FileTokenID. That token names the configured tokens that have signed with it, and is deleted
// when one of them is replaced.

// configuredToken identifies the configured admin token of this process.
func (s *Server) configuredToken() catalog.ConfiguredToken {
	mac := hmac.New(sha256.New, []byte(s.sessionKey()))
	mac.Write([]byte("fingerprint"))
	return catalog.ConfiguredToken{Machine: s.machineID, Fingerprint: hex.EncodeToString(mac.Sum(nil)[:16])}
}

// hasFileToken reports whether the file token exists, and names the configured token as a parent.
func (s *Server) hasFileToken() bool {
	t := s.ops.View().Token(catalog.FileTokenID)
	return t != nil && slices.Contains(t.Parents, s.configuredToken())
}

// ensureFileToken returns once hasFileToken is true.
func (s *Server) ensureFileToken(ctx context.Context) error {
	rev, err := s.ops.Store.CreateFileToken(ctx, s.configuredToken())
	if fault.Is(err, fault.AlreadyExists) {
		return s.addFileTokenParent(ctx)
	}
	if err != nil {
		return err
	}
	return s.ops.Mirror.WaitRevision(ctx, rev) // a gateway that is behind catches up before it refuses a key
}

func (s *Server) addFileTokenParent(ctx context.Context) error {
	own := s.configuredToken()
	_, rev, err := s.ops.Store.UpdateToken(ctx, catalog.FileTokenID, func(t *catalog.Token) error {
		if slices.Contains(t.Parents, own) {
			return catalog.ErrUnchanged
		}
		t.Parents = append(t.Parents, own)
		return nil
	})
	if err != nil {
		return err
	}
	return s.ops.Mirror.WaitRevision(ctx, rev)
}

// HasReplacedToken reports whether links of an earlier configured token of this machine may be valid,
// according to the cached control state.
func (s *Server) HasReplacedToken() bool {
	t := s.ops.View().Token(catalog.FileTokenID)
	if t == nil {
		return false
	}
	own := s.configuredToken()
	if s.tokenReplaced && !slices.Contains(t.Parents, own) { // release 1.3 records no parents
		return true
	}
	return slices.ContainsFunc(t.Parents, func(p catalog.ConfiguredToken) bool { return p.Machine == own.Machine && p != own })
}

// RevokeReplacedToken ends the links of an earlier configured token. A process must call it after each
// start, until it succeeds.
func (s *Server) RevokeReplacedToken(ctx context.Context) error {
	if err := s.ops.Mirror.Fresh(ctx); err != nil {
		return err
	}

	var err error
	v := s.ops.View()
	switch {
	case v.Token(catalog.FileTokenID) == nil:
	case s.HasReplacedToken():
		s.log.InfoContext(ctx, "the admin token was replaced: revoking the links that were shared with it")
		_, err = s.ops.Keys.DeleteToken(ctx, catalog.FileTokenID)
	case !s.hasFileToken() && v.CheckSigning() == nil: // release 1.3 records no parents
		err = s.addFileTokenParent(ctx)
	}
	if fault.Is(err, fault.NotFound) { // another process has deleted the token
		return nil
	}
	return err
}
