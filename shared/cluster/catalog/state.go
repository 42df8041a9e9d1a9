// Package catalog has the records of the control state, and the rules that each record keeps
// by itself: the cluster, its layout, buckets, access keys, admin tokens. It does no I/O;
// package control stores and mirrors the records.
package catalog

import (
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Revision orders all changes of the control state: the stream sequence of a
// record. A mirror at revision r has applied every change up to r.
type Revision = uint64

// Cluster is what a cluster is born with. Only Consistency and Level may change later.
// How many partitions and copies there are now, the layout says: see View.Copies.
type Cluster struct {
	// Level is the feature level: see package feature. It is kept as the format of the
	// record.
	Level             feature.Level `json:"-"`
	ID                string        `json:"id"`
	Region            string        `json:"region"`
	ReplicationFactor int           `json:"replicationFactor"`
	PartitionBits     uint8         `json:"partitionBits"`
	Created           time.Time     `json:"created"`
	// Consistency is how many replicas a read and a write wait for; empty means
	// Consistent.
	Consistency Consistency `json:"consistency,omitempty"`
	// Seals are the ids of all keys that gateways ever encrypted objects with. Without them
	// those objects cannot be read.
	Seals []string `json:"seals,omitempty"`
	// ConsoleHosts are the host names, in lower case, that the console shares with S3. Gateways
	// sandbox their responses there.
	ConsoleHosts []string `json:"consoleHosts,omitempty"`
	// MigratingFrom is the level that the cluster had before its unfinished migration, or 0.
	MigratingFrom feature.Level `json:"migratingFrom,omitempty"`
	// Incarnation is part of every session, sign-in link, link of a token or person, and set of temporary
	// credentials. It is 0 until the first restore: see MarkRestored.
	Incarnation int64 `json:"incarnation,omitempty"`
	// Standby lists the restored data that awaits promotion, and Replaced the clusters whose place this
	// one has taken.
	Standby  Standby  `json:"standby,omitzero"`
	Replaced []string `json:"replaced,omitempty"`
}

// MarkRestored ends all derived credentials, because restored records may lack their revocation.
func (c *Cluster) MarkRestored(now time.Time) {
	c.Incarnation = max(c.Incarnation+1, now.UnixMicro())
}

// NeedsMigration reports whether the store is from before release 1.3, and has not been migrated
// completely. No process serves clients in such a store.
func (c Cluster) NeedsMigration() bool {
	return c.ID != "" && (c.Level < feature.Oldest || c.MigratingFrom != 0)
}

// Consistency trades what a read may miss for availability.
type Consistency string

// The consistency modes.
const (
	// Consistent: quorums for reads and writes, so that keys are linearizable.
	Consistent Consistency = "consistent"
	// Degraded: a read takes the first answer, which may be old.
	Degraded Consistency = "degraded"
	// Dangerous: besides, a write is acknowledged when one replica has it, so
	// that a loss of that replica loses the write.
	Dangerous Consistency = "dangerous"
)

// Validate refuses what is none of the modes. Errors: Invalid.
func (c Consistency) Validate() error {
	switch c {
	case "", Consistent, Degraded, Dangerous:
		return nil
	}
	return fault.New(fault.Invalid, "consistency mode %q is not one of %s, %s, %s", string(c), Consistent, Degraded, Dangerous)
}

// ReadsOne reports whether a read takes the first answer.
func (c Consistency) ReadsOne() bool { return c == Degraded || c == Dangerous }

// WritesOne reports whether a write is acknowledged when one replica has it.
func (c Consistency) WritesOne() bool { return c == Dangerous }

// Permission is what a key may do with a bucket.
type Permission struct {
	Read  bool `json:"read"`
	Write bool `json:"write"`
	Owner bool `json:"owner"`
}

// AllPermissions is what a bucket's maker gets.
var AllPermissions = Permission{Read: true, Write: true, Owner: true}

// With adds the rights in q.
func (p Permission) With(q Permission) Permission {
	return Permission{Read: p.Read || q.Read, Write: p.Write || q.Write, Owner: p.Owner || q.Owner}
}

// Without takes away the rights in q.
func (p Permission) Without(q Permission) Permission {
	return Permission{Read: p.Read && !q.Read, Write: p.Write && !q.Write, Owner: p.Owner && !q.Owner}
}

// Key is an S3 access key. The secret must be kept readable: SigV4 needs it.
type Key struct {
	ID                string     `json:"id"`
	Name              string     `json:"name"`
	Secret            string     `json:"secret"`
	Created           time.Time  `json:"created"`
	Expiration        *time.Time `json:"expiration,omitempty"`
	AllowCreateBucket bool       `json:"allowCreateBucket"`
	// Renewed is when the key got its newest secret, zero if it still has its first one.
	Renewed time.Time `json:"renewed,omitzero"`
	// Rotations counts the changes of Secret, and each time that the key is disabled or enabled: see
	// Generation.
	Rotations int64 `json:"rotations,omitempty"`
	// Sessions are the sign-outs of console sessions that were started with the key.
	Sessions Sessions `json:"sessions,omitzero"`
	// Former is valid beside Secret for a time, nil for none: see FormerAt.
	Former *FormerSecret `json:"former,omitempty"`
	// Aliases are this key's own names of buckets.
	Aliases map[string]object.BucketID `json:"aliases,omitempty"`
	// Policy says what the key may do, besides its permissions on buckets. With a Parent it
	// says what the key may do at most.
	Policy *policy.Document `json:"policy,omitempty"`
	// Parent is the access key as which this one acts, empty for one with rights of its own.
	// There are no children of children.
	Parent string `json:"parent,omitempty"`
	// Account is what administrators set of the key in MinIO's way; nil for nothing.
	Account *Account `json:"account,omitempty"`
	// Applied lists the parts of the record that hangar apply created, each with the name of its file.
	Applied map[string]string `json:"applied,omitempty"`
	// Token is the admin token from which the key is derived; nil for a stored key.
	Token *Token `json:"-"`
}

// Expired reports whether the key may not be used at now: it is disabled, or past its expiration.
func (k *Key) Expired(now time.Time) bool {
	return k.Disabled() || k.Expiration != nil && !now.Before(*k.Expiration)
}

// The names of the first access key of a server, and of a cluster that the Admin API has initialized.
const (
	ServerKeyName  = "default"
	ClusterKeyName = "first"
)

// BucketState says whether a bucket takes writes.
type BucketState string

// The states of a bucket.
const (
	BucketActive BucketState = ""
	// BucketDeleting refuses writes while the admin service checks that the
	// bucket is empty.
	BucketDeleting BucketState = "deleting"
	// BucketDeleted is decided and final: no View shows the bucket, and what
	// is left of it (names, then the record) is being cleared away.
	BucketDeleted BucketState = "deleted"
)

// Bucket is a bucket's record. Global aliases are records of their own, so
// that compare-and-create keeps them unique.
type Bucket struct {
	ID      object.BucketID `json:"id"`
	Created time.Time       `json:"created"`
	State   BucketState     `json:"state,omitempty"`
	// StateSince is when State last changed, zero for a bucket that never did.
	StateSince time.Time             `json:"stateSince,omitzero"`
	Keys       map[string]Permission `json:"keys,omitempty"`
	// Guarded says that no object is written any more without a look at what is there:
	// before Versioning is set for the first time, that must be so everywhere.
	Guarded bool `json:"guarded,omitempty"`
	// HistoryFrom is the time before which earlier settings may have discarded versions.
	HistoryFrom time.Time `json:"historyFrom,omitzero"`
	// PrefixHistoryFrom is like HistoryFrom, for earlier lifecycle rules with a prefix.
	PrefixHistoryFrom map[string]time.Time `json:"prefixHistoryFrom,omitempty"`
	// Sources are the bucket that this one is a clone of, and that bucket's own sources.
	Sources []CloneSource `json:"sources,omitempty"`
	// Cloning is set while the bucket is an unfinished clone.
	Cloning *Cloning `json:"cloning,omitempty"`
	// RuleTags are kept up by the Store.
	RuleTags []RuleTag `json:"ruleTags,omitempty"`
	// Remotes are the targets that the rules of Replication may name.
	Remotes []Remote `json:"remotes,omitempty"`
	// Applied lists the parts of the record that hangar apply created, each with the name of its file.
	Applied map[string]string `json:"applied,omitempty"`
	setting.Settings
}

// Role is what an operator says about a node.
type Role struct {
	Node object.NodeID `json:"node"`
	// Service is "meta" or "blocks".
	Service string `json:"service"`
	Zone    string `json:"zone"`
	// CapacityBytes is how much the node may hold, relative to the others.
	CapacityBytes int64    `json:"capacityBytes"`
	Tags          []string `json:"tags,omitempty"`
	// Witness says that a block node stores blocks only while another node lacks them.
	Witness bool `json:"witness,omitempty"`
	// Disk is the path of the node's disk on a server with --disks, and empty for other nodes.
	Disk string `json:"disk,omitempty"`
}

// Bystander is a role that places nothing: that of a node without capacity, as gateways
// are, or one staged for a node that nobody has heard of yet.
type Bystander struct {
	// ID is written as object.NodeID.Long does, or is none of ours.
	ID            string   `json:"id"`
	Zone          string   `json:"zone,omitempty"`
	CapacityBytes int64    `json:"capacityBytes,omitempty"`
	Tags          []string `json:"tags,omitempty"`
	// Removed says that what is staged is the end of the role.
	Removed bool `json:"removed,omitempty"`
}

// Layout is the current placement of everything.
type Layout struct {
	// Version counts applied layouts, from 0 (none).
	Version uint64 `json:"version"`
	Roles   []Role `json:"roles"`
	// Bystanders are nodes without capacity that the operator gave a role, by id. Those
	// without one do the same work.
	Bystanders []Bystander `json:"bystanders,omitempty"`
	Meta       layout.Ring `json:"meta"`
	Blocks     layout.Ring `json:"blocks"`
	// ZoneRedundancy is the least number of zones a partition must span; 0
	// means as many as possible.
	ZoneRedundancy int `json:"zoneRedundancy"`
	// MetaLows are the low marks (see package register) that partitions of rows
	// had when they last changed hands. A node takes them before it serves a
	// partition, whenever it came to hold it. MetaLowsEpoch is the last joint
	// epoch for which they were gathered: until it is the ring's, nodes that
	// only the next assignment has serve nothing.
	MetaLows      map[layout.Partition]register.Tag `json:"metaLows,omitempty"`
	MetaLowsEpoch uint64                            `json:"metaLowsEpoch,omitempty"`
	// Change describes the change that is under way, nil when both rings are at
	// rest.
	Change *Change `json:"change,omitempty"`
	// AbortedVersion is the last version that was taken back before it was in
	// place; 0 when none was.
	AbortedVersion uint64 `json:"abortedVersion,omitempty"`
	// GivenUp lists the nodes that a recovery has removed, with any data that only they had.
	GivenUp []object.NodeID `json:"givenUp,omitempty"`
	// LossSuspected counts the events that may have lost data unknown to the block nodes. LossCleared
	// is its value when a check of all object versions last found none that is lost.
	LossSuspected uint64 `json:"lossSuspected,omitempty"`
	LossCleared   uint64 `json:"lossCleared,omitempty"`
	// Loss and Vacancies are left by a recovery, and are otherwise nil.
	Loss      *Loss      `json:"loss,omitempty"`
	Vacancies *Vacancies `json:"vacancies,omitempty"`
	// UnmergedOn lists the nodes that have former data which the store may lack, such as a split disk.
	UnmergedOn []object.NodeID `json:"unmergedOn,omitempty"`
}

// Change is a layout change under way: at least one ring is joint.
type Change struct {
	// Began is when it was applied, by the clock of the admin process.
	Began time.Time `json:"began"`
	// Skip lists the nodes that the operator declared dead: nothing is waited
	// for that only they could do.
	Skip []object.NodeID `json:"skip,omitempty"`
	// RolesBefore are the roles that an abort goes back to, and
	// ZoneRedundancyBefore likewise.
	RolesBefore          []Role `json:"rolesBefore"`
	ZoneRedundancyBefore int    `json:"zoneRedundancyBefore"`
}

// RoleChange is a staged change of one node: a new Role, or none to remove it.
type RoleChange struct {
	Node object.NodeID `json:"node"`
	Role *Role         `json:"role,omitempty"`
}

// StagedLayout is what the operator prepared and has not applied.
type StagedLayout struct {
	Changes    []RoleChange `json:"changes,omitempty"`
	Bystanders []Bystander  `json:"bystanders,omitempty"`
	// ZoneRedundancy to apply, nil to keep the current one.
	ZoneRedundancy *int `json:"zoneRedundancy,omitempty"`
	// PartitionBits to apply, 0 to keep them.
	PartitionBits uint8 `json:"partitionBits,omitempty"`
	// Copies of everything to apply, 0 to keep their number.
	Copies int `json:"copies,omitempty"`
	// MetaCopies is the number of copies of rows to apply, 0 to have that follow from Copies.
	MetaCopies int `json:"metaCopies,omitempty"`
}

// IsEmpty reports whether nothing is staged.
func (s *StagedLayout) IsEmpty() bool {
	return s == nil || len(s.Changes) == 0 && len(s.Bystanders) == 0 && s.ZoneRedundancy == nil && s.PartitionBits == 0 &&
		s.Copies == 0 && s.MetaCopies == 0
}

// Token is an admin token, known only by its hash.
type Token struct {
	ID         string     `json:"id"`
	Name       string     `json:"name"`
	Created    time.Time  `json:"created"`
	Expiration *time.Time `json:"expiration,omitempty"`
	// Hash is SHA-256 of the secret, which is random and 256 bits long.
	Hash [32]byte `json:"hash"`
	// Scope lists the Admin API operations it may call; "*" is all of them.
	Scope []string `json:"scope"`
	// ExactScope is set if Scope deliberately has UpdateBackupSchedule without PollBackups. Up to release
	// 1.3 the first included the second, so the migration adds PollBackups to such a scope otherwise.
	ExactScope bool `json:"exactScope,omitempty"`
	// Generation is part of the signature of the token's sessions and links: see SetExpiration.
	Generation int64 `json:"generation,omitempty"`
	// Sessions are the sign-outs of console sessions that were started with the token.
	Sessions Sessions `json:"sessions,omitzero"`
	// Parents are the configured admin tokens that have signed with the token FileTokenID.
	Parents []ConfiguredToken `json:"parents,omitempty"`
}

// ConfiguredToken identifies the admin token in the configuration of an admin process.
type ConfiguredToken struct {
	// Machine is the id of a server. It is empty for separate admin processes, which share one token.
	Machine string `json:"machine,omitempty"`
	// Fingerprint is a slow hash of the token.
	Fingerprint string `json:"fingerprint"`
}

// SetExpiration changes the token's expiration, nil for never. Extending an expired token starts a
// new generation, so that its earlier sessions and links stay invalid.
func (t *Token) SetExpiration(at *time.Time, now time.Time) {
	wasExpired := t.Expired(now)
	t.Expiration = at
	if t.Expired(now) != wasExpired {
		t.Generation++
	}
}

// Expired reports whether the token may no longer be used at now.
func (t *Token) Expired(now time.Time) bool {
	return t.Expiration != nil && !now.Before(*t.Expiration)
}

// Allows reports whether the token's scope has an operation.
func (t *Token) Allows(operation string) bool {
	return slices.Contains(t.Scope, "*") || slices.Contains(t.Scope, operation)
}

// Alias is the record of a global name.
type Alias struct {
	Bucket object.BucketID `json:"bucket"`
}

// ErrUnchanged says that a change leaves its record as it is, so nothing is to be written.
var ErrUnchanged = errors.New("unchanged")

// Ages is how far the data of storage nodes had come when they were last heard, by
// node id. A node whose data is younger holds an old copy of it.
type Ages struct {
	Nodes map[string]nodeapi.Age `json:"nodes"`
	// Behind has the time since which a metadata node may have missed writes, until it has caught up.
	Behind map[string]time.Time `json:"behind,omitempty"`
}

// Lines are the limits of background work, by zone.
type Lines struct {
	Zones map[string]allowance.Line `json:"zones,omitempty"`
}

// Secrets returns pointers to the fields that are encrypted at rest.
func (k *Key) Secrets() []*string {
	if k.Former != nil {
		return []*string{&k.Secret, &k.Former.Secret}
	}
	return []*string{&k.Secret}
}

// Secrets returns pointers to the fields that are encrypted at rest.
func (b *Bucket) Secrets() (all []*string) {
	for i := range b.Remotes {
		all = append(all, &b.Remotes[i].Secret)
	}
	return all
}

// ReadableFrom returns the feature level that a process must support to read the cluster record.
func (c Cluster) ReadableFrom() feature.Level { return c.Level }

// Require returns an error if the cluster has not reached the feature level l. The message begins
// with the given subject, such as "Versioning". Errors: NotImplemented.
func (c Cluster) Require(l feature.Level, what string) error {
	if c.Level >= l {
		return nil
	}
	if l > feature.Newest {
		return fault.New(fault.NotImplemented, "%s is not implemented.", what)
	}
	return fault.New(fault.NotImplemented, "%s needs feature level %d and the cluster is at %d: upgrade all of its processes first; hangar status lists the outdated ones.", what, l, c.Level)
}

// ScopeReadOnly in the scope of an admin token stands for all operations that change nothing and
// reveal no secret. The Admin API derives them from its routes. To Token.Allows, and so to gateways
// and to release 1.3, it is the name of no operation.
const ScopeReadOnly = "ReadOnly"

// Names in the scope of an admin token that give access to objects in the console.
const (
	// ScopeReadObjects allows listing and downloading in all buckets.
	ScopeReadObjects = "ReadObjects"
	// ScopeWriteObjects allows uploading, tagging and deleting in all buckets.
	ScopeWriteObjects = "WriteObjects"
	// ScopeManageObjectLock allows setting and removing legal holds, and bypassing governance retention.
	ScopeManageObjectLock = "ManageObjectLock"
	// ScopeKeySecrets is the operation that reveals the secrets of access keys. A token with this
	// operation in its scope gets the same access to objects as the existing access keys.
	ScopeKeySecrets = "GetKeyInfo"
)

// ConfiguredTokenName is the name of the configured admin token in the audit log.
const ConfiguredTokenName = "HANGAR_ADMIN_TOKEN"

// FileTokenID is the id of the stored token that represents the configured admin token at gateways,
// which do not know the configuration of admin processes. The stored token's secret is discarded at
// creation.
const FileTokenID = "000000000000000000000000"

// FileTokenScope returns the scope of the token FileTokenID.
func FileTokenScope() []string {
	return []string{ScopeReadObjects, ScopeWriteObjects, ScopeManageObjectLock}
}

// AllowsObjects reports whether the token's scope gives any access to objects.
func (t *Token) AllowsObjects() bool {
	return t.Allows(ScopeReadObjects) || t.Allows(ScopeWriteObjects) || t.Allows(ScopeManageObjectLock) || t.Allows(ScopeKeySecrets)
}
