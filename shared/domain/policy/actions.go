package policy

import (
	"slices"
	"strings"
	"sync"
)

// resourceKind is the kind of resource that an action applies to.
type resourceKind uint8

const (
	onNothing resourceKind = iota // such as ListAllMyBuckets
	onBucket
	onObject
)

// action is one entry in the catalogue of policy actions. The catalogue includes many AWS actions
// that Hangar does not implement, because allowing or denying them is harmless.
type action struct {
	name, lower string
	kind        resourceKind
}

// catalogue has every action that a policy may name.
var catalogue = slices.Concat(
	actions("s3:", onNothing, "ListAllMyBuckets GetAccountPublicAccessBlock PutAccountPublicAccessBlock"),
	actions("s3:", onBucket, `CreateBucket DeleteBucket DeleteBucketPolicy DeleteBucketWebsite GetAccelerateConfiguration
		GetAnalyticsConfiguration GetBucketAcl GetBucketCORS GetBucketLocation GetBucketLogging GetBucketNotification
		GetBucketObjectLockConfiguration GetBucketOwnershipControls GetBucketPolicy GetBucketPolicyStatus
		GetBucketPublicAccessBlock GetBucketRequestPayment GetBucketTagging GetBucketVersioning GetBucketWebsite
		GetEncryptionConfiguration GetIntelligentTieringConfiguration GetInventoryConfiguration GetLifecycleConfiguration
		GetMetricsConfiguration GetReplicationConfiguration HeadBucket ListBucket ListBucketMultipartUploads ListBucketVersions
		PutAccelerateConfiguration PutAnalyticsConfiguration PutBucketAcl PutBucketCORS PutBucketLogging PutBucketNotification
		PutBucketObjectLockConfiguration PutBucketOwnershipControls PutBucketPolicy PutBucketPublicAccessBlock
		PutBucketRequestPayment PutBucketTagging PutBucketVersioning PutBucketWebsite PutEncryptionConfiguration
		PutIntelligentTieringConfiguration PutInventoryConfiguration PutLifecycleConfiguration PutMetricsConfiguration
		PutReplicationConfiguration`),
	actions("s3:", onObject, `AbortMultipartUpload BypassGovernanceRetention DeleteObject DeleteObjectTagging DeleteObjectVersion
		DeleteObjectVersionTagging GetObject GetObjectAcl GetObjectAttributes GetObjectLegalHold GetObjectRetention
		GetObjectTagging GetObjectTorrent GetObjectVersion GetObjectVersionAcl GetObjectVersionAttributes
		GetObjectVersionForReplication GetObjectVersionTagging GetObjectVersionTorrent InitiateReplication
		ListMultipartUploadParts ObjectOwnerOverrideToBucketOwner PutObject PutObjectAcl PutObjectLegalHold PutObjectRetention
		PutObjectTagging PutObjectVersionAcl PutObjectVersionTagging ReplicateDelete ReplicateObject ReplicateTags RestoreObject`),
	// K2V items use the same resource names as objects, with the partition key as the object key.
	actions("k2v:", onBucket, "ReadIndex"),
	actions("k2v:", onObject, "DeleteItem InsertItem PollItem PollRange ReadItem"),
	minioActions,
)

// minioActions are the last entries in the catalogue of actions. Only MinIO policies may name these
// actions.
var minioActions = slices.Concat(
	actions("s3:", onNothing, "ListenNotification"),
	actions("s3:", onBucket, "DeleteBucketCors ForceDeleteBucket ListenBucketNotification ResetBucketReplicationState"),
	actions("s3:", onObject, "PutObjectFanOut"),
)

var firstOfMinIO = len(catalogue) - len(minioActions)

func actions(service string, aim resourceKind, names string) (all []action) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, action{service + name, strings.ToLower(service + name), aim})
	}
	return all
}

// actionIndex maps the lower-case name of an action to its index in the catalogue.
var actionIndex = func() map[string]int {
	at := make(map[string]int, len(catalogue))
	for i, a := range catalogue {
		at[a.lower] = i
	}
	return at
}()

// actionSet is a bit set of actions, by their index in the catalogue.
type actionSet [3]uint64

func (s *actionSet) add(i int)      { s[i/64] |= 1 << (i % 64) }
func (s *actionSet) remove(i int)   { s[i/64] &^= 1 << (i % 64) }
func (s *actionSet) has(i int) bool { return s[i/64]&(1<<(i%64)) != 0 }

// These are the names of the catalogue, prepared once because a policy can have thousands of patterns.
var (
	actionNames      = indexedCatalogue(func(a action) string { return a.name })
	lowerActionNames = indexedCatalogue(func(a action) string { return a.lower })
)

// indexedCatalogue returns texts that are already indexed, and so safe for concurrent use.
func indexedCatalogue(name func(action) string) func() []*matchText {
	return sync.OnceValue(func() []*matchText {
		texts := make([]*matchText, len(catalogue))
		for i, a := range catalogue {
			texts[i] = &matchText{text: name(a)}
			texts[i].index()
		}
		return texts
	})
}

// addNamed adds the actions that match a wildcard pattern, ignoring case, and reports whether any
// action matched.
func (s *actionSet) addNamed(name string, minio bool) bool {
	p := glob(strings.ToLower(name))
	found := false
	for i, text := range lowerActionNames() {
		if (minio || i < firstOfMinIO) && p.matches(text) {
			s.add(i)
			found = true
		}
	}
	// s3:ListBucket implies s3:HeadBucket, which MinIO also allows to be granted alone.
	if s.has(actionIndex["s3:listbucket"]) {
		s.add(actionIndex["s3:headbucket"])
	}
	return found
}

// complement returns the set of all actions that are not in s.
func (s *actionSet) complement() (rest actionSet) {
	for i := range catalogue {
		if !s.has(i) {
			rest.add(i)
		}
	}
	return rest
}
