package adminv2

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/domain/setting"
)

// ReplicationTarget is a bucket of another store to which a bucket is replicated. Responses never
// include the target's secret key.
type ReplicationTarget struct {
	BucketID BucketID `json:"bucketId"`
	Aliases  []string `json:"globalAliases"`
	Name     string   `json:"name"`
	ARN      string   `json:"arn" jsonschema:"the destination ARN for PutBucketReplication rules"`
	URL      string   `json:"url"`
	Region   string   `json:"region,omitempty"`

	AccessKeyID string                    `json:"accessKeyId"`
	Limit       allowance.Line            `json:"limit,omitzero"`
	Rules       []setting.ReplicationRule `json:"rules" jsonschema:"the enabled rules for this target; without rules nothing is copied"`
	Opened      bool                      `json:"opened" jsonschema:"whether objects that this cluster has encrypted are decrypted for the target"`

	AcceptPlaintext bool `json:"acceptPlaintext,omitempty" jsonschema:"whether encrypted objects are copied even if the target does not encrypt them"`
}

// ReplicationTargets is the answer of ListReplicationTargets.
type ReplicationTargets struct {
	Targets []ReplicationTarget `json:"targets"`
}

// ReplicationTargetChange is the body of SetReplicationTarget. For an existing target, absent
// fields keep their values.
type ReplicationTargetChange struct {
	URL             string `json:"url,omitempty" jsonschema:"such as https://s3.example.org/bucket; absent for an existing target that is selected by name"`
	Name            string `json:"name,omitempty" jsonschema:"absent: the host of the URL"`
	Region          string `json:"region,omitempty" jsonschema:"absent: detected automatically"`
	AccessKeyID     string `json:"accessKeyId,omitempty"`
	SecretAccessKey string `json:"secretAccessKey,omitempty"`
	Authority       string `json:"authority,omitempty" jsonschema:"CA certificates in PEM to trust instead of the system's"`

	AcceptPlaintext *bool `json:"acceptPlaintext,omitempty" jsonschema:"copy encrypted objects even if the target does not encrypt them"`

	Limit *allowance.Line    `json:"limit,omitempty" jsonschema:"only send and timeZone are used"`
	Rule  *ReplicationChoice `json:"rule,omitempty" jsonschema:"a rule to add; it replaces a rule with the same prefix and tags"`
}

// ReplicationChoice selects the objects and the kinds of deletion that are replicated.
type ReplicationChoice struct {
	Prefix       string        `json:"prefix,omitempty"`
	Tags         []setting.Tag `json:"tags,omitempty"`
	OnlyNew      bool          `json:"onlyNew,omitempty" jsonschema:"leave out the versions that are older than the target"`
	Markers      bool          `json:"deleteMarkers,omitempty" jsonschema:"copy delete markers"`
	Deletes      bool          `json:"deletes,omitempty" jsonschema:"also replicate permanent deletions"`
	StorageClass string        `json:"storageClass,omitempty"`
}

// ReplicationTargetSet is the answer of SetReplicationTarget.
type ReplicationTargetSet struct {
	Target ReplicationTarget `json:"target"`
	Mode   string            `json:"mode,omitempty" jsonschema:"as in GetReplicationStatus; absent if the target was not asked"`
	// SharedWith warns that other buckets replicate the same keys to this target.
	SharedWith []string `json:"sharedWith,omitempty" jsonschema:"other buckets of this cluster that copy the same keys to this target, which has no versions"`
	// Limitations holds human-readable warnings.
	Limitations []string `json:"limitations,omitempty" jsonschema:"the parts of the bucket that the target does not keep, as found by test objects"`
}

// ReplicationTargetName is the body of operations about one target.
type ReplicationTargetName struct {
	Name string `json:"name"`

	Resolve      string    `json:"resolve,omitempty" jsonschema:"only for a comparison, about newer data at the target. fetch: copy it into the bucket; force: overwrite it; absent: report it"`
	RestoredFrom time.Time `json:"restoredFrom,omitzero" jsonschema:"only for a comparison: the bucket is being restored from a backup that began at this time"`
}

// ReplicationStatuses is the answer of GetReplicationStatus.
type ReplicationStatuses struct {
	Targets []ReplicationStatus `json:"targets"`
}

