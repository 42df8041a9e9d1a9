package adminv2

import (
	"encoding/json"
	"time"

	"github.com/google/jsonschema-go/jsonschema"

	"hangar.example/hangar.git/shared/domain/setting"
)

// LocalAlias is a bucket name that is visible to only one access key.
type LocalAlias struct {
	AccessKeyID string `json:"accessKeyId"`
	Alias       string `json:"alias"`
}

// BucketItem is a bucket in a list.
type BucketItem struct {
	ID            BucketID      `json:"id"`
	Created       time.Time     `json:"created"`
	GlobalAliases []string      `json:"globalAliases"`
	LocalAliases  []LocalAlias  `json:"localAliases"`
	Public        *PublicAccess `json:"public,omitempty" jsonschema:"an extension: absent unless anonymous requests have access"`
	Clone         *CloneInfo    `json:"clone,omitempty" jsonschema:"an extension: present for a clone"`
}

// BucketInfo describes a bucket.
type BucketInfo struct {
	ID                             BucketID          `json:"id"`
	Created                        time.Time         `json:"created"`
	GlobalAliases                  []string          `json:"globalAliases"`
	WebsiteAccess                  bool              `json:"websiteAccess"`
	WebsiteConfig                  *WebsiteConfig    `json:"websiteConfig"`
	Keys                           []BucketInfoKey   `json:"keys"`
	PolicyKeys                     []BucketInfoKey   `json:"policyKeys,omitempty" jsonschema:"keys without bucket permissions that have access to all or part of the bucket through their policy"`
	Public                         *PublicAccess     `json:"public,omitempty" jsonschema:"an extension: absent unless anonymous requests have access"`
	Access                         []PrincipalAccess `json:"access,omitzero" jsonschema:"with the parameter access: who can access the bucket, by any mechanism"`
	RemainingAccess                []PrincipalAccess `json:"remainingAccess,omitempty" jsonschema:"from DenyBucketKey: how the holder of the key still has the revoked permissions"`
	Objects                        int64             `json:"objects"`
	Bytes                          int64             `json:"bytes"`
	UnfinishedUploads              int64             `json:"unfinishedUploads"`
	UnfinishedMultipartUploads     int64             `json:"unfinishedMultipartUploads"`
	UnfinishedMultipartUploadParts int64             `json:"unfinishedMultipartUploadParts"`
	UnfinishedMultipartUploadBytes int64             `json:"unfinishedMultipartUploadBytes"`
	// NoncurrentVersions and NoncurrentBytes extend Garage's API, and count noncurrent versions,
	// including delete markers. Noncurrent versions count towards quotas.
	NoncurrentVersions int64 `json:"noncurrentVersions"`
	NoncurrentBytes    int64 `json:"noncurrentBytes"`
	// K2VItems and K2VBytes extend Garage's API, and count the K2V items that have a value, and the
	// size of the values. K2V items do not count towards quotas.
	K2VItems int64        `json:"k2vItems"`
	K2VBytes int64        `json:"k2vBytes"`
	Quotas   BucketQuotas `json:"quotas"`
	// CORSRules is absent if the bucket has none.
	CORSRules []CORSRule `json:"corsRules,omitempty"`
	// LifecycleRules is absent if the bucket has none.
	LifecycleRules []LifecycleRule `json:"lifecycleRules,omitempty"`
	// Settings extends Garage's API with all settings of the bucket, in the form that UpdateBucket
	// accepts.
	Settings setting.Settings `json:"settings"`
	// DenyScope extends Garage's API. It is also present if only the bucket policy implies it.
	DenyScope string `json:"denyScope,omitempty" jsonschema:"the callers to which a Deny for * applies: everyone, except-root or anonymous"`

	Clone          *CloneInfo   `json:"clone,omitempty" jsonschema:"an extension: present for a clone"`
	GroupGrants    []GroupGrant `json:"groupGrants,omitempty" jsonschema:"with the parameter access: the grants to groups of the identity provider"`
	HistoryErasers []string     `json:"historyErasers,omitzero" jsonschema:"with the parameter access, for a versioned bucket: who can delete unlocked versions permanently, apart from admin tokens"`
}

// TotalBytes is the size of the bucket's objects, old versions, incomplete uploads and K2V items.
func (b *BucketInfo) TotalBytes() int64 {
	return b.Bytes + b.NoncurrentBytes + b.UnfinishedMultipartUploadBytes + b.K2VBytes
}

