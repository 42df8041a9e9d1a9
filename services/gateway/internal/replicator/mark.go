package replicator

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// If a target assigns its own version ids, each copy identifies its original in a user metadata
// field, called the mark. See docs/format/replication.md.

// markName is the name of the user metadata field in which a copy identifies its original.
const markName = "hangar-version"

// tagBytes is the length of the digest, and of the bucket id, in the metadata field markName.
const tagBytes = 8

// markOf returns a string that identifies a version among the versions of its object. Neither a
// restore nor background encryption changes the string. A digest in the string distinguishes null
// versions that were written in the same millisecond.
func markOf(o *objects.Info) string {
	if o.VersionID != record.NullVersion {
		return o.VersionID
	}
	m := &o.Metadata
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q", []string{
		o.ETag, m.ContentType, m.CacheControl, m.ContentDisposition, m.ContentEncoding, m.ContentLanguage, m.Expires, m.WebsiteRedirect,
	}, m.User))
	return fmt.Sprintf("%s-%d-%x", record.NullVersion, o.Modified.UnixMilli(), sum[:tagBytes])
}

// bucketTag returns the shortened bucket id that identifies the local bucket in the metadata of
// copies.
func (s *session) bucketTag() string { return s.route.Bucket.String()[:2*tagBytes] }

// markFor returns the value of the metadata field markName for the copy of a version. For an
// unversioned target, the value also identifies the source bucket, so that two sources do not
// overwrite each other's objects unnoticed.
func (s *session) markFor(o *objects.Info) string {
	if s.mode == replication.Latest {
		return markOf(o) + "." + s.bucketTag()
	}
	return markOf(o)
}

// mark is the parsed value of a copy's metadata field markName. The mark is zero for an object that
// Hangar's replication did not write.
type mark struct {
	// The field `version` is the result of markOf. The field `bucket` is the result of bucketTag, or
	// empty.
	version, bucket string
}

func markIn(atTarget *remote.Head) (m mark) {
	m.version, m.bucket, _ = strings.Cut(atTarget.Metadata[markName], ".")
	return m
}

// id returns the version id of the original.
func (m mark) id() string {
	if strings.HasPrefix(m.version, record.NullVersion+"-") {
		return record.NullVersion
	}
	return m.version
}

// made returns the time at which the original was written, or the zero time if m does not contain
// that time.
func (m mark) made() time.Time {
	if fields := strings.Split(m.version, "-"); len(fields) > 1 && fields[0] == record.NullVersion {
		if millis, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
			return time.UnixMilli(millis)
		}
	}
	if name, ok := record.ParseVersionName(m.version); ok && name.Serial != 0 {
		return time.UnixMicro(int64(name.Serial)).Truncate(time.Millisecond)
	}
	return time.Time{}
}

// matches reports whether an object with the identifying metadata m and the given ETag is a copy of
// o. For a null version, older builds ended that metadata with the version's content id, which
// background encryption may have changed since.
func (m mark) matches(o *objects.Info, etag string) bool {
	if m.version == markOf(o) {
		return true
	}
	id, ok := strings.CutPrefix(m.version, fmt.Sprintf("%s-%d-", o.VersionID, o.Modified.UnixMilli()))
	return ok && len(id) > 2*tagBytes && (id == o.Version.String() || etag == o.ETag)
}
