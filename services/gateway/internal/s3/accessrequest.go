package s3

import (
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
)

// accessRequest builds the authorization request for the operation, including the additional policy
// actions that impliedActions lists.
func (c *caller) accessRequest() access.Ask {
	c.resource = c.newResource(&c.admission)
	if !c.replicatesMarker() { // a replicated delete marker has a version id, but deletes no version
		c.resource.version, c.resource.hasVersion = c.query.lookup("versionId")
	}
	ask := c.resource.ask(c.route.op, c.route.need)
	ask.Each = c.route.perObject
	ask.Also = c.impliedActs()
	if c.route.op == listenOp {
		ask.MinIOAction = "s3:" + listenOp
	}
	return ask
}

// newResource returns the policy resource for the object in the request line.
func (c *caller) newResource(admission *access.Admission) *policyResource {
	ifMatch, _ := c.preconditions()
	return &policyResource{c: c, admission: admission, at: c.at, etag: factOf(ifMatch)}
}

// Prefixes of the condition keys for an object's current tags and for the tags that the request
// sets.
const (
	existingTag = "s3:existingobjecttag/"
	requestTag  = "s3:requestobjecttag/"
)

// requestTagKeys is the condition key for the keys of the tags that the request sets.
const requestTagKeys = "s3:requestobjecttagkeys"

func tagValues(tags []objects.Tag, key string) []string {
	for _, t := range tags {
		if t.Key == key {
			return []string{t.Value}
		}
	}
	return nil
}

func tagKeys(tags []objects.Tag) []string {
	names := make([]string, len(tags))
	for i, t := range tags {
		names[i] = t.Key
	}
	return names
}

func (r *request) parameter(name string) []string {
	if value, there := r.query.lookup(name); there {
		return []string{value}
	}
	return nil
}

// objectCreationFact returns the value of the condition key s3:ObjectCreationOperation: true if the
// operation makes an object visible, and false for the earlier steps of a multipart upload.
func (c *caller) objectCreationFact() []string {
	switch op := c.route.op; {
	case actionOf(op, false) != "s3:"+putAction:
		return nil
	case op == "CreateMultipartUpload" || op == "UploadPart" || op == "UploadPartCopy":
		return []string{"false"}
	}
	return []string{"true"}
}

// sourceFact returns the values of the condition key s3:x-amz-copy-source: the source object under
// every name of its bucket, with and without the version id. A policy thus matches regardless of
// how the client spells the source.
func (c *caller) sourceFact() []string {
	header := c.header(hdrCopySource)
	if header == "" {
		return nil
	}

	at, version, err := copySource(header)
	if err != nil {
		return []string{header} // the operation rejects the request
	}

	names := []string{at.bucket}
	if b := c.view.Resolve(c.key, at.bucket); b != nil {
		names = access.Names(c.view, b, c.key, at.bucket)
	}

	var all []string
	for _, name := range names {
		all = append(all, name+"/"+at.key)
		if version != "" {
			all = append(all, name+"/"+at.key+"?versionId="+version)
		}
	}
	return all
}

// anonymousIdentity returns the identity of an unsigned request. The body of an unsigned request
// may still be aws-chunked.
func anonymousIdentity(headers sigv4.Headers) (*sigv4.Identity, error) {
	text, n := headers.Get("x-amz-content-sha256")
	if n == 0 {
		text = sigv4.UnsignedPayload
	}
	payload, sum, err := sigv4.ParsePayload(text)
	if err != nil {
		return nil, err
	}
	if payload.Signed() {
		return nil, denied("an anonymous request cannot have a signed body")
	}
	return &sigv4.Identity{Payload: payload, PayloadSHA256: sum}, nil
}

// denied returns a plain AccessDenied error, with a reason for operators.
func denied(reason string) error { return access.WithReason(fail(accessDenied, ""), reason) }

// Reasons that several operations share.
const (
	missingHidden  = "the object does not exist, and only callers with s3:ListBucket get NoSuchKey"
	notInObjectACL = "no permission, policy or object ACL allows s3:GetObject"
)

// hidesNoSuchKey reports whether NoSuchKey must be replaced by AccessDenied. S3 hides NoSuchKey
// from callers without permission to list the bucket; MinIO does not.
func (c *caller) hidesNoSuchKey(e *webapi.Error) bool {
	return e.Name == noSuchKey.Name && c.route.need == access.Read && !c.admission.MinIO() && !c.mayLearnMissing(c.at)
}

// deniedByObjectACL makes the deferred authorization decision for a request that only the object's
// ACL could allow. The arguments are the result of reading the object. A caller with permission to
// list the bucket gets NoSuchKey for a missing object instead of AccessDenied.
func (c *call) deniedByObjectACL(info *objects.Info, err error) bool {
	if !c.needsObjectACL || access.ObjectACLAllows(info.Readers, c.key) {
		return false
	}
	return err == nil || describe(err).Name != noSuchKey.Name || !c.mayLearnMissing(c.at)
}

// mayLearnMissing reports whether the caller may learn that an object does not exist. The caller
// needs permission to list the whole bucket, or to list with the object's key or folder as the
// prefix.
func (c *caller) mayLearnMissing(at target) bool {
	folder := at.key[:strings.LastIndexByte(at.key, '/')+1]
	for _, prefix := range [...][]string{nil, {at.key}, {folder}} {
		if c.admission.May(access.Ask{Bucket: at.bucket, Need: access.Read, Action: "s3:ListBucket", Resource: &prefixListing{c, prefix}}) {
			return true
		}
	}
	return false
}

// prefixListing is a hypothetical listing by the caller.
type prefixListing struct {
	c      *caller
	prefix []string
}

// Fact implements access.Resource.
func (l *prefixListing) Fact(key string) ([]string, error) {
	if key == "s3:prefix" {
		return l.prefix, nil
	}
	return l.c.storedFact(key)
}
