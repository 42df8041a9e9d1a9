package minioconfig

// Request is a kind of request that MinIO corrects, and that AWS takes literally or refuses.
type Request struct {
	// Switch is Hangar's variable that translates the request. It is empty if MinIO's leniency is unsafe.
	Switch string
	// Form describes the request, and Treatment its effect in `hangar minio server`.
	Form, Treatment string
}

const minioRequests, lenient, ignoreACLs = "HANGAR_S3_MINIO_REQUESTS", "HANGAR_S3_LENIENT", "HANGAR_S3_IGNORE_ACLS"

// Requests lists MinIO's request normalizations.
var Requests = []Request{
	{minioRequests, "a key such as `/uploads//a.png`",
		"means `uploads/a.png`, as in MinIO, and policies judge that name. A prefix in a listing is literal. A bucket can [keep the slash](#keys-with-a-leading-slash)"},
	{minioRequests, "a bucket policy with a Deny for `*`",
		"applies to everyone but the root user, unless the bucket has [another scope](#a-deny-for-everybody), such as MinIO's"},
	{minioRequests, "a posted file without a `Content-Type` field",
		"keeps the type of its part. HTML, SVG, XML and scripts do not, because the signed policy does not cover that type"},
	{minioRequests, "a signature without `x-amz-content-sha256`, as from `curl --aws-sigv4` on Debian 12",
		"works without a body and with `-T`. The body counts as `UNSIGNED-PAYLOAD`"},
	{lenient, "a lifecycle rule that only keeps N versions",
		"deletes the others after one day, not at once"},
	{minioRequests, "Veeam's `system.xml` and `capacity.xml` (SOSAPI)",
		"show the bucket's use, and its quota or the free space, to signed requests"},
	{lenient, "an empty `versionId`, `partNumber` or `encoding-type`, `list-type=1`, an empty checksum header",
		"counts as absent"},
	{lenient, "`encoding-type=URL`, `MFADelete`, `BucketLifecycleConfiguration`, policy elements in lower case",
		"counts as AWS's spelling"},
	{lenient, "an empty PUT without `Content-Length`",
		"stores an empty object"},
	{lenient, "a lifecycle rule without a filter",
		"applies to the whole bucket"},
	{lenient, "a bucket policy with an empty list of statements",
		"deletes the policy"},
	{ignoreACLs, "a signed `x-amz-acl`",
		"is accepted without effect"},
	{"", "CORS with credentials",
		"**needs named origins** in `MINIO_API_CORS_ALLOW_ORIGIN`. With `*`, MinIO lets any site send a visitor's cookies and read the answer"},
	{"", "`x-amz-acl` or another `x-amz-` header that the signature does not cover",
		"**is refused, and never takes effect**, because the holder of a presigned URL could otherwise publish the upload. Sign the header, or leave it out"},
}
