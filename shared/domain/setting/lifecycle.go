package setting

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/quantity"
)

// Limits of a lifecycle configuration.
const (
	maxLifecycleRules  = 1000
	maxLifecycleRuleID = 255 // bytes
	maxRuleTags        = 10
	maxKeptVersions    = 100
	// maxLifecycleBytes bounds the stored size of a bucket's lifecycle rules, because every process
	// holds the settings of all buckets in memory.
	maxLifecycleBytes = 256 << 10
)

// Lifecycle is the list of rules that expire objects, versions and incomplete multipart uploads.
type Lifecycle []LifecycleRule

// LifecycleRule is one lifecycle rule. Periods in days are rounded up to the next midnight UTC.
type LifecycleRule struct {
	// ID is unique among the rules of the bucket.
	ID string `json:"id"`
	// Enabled is false for a rule that is stored but has no effect.
	Enabled bool `json:"enabled"`
	Filter
	// AbortUploadsAfterDays is the maximum age of an incomplete multipart upload, or 0 for no limit.
	AbortUploadsAfterDays int32 `json:"abortUploadsAfterDays"`
	// ExpireAfterDays or ExpireAt determines when the current version of an object expires.
	ExpireAfterDays int32     `json:"expireAfterDays,omitempty"`
	ExpireAt        time.Time `json:"expireAt,omitzero"`
	// ExpireMarkers removes delete markers that are the only version of their object. The field is
	// nil if the client's configuration omitted it.
	ExpireMarkers *bool `json:"expireMarkers,omitempty"`
	// NoncurrentDays is how long a version is kept after it became noncurrent. KeepNoncurrent is the
	// number of newest noncurrent versions that are kept regardless of their age.
	NoncurrentDays int32 `json:"noncurrentDays,omitempty"`
	KeepNoncurrent int32 `json:"keepNoncurrent,omitempty"`
	// TransitionSize is the client's TransitionDefaultMinimumObjectSize, or empty for S3's default.
	// The value has no effect, because Hangar has no storage class transitions.
	TransitionSize string `json:"transitionSize,omitempty"`
}

// Filter selects the objects of a lifecycle rule. An object must match all fields of the filter.
type Filter struct {
	// Prefix selects object keys. An empty prefix matches all keys.
	Prefix string `json:"prefix,omitempty"`
	Tags   []Tag  `json:"tags,omitempty"`
	// LargerThan and SmallerThan bound the object's size in bytes.
	LargerThan  *int64 `json:"largerThan,omitempty"`
	SmallerThan *int64 `json:"smallerThan,omitempty"`
	// Form records the XML structure in which the client wrote the filter, because clients expect to
	// read the filter back unchanged. Form is one of the constants below.
	Form string `json:"form,omitempty"`
}

// The XML structures in which a filter can be written. formFilter is the empty string because
// earlier releases did not store the structure.
const (
	formFilter = ""       // a Filter with one condition
	formEmpty  = "empty"  // a Filter without conditions
	formAnd    = "and"    // a Filter with several conditions
	formBare   = "prefix" // a Prefix without a Filter
	// formAndEmpty is a Filter with several conditions, one of which is an empty Prefix element.
	formAndEmpty = "andEmptyPrefix"
)

// Status returns "Enabled" or "Disabled".
func (r *LifecycleRule) Status() string { return writeSwitch(r.Enabled).Status }

var lifecycle = &definition[Lifecycle, lifecycleDocument]{
	about: About{Name: "lifecycle", S3: S3{
		Query: "lifecycle", Root: "LifecycleConfiguration", Get: "GetBucketLifecycleConfiguration", Put: "PutBucketLifecycleConfiguration",
		Delete: "DeleteBucketLifecycle", Status: 200,
	}},
	field: func(s *Settings) *Lifecycle { return &s.Lifecycle },
	valid: validLifecycle,
	read:  func(d *lifecycleDocument) (Lifecycle, error) { return d.read() },
	write: writeLifecycle,
}

// validLifecycle validates a bucket's lifecycle rules. Errors: Invalid, with S3's message where S3
// has one.
func validLifecycle(rules Lifecycle) error {
	if len(rules) > maxLifecycleRules {
		return malformed("A bucket has at most %d lifecycle rules.", maxLifecycleRules)
	}

	ids := make(map[string]bool, len(rules))
	for i := range rules {
		r := &rules[i]
		if ids[r.ID] {
			return invalidRule("Rule ID must be unique. Found same ID for more than one rule")
		}
		ids[r.ID] = true
		if err := r.validate(); err != nil {
			return err
		}
	}

	if b, err := json.Marshal(rules); err != nil || len(b) > maxLifecycleBytes {
		return invalidRule("The lifecycle rules of a bucket are limited to %d bytes in their stored form.", maxLifecycleBytes)
	}
	return nil
}

func invalidRule(format string, args ...any) error {
	return fault.Wrap(fault.Invalid, ErrArgument, format, args...)
}

