// Package setting defines the settings of a bucket. Each setting has a file with its type, its
// validation and the XML document of its S3 operations. To add a setting, write such a file and
// list the setting in the struct Settings and in the variable `kinds`. Bucket records, the Admin
// API, the command line, the S3 operations and the RPCs between processes handle all settings
// generically.
package setting

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Settings holds the settings of one bucket, as stored in the control state. A zero field is unset.
// Fields may be added, but never removed.
type Settings struct {
	MaxBytes   *int64      `json:"maxBytes,omitempty"`
	MaxObjects *int64      `json:"maxObjects,omitempty"`
	Website    *Website    `json:"website,omitempty"`
	Lifecycle  Lifecycle   `json:"lifecycle,omitempty"`
	CORS       CORS        `json:"cors,omitempty"`
	Versioning Versioning  `json:"versioning,omitempty"`
	ObjectLock *ObjectLock `json:"objectLock,omitempty"`
	Tags       Tags        `json:"tags,omitempty"`
	// Policy is the bucket policy, which applies in addition to the permissions of access keys.
	Policy            *policy.Document   `json:"policy,omitempty"`
	PublicAccessBlock *PublicAccessBlock `json:"publicAccessBlock,omitempty"`
	Ownership         Ownership          `json:"ownership,omitempty"`
	ACL               ACL                `json:"acl,omitempty"`
	Location          Location           `json:"location,omitempty"`
	Encryption        *Encryption        `json:"encryption,omitempty"`
	StaleReads        StaleReads         `json:"staleReads,omitempty"`
	Notifications     Notifications      `json:"notifications,omitempty"`
	Logging           *Logging           `json:"logging,omitempty"`
	Replication       Replication        `json:"replication,omitempty"`
	Acceleration      Acceleration       `json:"acceleration,omitempty"`
	MFADelete         MFADelete          `json:"mfaDelete,omitempty"`
	ProtectedHistory  *ProtectedHistory  `json:"protectedHistory,omitempty"`
	DenyScope         policy.DenyScope   `json:"denyScope,omitempty"`
	LeadingSlash      LeadingSlash       `json:"leadingSlash,omitempty"`
}

// kinds lists all bucket settings. Each setting comes after the settings that it depends on.
var kinds = []Kind{maxBytes, maxObjects, website, lifecycle, cors, versioning, objectLock, tags, publicAccessBlock, bucketPolicy, ownership, acl, location, encryption, staleReads, notifications, logging, replication, acceleration, mfaDelete, protectedHistory, denyScope, leadingSlash}

// The following errors each select an S3 error code. Each is wrapped in a *fault.Error of kind
// Invalid; test with errors.Is. An Invalid error that wraps none of these errors becomes
// InvalidRequest.
var (
	ErrMalformed = errors.New("malformed S3 document")
	ErrArgument  = errors.New("invalid argument")
	ErrTag       = errors.New("invalid tag")
	// ErrState means that the change conflicts with the bucket's other settings.
	ErrState = errors.New("invalid bucket state")
)

// malformed returns an error that S3 clients see as MalformedXML.
func malformed(format string, args ...any) error {
	return fault.Wrap(fault.Invalid, ErrMalformed, format, args...)
}

// About describes a kind of setting.
type About struct {
	// Name is the JSON name of the setting's field in Settings.
	Name string
	S3   S3
}

// S3 describes the S3 operations that get, put and delete a setting. The value is zero if the
// gateway's generic handlers do not serve the setting.
type S3 struct {
	// Query is the S3 subresource, and Root is the root element of the XML document.
	Query, Root string
	// Get, Put and Delete are the names of the operations, or empty if an operation does not exist.
	Get, Put, Delete string
	// Status is the HTTP status of a successful Put.
	Status int
}

// Kind is the definition of one setting.
type Kind interface {
	About() *About
	// Document returns a pointer to an empty struct for the setting's S3 document. The struct's `xml`
	// tags name elements, and its `header` tags name HTTP headers that accompany the document.
	Document() any
	// Read converts a parsed S3 document, of the type that Document returns, into a change of the
	// setting.
	Read(document any) (Change, error)
	// Write returns the S3 document for the setting's value in s, or nil if the setting is unset.
	Write(s *Settings) any
	// Value returns the setting's value in s, or nil if the setting is unset. The value's JSON
	// encoding is a valid Change.Value.
	Value(s *Settings) any

	validate(value json.RawMessage) error
	apply(s *Settings, value json.RawMessage) error
}

// Kinds lists all settings.
func Kinds() []Kind { return kinds }

