package adminv2

import "encoding/json"

// ApplyStateRequest is the body of GetApplyState.
type ApplyStateRequest struct {
	Credentials []Credential `json:"credentials,omitempty" jsonschema:"secrets to compare with the stored ones"`
}

// Credential is an access key of this store, or of a replication target.
type Credential struct {
	URL             string `json:"url,omitempty" jsonschema:"the replication target; absent for a key of this store"`
	AccessKeyID     string `json:"accessKeyId"`
	SecretAccessKey string `json:"secretAccessKey"`
}

// SecretMatch is the result of comparing a stored secret with the one in a request.
type SecretMatch string

// The values of SecretMatch. The empty value means that the request had no secret to compare.
const (
	SecretSame      SecretMatch = "same"
	SecretDifferent SecretMatch = "different"
	// SecretRevoked means that the secret differs, and is an earlier one that was revoked by hand.
	SecretRevoked SecretMatch = "revoked"
	// SecretUnreadable means that the admin process lacks the root key that decrypts the secret.
	SecretUnreadable SecretMatch = "unreadable"
)

// ApplyState is a consistent snapshot of all buckets and access keys. It holds no secrets.
type ApplyState struct {
	ClusterID    string        `json:"clusterId,omitempty"`
	Buckets      []ApplyBucket `json:"buckets"`
	Keys         []ApplyKey    `json:"keys"`
	EventTargets []string      `json:"eventTargets,omitempty" jsonschema:"the configured targets of event notifications, as KIND:NAME"`
	HasRootKey   bool          `json:"hasRootKey" jsonschema:"whether objects can be encrypted at rest"`
	Grants       []GroupGrant  `json:"grants,omitempty"`
	RevokedKeys  []string      `json:"revokedKeys,omitempty" jsonschema:"ids of keys that a file declared and that were deleted by hand, which may exist again, and of missing keys whose given secret was revoked"`
}

// ApplyBucket is a bucket in an ApplyState.
type ApplyBucket struct {
	Info    BucketInfo        `json:"info" jsonschema:"the counts of objects and bytes are zero"`
	Targets []ApplyTarget     `json:"targets,omitempty"`
	Applied map[string]string `json:"applied,omitempty" jsonschema:"the parts that hangar apply created, each with the name of its file"`
}

// ApplyTarget is a replication target in an ApplyState.
type ApplyTarget struct {
	Info      ReplicationTarget `json:"info" jsonschema:"the rules include disabled ones"`
	Authority string            `json:"authority,omitempty"`
	Secret    SecretMatch       `json:"secret,omitempty" jsonschema:"same, different or unreadable; absent if the request had no secret for it"`
}

// ApplyKey is an access key in an ApplyState.
type ApplyKey struct {
	Info     KeyInfo           `json:"info"`
	Secret   SecretMatch       `json:"secret,omitempty" jsonschema:"same, different, revoked or unreadable; absent if the request had no secret for it"`
	Applied  map[string]string `json:"applied,omitempty" jsonschema:"the parts that hangar apply created, each with the name of its file"`
	Default  bool              `json:"default,omitempty" jsonschema:"the key is the store's first key, or HANGAR_DEFAULT_ACCESS_KEY"`
	Owner    bool              `json:"owner,omitempty" jsonschema:"the key is MinIO's root user"`
	Attached bool              `json:"attached,omitempty" jsonschema:"the key's policy was attached with mc admin"`
}

// AppliedChange is the body of MarkApplied. It names either a bucket or an access key.
type AppliedChange struct {
	BucketID    string   `json:"bucketId,omitempty"`
	AccessKeyID string   `json:"accessKeyId,omitempty"`
	File        string   `json:"file" jsonschema:"the name field of the file"`
	Add         []string `json:"add,omitempty"`
	Remove      []string `json:"remove,omitempty" jsonschema:"parts that another file created stay"`
}

// KeySecret is the body of SetKeySecret.
type KeySecret struct {
	AccessKeyID     string `json:"accessKeyId"`
	SecretAccessKey string `json:"secretAccessKey"`
	Create          bool   `json:"create,omitempty" jsonschema:"create the key, which must not exist; otherwise it must exist"`
}

// PermissionBatch is the body of AllowBucketKey and DenyBucketKey.
type PermissionBatch struct {
	PermissionChange
	MoreAccessKeyIDs []string `json:"moreAccessKeyIds,omitempty" jsonschema:"an extension: further keys that get the same change"`
}

// Fits reports whether the batch is small enough for its audit entry to name every key.
func (b PermissionBatch) Fits() bool {
	const maxBytes = 16 << 10
	text, err := json.Marshal(b.MoreAccessKeyIDs)
	return err == nil && len(text) <= maxBytes
}
