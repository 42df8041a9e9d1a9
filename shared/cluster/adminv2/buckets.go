package adminv2

import (
	"encoding/json"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/shared/domain/setting"
)

// LocalAlias is a name of a bucket that one key knows.
type LocalAlias struct {
	AccessKeyID string `json:"accessKeyId"`
	Alias       string `json:"alias"`
}

// BucketItem is a bucket in a list.
type BucketItem struct {
	ID            BucketID     `json:"id"`
	Created       time.Time    `json:"created"`
	GlobalAliases []string     `json:"globalAliases"`
	LocalAliases  []LocalAlias `json:"localAliases"`
}

// BucketInfo describes a bucket.
type BucketInfo struct {
	ID                             BucketID        `json:"id"`
	Created                        time.Time       `json:"created"`
	GlobalAliases                  []string        `json:"globalAliases"`
	WebsiteAccess                  bool            `json:"websiteAccess"`
	WebsiteConfig                  *WebsiteConfig  `json:"websiteConfig"`
	Keys                           []BucketInfoKey `json:"keys"`
	PolicyKeys                     []BucketInfoKey `json:"policyKeys,omitempty" jsonschema:"keys that have no rights to the bucket, and a policy that lets them use it or a part of it"`
	Objects                        int64           `json:"objects"`
	Bytes                          int64           `json:"bytes"`
	UnfinishedUploads              int64           `json:"unfinishedUploads"`
	UnfinishedMultipartUploads     int64           `json:"unfinishedMultipartUploads"`
	UnfinishedMultipartUploadParts int64           `json:"unfinishedMultipartUploadParts"`
	UnfinishedMultipartUploadBytes int64           `json:"unfinishedMultipartUploadBytes"`
	// NoncurrentVersions and NoncurrentBytes are extensions: other versions than the
	// objects, delete markers included. Quotas count them too.
	NoncurrentVersions int64 `json:"noncurrentVersions"`
	NoncurrentBytes    int64 `json:"noncurrentBytes"`
	// K2VItems and K2VBytes are extensions: items with a value, and bytes of their
	// values. Quotas do not count them.
	K2VItems int64        `json:"k2vItems"`
	K2VBytes int64        `json:"k2vBytes"`
	Quotas   BucketQuotas `json:"quotas"`
	// CORSRules are absent without any.
	CORSRules []CORSRule `json:"corsRules,omitempty"`
	// LifecycleRules are absent without any.
	LifecycleRules []LifecycleRule `json:"lifecycleRules,omitempty"`
	// Settings are an extension: all that is set, as UpdateBucket takes it.
	Settings setting.Settings `json:"settings"`
}

// CORSRule lets web pages of other origins use a bucket. As in Garage, the names are
// those of S3's document.
type CORSRule struct {
	ID            *string  `json:"ID,omitempty"`
	AllowedOrigin []string `json:"AllowedOrigin"`
	AllowedMethod []string `json:"AllowedMethod"`
	AllowedHeader []string `json:"AllowedHeader,omitzero"`
	ExposeHeader  []string `json:"ExposeHeader,omitzero"`
	MaxAgeSeconds *int32   `json:"MaxAgeSeconds,omitempty"`
}

// Rule is the rule as it is kept.
func (r CORSRule) Rule() setting.CORSRule {
	rule := setting.CORSRule{
		AllowedOrigins: r.AllowedOrigin, AllowedMethods: r.AllowedMethod, AllowedHeaders: r.AllowedHeader, ExposeHeaders: r.ExposeHeader,
		MaxAgeSeconds: r.MaxAgeSeconds,
	}
	if r.ID != nil {
		rule.ID = *r.ID
	}
	return rule
}

// WebsiteConfig is how a bucket is served as a site.
type WebsiteConfig struct {
	IndexDocument string        `json:"indexDocument"`
	ErrorDocument *string       `json:"errorDocument"`
	RoutingRules  []RoutingRule `json:"routingRules"`
}