// CORSRule lets web pages of other origins use a bucket. As in Garage, the JSON names are the
// element names of S3's XML document.
type CORSRule struct {
	ID            *string  `json:"ID,omitempty"`
	AllowedOrigin []string `json:"AllowedOrigin"`
	AllowedMethod []string `json:"AllowedMethod"`
	AllowedHeader []string `json:"AllowedHeader,omitzero"`
	ExposeHeader  []string `json:"ExposeHeader,omitzero"`
	MaxAgeSeconds *int32   `json:"MaxAgeSeconds,omitempty"`
}

// Rule converts r to its stored form.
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

// WebsiteConfig is the website configuration of a bucket.
type WebsiteConfig struct {
	IndexDocument string        `json:"indexDocument"`
	ErrorDocument *string       `json:"errorDocument"`
	RoutingRules  []RoutingRule `json:"routingRules"`
}

// BucketQuotas are the limits of a bucket. Null means no limit.
type BucketQuotas struct {
	MaxSize    *int64 `json:"maxSize"`
	MaxObjects *int64 `json:"maxObjects"`
}

// BucketInfoKey is an access key that has permissions, a policy or a local alias for a bucket.
type BucketInfoKey struct {
	AccessKeyID        string     `json:"accessKeyId"`
	Name               string     `json:"name"`
	Permissions        BucketPerm `json:"permissions"`
	BucketLocalAliases []string   `json:"bucketLocalAliases"`
	// Prefixes extends Garage's API with the object key prefixes that the access key's policy covers
	// in this bucket.
	Prefixes []string `json:"prefixes,omitempty"`
	// Within extends Garage's API with the access key's permissions under the listed prefixes.
	Within *BucketPerm `json:"within,omitempty" jsonschema:"the key's permissions within the prefixes, if its policy was generated for a folder"`
}

// NewBucket is the body of CreateBucket.
type NewBucket struct {
	GlobalAlias *string         `json:"globalAlias,omitempty"`
	LocalAlias  *NewBucketAlias `json:"localAlias,omitempty"`
}

// NewBucketAlias is a local alias for a new bucket.
type NewBucketAlias struct {
	AccessKeyID string           `json:"accessKeyId"`
	Alias       string           `json:"alias"`
	Allow       BucketPermChange `json:"allow,omitzero"`
}

// BucketUpdate is the body of UpdateBucket. Absent and null fields leave the bucket unchanged.
type BucketUpdate struct {
	WebsiteAccess  *WebsiteAccess `json:"websiteAccess,omitempty"`
	Quotas         *QuotaUpdate   `json:"quotas,omitempty"`
	CORSRules      []CORSRule     `json:"corsRules,omitempty" jsonschema:"replaces the existing rules; an empty list removes them"`
	LifecycleRules []any          `json:"lifecycleRules,omitempty" jsonschema:"rules in S3's format; an empty list removes the existing rules"`
	// Settings extends Garage's API.
	Settings SettingsUpdate `json:"settings,omitempty"`

	DropSourceDenials bool `json:"dropSourceDenials,omitempty" jsonschema:"an extension: a clone no longer denies the reads that its source denies"`
}

// SettingsUpdate changes some of the bucket settings in BucketInfo.Settings.
type SettingsUpdate map[string]json.RawMessage

// SettingsUpdateSchema is the JSON schema of a SettingsUpdate.
var SettingsUpdateSchema = &jsonschema.Schema{
	Type: "object", Description: "settings by name, as in GetBucketInfo; null removes a setting, and omitted settings are unchanged",
}

// WebsiteAccess enables or disables the website of a bucket.
type WebsiteAccess struct {
	Enabled       *bool   `json:"enabled"`
	IndexDocument *string `json:"indexDocument,omitempty"`
	ErrorDocument *string `json:"errorDocument,omitempty"`
	RoutingRules  []any   `json:"routingRules,omitempty" jsonschema:"rules in S3's format"`
}

// QuotaUpdate replaces both quotas. An absent quota is removed.
type QuotaUpdate struct {
	MaxSize    *int64 `json:"maxSize,omitempty"`
	MaxObjects *int64 `json:"maxObjects,omitempty"`
}

// BucketPermChange selects the bucket permissions to grant or revoke.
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
	// ID and Alias are the names that one Terraform provider sends for BucketID and GlobalAlias.
	ID          string  `json:"id,omitempty"`
	Alias       *string `json:"alias,omitempty"`
	BucketID    string  `json:"bucketId,omitempty"`
	GlobalAlias *string `json:"globalAlias,omitempty"`
	LocalAlias  *string `json:"localAlias,omitempty"`
	AccessKeyID *string `json:"accessKeyId,omitempty"`
}
