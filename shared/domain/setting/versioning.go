package setting

import (
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Versioning is a bucket's versioning status. It is empty if versioning was never enabled.
type Versioning string

// The versioning statuses. Suspended keeps the existing versions.
const (
	Unversioned Versioning = ""
	Enabled     Versioning = "Enabled"
	Suspended   Versioning = "Suspended"
)

// ErrNoStatus means that a versioning document has no Status.
var ErrNoStatus = errors.New("no versioning status")

type versioningDocument struct {
	Status    *Versioning `xml:"Status"`
	MFADelete MFADelete   `xml:"MfaDelete,omitempty"`
	// These extensions of MinIO are parsed only to be refused by name.
	ExcludedPrefixes []excludedPrefix `xml:"ExcludedPrefixes"`
	ExcludeFolders   bool             `xml:"ExcludeFolders,omitempty"`
}

type excludedPrefix struct {
	Prefix string `xml:"Prefix"`
}

var versioning = &definition[Versioning, versioningDocument]{
	about: About{Name: "versioning", S3: S3{
		Query: "versioning", Root: "VersioningConfiguration", Get: "GetBucketVersioning", Put: "PutBucketVersioning", Status: 200,
	}},
	field: func(s *Settings) *Versioning { return &s.Versioning },
	valid: func(v Versioning) error {
		if v != Enabled && v != Suspended {
			return malformed("versioning must be %s or %s", Enabled, Suspended)
		}
		return nil
	},
	checkState: func(v Versioning, s *Settings) error {
		switch {
		case v != Enabled && s.ObjectLock != nil:
			return fault.Wrap(fault.Invalid, ErrState, "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed.")
		case v != Enabled && s.ProtectedHistory != nil:
			return fault.Wrap(fault.Invalid, ErrState, "The history of this bucket is protected, so versioning cannot be suspended. An administrator must turn off the protection first.")
		case v == Unversioned && s.Versioning != Unversioned:
			return fault.Wrap(fault.Invalid, ErrState, "Versioning can be suspended, but not disabled: the bucket may hold versions.")
		}
		return nil
	},
	read: func(d *versioningDocument) (Versioning, error) {
		switch {
		case d.MFADelete != "" && d.MFADelete != mfaDisabled:
			return "", fault.New(fault.NotImplemented, "MFA delete is not implemented: use object lock.")
		case len(d.ExcludedPrefixes) > 0 || d.ExcludeFolders:
			return "", fault.New(fault.NotImplemented, "ExcludedPrefixes and ExcludeFolders are not implemented: versioning covers the whole bucket.")
		case d.Status == nil:
			return "", fault.Wrap(fault.Invalid, ErrNoStatus, "")
		case *d.Status != Enabled && *d.Status != Suspended:
			return "", malformed("versioning must be %s or %s", Enabled, Suspended)
		}
		return *d.Status, nil
	},
	write: func(v Versioning) *versioningDocument { return &versioningDocument{Status: &v} },
	amend: func(d *versioningDocument, s *Settings) { d.MFADelete = s.MFADelete },
}
