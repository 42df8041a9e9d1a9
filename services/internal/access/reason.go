package access

import (
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Mechanism is a way to allow or deny access. The values appear in the Admin API.
type Mechanism string

// The mechanisms.
const (
	Permission     Mechanism = "bucket permission"
	TokenScope     Mechanism = "token scope"
	KeyPolicy      Mechanism = "key policy"
	AttachedPolicy Mechanism = "attached policy"
	SessionPolicy  Mechanism = "session or service account policy"
	BucketPolicy   Mechanism = "bucket policy"
	BucketACL      Mechanism = "bucket ACL"
	ObjectACL      Mechanism = "object ACL"
	Website        Mechanism = "website"

	ConfiguredToken        Mechanism = "configured admin token"
	RootUser               Mechanism = "root user"
	CreateBucketPermission Mechanism = "permission to create buckets"
	OwnAccount             Mechanism = "self-service of users with attached policies"
	ValidCredential        Mechanism = "valid credential"
	OpenEndpoint           Mechanism = "open endpoint"
)

// Rule is a grant or a policy statement that decides a request.
type Rule struct {
	Mechanism Mechanism
	Statement policy.Statement
	// Scope is the entry of a token's scope that allows an AdminOperation.
	Scope string
}

func (r Rule) String() string {
	switch {
	case r.Scope != "":
		return fmt.Sprintf("%s %s", r.Mechanism, r.Scope)
	case r.Statement != (policy.Statement{}):
		return fmt.Sprintf("%s, %s", r.Mechanism, r.Statement)
	}
	return string(r.Mechanism)
}

// The causes of a refusal.
const (
	explicitDeny   = "explicit Deny"
	lookupFailed   = "a policy condition cannot be evaluated"
	notGranted     = "no permission, policy or ACL allows it"
	outsideLimit   = "the session or service account policy does not allow it"
	needsOwner     = "only the owner permission or an attached policy can allow changes to a bucket"
	policyBlocked  = "the public access block (RestrictPublicBuckets) overrides the public bucket policy"
	websiteBlocked = "the public access block (RestrictPublicBuckets) turns off the website"
	aclIgnored     = "the bucket ACL is ignored, because of the public access block or because ACLs are off"

	historyProtected = "the bucket's history is protected, so only an owner can do this"
	sourceDenies     = "the bucket is a clone, and a policy denies this in its source"
	sourceNotGranted = "the bucket is a clone, and the key cannot read its source: grant access with hangar bucket allow"
)

// refusal is the reason why an action is denied. The action is allowed if cause is empty.
type refusal struct {
	action, cause string
	rule          Rule             // set for explicitDeny
	scope         policy.DenyScope // set if the rule is a Deny for "*"
	err           error            // set for lookupFailed
}

func (r refusal) refused() bool  { return r.cause != "" }
func (r refusal) explicit() bool { return r.cause == explicitDeny }

var errDenied = fault.New(fault.Denied, "Access Denied")

func (r refusal) asError(k *catalog.Key) error {
	if r.err != nil {
		return r.err
	}

	who := "anonymous"
	if k != nil {
		who = k.ID
	}

	err := errDenied
	if r.cause == historyProtected { // the caller has the permission, and would look for a mistake in it
		err = fault.New(fault.Denied, "Access Denied: %s", r.cause)
	}
	cause := r.cause
	if r.scope != "" {
		cause += " for * (" + r.scope.Description() + ")"
	}
	return &Denial{error: err, Cause: r.action + " is denied for " + who + ": " + cause, Rule: r.rule}
}

// Denial is an error with a reason for operators. The reason is not part of the error's text, so
// it cannot reach a client by accident.
type Denial struct {
	error
	Cause string
	// Rule is the Deny statement that applied, if any.
	Rule Rule
}

func (d *Denial) Unwrap() error { return d.error }

// WithReason wraps err in a Denial.
func WithReason(err error, reason string) error { return &Denial{error: err, Cause: reason} }

// Reason returns the reason of the Denial in err, or "" if there is none.
func Reason(err error) string {
	d, ok := errors.AsType[*Denial](err)
	switch {
	case !ok:
		return ""
	case d.Rule == Rule{}:
		return d.Cause
	}
	return d.Cause + " in " + d.Rule.String()
}

// unusableKey says why the key k with the given id cannot be used. k is nil for an unknown id.
func unusableKey(id string, k *catalog.Key) string {
	switch {
	case k == nil: // the id is shortened because clients sometimes send their secret in its place
		return fmt.Sprintf("the access key that begins with %q does not exist", id[:min(len(id)/2, 10)])
	case k.Disabled():
		return "the access key " + id + " is disabled"
	}
	return "the access key " + id + " expired at " + k.Expiration.UTC().Format(time.RFC3339)
}
