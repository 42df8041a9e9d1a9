package remote

import (
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

// Version is a version of an object, as a listing describes it.
type Version struct {
	// ID is empty in a listing of current objects.
	Key, ID        string
	Marker, Latest bool
	Size           int64
	// ETag has no quotes.
	ETag     string
	Modified time.Time
	// Listed is nil unless the store has answered Query.Attributes for this version.
	Listed *Listed
}

// Listed holds the attributes of a version that a listing of MinIO or Hangar shows. Both stores omit
// attributes that the access key may not read.
type Listed struct {
	// Tags is in the form of a URL query.
	Tags string
	// Lock is valid if HasLock is set. Hangar 1.3 does not list locks.
	Lock    Lock
	HasLock bool
}

// SameWrite reports whether two versions agree in kind (object or delete marker), size and time, as
// a version and its replica do. The comparison distinguishes successive versions with the id
// "null". Times are compared in whole seconds, which is the precision that S3 servers report.
func (v *Version) SameWrite(w *Version) bool {
	return v.Marker == w.Marker && v.Modified.Unix() == w.Modified.Unix() && (v.Marker || v.Size == w.Size)
}

// SameContent is like SameWrite, for stores that preserve the ETag of a replica.
func (v *Version) SameContent(w *Version) bool {
	return v.SameWrite(w) && (v.Marker || v.ETag == w.ETag)
}

// CopiedAs reports whether w may be a copy of v under another version id. If the two ETags are
// comparable, they must be equal. If the copy was split into different parts, the ETags are not
// comparable, and w must not be older than v. If v has an opaque ETag, w must have the modification
// time of v, because otherwise any later object of the same size would match.
func (v *Version) CopiedAs(w *Version, opaque bool) bool {
	if v.Marker != w.Marker || v.Size != w.Size {
		return false
	}
	if v.ETag == w.ETag || !IsMD5(v.ETag) || !IsMD5(w.ETag) {
		return true
	}
	_, ours, _ := strings.Cut(v.ETag, "-")
	_, theirs, _ := strings.Cut(w.ETag, "-")
	return w.Modified.Unix() >= v.Modified.Unix() && ours != theirs || opaque && v.SameWrite(w)
}

// IsMD5 reports whether an ETag has the form of an MD5, or of the MD5 of a multipart upload.
func IsMD5(etag string) bool {
	sum, _, _ := strings.Cut(etag, "-")
	return len(sum) == 2*md5.Size && strings.Trim(sum, "0123456789abcdef") == ""
}

// MD5Of decodes the MD5 in the ETag of a single-part upload or of a part. It returns nil for other
// ETags.
func MD5Of(etag string) []byte {
	if sum, err := hex.DecodeString(etag); err == nil && len(sum) == md5.Size {
		return sum
	}
	return nil
}

// MultipartETag is the ETag of a multipart upload, given the MD5 of each part.
func MultipartETag(parts [][]byte) string {
	h := md5.New()
	for _, sum := range parts {
		h.Write(sum)
	}
	return fmt.Sprintf("%x-%d", h.Sum(nil), len(parts))
}