// BucketQuotas are the limits of a bucket; null is none.
type BucketQuotas struct {
	MaxSize    *int64 `json:"maxSize"`
	MaxObjects *int64 `json:"maxObjects"`
}

// BucketInfoKey is a key that has rights to a bucket, a policy about it or a name for it.
type BucketInfoKey struct {
	AccessKeyID        string     `json:"accessKeyId"`
	Name               string     `json:"name"`
	Permissions        BucketPerm `json:"permissions"`
	BucketLocalAliases []string   `json:"bucketLocalAliases"`
	// Prefixes are an extension: what begins with one of them is what the policy of the key
	// is about here.
	Prefixes []string `json:"prefixes,omitempty"`
	// Within is an extension.
	Within *BucketPerm `json:"within,omitempty" jsonschema:"what the key may do with what begins with the prefixes, if its policy was made for a folder"`
}

// NewBucket is the body of CreateBucket.
type NewBucket struct {
	GlobalAlias *string         `json:"globalAlias,omitempty"`
	LocalAlias  *NewBucketAlias `json:"localAlias,omitempty"`
}

// NewBucketAlias is a name that a key gives to a new bucket.
type NewBucketAlias struct {
	AccessKeyID string           `json:"accessKeyId"`
	Alias       string           `json:"alias"`
	Allow       BucketPermChange `json:"allow,omitzero"`
}

// BucketUpdate is the body of UpdateBucket. What is absent or null stays.
type BucketUpdate struct {
	WebsiteAccess  *WebsiteAccess `json:"websiteAccess,omitempty"`
	Quotas         *QuotaUpdate   `json:"quotas,omitempty"`
	CORSRules      []CORSRule     `json:"corsRules,omitempty" jsonschema:"replace the rules there are; an empty list removes them"`
	LifecycleRules []any          `json:"lifecycleRules,omitempty" jsonschema:"rules as S3 writes them; an empty list removes those there are"`
	// Settings are an extension.
	Settings SettingsUpdate `json:"settings,omitempty"`
}

// SettingsUpdate sets some of the settings that BucketInfo has.
type SettingsUpdate map[string]json.RawMessage

// SettingsUpdateSchema describes them.
var SettingsUpdateSchema = &jsonschema.Schema{
	Type: "object", Description: "some of the settings that GetBucketInfo has, by name; null removes one, and others stay",
}

// WebsiteAccess switches a site on or off.
type WebsiteAccess struct {
	Enabled       *bool   `json:"enabled"`
	IndexDocument *string `json:"indexDocument,omitempty"`
	ErrorDocument *string `json:"errorDocument,omitempty"`
	RoutingRules  []any   `json:"routingRules,omitempty" jsonschema:"rules as S3 writes them"`
}

// QuotaUpdate replaces both quotas: one that is absent ends.
type QuotaUpdate struct {
	MaxSize    *int64 `json:"maxSize,omitempty"`
	MaxObjects *int64 `json:"maxObjects,omitempty"`
}

// BucketPermChange are rights to give or take.
type BucketPermChange struct {
	Read  bool `json:"read,omitempty"`
	Write bool `json:"write,omitempty"`
	Owner bool `json:"owner,omitempty"`
}

// PermissionChange is the body of AllowBucketKey and DenyBucketKey.
type PermissionChange struct {
	BucketID    string            `json:"bucketId"`
	AccessKeyID string            `json:"accessKeyId"`
	Permissions *BucketPermChange `json:"permissions"`
}

// AliasChange is the body of AddBucketAlias and RemoveBucketAlias.
type AliasChange struct {
	// ID and Alias are what one provider for Terraform says for BucketID and GlobalAlias.
	ID          string  `json:"id,omitempty"`
	Alias       *string `json:"alias,omitempty"`
	BucketID    string  `json:"bucketId,omitempty"`
	GlobalAlias *string `json:"globalAlias,omitempty"`
	LocalAlias  *string `json:"localAlias,omitempty"`
	AccessKeyID *string `json:"accessKeyId,omitempty"`
}
