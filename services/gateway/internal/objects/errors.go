package objects

import (
	"errors"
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
