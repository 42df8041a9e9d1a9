// Package objects holds the use cases of the S3 API: what it means to put,
// get, list, copy and upload in parts, in terms of rows and blocks. It knows
// nothing of HTTP, XML or signatures.
//
// Start at Service, which is shared by a process, and Session, which lists the use cases.
package objects

import (
	"context"
	"io"
	"time"

	"hangar.example/hangar.git/services/internal/clientkey"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Store is what the S3 edge needs. Implemented by Session; every method is
// safe for concurrent use. Errors carry a fault.Kind and, where S3 has a more
// specific code, wrap one of the Err values of this package.
type Store interface {
	// Put stores an object read from in.Body to its end. Nothing becomes
	// visible unless the body ended without error and every expectation in
	// in.Expect held; then the row is written (conditionally when in.If is set).
	Put(ctx context.Context, in PutInput) (Info, error)
	// Head reads what is known of an object.
	Head(ctx context.Context, at Location) (Info, error)
	// Get opens an object, or a version of it. The reader yields exactly the range asked for,
	// verified block by block; Close stops the work and frees its memory.
	Get(ctx context.Context, in GetInput) (Info, io.ReadCloser, error)
	// Delete removes an object; one that does not exist is no error. In a bucket with
	// versions it adds a delete marker, unless at names a version: that goes for good.
	Delete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error)
	// ForceDelete is like Delete, but fails without a change if a version of the object, or the
	// contents of a folder of that name, would remain. Concurrent writes may remain. Errors:
	// ErrVersionsRemain, ErrFolderRemains, ErrObjectRemains.
	ForceDelete(ctx context.Context, at Location, cond WriteConditions) (Deleted, error)
	// DeleteMany is like Delete for many objects, whose writes share messages and commits. It
	// returns a result for each target of each deletion; some may fail while others succeed.
	DeleteMany(ctx context.Context, all []Deletion) [][]Deleted
	// Copy stores a copy of an existing object, sharing its blocks. What was
	// uploaded in parts becomes one piece: its content is read for that.
	Copy(ctx context.Context, in CopyInput) (Info, error)
	// Alter changes the attributes of an object, or of a version of it. Errors:
	// ErrLocked.
	Alter(ctx context.Context, at Location, to Alteration) (Info, error)
	// AlterReplica gives a version the tags and locks that its original has got since.
	AlterReplica(ctx context.Context, at Location, r Replica, with Attributes) (Info, error)
	// DeleteReplica repeats a deletion in another store: it adds the delete marker that r
	// describes, or removes that version for good. Errors: ErrLocked.
	DeleteReplica(ctx context.Context, at Location, r Replica, marker bool) (Deleted, error)
	// List lists objects of a bucket.
	List(ctx context.Context, in ListInput) (Listing, error)
	// ListVersions lists all versions of the objects of a bucket, delete markers
	// included: by key, and the newest of each first.
	ListVersions(ctx context.Context, in ListVersionsInput) (VersionListing, error)

	CreateUpload(ctx context.Context, in CreateUploadInput) (object.VersionID, error)
	// Begun tells what an unfinished upload began with.
	Begun(ctx context.Context, at Location, upload object.VersionID) (Begun, error)
	UploadPart(ctx context.Context, in PartInput) (PartInfo, error)
	// UploadPartCopy stores a part read from an existing object.
	UploadPartCopy(ctx context.Context, in PartCopyInput) (PartInfo, error)
	// CompleteUpload makes the object out of the named parts. Repeating a
	// completed one with the same parts answers as the first time did.
	CompleteUpload(ctx context.Context, in CompleteInput) (Info, error)
	// AbortUpload throws an unfinished upload away; one that has ended already is
	// no error.
	AbortUpload(ctx context.Context, at Location, upload object.VersionID) error
	ListParts(ctx context.Context, in ListPartsInput) (PartListing, error)
	ListUploads(ctx context.Context, in ListUploadsInput) (UploadListing, error)
}

