package s3

import (
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/setting"
)

// route is one operation of the API.
type route struct {
	// op is S3's name of it, used for spans and metrics.
	op     string
	need   access.Need
	params []string
	// A route has one of three handlers. serve is for a caller who was let into the bucket.
	serve func(a *API, c *call) (*httpd.Response, error)
	// service is for operations that need a key and no bucket: access.Known.
	service func(a *API, c *caller) (*httpd.Response, error)
	// unsigned is for requests whose line and headers do not say who asks: nobody does, or
	// the body names the signer.
	unsigned func(a *API, x *exchange) (*httpd.Response, error)
	// perObject says that the operation asks for every object by itself.
	perObject bool
	// objectACL says that an object's own list may let somebody in.
	objectACL bool
	// staleOK says that the operation shows what is there, and decides nothing by it.
	staleOK bool
	// newest says that the answer is what stands in the control state.
	newest bool
	// encrypted says that the answer tells how the object is encrypted.
	encrypted bool
	// ownHeaders says that the operation itself judges what its headers ask for.
	ownHeaders bool
	// refusal is why there is no such operation: told to who may ask for one.
	refusal error
	// setting is what the operation is about, if that is one.
	setting setting.Kind
}

// selector finds a route: what is asked of what, the sub-resource in the query
// ("" for none), and whether there is a copy source, which makes another
// operation of a PUT.
type selector struct {
	scope  scope
	method string
	sub    string
	copy   bool
}

const (
	get, head, put, post, del = http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete
)

// eventsParam names what MinIO's clients want to hear of; they repeat it for each event.
const eventsParam = "events"

var (
	listParams  = []string{"prefix", "delimiter", "marker", "max-keys", "encoding-type"}
	list2Params = []string{"prefix", "delimiter", "start-after", "continuation-token", "max-keys", "encoding-type", "fetch-owner", metadataParam}
	readParams  = []string{"versionId", "partNumber",
		"response-content-type", "response-content-language", "response-expires",
		"response-cache-control", "response-content-disposition", "response-content-encoding"}
	versionParam = []string{"versionId"}
)

