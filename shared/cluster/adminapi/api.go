// Package adminapi is the contract between gateways and the admin service:
// what S3 requests change in control state goes through it, so that a gateway
// needs no right to write control state itself.
package adminapi

import (
	"context"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Buckets creates, changes and deletes buckets on behalf of S3 clients. Safe for
// concurrent use. A nil error means that the change is durable.
type Buckets interface {
	// Create makes a bucket with a global alias and gives keyID all rights on
	// it. It begins with settings. Errors: AlreadyExists (the name is taken), Denied
	// (the key may not create buckets), Invalid (the name, which may be like an id),
	// those of Set.
	Create(ctx context.Context, keyID, name string, settings ...setting.Change) (object.BucketID, error)
	// Delete removes an empty bucket. The key must own it. Errors: NotFound,
	// Denied, NotEmpty.
	Delete(ctx context.Context, keyID string, bucket object.BucketID) error
	// Set changes settings of a bucket, all or none. The key must own it. After a nil
	// error nothing opens any more what the settings withdraw. Errors: NotFound, Denied,
	// Invalid (a setting), NotImplemented (one that some process of the cluster is too old
	// for), Indeterminate (also if they are saved, and may not be in force everywhere yet:
	// ask again).
	Set(ctx context.Context, keyID string, bucket object.BucketID, settings ...setting.Change) error
}

// DecideLeadingSlash is the name of a change without a value. Passed alone to Buckets.Set, it makes the
// admin service record the bucket's setting.LeadingSlash if that is unset. It needs no access key,
// because the caller can neither choose nor replace the value.
const DecideLeadingSlash = "decideLeadingSlash"
