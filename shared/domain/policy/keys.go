package policy

import (
	"regexp"
	"slices"
	"strings"
)

// key is a condition key: a property of a request that a policy can test.
type key struct {
	// name is the spelling that Request.Facts receives: lower case, except for the tag name after a
	// slash.
	name string
	// multiValued is set if a request can have several values for the condition key.
	multiValued bool
	// perAction is set if the condition key's value can differ between the actions of one request.
	perAction bool
}

// keys are the condition keys that Hangar supports. A policy with any other key is rejected,
// because ignoring a condition could grant access to everyone.
var keys = strings.Fields(`
	aws:currenttime aws:epochtime aws:principalarn aws:principaltype aws:referer aws:requestedregion aws:securetransport
	aws:sourceip aws:useragent aws:userid aws:username
	s3:authtype s3:delimiter s3:if-match s3:if-none-match s3:locationconstraint s3:max-keys
	s3:object-lock-legal-hold s3:object-lock-mode s3:object-lock-remaining-retention-days s3:object-lock-retain-until-date
	s3:objectcreationoperation s3:prefix s3:signatureage s3:signatureversion s3:tlsversion s3:versionid
	s3:x-amz-acl s3:x-amz-content-sha256 s3:x-amz-copy-source
	s3:x-amz-grant-full-control s3:x-amz-grant-read s3:x-amz-grant-read-acp s3:x-amz-grant-write s3:x-amz-grant-write-acp
	s3:x-amz-metadata-directive s3:x-amz-server-side-encryption s3:x-amz-server-side-encryption-aws-kms-key-id
	s3:x-amz-server-side-encryption-customer-algorithm s3:x-amz-storage-class s3:x-amz-website-redirect-location`)

// perActionPrefixes are the prefixes of the condition keys whose values can differ between the
// actions of one request. s3:prefix is listed because permission to list also decides whether a
// caller learns that an object is missing. The keys for upload headers are listed because each file
// of a tar archive may have its own headers.
var perActionPrefixes = []string{"s3:versionid", "s3:prefix", "s3:if-", "s3:x-amz-", "s3:object-lock-"}

// tagKeys are the prefixes of the condition keys that end with a tag name.
var tagKeys = []string{"s3:existingobjecttag/", "s3:requestobjecttag/"}

var keyNames = func() map[string]key {
	all := map[string]key{"s3:requestobjecttagkeys": {name: "s3:requestobjecttagkeys", multiValued: true, perAction: true}}
	for _, name := range keys {
		all[name] = key{name: name, perAction: slices.ContainsFunc(perActionPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })}
	}
	return all
}()

// ConditionKey returns the spelling of a condition key that Request.Facts receives, and whether
// the key is supported.
func ConditionKey(name string) (string, bool) {
	k, ok := findKey(name)
	return k.name, ok
}

func findKey(name string) (key, bool) {
	lower := strings.ToLower(name)
	for _, prefix := range tagKeys {
		if strings.HasPrefix(lower, prefix) && len(name) > len(prefix) {
			return key{name: prefix + name[len(prefix):], perAction: true}, true
		}
	}
	k, ok := keyNames[lower]
	return k, ok
}

const kmsKeyID = "s3:x-amz-server-side-encryption-aws-kms-key-id"

// arnPrefix matches an ARN up to its last colon that is not inside a variable.
var arnPrefix = regexp.MustCompile(`^arn:(?:(?:[^:$]|\$\{[^}]*\})*:)*`)

// kmsKeyName reduces the ARN or alias of a KMS key, or a pattern for an ARN or alias, to the key's
// name. The gateway uses only the name, so a policy that compared the whole ARN could be evaded by
// another spelling.
func kmsKeyName(id string) string {
	if prefix := arnPrefix.FindString(id); prefix != "" {
		id = strings.TrimPrefix(id[len(prefix):], "key/")
	}
	return strings.TrimPrefix(id, "alias/")
}
