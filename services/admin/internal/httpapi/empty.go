package httpapi

import (
	"net/http"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func emptyBucket(c call, in adminv2.Emptying) (out adminv2.EmptiedPage, err error) {
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}
	signer, err := c.fileCredentials()
	if err != nil {
		return out, err
	}
	if in.After == "" {
		if err := c.s.ops.Buckets.CheckEmptiable(c.ctx, id); err != nil {
			return out, err
		}
	}

	caller := c.s.browser(c.Ctx)
	send := func(r *http.Request) (*http.Response, error) { return c.s.sendToGateway(r.Context(), r, caller) }
	return console.EmptyBucket(c.ctx, send, signer, id, in.After)
}

// fileCredentials returns credentials with the file access that the caller has in the console.
func (c call) fileCredentials() (console.Credentials, error) {
	session := console.Session{Kind: console.ByConfigured}
	if c.token != nil {
		session = console.Session{Kind: console.ByToken, ID: c.token.ID}
	}
	if bearer(c.Ctx) == "" {
		own, err := c.s.session(c.Ctx)
		if err != nil {
			return console.Credentials{}, err
		}
		session = own
	}

	k, err := c.s.signingKey(c.ctx, c.Ctx, session)
	if err != nil {
		return console.Credentials{}, err
	}
	return c.s.credentialsOf(session, k)
}
