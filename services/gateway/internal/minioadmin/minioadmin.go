// Package minioadmin serves MinIO's admin API, which `mc admin` calls on the S3 port. The package
// authenticates calls, decrypts and encrypts their bodies, and forwards them to the admin service.
// Only `mc admin trace` is served locally. It gets the requests of other gateways from an admin process.
package minioadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/wire/miniocrypt"
)

const (
	prefix = "/minio/admin/"
	// kmsPrefix is the path prefix of `mc admin kms`.
	kmsPrefix = "/minio/kms/v1/"
	// version is the API version of MinIO's last open release.
	version      = "v3/"
	maxBodyBytes = 128 << 10
)

// encryptedCommands lists the commands with an encrypted request body or response.
var encryptedCommands = map[string]struct{ body, answer bool }{
	"add-user":                    {body: true},
	"list-users":                  {answer: true},
	"add-service-account":         {body: true, answer: true},
	"update-service-account":      {body: true},
	"list-service-accounts":       {answer: true},
	"list-access-keys-bulk":       {answer: true},
	"info-service-account":        {answer: true},
	"info-access-key":             {answer: true},
	"idp/builtin/policy/attach":   {body: true, answer: true},
	"idp/builtin/policy/detach":   {body: true, answer: true},
	"idp/builtin/policy-entities": {answer: true},
	"set-config-kv":               {body: true},
	"del-config-kv":               {body: true},
	"get-config-kv":               {answer: true},
	"set-remote-target":           {body: true},
}

// Options configures the API.
type Options struct {
	webapi.Options
	Management adminapi.Management
	Trace      *Trace
	// NodeID identifies this gateway in the cluster. If it is empty, a trace shows no other gateways.
	NodeID string
	// Refused, if set, records a correctly signed call that was denied.
	Refused func(*webapi.Outcome)
	// Failed, if not nil, is called for each failed request, for the request record.
	Failed func(*webapi.Outcome)
}

// API serves MinIO's admin API. It is safe for concurrent use.
type API struct {
	Options
	verifier sigv4.Verifier
	// kdfSlot allows one key derivation at a time, because each takes 64 MiB.
	kdfSlot chan struct{}
}

// New makes the API.
func New(o Options) *API {
	o.Fill()
	return &API{Options: o, verifier: o.Verifier("s3"), kdfSlot: make(chan struct{}, 1)}
}

// Asked reports whether a request is addressed to this API.
func Asked(r *httpd.Request) bool {
	return strings.HasPrefix(r.RawPath, prefix) || strings.HasPrefix(r.RawPath, kmsPrefix)
}

// errVersion gets the status 426, as in MinIO. Clients of version 4 then repeat the call with version 3.
var errVersion = errors.New("unsupported version of the admin API")

var table = webapi.Table{
	Sentinels: []webapi.Sentinel{
		{Err: errVersion, Code: webapi.NewCode("XMinioAdminVersionMismatch", http.StatusUpgradeRequired, "Only version 3 of MinIO's admin API is supported.")},
		{Err: sigv4.ErrInvalidAccessKeyID, Code: webapi.NewCode("InvalidAccessKeyId", http.StatusForbidden, "The Access Key Id you provided does not exist in our records.")},
		{Err: access.ErrNoSuchKey, Code: webapi.NewCode("InvalidAccessKeyId", http.StatusForbidden, "The Access Key Id you provided does not exist in our records.")},
		{Err: sigv4.ErrSignatureDoesNotMatch, Code: webapi.NewCode("SignatureDoesNotMatch", http.StatusForbidden, "The request signature we calculated does not match the signature you provided. Check your key and signing method.")},
		{Err: sigv4.ErrRequestTimeTooSkewed, Code: webapi.NewCode("RequestTimeTooSkewed", http.StatusForbidden, "The difference between the request time and the server's time is too large.")},
		{Err: sigv4.ErrNoCredentials, Code: accessDenied},
		{Err: sigv4.ErrAccessDenied, Code: accessDenied},
		{Err: sigv4.ErrInvalidToken, Code: accessDenied},
		{Err: sigv4.ErrExpiredToken, Code: accessDenied},
		{Err: miniocrypt.ErrNotAuthentic, Code: webapi.NewCode("XMinioAdminConfigBadJSON", http.StatusBadRequest, "The body is not encrypted with the secret key.")},
	},
	Kinds: map[fault.Kind]webapi.Code{
		fault.Denied:         accessDenied,
		fault.Invalid:        webapi.NewCode("XMinioAdminInvalidArgument", http.StatusBadRequest, "The request is not valid."),
		fault.NotImplemented: webapi.NewCode("NotImplemented", http.StatusNotImplemented, "Hangar does not support this operation."),
		fault.Unavailable:    unavailable,
		fault.Indeterminate:  unavailable,
	},
	Otherwise: webapi.NewCode("InternalError", http.StatusInternalServerError, "We encountered an internal error, please try again."),
	Shown:     []fault.Kind{fault.Denied, fault.Invalid, fault.NotImplemented},
}

