package setting

import (
	"slices"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/object"
)

// Limits of a replication configuration.
const (
	maxReplicationRules = 100
	maxReplicationText  = 255 // bytes of an id, a destination or a role
	maxReplicationTags  = 10
)

// Replication is a bucket's list of rules for replicating objects to other stores.
type Replication []ReplicationRule

// ReplicationRule replicates matching objects to one target.
type ReplicationRule struct {
	ID string `json:"id"`
	// Destination is the ARN of a target that an operator has set up for the bucket.
	Destination string `json:"destination"`
	Disabled    bool   `json:"disabled,omitempty"`
	// Priority decides among rules with the same destination: the rule with the highest priority
	// wins.
	Priority int32 `json:"priority,omitempty"`
	// Prefix and Tags select the objects. A version must have all of the tags.
	Prefix string `json:"prefix,omitempty"`
	Tags   []Tag  `json:"tags,omitempty"`
	// OnlyNew excludes versions that were written before the target was added.
	OnlyNew bool `json:"onlyNew,omitempty"`
	// Markers enables the replication of delete markers, which destroy no data.
	Markers bool `json:"deleteMarkers,omitempty"`
	// Deletes enables the replication of permanent deletions of versions.
	Deletes bool `json:"deletes,omitempty"`
	// StorageClass is the storage class of the replicas. If StorageClass is empty, the target's
	// default applies.
	StorageClass string `json:"storageClass,omitempty"`
	// Role is the IAM role in the replication configuration. The role has no effect, and is stored
	// for tools that read the configuration back.
	Role string `json:"role,omitempty"`
	// SkipReplicaChanges excludes changes to the tags and locks of versions that are themselves
	// replicas. The flag is set if ReplicaModifications is Disabled.
	SkipReplicaChanges bool `json:"skipReplicaChanges,omitempty"`
	// SkipKMS excludes versions that are encrypted with SSE-KMS. The flag is set if
	// SseKmsEncryptedObjects is Disabled.
	SkipKMS bool `json:"skipKms,omitempty"`
	// Form records how the client wrote the rule's XML, or is nil if the client used the canonical
	// form.
	Form *ReplicationForm `json:"form,omitempty"`
}

// For returns the rule with the highest priority that matches a key and tags, or nil.
func (all Replication) For(key string, tags []Tag) *ReplicationRule {
	return all.highest(func(r *ReplicationRule) bool {
		return r.About(key) && !slices.ContainsFunc(r.Tags, func(t Tag) bool { return !slices.Contains(tags, t) })
	})
}

// ForKey is like Replication.For, but ignores tag filters. ForKey is meant for deletions, which
// have no tags.
func (all Replication) ForKey(key string) *ReplicationRule {
	return all.highest(func(r *ReplicationRule) bool { return r.About(key) })
}

func (all Replication) highest(matches func(*ReplicationRule) bool) (best *ReplicationRule) {
	for i := range all {
		if r := &all[i]; matches(r) && (best == nil || r.Priority > best.Priority) {
			best = r
		}
	}
	return best
}

// About reports whether the rule is enabled and its prefix matches key.
func (r *ReplicationRule) About(key string) bool {
	return !r.Disabled && strings.HasPrefix(key, r.Prefix)
}

// Prefix returns the longest common prefix of the key prefixes of all rules.
func (all Replication) Prefix() (common string) {
	for i, r := range all {
		if i == 0 {
			common = r.Prefix
		}
		for !strings.HasPrefix(r.Prefix, common) {
			_, size := utf8.DecodeLastRuneInString(common)
			common = common[:len(common)-size]
		}
	}
	return common
}

var replication = &definition[Replication, replicationDocument]{
	about: About{Name: "replication", S3: S3{
		Query: "replication", Root: "ReplicationConfiguration",
		Get: "GetBucketReplication", Put: "PutBucketReplication", Delete: "DeleteBucketReplication", Status: 200,
	}},
	field: func(s *Settings) *Replication { return &s.Replication },
	valid: validReplication,
	read:  (*replicationDocument).read,
	write: writeReplication,
}

func validReplication(all Replication) error {
	if len(all) > maxReplicationRules {
		return invalidRule("A bucket has at most %d replication rules.", maxReplicationRules)
	}

	ids := map[string]bool{}
	for _, r := range all {
		switch {
		case r.ID == "" || len(r.ID) > maxReplicationText:
			return invalidRule("The id of a replication rule has 1 to %d bytes.", maxReplicationText)
		case ids[r.ID]:
			return invalidRule("Rule Id must be unique")
		case !strings.HasPrefix(r.Destination, "arn:") || len(r.Destination) > maxReplicationText:
			return invalidRule("Invalid bucket ARN")
		case len(r.Role) > maxReplicationText || len(r.StorageClass) > maxReplicationText:
			return invalidRule("A role or a storage class has at most %d bytes.", maxReplicationText)
		case strings.ContainsFunc(r.StorageClass, func(c rune) bool { return c != '_' && (c < 'A' || c > 'Z') }):
			return invalidRule("A storage class is written like STANDARD_IA.")
		case r.Form != nil && !r.Form.valid():
			return malformed("the form of a replication rule is not valid")
		case r.Priority < 0:
			return invalidRule("Priority must not be negative.")
		case len(r.Prefix) > object.MaxKeyBytes:
			return invalidRule("The prefix of a replication rule has at most %d bytes.", object.MaxKeyBytes)
		case len(r.Tags) > maxReplicationTags:
			return invalidRule("A replication rule has at most %d tags.", maxReplicationTags)
		}

		if err := ValidTags(r.Tags, "Your TagKey cannot be prefixed with aws:"); err != nil {
			return err
		}
		ids[r.ID] = true
	}
	return nil
}
