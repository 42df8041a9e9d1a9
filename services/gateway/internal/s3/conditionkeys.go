package s3

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/seal"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/record"
)

// A policy must evaluate the same values that the operation will use. Every condition key therefore
// gets its value from the operation's own parser, and only for operations that use that parser. A
// value that does not parse counts as absent, because the operation rejects it anyway.
//
// If a value has several spellings, the condition key has all the spellings, so that a policy may
// use any of them.

// conditionKey derives one condition key from a request.
type conditionKey struct {
	// usedBy reports whether an operation acts on the condition key's value. For all other operations
	// the condition key is absent.
	usedBy func(op string) bool
	values func(c *caller) []string
	// contentProperty marks a condition key that describes the stored content, which a replicated
	// change of tags or retention does not affect.
	contentProperty bool
}

// newObjectOr returns a predicate that matches the given operations and the operations that create
// an object.
func newObjectOr(ops ...string) func(string) bool {
	return func(op string) bool { return createsObject(op) || slices.Contains(ops, op) }
}

func oneOf(ops ...string) func(string) bool {
	return func(op string) bool { return slices.Contains(ops, op) }
}

func anyOperation(string) bool { return true }

var (
	setsACL  = newObjectOr("PutObjectAcl", "PutBucketAcl", "CreateBucket")
	setsTags = newObjectOr(putTagging)
	setsLock = newObjectOr(putRetention, putHold)
)

// conditionKeys are the condition keys that depend on the S3 operation. Condition keys that name a
// tag, or that depend on the object (see policyResource), are handled separately. Package webapi
// has the condition keys that all APIs share.
var conditionKeys = map[string]conditionKey{
	"s3:prefix":                  {usedBy: anyOperation, values: func(c *caller) []string { return c.parameter("prefix") }},
	"s3:delimiter":               {usedBy: anyOperation, values: func(c *caller) []string { return c.parameter("delimiter") }},
	"s3:max-keys":                {usedBy: anyOperation, values: (*caller).maxKeysFact},
	"s3:objectcreationoperation": {usedBy: anyOperation, values: (*caller).objectCreationFact},
	"s3:locationconstraint":      {usedBy: oneOf("CreateBucket"), values: func(c *caller) []string { return factOf(c.createBucketBody().LocationConstraint) }},
	"s3:if-none-match": {usedBy: anyOperation, values: func(c *caller) []string {
		_, ifNoneMatch := c.preconditions()
		return etagSpellings(ifNoneMatch)
	}},
	requestTagKeys: {usedBy: setsTags, values: func(c *caller) []string { return tagKeys(c.tagsForPolicy()) }},

	"s3:object-lock-legal-hold":               lockKey("legal-hold"),
	"s3:object-lock-mode":                     lockKey("mode"),
	"s3:object-lock-retain-until-date":        lockKey("retain-until-date"),
	"s3:object-lock-remaining-retention-days": lockKey("remaining-retention-days"),

	"s3:x-amz-acl":                {usedBy: setsACL, values: (*caller).cannedACLFact},
	"s3:x-amz-grant-full-control": grantKey("full-control"),
	"s3:x-amz-grant-read":         grantKey("read"),
	"s3:x-amz-grant-read-acp":     grantKey("read-acp"),
	"s3:x-amz-grant-write":        grantKey("write"),
	"s3:x-amz-grant-write-acp":    grantKey("write-acp"),

	"s3:x-amz-copy-source":        {usedBy: oneOf("CopyObject", "UploadPartCopy"), values: (*caller).sourceFact},
	"s3:x-amz-metadata-directive": {usedBy: oneOf("CopyObject"), values: verbatim("x-amz-metadata-directive")},

	"s3:" + hdrStorageClass:            {usedBy: createsObject, contentProperty: true, values: verbatim(hdrStorageClass)},
	"s3:" + hdrRedirect:                {usedBy: createsObject, contentProperty: true, values: verbatim(hdrRedirect)},
	"s3:" + hdrEncryption:              {usedBy: createsObject, contentProperty: true, values: verbatim(hdrEncryption)},
	"s3:" + hdrKMSKey:                  {usedBy: createsObject, contentProperty: true, values: (*caller).kmsKeyFact},
	"s3:" + hdrClientKey + "algorithm": {usedBy: anyOperation, contentProperty: true, values: (*caller).clientKeyFact},
}

// storedFact is like fact, and includes the values that the request inherits from its multipart
// upload or from the source of a copy.
func (c *caller) storedFact(key string) ([]string, error) {
	name, isTag := strings.CutPrefix(key, requestTag)
	switch {
	case c.continuesUpload() && isUploadKey(key):
		upload, err := c.loadUpload()
		return uploadFact(upload, key), err
	case c.takesTags() && isTag:
		tags, err := c.original().existingTags()
		return tagValues(tags, name), err
	case c.takesTags() && key == requestTagKeys:
		tags, err := c.original().existingTags()
		return tagKeys(tags), err
	}
	return c.fact(key), nil
}

