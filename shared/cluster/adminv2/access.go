package adminv2

import (
	"encoding/json"
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
)

// AccessCheck is the body of CheckAccess.
type AccessCheck struct {
	AccessKeyID  string              `json:"accessKeyId,omitempty" jsonschema:"absent for an anonymous request"`
	AdminTokenID string              `json:"adminTokenId,omitempty" jsonschema:"in place of accessKeyId: the id of an admin token, or HANGAR_ADMIN_TOKEN for the configured one"`
	Action       string              `json:"action" jsonschema:"read, list, write, delete, administer, website, a policy action such as s3:GetObject, sts:AssumeRole or admin:ListUsers, or an operation of this API such as api:CreateKey"`
	Bucket       string              `json:"bucket,omitempty" jsonschema:"a name or the id of the bucket"`
	Object       string              `json:"object,omitempty" jsonschema:"the object key, the K2V partition key, or the prefix of a listing"`
	Conditions   map[string][]string `json:"conditions,omitempty" jsonschema:"values of condition keys such as aws:SourceIp"`
}

// AccessDecision is the response of CheckAccess.
type AccessDecision struct {
	Allowed    bool                `json:"allowed"`
	Reason     string              `json:"reason"`
	Rules      []AccessRule        `json:"rules,omitempty" jsonschema:"all rules that allow the request, or the statement that denies it"`
	Conditions map[string][]string `json:"conditions,omitempty" jsonschema:"the condition keys that were evaluated, with the given or assumed values"`
	Notes      []string            `json:"notes,omitempty"`
}

// AccessRule is a grant or a policy statement.
type AccessRule struct {
	Mechanism string          `json:"mechanism" jsonschema:"such as bucket permission, key policy, attached policy, bucket policy, bucket ACL, object ACL or website"`
	Name      string          `json:"name" jsonschema:"the mechanism with its policy and statement, for display"`
	Statement json.RawMessage `json:"statement,omitempty"`
	Groups    []string        `json:"groups,omitempty" jsonschema:"the identity provider's groups whose grants generated the statement"`
}

// BucketAccess lists who can access a bucket.
type BucketAccess struct {
	BucketID    BucketID          `json:"bucketId"`
	Name        string            `json:"name"`
	Principals  []PrincipalAccess `json:"principals"`
	GroupGrants []GroupGrant      `json:"groupGrants,omitempty" jsonschema:"in ListBucketAccess: the grants to groups of the identity provider, whose members are principals only once they have signed in"`
}

// The values of PrincipalAccess.Kind.
const (
	PrincipalAnonymous = "anonymous"
	PrincipalAnyKey    = "anyKey"
	PrincipalKey       = "key"
	PrincipalToken     = "adminToken"
)

// PrincipalAccess is the access of one caller, or a group of callers, to a bucket.
type PrincipalAccess struct {
	Kind     string        `json:"kind" jsonschema:"anonymous, anyKey, key or adminToken"`
	ID       string        `json:"id,omitempty"`
	Name     string        `json:"name"`
	Parent   string        `json:"parent,omitempty" jsonschema:"the access key that a service account belongs to"`
	Grants   []AccessGrant `json:"grants,omitempty" jsonschema:"without the grants of anonymous and anyKey"`
	Inactive string        `json:"inactive,omitempty" jsonschema:"why a key with a bucket permission has no access"`
}

// AccessGrant is the access that one rule gives, after all Deny statements and limits.
type AccessGrant struct {
	Summary     string     `json:"summary" jsonschema:"the access in words"`
	Rule        AccessRule `json:"rule"`
	Permissions []string   `json:"permissions" jsonschema:"the classes of the actions: read, list, write or administer"`
	Actions     []string   `json:"actions,omitempty" jsonschema:"absent in descriptions of buckets and keys, as is the statement"`
	Prefixes    []string   `json:"prefixes" jsonschema:"object key prefixes; the empty prefix is the whole bucket"`
	Except      []string   `json:"except,omitempty" jsonschema:"excluded prefixes; the longest match in both lists decides"`
	Conditional bool       `json:"conditional" jsonschema:"the access depends on the request or the object"`
}

// PublicAccess summarizes the access of anonymous requests to a bucket.
type PublicAccess struct {
	Label       string   `json:"label" jsonschema:"a few words for lists"`
	Permissions []string `json:"permissions"`
	Conditional bool     `json:"conditional" jsonschema:"all of the access depends on the request or the object"`
}

// Denials is the response of ListDenials.
type Denials struct {
	Entries  []audit.Entry `json:"entries"`
	Warnings []string      `json:"warnings,omitempty" jsonschema:"the gateways that did not respond"`
}

// KeyUse says when an access key was last used.
type KeyUse struct {
	Time      *time.Time `json:"time" jsonschema:"null if no use is recorded"`
	OldSecret *time.Time `json:"oldSecret,omitempty" jsonschema:"the last use of the secret from before the latest rotation"`
	Warnings  []string   `json:"warnings,omitempty" jsonschema:"why a later use may be missing"`
}
