package s3_test

// This file classifies the operations and request members of the S3 API by how Hangar supports
// them. TestModel checks the classification against the SDK and the gateway, and
// docs/reference/s3-compatibility.md is generated from the classification.

type class string

const (
	served  class = "served"
	refused class = "refused"
	ignored class = "ignored"
)

// modelRow classifies operations, or members of their requests.
type modelRow struct {
	class class
	// ops lists operation names, separated by spaces. "*" stands for every operation that has the
	// row's request members.
	ops string
	// members lists request members by their names in HTTP or XML, separated by spaces. The list is
	// empty in a row that classifies whole operations. a/{b,c} stands for a/b and a/c. A refused
	// element includes its children, and name=value refuses one value of a member that another row
	// classifies.
	members string
	// note is the reason for the classification, and may be empty only for features that the gateway
	// serves.
	note string
	// code is the error code with which the gateway refuses the request; empty for NotImplemented.
	code string
}

const (
	creates    = "CopyObject CreateMultipartUpload PutObject"
	copies     = "CopyObject UploadPartCopy"
	reads      = "GetObject HeadObject"
	aclWrites  = "PutBucketAcl PutObjectAcl"
	lifecycle  = "PutBucketLifecycleConfiguration"
	replicates = "PutBucketReplication"
	notifies   = "PutBucketNotificationConfiguration"
	emptyGets  = "GetBucketAnalyticsConfiguration GetBucketIntelligentTieringConfiguration GetBucketInventoryConfiguration GetBucketMetricsConfiguration"
	emptyDrops = "DeleteBucketAnalyticsConfiguration DeleteBucketIntelligentTieringConfiguration DeleteBucketInventoryConfiguration DeleteBucketMetricsConfiguration"
	emptyLists = "ListBucketAnalyticsConfigurations ListBucketIntelligentTieringConfigurations ListBucketInventoryConfigurations ListBucketMetricsConfigurations"
	algorithms = "{crc32,crc32c,crc64nvme,md5,sha1,sha256,sha512,xxhash64,xxhash3,xxhash128}"
)