// ReplicationStatus describes the replication lag and the failures of one target.
type ReplicationStatus struct {
	Target ReplicationTarget `json:"target"`
	State  ReplicationState  `json:"state" jsonschema:"current, copying, comparing, paused by the limit, blocked by the problem, incomplete because of refusals, ahead of a restored bucket, standby until PromoteStore, or off without rules"`
	Mode   string            `json:"mode,omitempty" jsonschema:"how the target stores versions. replicas: versions with their ids and times; history: versions under its own ids; latest: current objects"`
	Mutual bool              `json:"mutual" jsonschema:"whether the target replicates back"`

	Limitations []string `json:"limitations,omitempty" jsonschema:"the parts of the bucket that the target does not keep, as found while copying"`

	Problem      string    `json:"problem,omitempty" jsonschema:"why replication is blocked"`
	ProblemSince time.Time `json:"problemSince,omitzero"`

	Waiting       int64 `json:"waiting" jsonschema:"changes that are queued for the target"`
	BehindBytes   int64 `json:"behindBytes" jsonschema:"the size of the queued changes"`
	BehindSeconds int64 `json:"behindSeconds" jsonschema:"the age of the oldest queued change"`
	Estimated     bool  `json:"estimated" jsonschema:"whether so many changes wait that bytes and age are estimates"`
	Overflowed    bool  `json:"overflowed" jsonschema:"whether the queue has overflowed, in which case a comparison follows"`

	CopiedVersions int64 `json:"copiedVersions" jsonschema:"uploads that the target acknowledged; an interrupted upload that it stored nevertheless is not counted"`
	CopiedBytes    int64 `json:"copiedBytes"`

	Refused      int64                `json:"refused" jsonschema:"changes that could not be copied; they are tried again"`
	RefusedBytes int64                `json:"refusedBytes"`
	Ahead        int64                `json:"ahead" jsonschema:"the number of refusals caused by newer data at the target"`
	Refusals     []ReplicationRefusal `json:"refusals" jsonschema:"the first hundred, by key"`

	Comparing       *ReplicationComparison `json:"comparing,omitempty" jsonschema:"the comparison that is under way or about to begin; the first copy is a comparison too"`
	UncomparedBytes int64                  `json:"uncomparedBytes" jsonschema:"upper bound of the data that remains to be compared and possibly sent"`
	Compared        *ReplicationComparison `json:"compared,omitempty" jsonschema:"the last finished comparison"`
}

// ReplicationState summarizes a ReplicationStatus in one word.
type ReplicationState string

// The states of a target.
const (
	ReplicationCurrent    ReplicationState = "current"
	ReplicationCopying    ReplicationState = "copying"
	ReplicationComparing  ReplicationState = "comparing"
	ReplicationPaused     ReplicationState = "paused"
	ReplicationBlocked    ReplicationState = "blocked"
	ReplicationIncomplete ReplicationState = "incomplete"
	ReplicationAhead      ReplicationState = "ahead"
	ReplicationStandby    ReplicationState = "standby"
	ReplicationOff        ReplicationState = "off"
)

// ReplicationRefusal describes a change of an object version that could not be replicated to the
// target.
type ReplicationRefusal struct {
	Key     string `json:"key"`
	Version string `json:"versionId"`
	Change  string `json:"change" jsonschema:"made, altered or removed"`
	Reason  string `json:"reason"`
}

// ReplicationComparison describes one full comparison of a bucket with its target.
type ReplicationComparison struct {
	Began    time.Time `json:"began,omitzero"`
	Ended    time.Time `json:"ended,omitzero"`
	Versions int64     `json:"versions" jsonschema:"versions that were checked"`
	Bytes    int64     `json:"bytes"`
	Mended   int64     `json:"mended" jsonschema:"versions, markers, tags and locks that were sent"`
	Refused  int64     `json:"refused"`
	Extra    int64     `json:"extra" jsonschema:"objects that only the target has; they stay"`
	Fetched  int64     `json:"fetched" jsonschema:"versions, markers, tags and locks that were copied from the target"`
	Erased   int64     `json:"erased,omitempty" jsonschema:"versions that were not sent because a client of a two-way target has deleted them there"`
}
