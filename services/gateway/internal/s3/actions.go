package s3

import (
	"cmp"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/internal/access"
)

// One request can need several policy actions: an upload can also tag the object and make it
// public, and a copy reads one object and writes another. Policies are evaluated separately for
// each action, which package access calls an Act.

// actions maps S3 operations to their policy actions, where the two names differ.
var actions = map[string]string{
	"ListBuckets": "ListAllMyBuckets", "ListenNotification": "ListAllMyBuckets",
	"ListenBucketNotification": "ListBucket", // events reveal the same keys as a listing
	"ListObjects":              "ListBucket", "ListObjectsV2": "ListBucket", "ListObjectVersions": "ListBucketVersions",
	"ListMultipartUploads": "ListBucketMultipartUploads", "ListParts": "ListMultipartUploadParts",
	"GetBucketLifecycleConfiguration": "GetLifecycleConfiguration", "PutBucketLifecycleConfiguration": "PutLifecycleConfiguration", "DeleteBucketLifecycle": "PutLifecycleConfiguration",
	"GetBucketCors": "GetBucketCORS", "PutBucketCors": "PutBucketCORS", "DeleteBucketCors": "PutBucketCORS", "DeleteBucketTagging": "PutBucketTagging",
	"GetBucketEncryption": "GetEncryptionConfiguration", "PutBucketEncryption": "PutEncryptionConfiguration", "DeleteBucketEncryption": "PutEncryptionConfiguration",
	"GetObjectLockConfiguration": "GetBucketObjectLockConfiguration", "PutObjectLockConfiguration": "PutBucketObjectLockConfiguration",
	"PutBucketAccelerateConfiguration":   "PutAccelerateConfiguration",
	"DeleteBucketOwnershipControls":      "PutBucketOwnershipControls",
	"GetBucketNotificationConfiguration": "GetBucketNotification", "PutBucketNotificationConfiguration": "PutBucketNotification",
	"GetBucketReplication": "GetReplicationConfiguration", "GetBucketReplicationMetrics": "GetReplicationConfiguration",
	"PutBucketReplication": "PutReplicationConfiguration", "DeleteBucketReplication": "PutReplicationConfiguration",
	"GetPublicAccessBlock": "GetBucketPublicAccessBlock", "PutPublicAccessBlock": "PutBucketPublicAccessBlock", "DeletePublicAccessBlock": "PutBucketPublicAccessBlock",
	// Bucket configurations that Hangar does not implement need the same actions as the bucket
	// policy.
	"GetBucketConfiguration": "GetBucketPolicy", "DeleteBucketConfiguration": "PutBucketPolicy", "Unknown": "ListBucket",
	"ListObjectAnnotations": "GetObject", // it reveals only that the object exists
	"HeadObject":            "GetObject", "CopyObject": putAction, "PostObject": putAction, "DeleteObjects": "DeleteObject",
	"CreateMultipartUpload": putAction, "UploadPart": putAction, "UploadPartCopy": putAction, "CompleteMultipartUpload": putAction,
}

// putAction is the policy action of every operation that creates an object.
const putAction = "PutObject"

// versionActions maps a policy action to the action that is checked instead if the request has a
// version id.
var versionActions = map[string]string{
	"GetObject": "GetObjectVersion", "DeleteObject": "DeleteObjectVersion", "GetObjectAttributes": "GetObjectVersionAttributes",
	"GetObjectAcl": "GetObjectVersionAcl", "PutObjectAcl": "PutObjectVersionAcl",
	"GetObjectTagging": "GetObjectVersionTagging", "PutObjectTagging": "PutObjectVersionTagging", "DeleteObjectTagging": "DeleteObjectVersionTagging",
}

// actionOf returns the policy action of an operation. The parameter `version` is true if the
// request has a version id.
func actionOf(op string, version bool) string {
	name := cmp.Or(actions[op], op)
	if other, ok := versionActions[name]; ok && version {
		name = other
	}
	return "s3:" + name
}