// routes is the whole API. What is not here answers NotImplemented or
// MethodNotAllowed.
var routes = map[selector]*route{
	{onService, get, "", false}: {op: "ListBuckets", newest: true, need: access.Known, service: (*API).listBuckets,
		params: []string{"prefix", "max-buckets", "continuation-token", "bucket-region"}},
	{onService, get, eventsParam, false}: {op: "ListenNotification", need: access.Known, service: (*API).listenToAll},

	{onBucket, put, "", false}:          {op: "CreateBucket", need: access.Known, service: (*API).createBucket},
	{onBucket, head, "", false}:         {op: "HeadBucket", need: access.Any, serve: (*API).headBucket},
	{onBucket, del, "", false}:          {op: "DeleteBucket", need: access.Own, serve: (*API).deleteBucket},
	{onBucket, get, "location", false}:  {op: "GetBucketLocation", need: access.Any, serve: (*API).getBucketLocation},
	{onBucket, get, "", false}:          {op: "ListObjects", staleOK: true, need: access.Read, serve: (*API).listObjects, params: listParams},
	{onBucket, get, "list-type", false}: {op: "ListObjectsV2", staleOK: true, need: access.Read, serve: (*API).listObjectsV2, params: list2Params},
	{onBucket, get, "uploads", false}: {op: "ListMultipartUploads", need: access.Read, serve: (*API).listUploads,
		params: []string{"prefix", "delimiter", "key-marker", "upload-id-marker", "max-uploads", "encoding-type"}},
	{onBucket, get, eventsParam, false}: {op: listenOp, need: access.Read, serve: (*API).listen,
		params: []string{eventsParam, "prefix", "suffix"}},
	{onBucket, get, "replication-metrics", false}: {op: "GetBucketReplicationMetrics", need: access.See, serve: (*API).getReplicationMetrics},

	{onBucket, put, "encryption", false}:        {op: "PutBucketEncryption", need: access.Own, serve: (*API).putEncryption},
	{onBucket, get, "encryption", false}:        {op: "GetBucketEncryption", need: access.See, serve: (*API).getEncryption},
	{onBucket, del, "encryption", false}:        {op: "DeleteBucketEncryption", need: access.Own, serve: (*API).deleteEncryption},
	{onBucket, get, "policy", false}:            {op: "GetBucketPolicy", newest: true, need: access.See, serve: (*API).getPolicy},
	{onBucket, put, "policy", false}:            {op: "PutBucketPolicy", newest: true, need: access.Own, serve: (*API).putPolicy},
	{onBucket, del, "policy", false}:            {op: "DeleteBucketPolicy", need: access.Own, serve: (*API).deletePolicy},
	{onBucket, del, "publicAccessBlock", false}: {op: "DeletePublicAccessBlock", need: access.Own, serve: (*API).deleteAccessBlock},
	{onBucket, del, "ownershipControls", false}: {op: "DeleteBucketOwnershipControls", need: access.Own, serve: (*API).deleteOwnership},
	{onBucket, get, "policyStatus", false}:      {op: "GetBucketPolicyStatus", newest: true, need: access.See, serve: (*API).getPolicyStatus},
	{onBucket, get, "versions", false}: {op: "ListObjectVersions", staleOK: true, need: access.Read, serve: (*API).listVersions,
		params: []string{"prefix", "delimiter", "key-marker", "version-id-marker", "max-keys", "encoding-type", metadataParam}},
	{onBucket, put, "acl", false}:     {op: "PutBucketAcl", ownHeaders: true, need: access.Own, serve: (*API).putBucketACL},
	{onBucket, post, "", false}:       {op: postForm, encrypted: true, need: access.Write, unsigned: (*API).postObject},
	{onBucket, post, "delete", false}: {op: "DeleteObjects", perObject: true, need: access.Write, serve: (*API).deleteObjects},

	{onObject, get, "", false}:           {op: "GetObject", staleOK: true, objectACL: true, encrypted: true, need: access.Read, serve: (*API).getObject, params: readParams},
	{onObject, head, "", false}:          {op: "HeadObject", staleOK: true, objectACL: true, encrypted: true, need: access.Read, serve: (*API).headObject, params: readParams},
	{onObject, put, "", false}:           {op: "PutObject", encrypted: true, need: access.Write, serve: (*API).putObject, params: versionParam},
	{onObject, put, "", true}:            {op: "CopyObject", encrypted: true, need: access.Write, serve: (*API).copyObject, params: versionParam},
	{onObject, del, "", false}:           {op: "DeleteObject", need: access.Write, serve: (*API).deleteObject, params: versionParam},
	{onObject, get, "attributes", false}: {op: "GetObjectAttributes", staleOK: true, need: access.Read, serve: (*API).getAttributes, params: versionParam},
	{onObject, get, "acl", false}:        {op: "GetObjectAcl", staleOK: true, need: access.Read, serve: (*API).getObjectACL, params: versionParam},
	{onObject, put, "acl", false}:        {op: "PutObjectAcl", ownHeaders: true, need: access.Write, serve: (*API).putObjectACL, params: versionParam},
	{onObject, get, "tagging", false}:    {op: "GetObjectTagging", staleOK: true, need: access.Read, serve: (*API).getObjectTagging, params: versionParam},
	{onObject, put, "tagging", false}:    {op: putTagging, need: access.Write, serve: (*API).putObjectTagging, params: versionParam},
	{onObject, del, "tagging", false}:    {op: "DeleteObjectTagging", need: access.Write, serve: (*API).deleteObjectTagging, params: versionParam},
	{onObject, get, "retention", false}:  {op: "GetObjectRetention", staleOK: true, need: access.Read, serve: (*API).getRetention, params: versionParam},
	{onObject, put, "retention", false}:  {op: "PutObjectRetention", need: access.Write, serve: (*API).putRetention, params: versionParam},
	{onObject, get, "legal-hold", false}: {op: "GetObjectLegalHold", staleOK: true, need: access.Read, serve: (*API).getLegalHold, params: versionParam},
	{onObject, put, "legal-hold", false}: {op: "PutObjectLegalHold", need: access.Lift, serve: (*API).putLegalHold, params: versionParam},
	{onObject, get, "annotation", false}: {op: "ListObjectAnnotations", staleOK: true, objectACL: true, need: access.Read, serve: (*API).readAnnotations, params: []string{"versionId", "annotationName"}},

	{onObject, post, "uploads", false}:  {op: "CreateMultipartUpload", encrypted: true, need: access.Write, serve: (*API).createUpload, params: versionParam},
	{onObject, put, "uploadId", false}:  {op: "UploadPart", encrypted: true, need: access.Write, serve: (*API).uploadPart, params: []string{"partNumber"}},
	{onObject, put, "uploadId", true}:   {op: "UploadPartCopy", encrypted: true, need: access.Write, serve: (*API).uploadPartCopy, params: []string{"partNumber"}},
	{onObject, post, "uploadId", false}: {op: "CompleteMultipartUpload", encrypted: true, need: access.Write, serve: (*API).completeUpload},
	{onObject, del, "uploadId", false}:  {op: "AbortMultipartUpload", need: access.Write, serve: (*API).abortUpload},
	{onObject, get, "uploadId", false}: {op: "ListParts", need: access.Read, serve: (*API).listParts,
		params: []string{"max-parts", "part-number-marker", "encoding-type"}},
}

