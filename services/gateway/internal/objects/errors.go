package objects

import (
	"errors"
	"fmt"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Errors that S3 names more precisely than a fault.Kind can. They are wrapped
// in a *fault.Error; test with errors.Is.
var (
	ErrNoSuchKey      = errors.New("no such key")
	ErrNoSuchVersion  = errors.New("no such version")
	ErrInvalidVersion = errors.New("no version id")
	// ErrDeleteMarker: the version that was asked for says that the object was deleted.
	ErrDeleteMarker     = errors.New("a delete marker")
	ErrNoSuchUpload     = errors.New("no such upload")
	ErrInvalidPart      = errors.New("invalid part")
	ErrInvalidPartOrder = errors.New("invalid part order")
	ErrEntityTooSmall   = errors.New("part too small")
	ErrEntityTooLarge   = errors.New("object too large")
	ErrInvalidRange     = errors.New("range not satisfiable")
	ErrCopyRange        = errors.New("range outside of the copy's source")
	ErrInvalidPartNum   = errors.New("no such part number")
	ErrNotModified      = errors.New("not modified")
	ErrCondition        = errors.New("a condition does not hold")
	// ErrConflict: the object changed while what was to replace it, under a
	// condition, was being uploaded.
	ErrConflict = errors.New("the object changed meanwhile")
	// ErrWrongSize: the parts do not add up to the size that the client stated.
	ErrWrongSize = errors.New("size of the whole does not match")
	ErrBadDigest = errors.New("checksum of the whole does not match")
)

// The errors of ForceDelete name the data that MinIO would erase and Delete would keep.
var (
	ErrVersionsRemain = errors.New("versions of the object would remain")
	ErrFolderRemains  = errors.New("the contents of the folder would remain")
	ErrObjectRemains  = errors.New("an object with the folder's name would remain")
)

// Refusal is one of the errors above with the things that it is about. Only the fields that
// belong to Err are set.
type Refusal struct {
	Err error
	// Key, Version and Upload name the object, its version, or the upload.
	Key, Version, Upload string
	// Part is a number of a part, ETag that part's, and Parts how many the object has.
	Part, Parts int
	ETag        string
	// Size is that of the object or part in bytes, and Limit the size that it is held against.
	Size, Limit int64
	Range       Range
	Condition   Condition
	// OfSource says that Condition is about the source of a copy.
	OfSource bool
}

func (r *Refusal) Error() string { return r.Err.Error() }

func (r *Refusal) Unwrap() error { return r.Err }

// Condition names a field of ReadConditions or WriteConditions.
type Condition uint8

// The conditions.
const (
	noCondition Condition = iota
	IfMatch
	IfNoneMatch
	IfModifiedSince
	IfUnmodifiedSince
	IfSize
	IfModifiedAt
)

// What makes a copy begin anew.
var (
	errSourceChanged = errors.New("the source changed during the copy")
	// errContentGone: content is gone that was the source's when its row was read.
	errContentGone = errors.New("content is gone")
)

// contentGone marks an error that says that content is gone.
func contentGone(err error) error {
	if fault.Is(err, fault.NotFound) {
		return fmt.Errorf("%w: %w", errContentGone, err)
	}
	return err
}

func deleteMarker(at Location) error {
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrDeleteMarker}, "version %s of %q", at.VersionID, at.Key)
}

// checkSize holds a body to the size it announced.
func checkSize(b Body, size int64) error {
	if want := b.Size(); want >= 0 && want != size {
		return invalid("the content does not have the declared size of %d bytes", want)
	}
	return nil
}

func conflict(key string, condition Condition) error {
	return fault.Wrap(fault.Conflict, &Refusal{Err: ErrConflict, Condition: condition, Key: key}, "%q", key)
}

// These errors end the write of a replicated version that the object already has.
var (
	// errDuplicateReplica means that an earlier request stored the version, so the new content is not
	// needed.
	errDuplicateReplica = errors.New("the object has this version")
	// errAlreadyCommitted means that the current write has already taken effect, but its response was
	// lost.
	errAlreadyCommitted = errors.New("the object has this copy")
)

// errVersionChanged means that another writer replaced, deleted or encrypted the version.
var errVersionChanged = errors.New("the version has changed")

func noSuchKey(key string) error {
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchKey, Key: key}, "%q", key)
}

func noSuchUpload(upload object.VersionID) error {
	id := upload.String()
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchUpload, Upload: id}, "upload %s", id)
}

// unfulfilled says which condition does not hold.
func unfulfilled(condition Condition) error {
	return fault.Wrap(fault.Precondition, &Refusal{Err: ErrCondition, Condition: condition}, "of the object")
}

// tooLarge refuses what has more bytes than S3 allows.
func tooLarge(size, most int64) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrEntityTooLarge, Size: size, Limit: most}, "%d bytes; at most %d", size, most)
}

func invalid(msg string, args ...any) error { return fault.New(fault.Invalid, msg, args...) }

func checkKey(key string) error {
	if !object.ValidKey(key) {
		return invalid("object keys are 1 to %d bytes of UTF-8", object.MaxKeyBytes)
	}
	return nil
}

// checkNew refuses a key or metadata that could be written but not read.
func checkNew(key string, m Metadata) error {
	if err := checkKey(key); err != nil {
		return err
	}
	return record.Metadata(m).Check()
}

// translateVersionError converts errors of package versions into this package's errors.
func translateVersionError(at Location, err error) error {
	if errors.Is(err, versions.ErrNoSuchVersion) {
		return noSuchVersion(at)
	}
	return err
}

// errNoChange aborts an update that would leave the row unchanged.
var errNoChange = errors.New("there is nothing to change")

// CheckVersion returns an error if id is not a well-formed version id.
func CheckVersion(id string) error {
	if _, ok := record.ParseVersionName(id); !ok {
		return invalidVersion(id)
	}
	return nil
}

func invalidVersion(id string) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidVersion, Version: id}, "Invalid version id specified")
}

func noSuchVersion(at Location) error {
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchVersion, Key: at.Key, Version: at.VersionID}, "version %s of %q", at.VersionID, at.Key)
}