var (
	accessDenied = webapi.NewCode("AccessDenied", http.StatusForbidden, "Access Denied.")
	unavailable  = webapi.NewCode("XMinioServerNotInitialized", http.StatusServiceUnavailable, "The admin service does not respond. The request may have taken effect: check, then try again.")
)

// Serve answers a request.
func (a *API) Serve(ctx context.Context, r *httpd.Request) *httpd.Response {
	resp, err := a.serve(ctx, r)
	if err != nil {
		e := table.Describe(err)
		a.LogFailure(ctx, r, e, err)
		if a.Failed != nil {
			about := a.About(audit.ViaMinIO, r)
			about.Error = e.Name
			a.Failed(&webapi.Outcome{Op: strings.TrimPrefix(r.RawPath, prefix+version), Status: e.Status, About: about})
		}
		body, _ := json.Marshal(map[string]string{"Code": e.Name, "Message": e.Text(), "RequestId": r.ID}) // cannot fail for strings
		resp = &httpd.Response{Status: e.Status, Body: body}
		resp.Set("Content-Type", "application/json")
	}

	resp.Set("x-amz-request-id", r.ID)
	resp.Set("Cache-Control", "no-store")
	return resp
}

func (a *API) serve(ctx context.Context, r *httpd.Request) (*httpd.Response, error) {
	if strings.HasPrefix(r.RawPath, kmsPrefix) {
		return nil, fault.New(fault.NotImplemented, "Hangar does not support this MinIO command. Instead: hangar seal --help")
	}

	command, ok := strings.CutPrefix(strings.TrimPrefix(r.RawPath, prefix), version)
	if !ok {
		return nil, errVersion
	}

	headers := make(sigv4.Headers, len(r.Headers))
	for i, f := range r.Headers {
		headers[i] = sigv4.Header(f)
	}

	signed := sigv4.Request{Method: r.Method, RawPath: r.RawPath, RawQuery: r.RawQuery, Host: r.Host, HTTP10: !r.Chunks, Headers: headers}
	id, err := a.Identify(ctx, a.View(), func() (*sigv4.Identity, error) { return a.verifier.Verify(&signed) })
	if err != nil {
		return nil, err
	}

	ask := commandRequest{id: id, command: command, facts: func(keyID string) *webapi.Facts { return a.Facts(r, headers, id, keyID) }}
	who, admission, allowed, err := a.authorize(ctx, ask)
	if err != nil {
		a.recordRefusal(r, command, id, who)
		return nil, err
	}
	if ctx, err = r.Admit(ctx, who.ID); err != nil {
		return nil, err
	}

	query, err := url.ParseQuery(r.RawQuery)
	if err != nil {
		return nil, fault.Wrap(fault.Invalid, err, "the query string is not valid")
	}
	if r.Method == http.MethodGet && command == "trace" {
		return a.Trace.follow(ctx, r, query, func() bool { return a.stillAuthorized(ctx, admission, ask) }, a.otherGateways(who.ID))
	}

	call := adminapi.ManagementCall{KeyID: who.ID, OwnOnly: allowed.OwnOnly, Method: r.Method, Command: command, Query: query}
	if call.Body, err = a.body(r, headers, id); err != nil {
		return nil, err
	}
	if encryptedCommands[command].body {
		if call.Body, err = a.crypt(ctx, miniocrypt.Open, id.Secret, call.Body); err != nil {
			return nil, err
		}
	}
	return a.forward(a.OnBehalf(ctx, r, command, id), call, id.Secret)
}

