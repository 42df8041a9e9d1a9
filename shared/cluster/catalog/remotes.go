package catalog

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// MaxRemotes is how many targets a bucket may be replicated to.
const MaxRemotes = 10

// The size limits of a replication target's fields, in bytes.
const (
	MaxRemoteKey = 256
	MaxAuthority = 16 << 10
	maxRemoteURL = 400
)

// The patterns that a replication target's fields must match.
var (
	RemoteName   = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._:-]{0,99}$`)
	RemoteRegion = regexp.MustCompile(`^[a-zA-Z0-9_-]{0,64}$`)
	remoteBucket = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._-]{1,127}$`)
)

// ValidRemoteURL reports whether u is the path-style URL of a bucket, without credentials, query or
// object key.
func ValidRemoteURL(u *url.URL) bool {
	return len(u.String()) <= maxRemoteURL && (u.Scheme == "http" || u.Scheme == "https") && u.Hostname() != "" && u.User == nil &&
		u.RawQuery == "" && u.Fragment == "" && remoteBucket.MatchString(strings.Trim(u.Path, "/"))
}

// ValidRemoteCredential reports whether text can be the access key id or the secret of a target.
func ValidRemoteCredential(text string) bool {
	return len(text) <= MaxRemoteKey && !strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' || c > '~' })
}

// Remote is a replication target: a bucket in another S3 store to which a bucket's replication
// rules can copy objects. Only operators create targets.
type Remote struct {
	// ID is random. Name is human-readable, and unique among the bucket's replication targets.
	ID      string    `json:"id"`
	Name    string    `json:"name"`
	Created time.Time `json:"created"`

	// Endpoint is a URL without a path.
	Endpoint string `json:"endpoint"`
	Bucket   string `json:"bucket"`
	Region   string `json:"region,omitempty"`
	KeyID    string `json:"keyId"`
	Secret   string `json:"secret"`
	// Authority holds the trusted CA certificates in PEM format. If Authority is empty, the system's
	// CAs are trusted.
	Authority string `json:"authority,omitempty"`
	// EncryptedOnly withholds encrypted objects from a target without encryption. The default for a new
	// target is true. Records from before 1.4 lack the field, so that an upgrade stops no replication.
	EncryptedOnly bool `json:"encryptedOnly,omitempty"`

	// Limit is the bandwidth limit for traffic to the target.
	Limit allowance.Line `json:"limit,omitzero"`
	// Round counts the requested full comparisons of the bucket with the target.
	Round uint64 `json:"round"`
	// Resolve says how the most recently requested comparison treats newer data at the replication
	// target.
	Resolve Resolution `json:"resolve,omitempty"`
	// RestoredFrom is the start time of the backup from which the bucket was last restored.
	// RestoredRound is the number (see Round) of the comparison that the last restore requested.
	RestoredFrom  time.Time `json:"restoredFrom,omitzero"`
	RestoredRound uint64    `json:"restoredRound,omitempty"`
	// Identity is the target's replication.Identity when it was last seen; empty if unknown.
	Identity string `json:"identity,omitempty"`
}

// Resolution is an operator's decision about a replication target that has newer data than its
// source bucket.
type Resolution string

// The values of Resolution. Without a resolution, the newer data stays at the replication target
// and is reported.
const (
	// Fetch copies the newer data from the replication target into the source bucket.
	Fetch Resolution = "fetch"
	// Force accepts the source bucket as it is, and lets its objects overwrite newer copies at the
	// replication target.
	Force Resolution = "force"
)

// Compare requests a new full comparison of the bucket with the target.
func (r *Remote) Compare(resolve Resolution) { r.Round, r.Resolve = r.Round+1, resolve }

// ARN returns the name by which replication rules refer to the target, in the form that MinIO's
// clients expect.
func (r *Remote) ARN() string { return "arn:minio:replication::" + r.ID + ":" + r.Bucket }

// URL returns the path-style URL of the target bucket.
func (r *Remote) URL() string { return r.Endpoint + "/" + r.Bucket }

// Remote returns the replication target with the given id or name, or nil if there is none.
func (b *Bucket) Remote(idOrName string) *Remote {
	for i := range b.Remotes {
		if r := &b.Remotes[i]; r.ID == idOrName || r.Name == idOrName {
			return r
		}
	}
	return nil
}

// Destination returns the target that a replication rule refers to, or nil. The rule may use the
// target's ARN, or an AWS bucket ARN if exactly one target has that bucket name.
func (b *Bucket) Destination(arn string) (found *Remote) {
	name, amazons := strings.CutPrefix(arn, "arn:aws:s3:::")
	for i := range b.Remotes {
		if r := &b.Remotes[i]; amazons && r.Bucket == name || !amazons && r.ARN() == arn {
			if found != nil {
				return nil
			}
			found = r
		}
	}
	return found
}

// RulesFor returns the enabled replication rules whose destination is the target with the given id.
func (b *Bucket) RulesFor(id string) (rules setting.Replication) {
	for _, rule := range b.Replication {
		if r := b.Destination(rule.Destination); r != nil && r.ID == id && !rule.Disabled {
			rules = append(rules, rule)
		}
	}
	return rules
}

// RemotesOf returns the ids of the targets to which versions of an object may have to be
// replicated. A nil bucket has no targets.
func (b *Bucket) RemotesOf(key string) (ids []string) {
	if b == nil {
		return nil
	}
	for i := range b.Replication {
		if rule := &b.Replication[i]; rule.About(key) {
			if r := b.Destination(rule.Destination); r != nil && !slices.Contains(ids, r.ID) {
				ids = append(ids, r.ID)
			}
		}
	}
	return ids
}

// ValidDestinations returns an error if a replication rule refers to none of the bucket's targets.
// Errors: Invalid, with a message for S3 clients.
func (b *Bucket) ValidDestinations() error {
	for _, rule := range b.Replication {
		if b.Destination(rule.Destination) == nil {
			return fault.Wrap(fault.Invalid, setting.ErrArgument,
				"The destination %q is not exactly one of the targets of this bucket: the operator of this store sets targets up (hangar replicate add)", rule.Destination)
		}
	}
	return nil
}
