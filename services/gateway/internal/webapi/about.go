package webapi

import (
	"context"
	"net/http"
	"net/netip"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/runtime/config"
)

// About describes who sent a request and which resource it addressed, for usage accounting and
// logs. If the request was rejected early, the fields not yet known are zero.
type About struct {
	// Via is the name of the API that received the request, as audit entries spell it.
	Via string
	// From is the HTTP request. The headers are no longer available after a long poll has waited.
	From *httpd.Request
	// Address is the client's address, taken from X-Forwarded-For behind trusted proxies.
	Address netip.Addr
	// Identity is the signer, and Key the access key whose permissions applied.
	Identity *sigv4.Identity
	Key      *catalog.Key
	// User is the OpenID Connect user, if Identity has no session token that names the user.
	User session.User

	// Bucket is the bucket that BucketName resolved to.
	Bucket     *catalog.Bucket
	BucketName string
	// Object is the object in the request line, with the version that was read or created.
	Object audit.Object
	// Batch lists the objects named in the request body.
	Batch []audit.Object
	// Source is the source of a copy, as BUCKET/KEY.
	Source string
	// CopiedFrom is the resolved source of a copy, or nil if its bucket does not exist.
	CopiedFrom *CopySource
	// RefusedChange is set if a signed request to change a bucket or its settings was rejected before
	// it reached the admin service.
	RefusedChange bool
	// Writes is set if the operation can modify data.
	Writes bool
	// Error is the error code sent to the client.
	Error string
	// Answer holds the response headers, and Length is the declared length of the response body.
	Answer []httpd.Field
	Length int64
}

// AccessKeyID returns the id of the access key that signed the request, or "" if none was verified.
func (a *About) AccessKeyID() string {
	if a.Key == nil || a.Key.Token != nil {
		return ""
	}
	return a.Identity.KeyID
}

// CopySource is the object that a copy reads.
type CopySource struct {
	Bucket     *catalog.Bucket
	BucketName string
	Object     audit.Object
}

// About returns the initial description of a request to the named API.
func (o *Options) About(via string, r *httpd.Request) About {
	reads := r.Method == http.MethodGet || r.Method == http.MethodHead || r.Method == http.MethodOptions
	return About{Via: via, From: r, Address: o.client(r), Writes: !reads}
}

// client returns the client's address, honouring X-Forwarded-For from trusted proxies.
func (o *Options) client(r *httpd.Request) netip.Addr {
	var forwardedFor []string
	for i := 0; len(o.TrustedProxies) > 0 && i < len(r.Headers); i++ {
		if strings.EqualFold(r.Headers[i].Name, "X-Forwarded-For") {
			forwardedFor = append(forwardedFor, r.Headers[i].Value)
		}
	}
	return config.Networks(o.TrustedProxies).Client(r.Remote.Addr(), forwardedFor)
}

// loggedRemote returns the client's address and port. Behind a proxy, the port is unknown and 0.
func (o *Options) loggedRemote(r *httpd.Request) netip.AddrPort {
	client := o.client(r)
	if client.Unmap() == r.Remote.Addr().Unmap() {
		return r.Remote
	}
	return netip.AddrPortFrom(client, 0)
}

// OnBehalf returns a context that identifies the client's request to the admin service, for the
// audit log.
func (o *Options) OnBehalf(ctx context.Context, r *httpd.Request, operation string, id *sigv4.Identity) context.Context {
	user := session.UserOf(id.Token)
	origin := audit.Origin{ID: r.ID, Operation: operation, Signer: id.KeyID, Subject: user.Subject, Person: user.Person, Agent: r.Header("User-Agent")}
	if address := o.client(r); address.IsValid() {
		origin.Address = address.String()
	}
	return audit.From(ctx, origin)
}
