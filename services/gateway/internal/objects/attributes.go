package objects

import (
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Tag is an object tag.
type Tag = record.Tag

// Retention protects a version from deletion until a given time.
type Retention = record.Retention

// The retention modes.
const (
	Unlocked   = record.Unlocked
	Governance = record.Governance
	Compliance = record.Compliance
)

// Hold is the legal hold status of a version.
type Hold = record.Hold

// The legal hold statuses: never set, on, and off.
const (
	Unheld = record.Unheld
	Held   = record.Held
	Lifted = record.Lifted
)

// Readers is the group that an object's ACL allows to read the object, in addition to callers that
// have other permissions.
type Readers = record.Readers

// The values of Readers: private, authenticated users, and public.
const (
	Entitled   = record.Entitled
	KeyHolders = record.KeyHolders
	Everybody  = record.Everybody
)

// Attributes are the properties of a version that can change after it was written.
type Attributes struct {
	Tags      []Tag
	Retention Retention
	Hold      Hold
	Readers   Readers
}

// Alteration is a change to the attributes of a version. Nil fields are left unchanged.
type Alteration struct {
	Tags      *[]Tag
	Retention *Retention
	Hold      *Hold
	Readers   *Readers
	// Bypass allows shortening or removing a retention in governance mode.
	Bypass bool
}

// ErrLocked means that a retention or a legal hold forbids the operation.
var ErrLocked = versions.ErrLocked