// Location names an object, or a version of it.
type Location struct {
	Bucket object.BucketID
	Key    string
	// VersionID is what clients call the version; empty for the latest one, and where
	// the bucket has no versions to tell of.
	VersionID string
	// Guard, if not nil, must allow the version that an operation finds here. Results have no Guard.
	Guard Guard
}

// Deletion is the part of DeleteMany that changes one object atomically.
type Deletion struct {
	// Admission authorizes this deletion. Its revocation does not affect the others.
	Admission metaapi.Admission
	// Targets is a single object or version, or several versions of one object.
	Targets []Location
	// If applies to a single target. For several, only Bypass is used.
	If WriteConditions
}

// Deleted is what a deletion did.
type Deleted struct {
	// VersionID is that of the version that went, or of the delete marker that was
	// added; empty in a bucket without versions.
	VersionID string
	// Marker says that it is, or was, a delete marker.
	Marker bool
	// Err is why a version of several stays.
	Err error
}

// ChecksumAlgorithm is one of S3's additional checksums, by its S3 name.
type ChecksumAlgorithm string

// The algorithms.
const (
	CRC32     ChecksumAlgorithm = "CRC32"
	CRC32C    ChecksumAlgorithm = "CRC32C"
	CRC64NVME ChecksumAlgorithm = "CRC64NVME"
	SHA1      ChecksumAlgorithm = "SHA1"
	SHA256    ChecksumAlgorithm = "SHA256"
	SHA512    ChecksumAlgorithm = "SHA512"
	MD5       ChecksumAlgorithm = "MD5"
	XXHASH64  ChecksumAlgorithm = "XXHASH64"
	XXHASH3   ChecksumAlgorithm = "XXHASH3"
	XXHASH128 ChecksumAlgorithm = "XXHASH128"
)

// Checksum is a value of an additional checksum.
type Checksum struct {
	Algorithm ChecksumAlgorithm // empty means none
	// Value is the raw digest (4 to 64 bytes).
	Value []byte
	// Composite says that Value is the checksum of the parts' checksums, of
	// which there were Parts.
	Composite bool
	Parts     int
}

// Metadata is what a client says about an object.
type Metadata struct {
	ContentType        string
	CacheControl       string
	ContentDisposition string
	ContentEncoding    string
	ContentLanguage    string
	Expires            string
	WebsiteRedirect    string
	StorageClass       string // as asked, for echo; empty is STANDARD
	// User holds x-amz-meta-* headers, names in lower case without the prefix.
	User map[string]string
	// Lock is set of content that is encrypted with a key of a client's. It is made here:
	// what callers say does not count.
	Lock string
	// Seal is set of content that Hangar sealed, as long as it is not opened. It is made
	// here too.
	Seal string
	// KeyName is the named key that seals the content, or is to, by its name or by the ARN that
	// the client gave; empty for the root key.
	KeyName string
}

// Encrypted reports whether nobody but who has the client's key can read the content.
func (m *Metadata) Encrypted() bool { return m.Lock != "" }

// Info is what is known of an object.
type Info struct {
	Location
	Version  object.VersionID
	Size     int64
	Modified time.Time
	// ETag without quotes: hex MD5, or for uploads in parts "md5-n".
	ETag     string
	Checksum Checksum
	Metadata Metadata
	Attributes
	// Sealed says that Hangar encrypted the content with a key of its own.
	Sealed bool
	// TagsUnreadable says that a listing lacks the tags, because their key is missing.
	TagsUnreadable bool
	// Replica says that the version came from another store, by replication.
	Replica bool
	// Serial and Arrived are the fields of record.Attributes with these names.
	Serial, Arrived uint64
	// SourceVersionID is that of the version that a copy was made of.
	SourceVersionID string
	// Latest says that there is no newer version. DeleteMarker: this is no object but
	// says that it was deleted; only a listing of versions, and errors, tell of one.
	Latest, DeleteMarker bool
	// PartCount is the number of parts of an upload in parts, else 0.
	PartCount int
	// Part describes the one part that was asked for by number, Parts all of
	// them, in order, if GetInput.AllParts asked for them.
	Part  *PartInfo
	Parts []PartInfo
	// Range is what a reader yields: offset and length. For a whole object 0
	// and Size.
	Offset, Length int64
}