// impliedAction is an additional policy action that an operation needs if the request uses a
// certain feature, such as tagging.
type impliedAction struct {
	// trigger describes, for the manual, the request feature that needs the action.
	trigger, op string
	applies     func(c *caller) bool
}

func headerSet(header, nothing string) func(c *caller) bool {
	return func(c *caller) bool {
		value := c.header(header)
		return value != "" && !strings.EqualFold(value, nothing)
	}
}

// setsNonPrivateACL reports whether the headers set an ACL that is malformed or not private.
func setsNonPrivateACL(c *caller) bool {
	list, _, err := c.api.aclHeaders(c.headers)
	return err != nil || !list.isPrivate()
}

// impliedActions lists the additional policy actions of each operation. The entry for PutObject
// applies to every operation for which createsObject is true.
var impliedActions = map[string][]impliedAction{
	putAction: {
		{"`x-amz-tagging`, or tags copied from the source", putTagging, func(c *caller) bool {
			return c.header(hdrTagging) != "" && !c.takesTags() && !c.replicates()
		}},
		{"`x-amz-acl` or `x-amz-grant-…`, unless the ACL is private", "PutObjectAcl", setsNonPrivateACL},
		{"`x-amz-object-lock-mode`", putRetention, headerSet(hdrLockMode, "")},
		{"`x-amz-object-lock-legal-hold: ON`", putHold, headerSet(hdrLegalHold, "OFF")},
		{"a replica", replicateObject, (*caller).replicates},
		{"a replica with tags, in place of `s3:PutObjectTagging`", replicateTags, (*caller).replicatesTags},
	},
	"CompleteMultipartUpload": {{"a replica", replicateObject, (*caller).replicates}},
	"GetObjectAttributes":     {{"always", "GetObject", func(*caller) bool { return true }}},
	"DeleteObject": {
		{"`If-Match` with an ETag", "GetObject", headerSet("If-Match", "*")},
		{"a replicated deletion", replicateDelete, (*caller).replicates},
	},
	"CreateBucket": {
		{"`x-amz-acl` or `x-amz-grant-…`, unless the ACL is private", "PutBucketAcl", setsNonPrivateACL},
		{"`x-amz-bucket-object-lock-enabled: true`", "PutObjectLockConfiguration", headerSet(hdrLockBucket, "false")},
		{"`x-amz-bucket-object-lock-enabled: true`", "PutBucketVersioning", headerSet(hdrLockBucket, "false")},
		{"`x-amz-object-ownership`", "PutBucketOwnershipControls", headerSet(hdrOwnership, "")},
		{"tags in the body", "PutBucketTagging", func(c *caller) bool { return len(c.createBucketBody().Tags.Tags) > 0 }},
	},
}

// uncheckedInMinIO are the additional policy actions that MinIO does not check: MinIO checks only
// the operation's main action.
var uncheckedInMinIO = []string{putTagging, "PutObjectAcl", "PutBucketAcl"}

// createsObject reports whether an operation sets the metadata, tags and locks of a new object. In
// a multipart upload, CreateMultipartUpload sets them.
func createsObject(op string) bool {
	return actions[op] == putAction && op != "UploadPart" && op != "UploadPartCopy" && op != "CompleteMultipartUpload" || op == putAction
}

// createBucketBody returns the body of CreateBucket, for use in policy conditions.
func (c *caller) createBucketBody() (conf createConfiguration) {
	if c.route.op == "CreateBucket" && c.req.ContentLength != 0 {
		_ = c.document(&conf) // CreateBucket reports the error
	}
	return conf
}

// impliedActs returns the actions that the request needs in addition to its main action.
func (c *caller) impliedActs() (more []access.Act) {
	of := c.route.op
	if createsObject(of) {
		of = putAction
	}

	for _, a := range impliedActions[of] {
		need := c.route.need
		if strings.HasPrefix(a.op, "Replicate") { // write permission alone must not allow forging version history
			need = access.Lift
		}
		if a.applies(c) {
			act := c.resource.act(a.op, need)
			if slices.Contains(uncheckedInMinIO, a.op) {
				act.MinIOAction = actionOf(of, false)
			}
			more = append(more, act)
		}
	}
	return more
}
