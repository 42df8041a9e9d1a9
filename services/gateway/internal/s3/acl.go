package s3

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	hdrACL      = "x-amz-acl"
	grantPrefix = "x-amz-grant-"
)

var (
	aclNotSupported  = code("AccessControlListNotSupported", http.StatusBadRequest, "The bucket does not allow ACLs")
	aclWithOwnership = code("InvalidBucketAclWithObjectOwnership", http.StatusBadRequest, "Bucket cannot have ACLs set with ObjectOwnership's BucketOwnerEnforced setting")
	malformedACL     = code("MalformedACLError", http.StatusBadRequest, "The XML you provided was not well-formed or did not validate against our published schema")
	missingSecurity  = code("MissingSecurityHeader", http.StatusBadRequest, "Your request was missing a required header")
	unexpectedInBody = code("UnexpectedContent", http.StatusBadRequest, "This request does not support content")
)

// acl is a parsed access control list, without the owner's implicit full control. An acl holds the
// grants to groups, a flag for grants that Hangar cannot store, and the error for an unknown
// grantee.
type acl struct {
	grants      setting.ACL
	unsupported bool
	granteeErr  error
}

// isPrivate reports whether the ACL gives the owner full control and grants nothing else.
func (l acl) isPrivate() bool { return len(l.grants) == 0 && !l.unsupported && l.granteeErr == nil }

// readers returns the group that the ACL allows to read an object. The permission WRITE has no
// meaning on an object.
func (l acl) readers() objects.Readers {
	switch {
	case l.grants.Gives(setting.ToRead, false):
		return objects.Everybody
	case l.grants.Gives(setting.ToRead, true):
		return objects.KeyHolders
	}
	return objects.Entitled
}

// objectGrants returns the ACL that corresponds to the stored group that may read an object.
func objectGrants(readers objects.Readers) setting.ACL {
	return cannedACLs[cannedACLNames[readers]].grants
}

// cannedACLs are S3's canned ACLs, by name.
var cannedACLs = map[string]acl{
	"private": {}, "bucket-owner-full-control": {}, "bucket-owner-read": {},
	"authenticated-read": {grants: setting.ACL{{Group: setting.KeyHolders, Permission: setting.ToRead}}},
	"public-read":        {grants: setting.ACL{{Group: setting.Everybody, Permission: setting.ToRead}}},
	"public-read-write": {grants: setting.ACL{
		{Group: setting.Everybody, Permission: setting.ToRead}, {Group: setting.Everybody, Permission: setting.ToWrite}}},
	"aws-exec-read": {unsupported: true},
	"log-delivery-write": {grants: setting.ACL{
		{Group: setting.LogDelivery, Permission: setting.ToWrite}, {Group: setting.LogDelivery, Permission: "READ_ACP"}}},
}

// grant adds a permission for a grantee. The last argument is the error for an unknown grantee, or
// nil.
func (l *acl) grant(permission, who string, owner bool, unknown error) {
	g := setting.Grant{Group: groups[who], Permission: setting.Permission(permission)}
	switch {
	case unknown != nil:
		l.granteeErr = unknown
	case owner, slices.Contains(l.grants, g): // the owner always has full control
	case g.Storable():
		l.grants = append(l.grants, g)
	default:
		l.unsupported = true
	}
}

var (
	permissions = []string{"FULL_CONTROL", "WRITE", "WRITE_ACP", "READ", "READ_ACP"}
	// groups are S3's predefined groups, by URI.
	groups = map[string]setting.Group{
		setting.Everybody.URI():   setting.Everybody,
		setting.KeyHolders.URI():  setting.KeyHolders,
		setting.LogDelivery.URI(): setting.LogDelivery,
	}
)

// aclHeaders parses the x-amz-acl and x-amz-grant-* headers. The boolean result reports whether the
// request has any of these headers.
func (a *API) aclHeaders(headers sigv4.Headers) (list acl, given bool, err error) {
	canned, _ := headers.Get(hdrACL)
	granted := false
	for _, h := range headers {
		if !h.HasPrefix(grantPrefix) || h.Value == "" {
			continue
		}

		granted = true
		name := strings.ToLower(h.Name)
		permission := strings.ToUpper(strings.ReplaceAll(name[len(grantPrefix):], "-", "_"))
		for grantee := range strings.SplitSeq(h.Value, ",") {
			kind, who, ok := strings.Cut(strings.TrimSpace(grantee), "=")
			if !ok || !slices.Contains([]string{"id", "uri", "emailaddress"}, strings.ToLower(kind)) {
				return list, true, badArgument(name, h.Value, "Argument format not recognized")
			}
			who = strings.Trim(who, `"`)
			isOwner, unknown, err := a.resolveGrantee(who, strings.EqualFold(kind, "uri"), "id", "uri")
			if err != nil {
				return list, true, err
			}
			list.grant(permission, who, isOwner, unknown)
		}
	}

	if canned == "" {
		return list, granted, nil
	}
	named, known := cannedACLs[canned]
	switch {
	case !known:
		err = badArgument(hdrACL, canned, "")
	case granted:
		err = fail(invalidRequest, "Specifying both Canned ACLs and Header Grants is not allowed")
	}
	return named, true, err
}