// WriteConditions guard a write; the write is then linearizable on them.
type WriteConditions struct {
	// IfNoneMatchAny: only if no such object exists (If-None-Match: *).
	IfNoneMatchAny bool
	// IfMatch: only if the object exists and has this ETag ("*": any). Empty means none.
	IfMatch string
	// Size and Modified, when set, are what an object that exists must have. Whole seconds
	// are enough, as HTTP has no others.
	Size     *int64
	Modified time.Time
	// Since, when set, is when the write began: besides, the object must not have
	// changed after it, else the write fails with ErrConflict.
	Since time.Time
	// Bypass is no condition but takes one away: a retention in governance mode does not
	// keep a version from being deleted.
	Bypass bool
	// source, when set, is the object that the content is a copy of: it must not have
	// changed, else the write fails with errSourceChanged. With newTags its tags may have.
	source  *record.ObjectHead
	newTags bool
	// replica is no condition: it says that the write is of a replica.
	replica *Replica
	// early is no condition either: it may hold the id of the new version.
	early *EarlyIDs
}

// IsZero reports whether there is no condition.
func (c WriteConditions) IsZero() bool {
	return c == WriteConditions{Bypass: c.Bypass, replica: c.replica, early: c.early}
}

// Body is the content of a Put or part. Its Reader must return an error, not
// io.EOF, when the content is truncated, and when a signature, checksum or
// trailer turns out wrong at the end. After io.EOF, Sums holds what the edge
// computed on the way.
type Body interface {
	io.Reader
	// Size is the content length if known, else -1.
	Size() int64
	// MD5 of everything read; valid after io.EOF.
	MD5() [16]byte
	// Checksum computed (and verified, where the client sent one); valid
	// after io.EOF. Zero when none was asked for: objects get a CRC64NVME then.
	Checksum() Checksum
}

// PutInput is an object to store.
type PutInput struct {
	Location
	Body     Body
	Metadata Metadata
	Attributes
	If WriteConditions
	// Secret is the key of the client's to encrypt with, nil for none.
	Secret *clientkey.Key
	// Modified is when the original of a copy from another store was written; zero for now.
	Modified time.Time
	// Replica, when set, makes the object a replica. Errors: ErrOtherVersion.
	Replica *Replica
}

// ReadConditions are those of GET and HEAD and of copy sources (RFC 9110,
// section 13). Zero values mean none.
type ReadConditions struct {
	IfMatch           string // raw header value: list of ETags or *
	IfNoneMatch       string
	IfModifiedSince   time.Time
	IfUnmodifiedSince time.Time
}

// Range is a parsed Range header.
type Range struct {
	// First and Last are inclusive offsets. Suffix forms have First -1 and
	// Last the number of bytes from the end; open forms have Last -1.
	First, Last int64
}

// GetInput asks for an object or a piece of it.
type GetInput struct {
	Location
	Range *Range
	// PartNumber, 1 to 10,000, asks for one part; 0 for none.
	PartNumber int
	If         ReadConditions
	// HeadOnly asks for no reader.
	HeadOnly bool
	// AllParts asks for Info.Parts.
	AllParts bool
	// BeforeBlocks, unless nil, is called before Get waits for content that is stored in blocks.
	BeforeBlocks func()
	// OwnMemory gives the reader a small, separate memory budget. If a replication target hangs,
	// the reads for that target then take no memory from client reads.
	OwnMemory bool
	// Secret is the key that the object was encrypted with.
	Secret *clientkey.Key
}

// CopyInput is a copy.
type CopyInput struct {
	Source   Location
	SourceIf ReadConditions
	Target   Location
	// Metadata is the copy's if ReplaceMetadata is set. Otherwise the source's
	// is kept, except for storage class and redirect: S3 never copies those.
	Metadata        Metadata
	ReplaceMetadata bool
	// Attributes are the copy's, except that the source's tags are kept unless
	// ReplaceTags is set.
	Attributes
	ReplaceTags bool
	If          WriteConditions
	// Checksum asks for another checksum algorithm than the source has.
	Checksum ChecksumAlgorithm
	// SourceSecret is the key that the source was encrypted with, Secret that for the copy.
	SourceSecret, Secret *clientkey.Key
	// Early may be nil.
	Early *EarlyIDs
	// modified is the modification time of a clone, or zero for now.
	modified time.Time
}

