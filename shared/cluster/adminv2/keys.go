package adminv2

import (
	"encoding/json"
	"time"
)

// KeyItem is an access key in a list.
type KeyItem struct {
	ID         string     `json:"id"`
	Name       string     `json:"name"`
	Created    time.Time  `json:"created"`
	Expiration *time.Time `json:"expiration"`
	Expired    bool       `json:"expired"`
	Disabled   bool       `json:"disabled,omitempty" jsonschema:"an extension: the key is disabled, and counts as expired until it is enabled"`
	LastUse    *KeyUse    `json:"lastUse,omitempty" jsonschema:"with the parameter access"`
	PersonID   string     `json:"personId,omitempty" jsonschema:"an extension: the person that the key stands for, or who created it"`
}

// KeyPerm holds the global permissions of an access key.
type KeyPerm struct {
	CreateBucket bool `json:"createBucket"`
}

// BucketPerm holds the permissions of an access key on a bucket.
type BucketPerm struct {
	Read  bool `json:"read"`
	Write bool `json:"write"`
	Owner bool `json:"owner"`
}

// KeyInfo describes an access key.
type KeyInfo struct {
	AccessKeyID     string          `json:"accessKeyId"`
	Name            string          `json:"name"`
	Created         time.Time       `json:"created"`
	Expiration      *time.Time      `json:"expiration"`
	Expired         bool            `json:"expired"`
	Disabled        bool            `json:"disabled,omitempty" jsonschema:"an extension: the key is disabled, and counts as expired until it is enabled"`
	SecretAccessKey *string         `json:"secretAccessKey,omitempty"`
	Permissions     KeyPerm         `json:"permissions"`
	Buckets         []KeyInfoBucket `json:"buckets"`
	// PolicyBuckets extends Garage's API.
	PolicyBuckets []KeyInfoBucket `json:"policyBuckets,omitempty" jsonschema:"buckets that the key can access, in full or in part, only through its policy"`
	// Policy extends Garage's API with an IAM policy that applies in addition to the bucket
	// permissions.
	Policy json.RawMessage `json:"policy,omitempty"`
	// Parent extends Garage's API.
	Parent string `json:"parent,omitempty" jsonschema:"the parent key of a service account; the service account's own policy can only restrict its access"`
	// Renewed and OldSecretExpiration extend Garage's API.
	Renewed             *time.Time `json:"renewed,omitempty" jsonschema:"when the secret was last rotated; absent if never"`
	OldSecretExpiration *time.Time `json:"oldSecretExpiration,omitempty" jsonschema:"when the previous secret expires; absent if it is no longer valid"`
	// The remaining fields extend Garage's API.
	CreatesByPolicy bool           `json:"createsByPolicy,omitempty" jsonschema:"with the parameter access: attached policies or the parent key may allow creating buckets"`
	ServiceAccounts []string       `json:"serviceAccounts,omitempty" jsonschema:"with the parameter access: the keys that act as this one"`
	Access          []BucketAccess `json:"access,omitzero" jsonschema:"with the parameter access: the buckets that the key can access, by any mechanism"`
	LastUse         *KeyUse        `json:"lastUse,omitempty" jsonschema:"with the parameter access"`
}

// KeyRenewal is the body of RenewKey.
type KeyRenewal struct {
	KeepSeconds *int64 `json:"keepSeconds,omitempty" jsonschema:"how long the old secret stays valid: a week by default; 0 revokes it at once"`
}

// KeyInfoBucket is a bucket for which an access key has permissions or a local alias.
type KeyInfoBucket struct {
	ID            BucketID   `json:"id"`
	GlobalAliases []string   `json:"globalAliases"`
	LocalAliases  []string   `json:"localAliases"`
	Permissions   BucketPerm `json:"permissions"`
	// Prefixes extends Garage's API with the object key prefixes that the access key's policy covers
	// in this bucket.
	Prefixes []string `json:"prefixes,omitempty"`
	// Within extends Garage's API with the access key's permissions under the listed prefixes.
	Within *BucketPerm `json:"within,omitempty" jsonschema:"the key's permissions within the prefixes, if its policy was generated for a folder"`
}

// KeyPermChange selects the global permissions to grant or revoke.
type KeyPermChange struct {
	CreateBucket bool `json:"createBucket,omitempty"`
}

// KeyChange is the body of CreateKey and UpdateKey.
type KeyChange struct {
	Name         *string        `json:"name,omitempty"`
	Expiration   *time.Time     `json:"expiration,omitempty"`
	NeverExpires bool           `json:"neverExpires,omitempty"`
	Allow        *KeyPermChange `json:"allow,omitempty"`
	Deny         *KeyPermChange `json:"deny,omitempty"`
	// Policy extends Garage's API, and holds an IAM policy document, or null to remove the policy.
	Policy json.RawMessage `json:"policy,omitempty"`
	// Folder extends Garage's API.
	Folder *KeyFolder `json:"folder,omitempty" jsonschema:"instead of a policy: a part of a bucket that the key may use"`
	// Disabled extends Garage's API.
	Disabled *bool `json:"disabled,omitempty" jsonschema:"true refuses all requests of the key, and false enables it again"`
}

// KeyFolder grants access to the objects under a prefix in a bucket.
type KeyFolder struct {
	BucketID    string `json:"bucketId" jsonschema:"empty if globalAlias is given"`
	GlobalAlias string `json:"globalAlias,omitempty" jsonschema:"the current name of the bucket, for a caller that cannot look up its id"`
	Prefix      string `json:"prefix"`
	Read        bool   `json:"read,omitempty"`
	Write       bool   `json:"write,omitempty"`
}

// KeyImport is the body of ImportKey.
type KeyImport struct {
	AccessKeyID     string  `json:"accessKeyId"`
	SecretAccessKey string  `json:"secretAccessKey"`
	Name            *string `json:"name,omitempty"`
	// UnlessDeleted makes ImportKey refuse the id of a deleted access key, with the same error as for
	// an existing key.
	UnlessDeleted bool `json:"unlessDeleted,omitempty"`
}
