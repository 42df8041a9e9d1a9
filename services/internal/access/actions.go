package access

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/domain/policy"
)

// Action is a policy action that the gateway checks. Tests compare Actions with the gateway's
// routes.
type Action struct {
	Name string
	Need Need
	// OnObject is set if the action applies to an object or a K2V partition, and not to the bucket.
	OnObject bool
	// Class is read, list, write or administer. It is empty for actions that access lists omit,
	// because they only read settings or the parts of a multipart upload, or need a listed action too.
	Class string
}

// Signed reports whether the action always needs an access key.
func (a Action) Signed() bool { return a.Need == Known || strings.HasPrefix(a.Name, "k2v:") }

// ByObjectACL reports whether an object's ACL can allow the action.
func (a Action) ByObjectACL() bool {
	return a.Name == "s3:GetObject" || a.Name == "s3:GetObjectVersion"
}

// Actions lists all actions, by class.
var Actions = slices.Concat(
	actions("read", Read, true, `s3:GetObject s3:GetObjectVersion s3:GetObjectTagging s3:GetObjectVersionTagging s3:GetObjectAcl
		s3:GetObjectVersionAcl s3:GetObjectRetention s3:GetObjectLegalHold k2v:ReadItem k2v:PollItem k2v:PollRange`),
	actions("list", Read, false, "s3:ListBucket s3:ListBucketVersions s3:ListBucketMultipartUploads k2v:ReadIndex"),
	actions("write", Write, true, `s3:PutObject s3:DeleteObject s3:DeleteObjectVersion s3:PutObjectAcl s3:PutObjectVersionAcl s3:PutObjectTagging
		s3:PutObjectVersionTagging s3:DeleteObjectTagging s3:DeleteObjectVersionTagging s3:PutObjectRetention s3:AbortMultipartUpload
		k2v:InsertItem k2v:DeleteItem`),
	actions("administer", Own, false, `s3:PutBucketPolicy s3:DeleteBucket s3:DeleteBucketPolicy s3:PutBucketAcl s3:PutBucketCORS s3:PutBucketLogging
		s3:PutBucketNotification s3:PutBucketObjectLockConfiguration s3:PutBucketOwnershipControls s3:PutBucketPublicAccessBlock
		s3:PutBucketTagging s3:PutBucketVersioning s3:PutBucketWebsite s3:DeleteBucketWebsite s3:PutEncryptionConfiguration
		s3:PutLifecycleConfiguration s3:PutReplicationConfiguration s3:PutAccelerateConfiguration s3:PutBucketRequestPayment`),
	actions("administer", Lift, true, "s3:BypassGovernanceRetention s3:PutObjectLegalHold"),
	actions("", Lift, true, "s3:ReplicateObject s3:ReplicateDelete s3:ReplicateTags"),
	actions("", Read, true, "s3:ListMultipartUploadParts s3:GetObjectAttributes s3:GetObjectVersionAttributes"),
	actions("", Any, false, "s3:HeadBucket s3:GetBucketLocation"),
	actions("", See, false, `s3:GetBucketPolicy s3:GetBucketPolicyStatus s3:GetBucketCORS s3:GetBucketLogging s3:GetBucketNotification
		s3:GetBucketObjectLockConfiguration s3:GetBucketOwnershipControls s3:GetBucketPublicAccessBlock s3:GetBucketTagging
		s3:GetBucketVersioning s3:GetBucketWebsite s3:GetEncryptionConfiguration s3:GetLifecycleConfiguration s3:GetReplicationConfiguration`),
	actions("", Known, false, "s3:CreateBucket s3:ListAllMyBuckets"),
)

func actions(class string, need Need, onObject bool, names string) (all []Action) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, Action{name, need, onObject, class})
	}
	return all
}

// Account is the AWS account id that Hangar reports for all resources.
const Account = "000000000000"

// PrincipalFact returns the values of a condition key that describes the caller, and false for any
// other condition key. keyID is empty for anonymous requests. The flag `derived` is set for service
// accounts and temporary credentials.
func PrincipalFact(keyID string, derived bool, key string) ([]string, bool) {
	switch key {
	case policy.MinIOFact + "aws:principaltype":
		if !derived {
			return nil, true
		}
		return []string{"AssumedRole", "Account"}, true // the latter if the parent is the root user
	case "aws:principaltype":
		if keyID == "" {
			return []string{"Anonymous"}, true
		}
		return []string{"User"}, true
	case "aws:username", "aws:userid", "aws:principalarn":
		if keyID == "" {
			return nil, true
		}
		if key == "aws:principalarn" {
			keyID = "arn:aws:iam::" + Account + ":user/" + keyID
		}
		return []string{keyID}, true
	}
	return nil, false
}