// commandRequest is an authenticated request for a command.
type commandRequest struct {
	id      *sigv4.Identity
	command string
	facts   func(keyID string) *webapi.Facts
}

// authorize looks up the access key that signed the request, and its grants for
// the command. Presigned URLs, temporary credentials and service accounts with a session policy may
// use no command. If a valid key is denied, the key is returned with the error.
func (a *API) authorize(ctx context.Context, ask commandRequest) (*catalog.Key, *access.Admission, access.Decision, error) {
	who, err := a.Who(ask.id)
	if err != nil {
		return nil, nil, access.Decision{}, err
	}

	admission := new(access.Admission)
	k, err := admission.Admit(ctx, a.Source(), a.Now, a.View(), who)
	if err != nil {
		return nil, nil, access.Decision{}, err
	}

	caller := access.Caller{Key: k, ServiceAccount: who.Child.ID != "", Limited: admission.Limited(), Temporary: ask.id.Token != ""}
	allowed, denial := access.Authorize(caller, access.MinIOCommand(ask.command, ask.facts(k.ID).Of))
	if ask.id.Presigned || denial != nil {
		reason := cmp.Or(access.Reason(denial), "presigned URLs cannot use MinIO's admin API")
		return k, nil, access.Decision{}, access.WithReason(fault.New(fault.Denied, "%s", accessDenied.Message), reason)
	}
	admission.Settle()
	return k, admission, allowed, nil
}

// stillAuthorized repeats the authorization of a long-lived request.
func (a *API) stillAuthorized(ctx context.Context, admission *access.Admission, ask commandRequest) bool {
	if _, err := admission.Current(ctx, 0); err != nil {
		return false
	}
	_, _, _, err := a.authorize(ctx, ask)
	return err == nil
}

// recordRefusal reports a denied call of the valid access key k to Options.Refused. Nothing is
// reported if k is nil.
func (a *API) recordRefusal(r *httpd.Request, command string, id *sigv4.Identity, k *catalog.Key) {
	if k == nil || a.Refused == nil {
		return
	}
	o := webapi.Outcome{Op: command, Status: accessDenied.Status, About: a.About(audit.ViaMinIO, r)}
	o.About.Identity, o.About.Key, o.About.Error = id, k, accessDenied.Name
	a.Refused(&o)
}

// body reads and verifies the request body. The result is nil for a body that is too long for any
// supported command.
func (a *API) body(r *httpd.Request, headers sigv4.Headers, id *sigv4.Identity) ([]byte, error) {
	if r.Body == nil || r.ContentLength > maxBodyBytes {
		return nil, nil
	}
	body, err := content.New(content.Source{Reader: r.Body, Length: r.ContentLength, Headers: headers, Identity: id, Limit: maxBodyBytes, NoMD5: true})
	if err != nil {
		return nil, err
	}
	return io.ReadAll(body)
}

// crypt runs the given encryption or decryption function on a body, once no other key derivation is
// running.
func (a *API) crypt(ctx context.Context, do func(string, []byte) ([]byte, error), secret string, body []byte) ([]byte, error) {
	select {
	case a.kdfSlot <- struct{}{}:
		defer func() { <-a.kdfSlot }()
		return do(secret, body)
	case <-ctx.Done():
		return nil, fault.Wrap(fault.Canceled, ctx.Err(), "")
	}
}

// forward sends a call to the admin service, and encrypts the response if the command requires it.
func (a *API) forward(ctx context.Context, call adminapi.ManagementCall, secret string) (*httpd.Response, error) {
	answer, err := a.Management.Manage(ctx, call)
	if err != nil {
		return nil, err
	}

	resp := &httpd.Response{Status: answer.Status, Body: answer.Body}
	kind := "application/json"
	if answer.Status == http.StatusOK && encryptedCommands[call.Command].answer {
		if resp.Body, err = a.crypt(ctx, miniocrypt.Seal, secret, answer.Body); err != nil {
			return nil, errors.Join(fault.New(fault.Internal, "encrypt an answer"), err)
		}
		kind = "application/octet-stream"
	}

	if answer.Status == http.StatusOK && (call.Command == "set-config-kv" || call.Command == "del-config-kv") {
		resp.Set("X-Minio-Config-Applied", "true") // otherwise mc asks for a restart
	}
	if len(resp.Body) > 0 {
		resp.Set("Content-Type", kind)
	}
	return resp, nil
}