// checkForObject returns an error if an object in the bucket b cannot have the ACL. Objects cannot
// store grants to the LogDelivery group.
func (l acl) checkForObject(b *catalog.Bucket) error {
	l.unsupported = l.unsupported || l.grants.Names(setting.LogDelivery)
	return l.checkForBucket(b)
}

// checkForBucket returns an error if the bucket b cannot have the ACL. Anything but a private ACL
// requires an Object Ownership setting that enables ACLs. A nil bucket allows only a private ACL.
func (l acl) checkForBucket(b *catalog.Bucket) error {
	switch {
	case l.isPrivate():
		return nil
	case b == nil || !b.Ownership.HasACLs():
		return fail(aclNotSupported, "")
	case l.granteeErr != nil:
		return l.granteeErr
	case l.unsupported:
		return fail(notImplemented, "Access control lists can only grant READ and WRITE to AllUsers or AuthenticatedUsers, and cannot remove the owner's permissions. For anything else use a policy.")
	case b.PublicAccessBlock != nil && b.PublicAccessBlock.BlockPublicAcls && (l.grants.Names(setting.Everybody) || l.grants.Names(setting.KeyHolders)):
		return denied("the public access block (BlockPublicAcls) refuses public ACLs")
	}
	return nil
}

// newBucketForACL returns a placeholder bucket with the Object Ownership that CreateBucket
// requests, so that the request's ACL can be checked before the bucket exists. The result is nil
// for other operations.
func (a *API) newBucketForACL(r *request) *catalog.Bucket {
	if r.route.op != "CreateBucket" {
		return nil
	}
	owned, err := a.ownership(r)
	if err != nil { // CreateBucket reports this error
		return nil
	}
	return &catalog.Bucket{Settings: setting.Settings{Ownership: owned}}
}

// checkACLHeaders returns an error if the headers set an ACL that b does not allow.
func (a *API) checkACLHeaders(b *catalog.Bucket, headers sigv4.Headers) error {
	list, _, err := a.aclHeaders(headers)
	if err != nil {
		return err
	}
	return list.checkForBucket(b)
}

// resolveGrantee reports whether a grantee is the owner, the only user with a canonical id. For a
// well-formed grantee that does not exist in Hangar, the result `unknown` holds an error that
// applies only in buckets with ACLs enabled. Email addresses count as unknown grantees, because S3
// has not accepted them since 2025. For a malformed grantee, err is set. ofID and ofGroup are the
// argument names for error responses.
func (a *API) resolveGrantee(who string, group bool, ofID, ofGroup string) (owner bool, unknown, err error) {
	_, isGroup := groups[who]
	switch {
	case group && !isGroup:
		return false, nil, badArgument(ofGroup, who, "Invalid group uri")
	case group:
		return false, nil, nil
	case who == a.Owner:
		return true, nil, nil
	case strings.Contains(who, "@"):
		return false, fail(methodNotAllowed, "Access control lists do not support email addresses as grantees."), nil
	}

	err = badArgument(ofID, who, "Invalid id")
	if len(who) == 64 && strings.Trim(who, "0123456789abcdef") == "" {
		return false, err, nil
	}
	return false, nil, err
}

// aclDocument is the body of PutBucketAcl and PutObjectAcl.
type aclDocument struct {
	XMLName struct{} `xml:"AccessControlPolicy"`
	Owner   *struct{ ID string }
	List    *struct {
		Grants []aclGrant `xml:"Grant"`
	} `xml:"AccessControlList"`
}

type aclGrant struct {
	Grantee struct {
		Type                  string `xml:"type,attr"`
		ID, URI, EmailAddress string
	}
	Permission string
}

