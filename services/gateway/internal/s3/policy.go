package s3

import (
	"cmp"
	"io"
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

var malformedPolicy = code("MalformedPolicy", http.StatusBadRequest, "Policies must be valid JSON and the first byte must be '{'")

func (a *API) getPolicy(c *call) (*httpd.Response, error) {
	if c.bucket.Policy == nil {
		return a.getConfiguration(c)
	}
	text := c.bucket.Policy.String()
	if c.expectsMinIO() {
		text = c.bucket.Policy.Written()
	}
	return c.respondBody("application/json", []byte(text)), nil
}

func (a *API) putPolicy(c *call) (*httpd.Response, error) {
	body, err := c.body(maxXMLBytes)
	if err != nil {
		return nil, err
	}

	text, err := io.ReadAll(body)
	if err != nil {
		return nil, err
	}
	if c.lenient {
		if emptyPolicy(text) {
			return a.deletePolicy(c)
		}
		text = policy.Respell(text)
	}

	doc, err := policy.ForBucket(text, c.at.bucket)
	var scope []setting.Change
	if err == nil && c.expectsMinIO() {
		doc, scope, err = c.withDenyScope(doc)
	}
	if err != nil {
		return nil, fail(malformedPolicy, "%s", err)
	}

	for _, id := range doc.Principals() {
		if c.view.Key(id) == nil {
			return nil, fail(malformedPolicy, "Invalid principal in policy: there is no access key %q", id)
		}
	}

	change, err := setting.Of("policy", doc)
	if err != nil {
		return nil, err
	}

	with := c.bucket.Settings
	if err := with.Apply(change); err != nil {
		return nil, err
	}
	return a.applySettings(c, change, http.StatusNoContent, scope...)
}

// withDenyScope returns the policy to store, and the change that records the scope of its Deny for "*"
// if one is needed. A bucket keeps the scope that it has, whatever the new policy says.
func (c *call) withDenyScope(doc *policy.Document) (_ *policy.Document, _ []setting.Change, err error) {
	if doc.DenyScope() != policy.DenyEveryone { // it has no such Deny, or an import has converted it
		return doc, nil, nil
	}

	current := c.bucket.EffectiveDenyScope()
	scope := cmp.Or(current, c.api.DenyScope, policy.DenyExceptRoot)
	if scope == policy.DenyAnonymous {
		doc, err = doc.AsInMinIO(nil)
	}
	if err != nil || c.bucket.DenyScope != "" || doc.DenyScope() == current {
		return doc, nil, err
	}

	change, err := setting.Of("denyScope", scope)
	return doc, []setting.Change{change}, err
}

func (a *API) deletePolicy(c *call) (*httpd.Response, error) {
	return a.applySettings(c, setting.Change{Name: "policy"}, http.StatusNoContent)
}

func (a *API) deleteAccessBlock(c *call) (*httpd.Response, error) {
	return a.storeSetting(c, "publicAccessBlock", setting.PublicAccessBlock{Removed: true}, http.StatusNoContent)
}

var noOwnership = code("OwnershipControlsNotFoundError", http.StatusNotFound, "The bucket ownership controls were not found")

func (a *API) deleteOwnership(c *call) (*httpd.Response, error) {
	return a.storeSetting(c, "ownership", setting.OwnerRemoved, http.StatusNoContent)
}

// getPolicyStatus reports whether the bucket's policy is public.
func (a *API) getPolicyStatus(c *call) (*httpd.Response, error) {
	if c.bucket.Policy == nil {
		return a.getConfiguration(c)
	}
	x := s3xml.NewDocument("PolicyStatus")
	x.Bool("IsPublic", c.bucket.Policy.Public())
	return c.respondWith(x), nil
}
