package remote

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"hash"
	"hash/crc32"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/minio/crc64nvme"
)

// Object describes an object version that is to be uploaded.
type Object struct {
	Key string
	// Header holds Content-Type and similar headers, the x-amz-meta- fields and the storage class.
	Header http.Header
	// Sum is the additional checksum that Copy sends. Checksum is the checksum header that Put sends.
	Sum      Checksum
	Checksum http.Header
	Tags     map[string]string
	Lock     Lock
	// Replica is nil for a store that assigns version ids and times itself.
	Replica *Replica
	// Modified is the modification time for a copy that is not a replica. Only Hangar and MinIO
	// preserve this time.
	Modified time.Time
	// IfAbsent and IfETag make the write conditional, if the store supports conditional writes.
	IfAbsent bool
	IfETag   string
	// OnTop requires the copy to end up as the current version.
	OnTop bool
	// Duplicate is the version id of an earlier, noncurrent copy of the same version, or empty. That
	// copy is removed once the new copy is current.
	Duplicate string
}

// Checksum is one of S3's additional checksums (x-amz-checksum-*). The zero value means no
// checksum.
type Checksum struct {
	// Algorithm is S3's name for the checksum algorithm, such as SHA256.
	Algorithm string
	Value     []byte
	// Composite says that Value is the checksum of the checksums of the parts.
	Composite bool
}

const checksumPrefix = "X-Amz-Checksum-"

// set adds the checksum to the header of an upload.
func (c Checksum) set(h http.Header) {
	if c.Algorithm != "" {
		h.Set(checksumPrefix+c.Algorithm, base64.StdEncoding.EncodeToString(c.Value))
	}
}

// hashes holds the checksum algorithms that this client can compute. Checksums of other algorithms
// are only forwarded.
var hashes = map[string]func() hash.Hash{
	"CRC32":     func() hash.Hash { return crc32.NewIEEE() },
	"CRC32C":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	"CRC64NVME": func() hash.Hash { return crc64nvme.New() },
	"SHA1":      sha1.New,
	"SHA256":    sha256.New,
}

// S3's values for retention modes and legal holds.
const (
	Governance = "GOVERNANCE"
	Compliance = "COMPLIANCE"
	HoldOn     = "ON"
	HoldOff    = "OFF"
)

// Lock is the retention and the legal hold of a version, with S3's values. Empty fields are
// unspecified.
type Lock struct {
	Mode  string
	Until time.Time
	Hold  string
}

// covers reports whether l is at least as strict as the given lock, and has the same legal hold
// where the given lock specifies one.
func (l Lock) covers(want Lock) bool {
	retained := want.Mode == "" || (l.Mode == want.Mode || l.Mode == Compliance) && l.Until.Unix() >= want.Until.Unix()
	return retained && (want.Hold == "" || (l.Hold == HoldOn) == (want.Hold == HoldOn))
}

const (
	headerLockMode, headerLockUntil = "X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date"
	headerLockHold                  = "X-Amz-Object-Lock-Legal-Hold"
	lockTimeFormat                  = "2006-01-02T15:04:05.000Z"
)

// Replica holds the id and the times that a version keeps in a store that accepts replicas.
type Replica struct {
	ID, ETag string
	Modified time.Time
	// Order is the sort position of a version that has no time in its id, in microseconds since 1970.
	// If Order is 0, the store sorts by Modified.
	Order uint64
	// Tagged, Retained and Held are the times of the last change of the tags, the retention and the
	// legal hold. A zero time means that the attribute has never changed.
	Tagged, Retained, Held time.Time
	// Imported marks a copy made by hangar import, which Hangar does not report as a replica.
	Imported bool
}

func (r *Replica) id() string {
	if r == nil {
		return ""
	}
	return r.ID
}

const headerReplicates = "X-Minio-Source-Replication-Request"

// header returns the header fields that mark a request as replication.
func (r *Replica) header() http.Header {
	h := http.Header{}
	if r == nil {
		return h
	}

	h.Set(headerReplicates, "true")
	h.Set("X-Amz-Replication-Status", "REPLICA")
	if r.ETag != "" {
		h.Set("X-Minio-Source-Etag", r.ETag)
	}
	if r.Imported {
		h.Set("X-Hangar-Import", r.ID)
	}
	if r.Order != 0 {
		h.Set("X-Hangar-Source-Order", strconv.FormatUint(r.Order, 10))
	}

	for name, t := range map[string]time.Time{
		"Mtime": r.Modified, "Replication-Tagging-Timestamp": r.Tagged, "Replication-Retention-Timestamp": r.Retained, "Replication-Legalhold-Timestamp": r.Held,
	} {
		setSourceTime(h, name, t)
	}
	return h
}

func setSourceTime(h http.Header, name string, t time.Time) {
	if !t.IsZero() {
		h.Set("X-Minio-Source-"+name, t.UTC().Format(time.RFC3339Nano))
	}
}

// commitHeader returns the header fields of the request that makes the version visible.
func (o *Object) commitHeader() http.Header {
	h := o.Replica.header()
	setSourceTime(h, "Mtime", o.Modified)
	if o.IfAbsent {
		h.Set("If-None-Match", "*")
	} else if o.IfETag != "" {
		h.Set("If-Match", quoted(o.IfETag))
	}
	return h
}

func quoted(etag string) string { return `"` + etag + `"` }
func bare(etag string) string   { return strings.Trim(etag, `"`) }

// header returns all header fields that describe the object.
func (o *Object) header() http.Header {
	h := o.Replica.header()
	maps.Copy(h, o.Header)
	if len(o.Tags) > 0 {
		tags := url.Values{}
		for key, value := range o.Tags {
			tags.Set(key, value)
		}
		h.Set("X-Amz-Tagging", strings.ReplaceAll(tags.Encode(), "+", "%20"))
	}

	if o.Lock.Mode != "" {
		h.Set(headerLockMode, o.Lock.Mode)
		h.Set(headerLockUntil, o.Lock.Until.UTC().Format(lockTimeFormat))
	}
	if o.Lock.Hold != "" {
		h.Set(headerLockHold, o.Lock.Hold)
	}
	return h
}