// definition implements Kind. T is the type of the setting's value, and D is the type of its S3
// document. Functions that a setting does not need are nil.
type definition[T, D any] struct {
	about About
	// field returns a pointer to the setting's field.
	field func(s *Settings) *T
	// valid rejects values that are invalid regardless of the bucket's other settings.
	valid func(v T) error
	// checkState rejects a value that conflicts with the bucket's current settings s. When the
	// setting is removed, checkState is called with the zero value.
	checkState func(v T, s *Settings) error
	// The functions `read` and `write` convert between S3 documents and values of the setting.
	read  func(d *D) (T, error)
	write func(v T) *D
	// amend adds other settings of the bucket to an S3 document that the function `write` returned.
	amend func(d *D, s *Settings)
}

func (k *definition[T, D]) About() *About { return &k.about }

func (k *definition[T, D]) Document() any { return new(D) }

func (k *definition[T, D]) Read(document any) (c Change, err error) {
	v, err := k.read(document.(*D))
	if err != nil {
		return c, err
	}
	c.Name = k.about.Name
	if !isUnset(v) {
		c.Value, err = json.Marshal(v)
	}
	return c, fault.Wrap(fault.Internal, err, "encode the setting %q", c.Name)
}

func (k *definition[T, D]) Write(s *Settings) any {
	if v := *k.field(s); !isUnset(v) {
		if d := k.write(v); d != nil {
			if k.amend != nil {
				k.amend(d, s)
			}
			return d
		}
	}
	return nil
}

func (k *definition[T, D]) Value(s *Settings) any {
	if v := *k.field(s); !isUnset(v) {
		return v
	}
	return nil
}

func (k *definition[T, D]) validate(value json.RawMessage) error {
	_, err := k.decode(value)
	return err
}

func (k *definition[T, D]) apply(s *Settings, value json.RawMessage) error {
	v, err := k.decode(value)
	if err != nil {
		return err
	}
	if k.checkState != nil {
		if err := k.checkState(v, s); err != nil {
			return err
		}
	}
	*k.field(s) = v
	return nil
}

// decode parses and validates a JSON value. It rejects unknown fields.
func (k *definition[T, D]) decode(value json.RawMessage) (v T, err error) {
	if len(value) == 0 {
		return v, nil
	}

	d := json.NewDecoder(bytes.NewReader(value))
	d.DisallowUnknownFields()
	err = d.Decode(&v)
	if other, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return v, fault.New(fault.Invalid, "%s takes no %s", strings.TrimSuffix(k.about.Name+"."+other.Field, "."), other.Value)
	}
	if err != nil {
		return v, fault.New(fault.Invalid, "%s: %s", k.about.Name, strings.TrimPrefix(err.Error(), "json: "))
	}
	if isUnset(v) {
		return *new(T), nil
	}

	if k.valid != nil {
		err = k.valid(v)
	}
	return v, err
}

func isUnset(v any) bool {
	r := reflect.ValueOf(v)
	return r.IsZero() || r.Kind() == reflect.Slice && r.Len() == 0
}

// Change sets one setting of a bucket. A null or missing value removes the setting.
type Change struct {
	Name  string          `json:"setting"`
	Value json.RawMessage `json:"value,omitempty"`
}

// Of returns the change that sets a setting to v.
func Of(name string, v any) (Change, error) {
	b, err := json.Marshal(v)
	return Change{name, b}, fault.Wrap(fault.Invalid, err, "the setting %q", name)
}

func (c Change) kind() (Kind, error) {
	names := make([]string, len(kinds))
	for i, k := range kinds {
		names[i] = k.About().Name
		if names[i] == c.Name {
			return k, nil
		}
	}
	return nil, fault.New(fault.Invalid, "a bucket has no setting %q; there are %s", c.Name, strings.Join(names, ", "))
}

// Validate checks the change regardless of a bucket's other settings. Errors: Invalid, for an
// unknown setting or an invalid value.
func (c Change) Validate() error {
	k, err := c.kind()
	if err != nil {
		return err
	}
	return k.validate(c.Value)
}

// Apply applies changes in dependency order. After an error, s may be partly changed and must be
// discarded. Errors: Invalid, with ErrState for a conflict with other settings.
func (s *Settings) Apply(changes ...Change) error {
	for _, c := range changes {
		if _, err := c.kind(); err != nil {
			return err
		}
	}

	for _, k := range kinds {
		for _, c := range changes {
			if c.Name != k.About().Name {
				continue
			}
			if err := k.apply(s, c.Value); err != nil {
				return err
			}
		}
	}
	return nil
}
