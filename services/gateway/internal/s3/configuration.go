package s3

import (
	"net/http"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
)

// configuration is what a bucket answers when asked for something that cannot
// be configured here: what S3 answers for a new bucket. Clients such as Terraform
// and s3cmd ask for all of them and take these answers for what they are. Setting
// any of them is not implemented, except as in fixedRoutes.
type configuration struct {
	// Code is S3's for "not configured"; where S3 has none there is a document.
	webapi.Code
	root, inner string
	// deletes says that S3 can delete it, and does so again and again.
	deletes bool
	// several says that there may be several, each with an id. The document is the
	// list of them, Code is for one.
	several bool
}

// absent is a configuration that a new bucket does not have.
func absent(name, message string) configuration {
	return configuration{Code: code(name, http.StatusNotFound, message), deletes: true}
}

// none is an empty list of configurations with ids.
func none(root string) configuration {
	return configuration{Code: noSuchConfiguration, root: root, inner: "<IsTruncated>false</IsTruncated>", several: true}
}

var configurations = map[string]configuration{
	"acl":                   {root: "AccessControlPolicy"},
	"versioning":            {root: "VersioningConfiguration"},
	"logging":               {root: "BucketLoggingStatus"},
	"notification":          {root: "NotificationConfiguration"},
	"accelerate":            {root: "AccelerateConfiguration"},
	"requestPayment":        {root: "RequestPaymentConfiguration", inner: "<Payer>BucketOwner</Payer>"},
	"abac":                  {root: "AbacStatus", inner: "<Status>Disabled</Status>"},
	"default-storage-class": {root: "DefaultStorageClassConfiguration", inner: "<DefaultStorageClass>STANDARD</DefaultStorageClass>"},
	"cors":                  absent("NoSuchCORSConfiguration", "The CORS configuration does not exist"),
	"lifecycle":             absent("NoSuchLifecycleConfiguration", "The lifecycle configuration does not exist"),
	"policy":                absent("NoSuchBucketPolicy", "The bucket policy does not exist"),
	"website":               absent("NoSuchWebsiteConfiguration", "The specified bucket does not have a website configuration"),
	"tagging":               absent("NoSuchTagSet", "The TagSet does not exist"),
	"replication":           absent("ReplicationConfigurationNotFoundError", "The replication configuration was not found"),
	"encryption":            absent("ServerSideEncryptionConfigurationNotFoundError", "The server side encryption configuration was not found"),
	"metadataTable":         absent("MetadataConfigurationNotFound", "The metadata configuration does not exist"),
	"metadataConfiguration": absent("MetadataConfigurationNotFound", "The metadata configuration does not exist"),
	"analytics":             none("ListBucketAnalyticsConfigurationResult"),
	"inventory":             none("ListInventoryConfigurationsResult"),
	"metrics":               none("ListMetricsConfigurationsResult"),
	"intelligent-tiering":   none("ListBucketIntelligentTieringConfigurationsOutput"),

	"policyStatus": {Code: code("NoSuchBucketPolicy", http.StatusNotFound, "The bucket policy does not exist")},
	"object-lock": {Code: code("ObjectLockConfigurationNotFoundError", http.StatusNotFound,
		"Object Lock configuration does not exist for this bucket")},

	// Unlike on AWS, a new bucket has no block: websites and public policies work without deleting one.
	"publicAccessBlock": absent("NoSuchPublicAccessBlockConfiguration", "The public access block configuration was not found"),
	// As long as nobody sets them access control lists do not count.
	"ownershipControls": {root: "OwnershipControls", deletes: true,
		inner: "<Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule>"},
}

// configuration is the one that the query names.
func (r *request) configuration() (name string, conf configuration) {
	for _, p := range r.query {
		if conf, ok := configurations[p.name]; ok {
			return p.name, conf
		}
	}
	return "", configuration{Code: notImplemented}
}

func (a *API) getConfiguration(c *call) (*httpd.Response, error) {
	name, conf := c.configuration()
	b := c.bucket
	switch {
	case name == "acl":
		return a.aclResponse(c, b.ACL), nil
	case name == "accelerate" && b.Acceleration != "":
		return c.respondXML(conf.root, &statusDocument{string(b.Acceleration)})
	case name == "ownershipControls" && b.Ownership != "":
		return nil, fail(noOwnership, "")
	case conf.root == "", conf.several && c.query.has("id"):
		return nil, fail(conf.Code, "")
	}
	x := s3xml.NewDocument(conf.root)
	x.Raw(conf.inner)
	return c.respondWith(x), nil
}

// deleteConfiguration deletes what is not there.
func (a *API) deleteConfiguration(c *call) (*httpd.Response, error) {
	if _, conf := c.configuration(); !conf.deletes {
		return nil, fail(conf.Code, "")
	}
	return c.response(http.StatusNoContent, 0), nil
}