// fact returns the values that the request itself gives a condition key.
func (c *caller) fact(key string) []string {
	if name, ok := strings.CutPrefix(key, requestTag); ok && setsTags(c.route.op) {
		return tagValues(c.tagsForPolicy(), name)
	}
	if key == "s3:authtype" && c.route.op == postForm {
		return []string{"POST"}
	}

	switch k, known := conditionKeys[key]; {
	case !known:
		return c.facts.Of(key)
	case !k.usedBy(c.route.op):
		return nil
	case k.contentProperty && c.altersReplica():
		return policy.Judged
	default:
		return k.values(c)
	}
}

// altersReplica reports whether the request replicates changed tags or retention: see alterReplica.
func (c *caller) altersReplica() bool { return c.route.op == "CopyObject" && c.replicates() }

// verbatim returns a function that yields a header as the value of a condition key. The operation
// must either use the header unchanged or reject it.
func verbatim(header string) func(*caller) []string {
	return func(c *caller) []string { return c.headerFact(header) }
}

// headerFact returns the first value of a header, which is the one that operations use. An empty
// value counts as absent.
func (r *request) headerFact(name string) []string { return factOf(r.header(name)) }

// preconditions returns the If-Match and If-None-Match that the operation will enforce. The earlier
// steps of a multipart upload only announce the preconditions, and CompleteMultipartUpload is
// authorized again.
func (c *caller) preconditions() (ifMatch, ifNoneMatch string) {
	switch op := c.route.op; {
	case op == "GetObject", op == "HeadObject", op == "GetObjectAttributes":
		cond := c.readConditions()
		return cond.IfMatch, cond.IfNoneMatch
	case op == "DeleteObject", (createsObject(op) || c.continuesUpload()) && !c.altersReplica():
		cond, err := c.writeConditions()
		switch {
		case err != nil:
		case cond.IfNoneMatchAny:
			return "", "*"
		default:
			return cond.IfMatch, ""
		}
	}
	return "", ""
}

// etagSpellings returns an ETag with and without its quotes.
func etagSpellings(etag string) []string {
	bare := strings.Trim(unquote(etag), `"`)
	if bare == "" || bare == "*" {
		return factOf(bare)
	}
	return []string{quote(bare), bare}
}

// versionSpellings returns the spellings of a version id: the id as given and, if the id is one of
// Hangar's with hyphens added, the id without hyphens.
func versionSpellings(version string) []string {
	if name, ok := record.ParseVersionName(version); ok {
		if own, ok := name.Unhyphenated(); ok && own.String() != version {
			return []string{version, own.String()}
		}
	}
	return []string{version}
}

func (c *caller) maxKeysFact() []string {
	n, err := c.number("max-keys", -1, math.MaxInt32)
	if err != nil || n < 0 {
		return nil
	}
	return []string{strconv.Itoa(n)}
}

func (c *caller) tagsForPolicy() []objects.Tag {
	tags, _ := c.requestedTags() // the operation reports the error
	return tags
}

func lockKey(name string) conditionKey {
	return conditionKey{usedBy: setsLock, values: func(c *caller) []string {
		hold, retention := c.requestedLock()
		return lockFact(name, hold, retention, c.api.Now())
	}}
}

// cannedACLFact is like aclFact, but on an object public-read-write also counts as public-read.
func (c *caller) cannedACLFact() []string {
	names := c.aclFact()
	if c.at.scope() == onObject && slices.Contains(names, "public-read-write") {
		return append(names, cannedACLNames[objects.Everybody])
	}
	return names
}

// grantKey returns the condition key for an x-amz-grant-* header. The key's value is the broadest
// grantee. Every repetition of the header takes effect and may list several grantees, so a harmless
// grantee must not hide a broader one from the policy.
func grantKey(permission string) conditionKey {
	return conditionKey{usedBy: setsACL, values: func(c *caller) []string {
		headers := slices.DeleteFunc(slices.Clone(c.headers), func(h sigv4.Header) bool {
			return !strings.EqualFold(h.Name, grantPrefix+permission) || h.Value == ""
		})
		spellings := func(kind, who string) []string { return []string{kind + "=" + who, kind + "=" + quote(who)} }
		list, given, err := c.api.aclHeaders(headers)
		if err != nil || !given {
			return nil
		}

		for _, group := range []setting.Group{setting.Everybody, setting.KeyHolders} {
			if slices.ContainsFunc(list.grants, func(g setting.Grant) bool { return g.Group == group }) {
				return spellings("uri", group.URI())
			}
		}

		if list.isPrivate() {
			return spellings("id", c.api.Owner)
		}
		return []string{headers[0].Value} // grants that give no client access
	}}
}

// kmsKeyFact returns the name and the ARN of the requested KMS key. Policies also reduce ARNs and
// aliases to names; the ARN is included so that wildcard patterns in policies can match it.
func (c *caller) kmsKeyFact() []string {
	id := c.header(hdrKMSKey)
	if id == "" || c.header(hdrEncryption) != setting.KMS {
		return nil
	}
	name := seal.KeyName(id)
	names := []string{name, "arn:aws:kms:" + c.api.Region + ":" + webapi.Account + ":key/" + name}
	if name == sealkey.DefaultName {
		names = append(names, "aws/s3")
	}
	return names
}

func (c *caller) clientKeyFact() []string {
	if key, err := c.clientKey(hdrClientKey); err != nil || key == nil {
		return nil
	}
	return []string{aes256}
}