// preflight answers browsers that ask before a request, of a bucket or an object.
var preflight = &route{op: "Preflight", unsigned: (*API).preflight}

// The routes of everything that can be configured on a bucket elsewhere and not here:
// to ask for it, and to take away what is not there.
var (
	askConfiguration  = &route{op: "GetBucketConfiguration", need: access.See, serve: (*API).getConfiguration, params: []string{"id", "continuation-token"}}
	dropConfiguration = &route{op: "DeleteBucketConfiguration", need: access.Own, serve: (*API).deleteConfiguration, params: []string{"id"}}
)

func lookup(s selector) *route {
	r := routes[s]
	if r == nil {
		r = settings[s]
	}
	if conf, ok := configurations[s.sub]; r == nil && ok && s.scope == onBucket {
		switch {
		case s.method == get:
			return askConfiguration
		case s.method == del && (conf.deletes || conf.several):
			return dropConfiguration
		case s.method == put:
			return fixedRoutes[s.sub]
		}
	}
	return r
}

// subresources are the parameters that make another operation of a request, or
// another object of what it is about, in S3 or in stores like it. Where Hangar has
// no such operation they are refused; parameters that mean nothing are passed over.
var subresources = map[string]bool{
	"abac": true, "accelerate": true, "acl": true, "analytics": true, "annotation": true, "append": true, "attributes": true, "cors": true,
	"default-storage-class": true, "delete": true, "encryption": true, "intelligent-tiering": true, "inventory": true, "legal-hold": true,
	"lifecycle": true, "location": true, "logging": true, "metadataAnnotationTable": true, "metadataConfiguration": true,
	"metadataInventoryTable": true, "metadataJournalTable": true, "metadataTable": true, "metrics": true,
	"notification": true, "object-lock": true, "ownershipControls": true, "partNumber": true, "policy": true,
	"policyStatus": true, "publicAccessBlock": true, "renameObject": true, "replication": true, "requestPayment": true,
	"restore": true, "retention": true, "select": true, "select-type": true, "session": true, "tagging": true,
	"torrent": true, "uploadId": true, "uploads": true, "versionId": true, "versioning": true, "versions": true,
	"website": true,
	// These exist only in MinIO.
	"lambdaArn": true, "replication-check": true, "replication-reset-status": true,
}

// likeSubresource reports whether a parameter is written as S3 writes sub-resources,
// of which there will be more: to pass over one on a write may be to delete a bucket
// instead of a setting.
func (p value) likeSubresource() bool {
	return p.value == "" && p.name != "" && 'a' <= p.name[0] && p.name[0] <= 'z' && !strings.HasPrefix(p.name, "x-")
}

// findRoute picks the operation.
func findRoute(method string, at scope, q values, copySource bool) (*route, error) {
	s := selector{scope: at, method: method, copy: copySource && method == put && at == onObject}
	for _, p := range q {
		with := s
		with.sub = p.name
		if lookup(with) == nil {
			continue
		}
		if s.sub != "" {
			return nil, fail(invalidRequest, "The query names two sub-resources, %q and %q.", s.sub, p.name)
		}
		s.sub = p.name
	}
	r := lookup(s)
	for _, p := range q {
		if r == nil || p.name != s.sub && !slices.Contains(r.params, p.name) {
			if err := s.misplaced(p); err != nil {
				return refusing(at, err), nil
			}
		}
	}
	if r == nil {
		return nil, fail(methodNotAllowed, "")
	}
	return r, nil
}

// refusing is the route of an operation that does not exist. As with any other, its
// bucket has to.
func refusing(at scope, err error) *route {
	r := &route{op: "Unknown", need: access.Any, refusal: err}
	if at == onService {
		r.need = access.Known
	}
	return r
}

// misplaced judges a parameter that the operation does not have.
func (s selector) misplaced(p value) error {
	putsObject := s.scope == onObject && s.method == put && s.sub == ""
	switch {
	case putsObject && p.name == "partNumber":
		return badArgument(p.name, p.name, "This operation does not accept partNumber without uploadId")
	case subresources[p.name], s.method != get && s.method != head && p.likeSubresource():
		return fail(notImplemented, "The query parameter %q is not implemented here.", p.name)
	}
	return nil
}

// meant are the parameters that a request is served by: those that its operation
// has, and headers that stand in the query. No handler sees any other.
func (q values) meant(r *route) (values, error) {
	meant := q[:0]
	for _, p := range q {
		if lookedAt := subresources[p.name] || p.name == "list-type" || slices.Contains(r.params, p.name) || isHeader(p.name); !lookedAt {
			continue
		}
		if meant.has(p.name) {
			return nil, fail(invalidArgument, "The query parameter %q is given more than once.", p.name)
		}
		meant = append(meant, p)
	}
	return meant, nil
}