// Begun is what was said of an object when its upload in parts began.
type Begun struct {
	Started  time.Time
	Metadata Metadata
	Attributes
}

// ListInput asks for a page of a listing.
type ListInput struct {
	Bucket    object.BucketID
	Prefix    string
	Delimiter string
	// After is the key or common prefix after which to start, exclusive.
	After string
	// Limit is the most keys and prefixes together, 0 to 1000.
	Limit int
}

// Listing is a page of objects and common prefixes.
type Listing struct {
	// Count is the number of objects, and Object decodes one of them. A slice of Infos would be
	// larger than the response. The Info lacks the fields that the row's head does not have, such as
	// the user's metadata and the value of the checksum.
	Count    int
	Object   func(i int) (Info, error)
	Prefixes []string
	More     bool
	// Next is the last key or prefix of the page: the After of the next one.
	Next string
}

// ListVersionsInput asks for a page of a listing of versions.
type ListVersionsInput struct {
	Bucket    object.BucketID
	Prefix    string
	Delimiter string
	// AfterKey is the key or common prefix after which to start; with AfterVersion, the
	// versions of that key that are older follow first.
	AfterKey, AfterVersion string
	// Limit is the most versions and prefixes together, 0 to 1000.
	Limit int
}

// VersionListing is a page. Versions carry what objects do in a Listing.
type VersionListing struct {
	Versions []Info
	Prefixes []string
	More     bool
	// NextKey and NextVersion begin the next page.
	NextKey, NextVersion string
}

// CreateUploadInput starts an upload in parts.
type CreateUploadInput struct {
	Location
	Metadata Metadata
	Attributes
	Checksum ChecksumAlgorithm
	// FullObject asks for a full-object checksum instead of a composite one.
	FullObject bool
	// Initiator is the id of the key that started it.
	Initiator string
	// Secret is the key of the client's to encrypt the parts with; each comes with it again.
	Secret *clientkey.Key
	// Replica, when set, has the id and the stamps of the replica that the parts are to be.
	Replica *Replica
}

// PartInput is one part.
type PartInput struct {
	Location
	Upload object.VersionID
	Number int
	Body   Body
	Secret *clientkey.Key
}

// PartCopyInput is one part taken from an object.
type PartCopyInput struct {
	Location
	Upload   object.VersionID
	Number   int
	Source   Location
	SourceIf ReadConditions
	Range    *Range
	// SourceSecret is the key that the source was encrypted with, Secret that of the upload.
	SourceSecret, Secret *clientkey.Key
	// Early may be nil.
	Early *EarlyIDs
}

// PartInfo is a stored part.
type PartInfo struct {
	Number   int
	Size     int64
	ETag     string
	Modified time.Time
	Checksum Checksum
	// Sealed is as in Info, KeyName as in Metadata.
	Sealed  bool
	KeyName string
	// SourceVersionID is as in Info, for UploadPartCopy.
	SourceVersionID string
}

// CompletePart is a part as named by the client in CompleteMultipartUpload.
type CompletePart struct {
	Number   int
	ETag     string   // without quotes
	Checksum Checksum // zero when the client named none
}

// CompleteInput ends an upload.
type CompleteInput struct {
	Location
	Upload object.VersionID
	Parts  []CompletePart
	If     WriteConditions
	// Checksum of the whole as the client states it; Algorithm empty means none.
	Checksum Checksum
	// FullObject is whether the client takes the upload's checksum for one of the
	// full object; nil if it does not say.
	FullObject *bool
	// Size the client states (x-amz-mp-object-size), -1 for none.
	Size int64
	// Secret is the key of the upload. It is needed where the parts have checksums.
	Secret *clientkey.Key
	// Modified is as in PutInput.
	Modified time.Time
	// Replica has the time and the ETag of a replica, whose upload cannot end without.
	Replica *Replica
}

