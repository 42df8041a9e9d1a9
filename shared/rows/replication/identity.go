package replication

import (
	"strings"

	"hangar.example/hangar.git/shared/domain/object"
)

// Identity identifies a bucket across stores, in the form CLUSTERID/BUCKETID. Bucket names are
// unsuitable, because a target bucket usually has the name of its source, and a re-created bucket
// has the name of its predecessor.
type Identity string

// Foreign is the identity of every bucket in a store that reports no bucket identities, such as
// MinIO.
const Foreign Identity = "foreign"

// minioPrefix begins the identity of a replication target of a MinIO. MinIO has no bucket identities, but
// its requests name the random ARN under which it knows this bucket.
const minioPrefix = "arn:minio:replication:"

// SenderOf returns the identity of the bucket that has sent a replica, given the request's identity header
// and its User-Agent.
func SenderOf(header, userAgent string) Identity {
	const maxARNBytes = 200
	at := strings.Index(userAgent, minioPrefix)
	if header != "" || at < 0 || len(userAgent)-at > maxARNBytes {
		return ParseIdentity(header)
	}
	arn, _, _ := strings.Cut(userAgent[at:], " ")
	return Identity(strings.Clone(arn))
}

// IdentityOf returns the identity of a bucket in a cluster.
func IdentityOf(cluster string, b object.BucketID) Identity {
	return Identity(cluster + "/" + b.String())
}

// maxIdentityBytes limits the length of a bucket identity from another store, because the identity
// is stored in rows.
const maxIdentityBytes = 100

// ParseIdentity parses an identity that another store has sent. It returns Foreign for malformed
// input.
func ParseIdentity(text string) Identity {
	if len(text) > maxIdentityBytes || strings.Trim(text, "0123456789abcdef") != "/" {
		return Foreign
	}
	return Identity(strings.Clone(text))
}

// Replaces reports whether id and the given earlier identity are known to belong to different
// buckets. A remote store of an earlier release reports its bucket identities only intermittently
// while it is upgraded, so the identity Foreign never counts as different.
func (id Identity) Replaces(was Identity) bool {
	return was != "" && was != Foreign && id != Foreign && id != was
}

// SameBucket reports whether both identities have the same bucket id. A bucket that is restored
// into a new cluster keeps its bucket id.
func (id Identity) SameBucket(other Identity) bool {
	_, ours, ok := strings.Cut(string(id), "/")
	return ok && strings.HasSuffix(string(other), "/"+ours)
}