// aclBody parses the ACL in the request body.
func (a *API) aclBody(c *caller) (list acl, _ error) {
	var doc aclDocument
	err := c.document(&doc)
	if e, ok := errors.AsType[*webapi.Error](err); ok && e.Name == malformedXML.Name {
		return list, &webapi.Error{Code: malformedACL, Cause: err}
	}
	if err != nil {
		return list, err
	}
	if doc.Owner == nil || doc.Owner.ID == "" || doc.List == nil {
		return list, fail(malformedACL, "")
	}

	_, list.granteeErr, err = a.resolveGrantee(doc.Owner.ID, false, "CanonicalUser/ID", "")
	if err != nil {
		return list, err
	}

	keeps := false
	for _, g := range doc.List.Grants {
		who := cmp.Or(g.Grantee.EmailAddress, g.Grantee.ID)
		group := g.Grantee.Type == "Group"
		switch g.Grantee.Type {
		case "Group":
			who = g.Grantee.URI
		case "AmazonCustomerByEmail":
			who = g.Grantee.EmailAddress
		case "CanonicalUser":
		default:
			return list, fail(malformedACL, "")
		}

		if who == "" || !slices.Contains(permissions, g.Permission) {
			return list, fail(malformedACL, "")
		}
		isOwner, unknown, err := a.resolveGrantee(who, group, "CanonicalUser/ID", "Group/URI")
		if err != nil {
			return list, err
		}
		keeps = keeps || isOwner && g.Permission == permissions[0]
		list.grant(g.Permission, who, isOwner, unknown)
	}
	list.unsupported = list.unsupported || !keeps // the owner's full control cannot be removed
	return list, nil
}

// validatedACL returns the ACL of PutBucketAcl or PutObjectAcl, or an error if the bucket does not
// allow it.
func (a *API) validatedACL(c *call) (acl, error) {
	list, err := a.requestACL(c.caller)
	switch {
	case err != nil:
		return list, err
	case c.at.scope() == onBucket:
		return list, list.checkForBucket(c.bucket)
	}
	return list, list.checkForObject(c.bucket)
}

// requestACL parses the ACL of PutBucketAcl or PutObjectAcl, from either the headers or the body.
func (a *API) requestACL(c *caller) (acl, error) {
	list, given, err := a.aclHeaders(c.headers)
	if err != nil {
		return list, err
	}
	switch body := c.req.ContentLength != 0; {
	case given && body:
		err = fail(unexpectedInBody, "")
	case body:
		list, err = a.aclBody(c)
	case !given:
		err = failWith(missingSecurity, "", "MissingHeaderName", hdrACL)
	}
	return list, err
}

// cannedACLNames maps the group that may read an object to the canned ACL name that policy
// conditions see.
var cannedACLNames = map[objects.Readers]string{objects.KeyHolders: "authenticated-read", objects.Everybody: "public-read"}

// aclFact returns the value of the condition key s3:x-amz-acl. Explicit grants count as the
// equivalent canned ACL, so a policy that denies the canned ACL also denies the explicit grants.
func (c *caller) aclFact() []string {
	if named := c.headerFact(hdrACL); named != nil {
		return named
	}

	list, _, err := c.api.aclHeaders(c.headers)
	if c.route.ownHeaders {
		list, err = c.api.requestACL(c)
	}
	if err != nil {
		return nil // the operation rejects the request
	}
	if c.at.scope() == onBucket && list.grants.Gives(setting.ToWrite, true) {
		return factOf("public-read-write")
	}
	return factOf(cannedACLNames[list.readers()])
}

func (a *API) putBucketACL(c *call) (*httpd.Response, error) {
	list, err := a.validatedACL(c)
	if err != nil {
		return nil, err
	}
	if len(list.grants) == 0 && len(c.bucket.ACL) == 0 {
		return c.response(http.StatusOK, 0), nil
	}
	return a.storeSetting(c, "acl", list.grants, http.StatusOK)
}

func (a *API) putObjectACL(c *call) (*httpd.Response, error) {
	info, err := c.store().Head(c.ctx, c.location())
	if err != nil {
		return nil, err
	}
	list, err := a.validatedACL(c)
	if err != nil {
		return nil, err
	}
	readers := list.readers()
	if readers == info.Readers {
		return c.response(http.StatusOK, 0), nil
	}
	return a.alter(c, http.StatusOK, objects.Alteration{Readers: &readers})
}

// aclResponse returns an AccessControlPolicy document with the owner's full control and the given
// grants.
func (a *API) aclResponse(c *call, grants setting.ACL) *httpd.Response {
	x := s3xml.NewDocument("AccessControlPolicy")
	writeUser(x, "Owner", a.Owner)
	x.Start("AccessControlList")
	x.Start("Grant")
	x.Raw(`<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser">`)
	x.Element("ID", a.Owner)
	x.End("Grantee")
	x.Element("Permission", permissions[0])
	x.End("Grant")

	for _, g := range grants {
		x.Start("Grant")
		x.Raw(`<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group">`)
		x.Element("URI", g.Group.URI())
		x.End("Grantee")
		x.Element("Permission", string(g.Permission))
		x.End("Grant")
	}
	x.End("AccessControlList")
	return c.respondWith(x)
}

func (a *API) getObjectACL(c *call) (*httpd.Response, error) {
	info, err := c.store().Head(c.ctx, c.location())
	if err != nil {
		return nil, err
	}
	return a.aclResponse(c, objectGrants(info.Readers)), nil
}