// ListPartsInput asks for a page of parts.
type ListPartsInput struct {
	Location
	Upload object.VersionID
	After  int // part number marker
	Limit  int
	// Secret is the key of the upload. Without it no checksums are told of encrypted parts.
	Secret *clientkey.Key
}

// PartListing is a page of parts.
type PartListing struct {
	Parts      []PartInfo
	More       bool
	Next       int
	Checksum   ChecksumAlgorithm
	FullObject bool
	Initiator  string
	// Started is when the upload began.
	Started time.Time
}

// ListUploadsInput asks for a page of unfinished uploads.
type ListUploadsInput struct {
	Bucket      object.BucketID
	Prefix      string
	Delimiter   string
	AfterKey    string
	AfterUpload string
	Limit       int
}

// Upload is an unfinished upload.
type Upload struct {
	Key       string
	ID        object.VersionID
	Started   time.Time
	Initiator string
	Checksum  ChecksumAlgorithm
	// FullObject as in CreateUploadInput.
	FullObject bool
}

// UploadListing is a page of uploads.
type UploadListing struct {
	Uploads    []Upload
	Prefixes   []string
	More       bool
	NextKey    string
	NextUpload string
}

// Guard authorizes an operation on the very version that it reads or changes. Policies can depend on
// an object's tags, and the object may be replaced or tagged after the request was first authorized.
type Guard interface {
	// Check returns an error if the operation is not allowed on a version with the given tags. A
	// missing version has no tags. unreadable is the error of decrypting the tags, if any.
	//
	// A read calls Check before it reveals anything about the version. A write calls Check in every
	// attempt of its compare-and-set.
	Check(ctx context.Context, tags []Tag, unreadable error) error
	// UsesTags reports whether the authorization has depended on the tags so far. If not, a write may
	// skip Check, and replace the object without reading it.
	UsesTags() bool
}

// needsCheck reports whether a write must read the version that it replaces.
func (l Location) needsCheck() bool { return l.Guard != nil && l.Guard.UsesTags() }

// SameVersion reports whether two locations name the same object and version id.
func (l Location) SameVersion(other Location) bool {
	return l.object() == other.object() && l.VersionID == other.VersionID
}

// MaxListed is the most entries of a page of any listing.
const MaxListed = 1000

// Replica describes a version that another store replicates to Hangar. See docs/adr/0042.
type Replica struct {
	// ID is the version's id in both stores.
	ID record.VersionName
	// Modified is the modification time of the source version.
	Modified time.Time
	// Order is the source version's position among the object's versions (its serial), for ids that
	// contain no serial. If Order is 0, the modification time orders the version.
	Order uint64
	// ETag is the source version's ETag without quotes, or empty if the source does not send it.
	ETag    string
	Changed record.Stamps
	versions.Warrant
	// Imported marks a one-time copy by `hangar import`. An imported version counts as written
	// locally, and not as a replica. When a multipart upload is completed, the field ID is set only
	// for imports.
	Imported bool
	// ByArrival is record.Attributes.ByArrival.
	ByArrival bool
	// MayPurge is set if the sender of a delete marker also has permission to remove versions.
	MayPurge bool

	// contentETag is the ETag of the received content. setOrigin sets it.
	contentETag string
}

// Limits of S3 (https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html).
const (
	// MaxObjectBytes is the most an object may have.
	MaxObjectBytes = record.MaxObjectBytes
	// MaxPartBytes is the most a part, and a copy in one request, may have.
	MaxPartBytes = 5 << 30
	// MinPartBytes is the least that all parts but the last must have.
	MinPartBytes = 5 << 20
	// MaxParts is the most parts of an upload.
	MaxParts = record.MaxPart
)

// object returns the location of the object, without the version id.
func (l Location) object() versions.Location { return versions.Location{Bucket: l.Bucket, Key: l.Key} }
