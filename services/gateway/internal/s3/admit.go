package s3

import (
	"errors"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/fault"
)

// admit authenticates and authorizes a request, and rejects features that are not implemented. The
// body is read only if a policy condition depends on it.
func (a *API) admit(x *exchange) error {
	identity, err := a.authenticate(x.request)
	if err != nil {
		return err
	}
	if err := a.refreshView(x.request); err != nil {
		return err
	}
	if x.caller, err = a.newCaller(x.request, identity); err != nil {
		return err
	}

	if err := x.caller.hoist(); err != nil {
		return err
	}
	if a.Lenient {
		x.caller.standardizeHeaders()
	}
	if err := x.caller.resolveKeys(); err != nil {
		return err
	}
	if x.route.need == access.Known {
		err = a.admitToService(x.caller)
	} else {
		err = a.admitToBucket(x)
	}

	if err != nil {
		return err
	}
	if err := x.checkOverrides(); err != nil {
		return err
	}
	return x.checkVersion()
}

// authenticate verifies the signature. Operations on a bucket or an object may be anonymous.
func (a *API) authenticate(r *request) (*sigv4.Identity, error) {
	identity, err := a.Identify(r.ctx, r.view, func() (*sigv4.Identity, error) { return a.verify(r.req, r.headers) })
	if errors.Is(err, sigv4.ErrNoCredentials) && r.route.need != access.Known {
		return anonymousIdentity(r.headers)
	}
	return identity, err
}

func (a *API) verify(r *httpd.Request, headers sigv4.Headers) (*sigv4.Identity, error) {
	return a.verifier.Verify(&sigv4.Request{
		Method: r.Method, RawPath: r.RawPath, RawQuery: r.RawQuery,
		Host: r.Host, HostBucket: virtualBucket(r.Host, a.RootDomain), HTTP10: !r.Chunks, Headers: headers,
	})
}

// refreshView fetches the newest control state for operations whose response contains control state
// data. With an outdated copy of the control state, a newly created bucket or setting would be
// reported as missing.
func (a *API) refreshView(r *request) error {
	if !r.route.newest {
		return nil
	}
	newer, err := a.Source().Newer(r.ctx, r.view)
	if newer != nil {
		r.view = newer
	}
	return err
}

// newCaller takes a request slot for an identity, which may be anonymous, and looks up the
// identity's access key.
func (a *API) newCaller(r *request, identity *sigv4.Identity) (*caller, error) {
	who, err := a.Who(identity)
	if err != nil {
		return nil, err
	}
	if r.ctx, err = r.req.Admit(r.ctx, who.KeyID); err != nil {
		return nil, err
	}
	c := &caller{request: r, api: a, identity: identity, facts: a.Facts(r.req, r.headers, identity, who.KeyID)}
	if c.key, err = c.admission.Admit(r.ctx, a.Source(), a.Now, r.view, who); err != nil {
		return nil, err
	}
	return c, nil
}

// admitToService authorizes operations that need no existing bucket, such as ListBuckets and
// CreateBucket.
func (a *API) admitToService(c *caller) error {
	if c.route.refusal != nil {
		return c.route.refusal
	}
	if c.route.op == "ListBuckets" {
		if err := a.refuseObjectListing(c); err != nil {
			return err
		}
	}
	if filtered := c.route.op == "ListBuckets" && c.admission.MinIO(); !filtered { // see visibleBuckets
		if err := c.admission.Service(c.ctx, c.accessRequest()); err != nil {
			return err
		}
	}
	return a.refuseUnbuilt(a.newBucketForACL(c.request), c.headers)
}

// admitToBucket authorizes the request on its bucket, and validates its headers.
func (a *API) admitToBucket(x *exchange) (err error) {
	if x.call, err = x.caller.authorizeBucket(); err != nil {
		return err
	}

	c := x.call
	if err := a.checkOwners(c.request); err != nil {
		return err
	}
	if c.route.refusal != nil {
		return c.route.refusal
	}
	if err := c.refuseZIPAccess(); err != nil {
		return err
	}

	c.allowStaleReads()
	if c.at.scope() == onObject {
		if err := c.parseClientKeys(); err != nil {
			return err
		}
	}
	if c.route.ownHeaders {
		return nil
	}
	return a.refuseUnbuilt(c.bucket, c.headers)
}

// authorizeBucket authorizes all actions of the request. If only the object's ACL could allow the
// request, the decision is deferred until the operation has read the object.
func (c *caller) authorizeBucket() (*call, error) {
	ask := c.accessRequest()
	bucket, err := c.admission.Bucket(c.ctx, ask)
	listed := c.route.objectACL && fault.Is(err, fault.Denied)
	if listed {
		ask.Listed = true
		bucket, err = c.admission.Bucket(c.ctx, ask)
	}
	if err != nil {
		return nil, err
	}

	admitted := &call{caller: c, bucket: bucket, needsObjectACL: listed}
	admitted.occasion = admitted.eventOccasion()
	admitted.origin = admitted.replicationOrigin()
	return admitted, nil
}

// checkOwners compares the expected-bucket-owner headers with the single owner of all buckets.
func (a *API) checkOwners(r *request) error {
	for _, name := range [...]string{"x-amz-expected-bucket-owner", "x-amz-source-expected-bucket-owner"} {
		switch expected := r.header(name); {
		case expected == "" || expected == a.Owner || expected == webapi.Account:
		case len(expected) == accountIDLen && strings.Trim(expected, "0123456789") == "", len(expected) == len(a.Owner):
			return denied("the header " + name + " names another owner")
		default:
			return fail(invalidOwner, "The value of the expected bucket owner parameter must be an AWS Account ID... [%.64s]", expected)
		}
	}
	return nil
}

// accountIDLen is the number of digits of an AWS account id.
const accountIDLen = 12

var invalidOwner = code("InvalidBucketOwnerAWSAccountID", http.StatusBadRequest, "The expected bucket owner is not valid.")
