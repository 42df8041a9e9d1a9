package webapi

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/allocs"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// sessionFixture is a directory with one access key, and a cached session of that key.
type sessionFixture struct {
	access.Directory
	options Options
	parent  *catalog.Key
	now     time.Time
	id      sigv4.Identity
}

func newSessionFixture(t *testing.T) *sessionFixture {
	f := &sessionFixture{parent: &catalog.Key{ID: "GK1", Secret: "secret"}, now: time.Now()}
	f.options = Options{View: func() access.Directory { return f }, Now: func() time.Time { return f.now }}
	f.options.Fill()

	const limit = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::b/*"}]}`
	grant := session.Grant{Parent: f.parent.ID, Expires: f.now.Add(time.Hour), Policy: limit}
	c := require.Value(session.Issue(grant, f.parent.Secret))(t)
	f.id = sigv4.Identity{KeyID: c.KeyID, Token: c.Token}
	require.NoError(t, f.authenticate())
	return f
}

func (f *sessionFixture) Key(string) *catalog.Key { return f.parent }

func (f *sessionFixture) authenticate() error {
	if _, err := f.options.session(f.id.KeyID, f.id.Token); err != nil {
		return err
	}
	_, err := f.options.Who(&f.id)
	return err
}

func TestSessionTokenIsParsedOnce(t *testing.T) {
	f := newSessionFixture(t)
	if _, count := allocs.Of(func() { require.NoError(t, f.authenticate()) }); count > 6 {
		t.Errorf("a known token: got %d allocations, want at most 6", count)
	}
}

func TestCachedSessionTokenIsStillChecked(t *testing.T) {
	for name, change := range map[string]func(*sessionFixture){
		"expired":         func(f *sessionFixture) { f.now = f.now.Add(time.Hour) },
		"parent deleted":  func(f *sessionFixture) { f.parent = nil },
		"parent expired":  func(f *sessionFixture) { f.parent.Expiration = new(f.now.Add(-time.Second)) },
		"parent rotated":  func(f *sessionFixture) { f.parent.Secret = "other" },
		"other key id":    func(f *sessionFixture) { f.id.KeyID += "A" },
		"other signature": func(f *sessionFixture) { f.id.Token += "A" },
	} {
		f := newSessionFixture(t)
		change(f)
		if f.authenticate() == nil {
			t.Errorf("%s: the token is accepted", name)
		}
	}
}
