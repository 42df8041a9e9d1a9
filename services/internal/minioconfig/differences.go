package minioconfig

// Difference is a deliberate difference in behaviour, which no setting of MinIO controls.
type Difference struct{ Topic, Text string }

// Differences is the manual's list. Links are relative to docs/reference.
var Differences = []Difference{
	{"Server", "There is no erasure coding: with [several drives](minio-server.md#several-drives) Hangar keeps each object on two of them. Drives of other machines (`http://host/data`) are refused."},
	{"Server", "`MINIO_KMS_SECRET_KEY` [encrypts](minio-server.md#encryption) all objects and secrets, not only those that ask for it."},
	{"Server", "The `mc` and `curl` in the image are [small substitutes](minio-server.md)."},
	{"Server", "The console is Hangar's own. It takes the same user and password, and browsers that open the S3 port are redirected to it."},
	{"Server", "`mc admin` has the commands [listed below](#mc-admin). Any other names the command of Hangar to use instead."},
	{"Server", "`mc quota` limits the size of a bucket, not its request rate."},
	{"Server", "Without `MINIO_SITE_REGION` the region is `us-east-1`, also in event records, where MinIO leaves it empty."},

	{"Objects", "A key that does not [begin with a slash](minio-settings.md#requests) may contain `//`, and `a` may exist beside `a/b`, as on AWS."},
	{"Objects", "A folder in which every object is deleted disappears from listings, also in a versioned bucket."},
	{"Objects", "Bucket names follow AWS's rules, which reserve prefixes such as `xn--` and suffixes such as `-s3alias`."},
	{"Objects", "Every new object has a checksum, CRC64NVME unless the client chooses another, as on AWS. `mc stat` shows it."},
	{"Objects", "The header `x-minio-force-delete` (`mc rm --purge`) is [refused](minio-settings.md#forced-deletes) where it would erase a folder, the versions of an object, or a bucket with objects. `mc rm --versions` and `mc rb --force` work."},
	{"Objects", "In listings with `metadata=true` and in events, metadata is only what the client sent: there are no entries for tags, Object Lock or encryption. Such listings read each object, so they are slower than plain ones, and fail if the key of an object that is encrypted at rest is missing."},
	{"Objects", "MinIO's extensions of versioning (`--excluded-prefixes`, `--exclude-folders`) and of lifecycle rules (`--expire-all-object-versions`) are refused."},
	{"Objects", "In an unsigned link, `response-*` parameters can only force a download. The others are ignored, so that a link cannot turn an upload into a web page."},
	{"Objects", "An upload is refused if a header asks for something that would not happen: `Content-Range`, `If-None-Match` with an ETag, an invalid ACL, grant, redirect or expected owner, or a tag that begins with `aws:`."},
	{"Objects", "As on AWS, aborting an unknown multipart upload is 404. XML with unknown, missing or conflicting elements, an unknown `LocationConstraint`, and `max-keys` above 2,147,483,647 are 400."},
	{"Objects", "S3 Select, tiering, batch jobs and the ZIP extension are not implemented ([S3 compatibility](s3-compatibility.md))."},

	{"Policies", "Bucket policies that are set in Hangar, unlike [imported ones](#permissions), mean what they mean on AWS, except that a [Deny for `*`](minio-settings.md#a-deny-for-everybody) has a scope. They apply to users as well as to anonymous requests, versions need their own actions, and a missing object is 403 for a client that may not list. They read back as they were written."},
	{"Policies", "A bucket policy with an unknown element, or with an action that AWS does not have for buckets, is refused. MinIO ignores a misspelled `Condition`."},
	{"Policies", "A `Deny` always holds, also of an action that MinIO does not check, such as `s3:PutObjectTagging` for an upload with tags, or `s3:ListBucketVersions` beside `s3:ListBucket`."},
	{"Policies", "Only statements that name `admin:` actions grant admin commands. `\"Action\": \"*\"` and `NotAction` allow S3 alone."},
	{"Policies", "The condition keys `jwt:…` have a value only for single sign-on users, and `ldap:…` never. A policy is refused if a missing value would widen it, as in a `Deny`. `aws:groups` is refused too."},
	{"Policies", "A user without any policy gets 404, not 403, for a bucket that does not exist."},
	{"Policies", "Service accounts cannot get temporary credentials or make further service accounts for a user who is no administrator. Temporary credentials, and service accounts with a policy of their own, cannot use `mc admin`."},
	{"Policies", "`consoleAdmin` cannot be changed. A key whose policy was set with `hangar key policy` takes no attached policies until that one is removed."},
	{"Policies", "A user name has at most 128 bytes. A password has at most 256, and does not begin with `sealed` and a space."},

	{"Events", "Reads cause no events: `s3:ObjectAccessed:*` is accepted and never sent. The same holds for replication, tiering, the scanner and the creation of buckets."},
	{"Events", "`configurationId` is `Config` only if the rule has no id. Records have no `content-length` of the response, and those of encrypted objects no metadata ([events](events.md))."},
	{"Events", "Deleting an object that does not exist sends `s3:ObjectRemoved:Delete`, not `s3:ObjectRemoved:NoOP`."},
	{"Events", "`mc watch` and `mc mirror --watch` need a bucket: all buckets at once cannot be watched. They do not see lifecycle expirations."},
	{"Events", "In a bucket policy that is set in Hangar, `s3:ListBucket` is enough to watch a bucket. Metadata and the client's identity are shown only with `s3:ListenBucketNotification`."},
	{"Events", "There are no targets for Elasticsearch, MySQL, PostgreSQL and NSQ."},
}
