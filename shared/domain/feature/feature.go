// Package feature defines the feature levels that let several versions of Hangar run in one cluster
// during a rolling upgrade.
package feature

import "fmt"

// Level numbers the features whose data older processes would corrupt or misread. Each process
// announces the highest level that it supports. A cluster's level rises when all its processes
// support the next level, and never falls. A feature is refused until the cluster has reached the
// feature's level.
type Level int

// The feature levels. Each new level documents its purpose, and existing levels never change.
const (
	// Released is the level of commit b78d760, whose processes announce no level.
	Released Level = 1
	// Settings is the level from which buckets may have settings that processes at level Released
	// would drop.
	Settings Level = 2
	// Versions is the level from which buckets may use versioning and Object Lock.
	Versions Level = 3
	// Policies is the level from which policy documents may allow or deny access.
	Policies Level = 4
	// Partitions is the level from which a cluster's initial partitions may be split.
	Partitions Level = 5
	// Holds is the level from which an object version may record that its legal hold was removed.
	Holds Level = 6
	// ClientKeys is the level from which objects may be encrypted with customer-provided keys
	// (SSE-C).
	ClientKeys Level = 7
	// Renewals is the level from which an access key's previous secret may stay valid after a
	// rotation.
	Renewals Level = 8
	// Copies is the level from which the replication factor may change.
	Copies Level = 9
	// Seals is the level from which gateways may encrypt objects at rest with the cluster's keys
	// (SSE-S3).
	Seals Level = 10
	// Accounts is the level from which an access key may inherit the permissions of another key.
	Accounts Level = 11
	// Events is the level from which changes to objects may be queued for event notifications.
	Events Level = 12
	// Replicas is the level from which object versions may be replicas of versions in other stores,
	// and buckets may be replicated.
	Replicas Level = 13
	// Identities is the level from which an object version keeps its id and order through restore and
	// re-encryption.
	Identities Level = 14
	// Authenticated is the level from which revocations are recorded in credentials, and control
	// state records are signed with a key from the keyring.
	Authenticated Level = 15
	// Checksums is the level from which objects may store SHA-512, MD5 and XXHash checksums, and the
	// ARN of their KMS key. From this level on, buckets may also block encryption types and record
	// the exact form of their configuration documents.
	Checksums Level = 16
	// MinIO is the level from which names of users, groups and policies may have any characters, and
	// attached policies and event filters have MinIO's semantics.
	MinIO Level = 17
	// Rewind is the level from which objects record the gaps in their version history, and buckets
	// may be rewound and cloned.
	Rewind Level = 18
	// Disks is the level from which roles may name a disk, and each partition may have its own witness.
	Disks = Rewind
	// ProtectedHistory is the level from which a bucket's history may be protected, rewinds are
	// recorded, and clones inherit the denials of their source.
	ProtectedHistory Level = 19
	// RedoRecords is the level from which a segment may hold the updates of its block index.
	RedoRecords = ProtectedHistory
	// BlockPrefixes is the level from which an object's head may say where its blocks are stored.
	BlockPrefixes = ProtectedHistory
	// AgeRotation is the level from which metadata nodes exchange age counters with a few peers at a time.
	AgeRotation = ProtectedHistory
	// Choices is the level from which the control state records choices that older processes infer
	// or would drop.
	Choices Level = 20

	// Oldest is the lowest level at which this build serves, and the level of release 1.3. A store
	// below it is migrated first.
	Oldest Level = 20
	// Newest is the highest level that this build supports. All new formats of release 1.4 share it.
	Newest Level = 21
)

// Outgrown returns an error if this build of Hangar is too old for a cluster at level l.
func (l Level) Outgrown() error {
	if l <= Newest {
		return nil
	}
	return fmt.Errorf("the cluster is at feature level %d, and this version of Hangar knows level %d: start a newer version", l, Newest)
}