var model = []modelRow{
	{class: served, ops: "CopyObject DeleteObject DeleteObjects GetObject GetObjectAttributes HeadObject PutObject"},
	{class: served, ops: "ListBuckets ListObjects ListObjectsV2 ListObjectVersions"},
	{class: served, ops: "AbortMultipartUpload CompleteMultipartUpload CreateMultipartUpload ListMultipartUploads ListParts UploadPart UploadPartCopy"},
	{class: served, ops: "CreateBucket DeleteBucket GetBucketLocation HeadBucket"},
	{class: served, ops: "GetBucketTagging PutBucketTagging DeleteBucketTagging GetObjectTagging PutObjectTagging DeleteObjectTagging"},
	{class: served, ops: "GetBucketVersioning PutBucketVersioning GetBucketLifecycleConfiguration PutBucketLifecycleConfiguration DeleteBucketLifecycle", note: "[Versioning and lifecycle](versions.md)"},
	{class: served, ops: "GetObjectLockConfiguration PutObjectLockConfiguration GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold", note: "[Object Lock](../guide/object-lock.md)"},
	{class: served, ops: "GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetBucketPolicyStatus GetPublicAccessBlock PutPublicAccessBlock DeletePublicAccessBlock", note: "[Policies](access.md)"},
	{class: served, ops: "GetBucketAcl PutBucketAcl GetObjectAcl PutObjectAcl GetBucketOwnershipControls PutBucketOwnershipControls DeleteBucketOwnershipControls", note: "[ACLs](../guide/share.md) for groups, not for single users"},
	{class: served, ops: "GetBucketEncryption PutBucketEncryption DeleteBucketEncryption", note: "[Encryption](encryption.md)"},
	{class: served, ops: "GetBucketCors PutBucketCors DeleteBucketCors GetBucketWebsite PutBucketWebsite DeleteBucketWebsite", note: "[CORS](../guide/browser-uploads.md), [static websites](../guide/website.md)"},
	{class: served, ops: "GetBucketNotificationConfiguration PutBucketNotificationConfiguration", note: "[Event notifications](events.md)"},
	{class: served, ops: "GetBucketReplication PutBucketReplication DeleteBucketReplication", note: "[Replication](replication.md)"},
	{class: served, ops: "GetBucketLogging PutBucketLogging", note: "[Access logs](audit.md)"},
	{class: served, ops: "GetBucketAbac PutBucketAbac GetBucketAccelerateConfiguration PutBucketAccelerateConfiguration GetBucketRequestPayment PutBucketRequestPayment", note: "These features can only be switched off"},
	{class: served, ops: emptyGets + " " + emptyLists + " " + emptyDrops, note: "Answered as for a bucket without such configurations"},
	{class: served, ops: "GetBucketMetadataConfiguration DeleteBucketMetadataConfiguration GetBucketMetadataTableConfiguration DeleteBucketMetadataTableConfiguration", note: "Answered as for a bucket without metadata tables"},
	{class: refused, ops: "PutBucketAnalyticsConfiguration PutBucketIntelligentTieringConfiguration RestoreObject", note: "There is one storage class"},
	{class: refused, ops: "PutBucketInventoryConfiguration", note: "No inventory reports"},
	{class: refused, ops: "PutBucketMetricsConfiguration", note: "No CloudWatch. [Metrics](metrics.md) are in Prometheus format"},
	{class: refused, ops: "CreateBucketMetadataConfiguration CreateBucketMetadataTableConfiguration UpdateBucketMetadataAnnotationTableConfiguration UpdateBucketMetadataInventoryTableConfiguration UpdateBucketMetadataJournalTableConfiguration", note: "No metadata tables"},
	{class: served, ops: "GetObjectAnnotation ListObjectAnnotations", note: "Answered as for an object without annotations"},
	{class: refused, ops: "PutObjectAnnotation DeleteObjectAnnotation", note: "No annotations. Use tags or user metadata"},
	{class: refused, ops: "CreateSession RenameObject", note: "No directory buckets (S3 Express One Zone)"},
	{class: refused, ops: "ListDirectoryBuckets", note: "Signatures for the service `s3express` are not accepted", code: "AuthorizationHeaderMalformed"},
	{class: refused, ops: "SelectObjectContent GetObjectTorrent", note: "No S3 Select and no BitTorrent"},
	{class: refused, ops: "UpdateObjectEncryption", note: "Copy the object onto itself with the new key"},
	{class: refused, ops: "WriteGetObjectResponse", note: "No Object Lambda. The request is taken for a malformed form upload", code: "PreconditionFailed"},

	{class: served, ops: "*", members: "x-amz-expected-bucket-owner x-amz-source-expected-bucket-owner", note: "The owner's id, or the account `000000000000`"},
	{class: served, ops: "*", members: "content-md5 x-amz-sdk-checksum-algorithm"},
	{class: ignored, ops: "*", members: "x-amz-request-payer", note: "Nobody is charged"},
	{class: served, ops: "PutObject UploadPart", members: "body content-length"},
	{class: served, ops: "CompleteMultipartUpload PutObject UploadPart", members: "x-amz-checksum-" + algorithms, note: "Also as a trailer or a form field"},
	{class: served, ops: "CopyObject CreateMultipartUpload", members: "x-amz-checksum-algorithm"},
	{class: served, ops: "CompleteMultipartUpload CreateMultipartUpload", members: "x-amz-checksum-type", note: "`FULL_OBJECT` needs a CRC"},
	{class: served, ops: creates, members: "cache-control content-{disposition,encoding,language,type} expires x-amz-meta-name x-amz-tagging x-amz-website-redirect-location"},
	{class: served, ops: creates, members: "x-amz-storage-class", note: "Stored and reported as a label. All objects are stored alike"},
	{class: refused, ops: creates, members: "x-amz-storage-class={GLACIER,DEEP_ARCHIVE}", note: "Clients would expect to restore such objects first"},
	{class: served, ops: creates, members: "x-amz-object-lock-{mode,retain-until-date,legal-hold}"},
	{class: refused, ops: creates, members: "x-amz-object-lock-event-hold x-amz-object-lock-event-hold-duration-{days,years}", note: "No event holds; `OFF` is accepted"},
	{class: served, ops: creates, members: "x-amz-server-side-encryption x-amz-server-side-encryption-aws-kms-key-id"},
	{class: refused, ops: creates, members: "x-amz-server-side-encryption={aws:kms:dsse,aws:fsx} x-amz-server-side-encryption-context", note: "No dual-layer encryption and no encryption context"},
	{class: ignored, ops: creates, members: "x-amz-server-side-encryption-bucket-key-enabled", note: "No object costs a request to a key service anyway"},
	{class: served, ops: creates + " " + reads + " CompleteMultipartUpload GetObjectAttributes ListParts UploadPart UploadPartCopy", members: "x-amz-server-side-encryption-customer-{algorithm,key,key-md5}"},
	{class: served, ops: creates + " CreateBucket " + aclWrites, members: "x-amz-acl x-amz-grant-{full-control,read,read-acp,write-acp}", note: "The same grants as in an ACL document"},
	{class: served, ops: "CreateBucket " + aclWrites, members: "x-amz-grant-write"},
	{class: served, ops: "CompleteMultipartUpload CopyObject PutObject " + reads, members: "if-match if-none-match"},
	{class: refused, ops: "PutObject", members: "x-amz-write-offset-bytes", note: "No appends"},
	{class: served, ops: copies, members: "x-amz-copy-source x-amz-copy-source-if-{match,none-match,modified-since,unmodified-since} x-amz-copy-source-server-side-encryption-customer-{algorithm,key,key-md5}"},
	{class: served, ops: "CopyObject", members: "x-amz-{metadata,tagging}-directive"},
	{class: ignored, ops: "CopyObject", members: "x-amz-object-annotation-directive", note: "No object has annotations to copy"},
	{class: served, ops: reads, members: "?response-{cache-control,content-disposition,content-encoding,content-language,content-type,expires}", note: "An unsigned request can only force a download (`attachment`, `application/octet-stream`). Its other values are ignored"},
	{class: served, ops: reads, members: "?partNumber if-{modified,unmodified}-since range x-amz-checksum-mode"},
	{class: served, ops: reads + " DeleteObject GetObjectAttributes GetObjectAcl PutObjectAcl GetObjectTagging PutObjectTagging DeleteObjectTagging GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold", members: "?versionId"},
	{class: served, ops: "GetObjectAttributes", members: "x-amz-{max-parts,object-attributes,part-number-marker}"},
	{class: served, ops: "DeleteObject", members: "if-match"},
	{class: refused, ops: "DeleteObject", members: "x-amz-if-match-{last-modified-time,size}", note: "S3 has them for directory buckets only"},
	{class: served, ops: "DeleteObjects", members: "Quiet Object/{Key,VersionId,ETag,LastModifiedTime,Size}"},
	{class: served, ops: "DeleteObject DeleteObjects PutObjectRetention", members: "x-amz-bypass-governance-retention"},
	{class: ignored, ops: "DeleteObject DeleteObjects PutBucketVersioning", members: "x-amz-mfa", note: "No bucket can require MFA"},

	{class: served, ops: "AbortMultipartUpload CompleteMultipartUpload ListParts UploadPart UploadPartCopy", members: "?uploadId"},
	{class: served, ops: "UploadPart UploadPartCopy", members: "?partNumber"},
	{class: served, ops: "UploadPartCopy", members: "x-amz-copy-source-range"},
	{class: served, ops: "CompleteMultipartUpload", members: "x-amz-mp-object-size Part/{PartNumber,ETag} Part/Checksum{CRC32,CRC32C,CRC64NVME,MD5,SHA1,SHA256,SHA512,XXHASH64,XXHASH3,XXHASH128}"},
	{class: refused, ops: "AbortMultipartUpload", members: "x-amz-if-match-initiated-time", note: "S3 has it for directory buckets only"},

	{class: served, ops: "ListBuckets", members: "?{bucket-region,continuation-token,max-buckets,prefix}"},
	{class: served, ops: "ListObjects ListObjectsV2 ListObjectVersions", members: "?{delimiter,encoding-type,max-keys,prefix}"},
	{class: ignored, ops: "ListObjects ListObjectsV2 ListObjectVersions", members: "x-amz-optional-object-attributes", note: "No object has a restore status"},
	{class: served, ops: "ListObjects", members: "?marker"},
	{class: served, ops: "ListObjectsV2", members: "?{continuation-token,fetch-owner,start-after}"},
	{class: served, ops: "ListObjectVersions", members: "?{key-marker,version-id-marker}"},
	{class: served, ops: "ListMultipartUploads", members: "?{delimiter,encoding-type,key-marker,max-uploads,prefix,upload-id-marker}"},
	{class: served, ops: "ListParts", members: "?{max-parts,part-number-marker}"},
	{class: served, ops: emptyGets + " " + emptyDrops, members: "?id"},
	{class: served, ops: "GetObjectAnnotation ListObjectAnnotations", members: "?versionId"},
	{class: served, ops: "GetObjectAnnotation", members: "?annotationName"},
	{class: ignored, ops: "GetObjectAnnotation", members: "x-amz-checksum-mode", note: "No annotation exists"},
	{class: ignored, ops: "ListObjectAnnotations", members: "?{annotation-prefix,continuation-token,max-annotation-results}", note: "The list is always empty"},
	{class: ignored, ops: emptyLists, members: "?continuation-token", note: "The list is always empty"},

	{class: served, ops: "CreateBucket", members: "LocationConstraint Tags/Tag/{Key,Value} x-amz-bucket-{namespace,object-lock-enabled} x-amz-object-ownership"},
	{class: refused, ops: "CreateBucket", members: "Bucket Location x-amz-bucket-namespace=account-regional", note: "No directory buckets, and one namespace"},
	{class: served, ops: "PutBucketTagging PutObjectTagging", members: "TagSet/Tag/{Key,Value}"},
	{class: served, ops: "PutBucketVersioning", members: "Status MfaDelete"},
	{class: refused, ops: "PutBucketVersioning", members: "MfaDelete=Enabled", note: "No MFA delete. Use Object Lock"},
	{class: served, ops: "PutObjectLockConfiguration", members: "ObjectLockEnabled Rule/DefaultRetention/{Mode,Days,Years}"},
	{class: refused, ops: "PutObjectLockConfiguration", members: "Rule/DefaultRetention/DefaultEventHold", note: "No event holds"},
	{class: ignored, ops: "PutObjectLockConfiguration " + replicates, members: "x-amz-bucket-object-lock-token", note: "Object Lock can be enabled without a token"},
	{class: served, ops: "PutObjectRetention", members: "Mode RetainUntilDate"},
	{class: refused, ops: "PutObjectRetention", members: "EventHold EventHoldDuration", note: "No event holds; `OFF` is accepted"},
	{class: served, ops: "PutObjectLegalHold PutBucketAbac PutBucketAccelerateConfiguration", members: "Status"},
	{class: refused, ops: "PutBucketAbac PutBucketAccelerateConfiguration", members: "Status=Enabled", note: "No access control by bucket tags, and no Transfer Acceleration"},
	{class: served, ops: "PutBucketRequestPayment", members: "Payer"},
	{class: refused, ops: "PutBucketRequestPayment", members: "Payer=Requester", note: "Nobody is charged"},
	{class: served, ops: "PutBucketPolicy", members: "body"},
	{class: ignored, ops: "PutBucketPolicy", members: "x-amz-confirm-remove-self-bucket-access", note: "The Admin API can always replace a policy"},
	{class: served, ops: "PutPublicAccessBlock", members: "BlockPublicAcls IgnorePublicAcls BlockPublicPolicy RestrictPublicBuckets"},
	{class: served, ops: "PutBucketOwnershipControls", members: "Rule/ObjectOwnership"},
	{class: served, ops: aclWrites, members: "Owner/ID AccessControlList/Grant/Permission AccessControlList/Grant/Grantee/{@type,ID,URI}", note: "`READ` and `WRITE` for `AllUsers` and `AuthenticatedUsers`; on buckets, any permission for `LogDelivery`. Other grants to groups or users are refused"},
	{class: ignored, ops: aclWrites, members: "Owner/DisplayName AccessControlList/Grant/Grantee/DisplayName", note: "The id decides"},
	{class: refused, ops: aclWrites, members: "AccessControlList/Grant/Grantee/EmailAddress", note: "Users have no email addresses", code: "MethodNotAllowed"},
	{class: served, ops: "PutBucketEncryption", members: "Rule/ApplyServerSideEncryptionByDefault/{SSEAlgorithm,KMSMasterKeyID} Rule/BlockedEncryptionTypes/EncryptionType"},
	{class: refused, ops: "PutBucketEncryption", members: "Rule/ApplyServerSideEncryptionByDefault/SSEAlgorithm={aws:kms:dsse,aws:fsx}", note: "No dual-layer encryption"},
	{class: ignored, ops: "PutBucketEncryption", members: "Rule/BucketKeyEnabled", note: "Reads back. No object costs a request to a key service anyway"},
	{class: served, ops: "PutBucketCors", members: "CORSRule/{ID,AllowedHeader,AllowedMethod,AllowedOrigin,ExposeHeader,MaxAgeSeconds}"},
	{class: served, ops: "PutBucketWebsite", members: "IndexDocument/Suffix ErrorDocument/Key RedirectAllRequestsTo/{HostName,Protocol} RoutingRules/RoutingRule/Condition/{HttpErrorCodeReturnedEquals,KeyPrefixEquals} RoutingRules/RoutingRule/Redirect/{HostName,HttpRedirectCode,Protocol,ReplaceKeyPrefixWith,ReplaceKeyWith}"},

	{class: served, ops: lifecycle, members: "Rule/{ID,Status,Prefix} Rule/Filter/{Prefix,Tag/Key,Tag/Value,ObjectSizeGreaterThan,ObjectSizeLessThan} Rule/Filter/And/{Prefix,Tag/Key,Tag/Value,ObjectSizeGreaterThan,ObjectSizeLessThan}"},
	{class: served, ops: lifecycle, members: "Rule/Expiration/{Date,Days,ExpiredObjectDeleteMarker} Rule/NoncurrentVersionExpiration/{NoncurrentDays,NewerNoncurrentVersions} Rule/AbortIncompleteMultipartUpload/DaysAfterInitiation"},
	{class: refused, ops: lifecycle, members: "Rule/{Transition,NoncurrentVersionTransition}", note: "There is one storage class"},
	{class: ignored, ops: lifecycle, members: "x-amz-transition-default-minimum-object-size", note: "Reads back. There are no transitions"},

	{class: served, ops: notifies, members: "QueueConfiguration/{Id,Queue,Event} QueueConfiguration/Filter/S3Key/FilterRule/{Name,Value}", note: "The queue is one of the operator's [targets](events.md#targets)"},
	{class: refused, ops: notifies, members: "TopicConfiguration CloudFunctionConfiguration", note: "No SNS and no Lambda", code: "InvalidArgument"},
	{class: refused, ops: notifies, members: "EventBridgeConfiguration", note: "No EventBridge", code: "InvalidRequest"},
	{class: ignored, ops: notifies, members: "x-amz-skip-destination-validation", note: "Setting a notification never contacts the target"},

	{class: served, ops: "PutBucketLogging", members: "LoggingEnabled/{TargetBucket,TargetPrefix} LoggingEnabled/TargetObjectKeyFormat/{SimplePrefix,PartitionedPrefix/PartitionDateSource}"},
	{class: served, ops: "PutBucketLogging", members: "LoggingEnabled/TargetGrants/Grant/{Permission,Grantee/ID,Grantee/URI}", note: "Grants to the owner and to `LogDelivery`. Others are refused"},
	{class: ignored, ops: "PutBucketLogging", members: "LoggingEnabled/TargetGrants/Grant/Grantee/{@type,DisplayName}", note: "The id or URI decides"},
	{class: refused, ops: "PutBucketLogging", members: "LoggingEnabled/TargetGrants/Grant/Grantee/EmailAddress", note: "Users have no email addresses"},

	{class: served, ops: replicates, members: "Rule/{ID,Status,Priority,Prefix} Rule/Filter/{Prefix,Tag/Key,Tag/Value} Rule/Filter/And/{Prefix,Tag/Key,Tag/Value} Rule/Destination/{Bucket,StorageClass} Rule/DeleteMarkerReplication/Status"},
	{class: served, ops: replicates, members: "Rule/ExistingObjectReplication/Status Rule/SourceSelectionCriteria/{ReplicaModifications,SseKmsEncryptedObjects}/Status", note: "Unlike in S3, these are enabled unless the rule disables them"},
	{class: ignored, ops: replicates, members: "Role Rule/Destination/Account", note: "Reads back. The target's own access key is used"},
	{class: ignored, ops: replicates, members: "Rule/Destination/Metrics/{Status,EventThreshold/Minutes} Rule/Destination/ReplicationTime/{Status,Time/Minutes}", note: "Reads back. Replication metrics are always exported, and no threshold events are sent"},
	{class: refused, ops: replicates, members: "Rule/Destination/{AccessControlTranslation,EncryptionConfiguration/ReplicaKmsKeyID} Rule/Destination/ReplicationTime/Status=Enabled", note: "The target decides on ownership and encryption, and no replication time is guaranteed"},
	{class: refused, ops: replicates, members: "Rule/Filter/{Not,And/Not} Rule/Destination/EncryptionConfiguration/UseSourceMultiRegionKey", code: "MalformedXML", note: "Filters cannot exclude objects, and there are no multi-region keys"},
}