func (r *LifecycleRule) validate() error {
	if err := r.Filter.validate(); err != nil {
		return err
	}

	expires := r.ExpireAfterDays != 0 || !r.ExpireAt.IsZero() || r.ExpireMarkers != nil
	switch {
	case r.ID == "" || len(r.ID) > maxLifecycleRuleID || !utf8.ValidString(r.ID):
		return invalidRule("ID length should not exceed allowed limit of %d", maxLifecycleRuleID)
	case r.AbortUploadsAfterDays < 0:
		return invalidRule("'DaysAfterInitiation' for AbortIncompleteMultipartUpload action must be a positive integer.")
	case r.ExpireAfterDays < 0:
		return invalidRule("'Days' for Expiration action must be a positive integer")
	case r.NoncurrentDays < 0 || r.NoncurrentDays == 0 && r.KeepNoncurrent != 0:
		return invalidRule("'NoncurrentDays' for NoncurrentVersionExpiration action must be a positive integer")
	case r.KeepNoncurrent < 0 || r.KeepNoncurrent > maxKeptVersions:
		return invalidRule("'NewerNoncurrentVersions' for NoncurrentVersionExpiration action must be a positive integer of at most %d", maxKeptVersions)
	case !r.ExpireAt.Equal(r.ExpireAt.Truncate(24 * time.Hour)):
		return invalidRule("'Date' must be at midnight GMT")
	case r.AbortUploadsAfterDays == 0 && r.NoncurrentDays == 0 && !expires:
		return fault.New(fault.Invalid, "At least one action needs to be specified in a rule.")
	}
	return r.checkFilter()
}

// checkFilter rejects tag and size filters in rules for multipart uploads or delete markers, which
// have neither tags nor a size.
func (r *LifecycleRule) checkFilter() error {
	what := ""
	switch {
	case r.AbortUploadsAfterDays != 0:
		what = "AbortIncompleteMultipartUpload"
	case r.ExpireMarkers != nil:
		what = "ExpiredObjectDeleteMarker"
	}

	switch {
	case what != "" && len(r.Tags) > 0:
		return fault.New(fault.Invalid, "%s cannot be specified with Tags.", what)
	case what != "" && (r.LargerThan != nil || r.SmallerThan != nil):
		return fault.New(fault.Invalid, "%s cannot be specified with object size.", what)
	}
	return nil
}

func (f *Filter) validate() error {
	switch {
	case len(f.Prefix) > object.MaxKeyBytes || !utf8.ValidString(f.Prefix):
		return invalidRule("The maximum size of a prefix is %d.", object.MaxKeyBytes)
	case len(f.Tags) > maxRuleTags:
		return invalidRule("A lifecycle rule has at most %d tags.", maxRuleTags)
	case f.LargerThan != nil && *f.LargerThan < 0 || f.SmallerThan != nil && *f.SmallerThan < 0:
		return invalidRule("An object size in a filter must not be negative.")
	case f.LargerThan != nil && f.SmallerThan != nil && *f.SmallerThan <= *f.LargerThan:
		return fault.New(fault.Invalid, "'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.")
	case !slices.Contains([]string{formFilter, formEmpty, formAnd, formAndEmpty, formBare}, f.Form):
		return fault.New(fault.Invalid, "a filter of the form %q", f.Form)
	}

	keys := map[string]bool{}
	for _, t := range f.Tags {
		if keys[t.Key] {
			return fault.New(fault.Invalid, "Duplicate Tag Keys are not allowed.")
		}
		keys[t.Key] = true
	}
	return ValidTags(f.Tags, "System tags cannot be used in a filter")
}

// historyRuleID is the id of the lifecycle rule that limits a bucket's history.
const historyRuleID = "hangar-history"

// ParseHistory parses the length of a bucket's history into days. "forever" is 0.
func ParseHistory(text string) (days int32, err error) {
	const day = 24 * time.Hour
	if text == "forever" {
		return 0, nil
	}
	d, err := quantity.Span(text)
	if err != nil || d < day || d%day != 0 {
		return 0, fmt.Errorf("history %q: want whole days, such as 30d or 2w, or forever; to stop keeping versions, suspend versioning", text)
	}
	return int32(d / day), nil
}

// SplitHistory returns the rule of WithHistory, if there is one, and all other rules.
func (l Lifecycle) SplitHistory() (history, others Lifecycle) {
	for _, r := range l {
		if r.ID == historyRuleID {
			history = append(history, r)
		} else {
			others = append(others, r)
		}
	}
	return history, others
}

// WithHistory returns l with a rule that expires noncurrent versions after the given number of
// days, or without that rule for 0. All other rules stay.
func (l Lifecycle) WithHistory(days int32) Lifecycle {
	_, l = l.SplitHistory()
	if days == 0 {
		return l
	}
	return append(l, LifecycleRule{ID: historyRuleID, Enabled: true, NoncurrentDays: days, ExpireMarkers: new(true)})
}

// CheckKeepsHistory fails if replacing l by the given rules would drop the limit of the history without
// saying so. A client that sets its own rules sends the same request as one that removes this rule, so
// neither keeping the rule nor dropping it is safe. Errors: Invalid, with a message for S3 clients.
func (l Lifecycle) CheckKeepsHistory(next Lifecycle) error {
	history, _ := l.SplitHistory()
	replaces := func(r LifecycleRule) bool {
		all := r.Prefix == "" && len(r.Tags) == 0 && r.LargerThan == nil && r.SmallerThan == nil
		return r.ID == historyRuleID || r.Enabled && all && r.NoncurrentDays > 0
	}
	if len(history) == 0 || !history[0].Enabled || len(next) == 0 || slices.ContainsFunc(next, replaces) {
		return nil
	}
	return fault.Wrap(fault.Invalid, ErrArgument, "The new rules lack the bucket's rule %s, so old versions would be kept forever. "+
		"Repeat that rule, as GetBucketLifecycleConfiguration returns it. To keep all versions, give it the status Disabled, or run hangar bucket set --history forever", historyRuleID)
}
