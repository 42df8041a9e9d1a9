package setting

import (
	"cmp"
	"crypto/rand"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// The values of x-amz-transition-default-minimum-object-size. Hangar has no storage class
// transitions, but stores the value because clients poll until they read back the configuration
// that they wrote.
const (
	transitionSize    = "all_storage_classes_128K"
	transitionSizeOwn = "varies_by_storage_class"
)

// lifecycleDocument is the body of PutBucketLifecycleConfiguration.
type lifecycleDocument struct {
	TransitionSize string         `xml:"-" header:"x-amz-transition-default-minimum-object-size"`
	Rules          []ruleDocument `xml:"Rule"`
}

type ruleDocument struct {
	ID         string              `xml:"ID,omitempty"`
	Filter     *filterDocument     `xml:"Filter"`
	Prefix     *string             `xml:"Prefix"`
	Status     string              `xml:"Status"`
	Expiration *expirationDocument `xml:"Expiration"`
	Noncurrent *noncurrentDocument `xml:"NoncurrentVersionExpiration"`
	Abort      *abortDocument      `xml:"AbortIncompleteMultipartUpload"`
	// Transitions are parsed only to be rejected, because Hangar has only one storage class.
	Transitions           []transition `xml:"Transition"`
	NoncurrentTransitions []transition `xml:"NoncurrentVersionTransition"`
	// MarkerExpiration is an extension of MinIO, which is parsed only to be refused by name.
	MarkerExpiration *expirationDocument `xml:"DelMarkerExpiration"`
}

type filterDocument struct {
	And    *andDocument `xml:"And"`
	Prefix *string      `xml:"Prefix"`
	Tag    *tagElement  `xml:"Tag"`
	sizes
}

type andDocument struct {
	Prefix *string      `xml:"Prefix"`
	Tags   []tagElement `xml:"Tag"`
	sizes
}

type sizes struct {
	LargerThan  *int64 `xml:"ObjectSizeGreaterThan"`
	SmallerThan *int64 `xml:"ObjectSizeLessThan"`
}

type expirationDocument struct {
	Date    *time.Time `xml:"Date"`
	Days    *int32     `xml:"Days"`
	Markers *bool      `xml:"ExpiredObjectDeleteMarker"`
	// AllVersions is an extension of MinIO, which is parsed only to be refused by name.
	AllVersions bool `xml:"ExpiredObjectAllVersions,omitempty"`
}

type noncurrentDocument struct {
	Days *int32 `xml:"NoncurrentDays"`
	Keep *int32 `xml:"NewerNoncurrentVersions"`
}

type abortDocument struct {
	Days *int32 `xml:"DaysAfterInitiation"`
}

type transition struct {
	Date           string `xml:"Date"`
	Days           string `xml:"Days"`
	NoncurrentDays string `xml:"NoncurrentDays"`
	Keep           string `xml:"NewerNoncurrentVersions"`
	Class          string `xml:"StorageClass"`
}

// positive returns *n, or 0 if n is nil. A number below 1 is an error.
func positive(n *int32, what string) (int32, error) {
	if n != nil && *n < 1 {
		return 0, invalidRule("%s must be a positive integer", what)
	}
	if n == nil {
		return 0, nil
	}
	return *n, nil
}

func (d *lifecycleDocument) read() (Lifecycle, error) {
	switch d.TransitionSize {
	case "", transitionSize, transitionSizeOwn:
	default:
		return nil, fault.New(fault.Invalid, "Invalid TransitionDefaultMinimumObjectSize found: %s", d.TransitionSize)
	}

	if len(d.Rules) == 0 || len(d.Rules) > maxLifecycleRules {
		return nil, malformed("A lifecycle configuration must have between 1 and %d rules.", maxLifecycleRules)
	}
	rules := make(Lifecycle, len(d.Rules))
	for i := range d.Rules {
		var err error
		if rules[i], err = d.Rules[i].rule(); err != nil {
			return nil, err
		}
		if d.TransitionSize == transitionSizeOwn {
			rules[i].TransitionSize = transitionSizeOwn
		}
	}
	return rules, nil
}

func (d *ruleDocument) rule() (r LifecycleRule, err error) {
	switch {
	case (d.Filter == nil) == (d.Prefix == nil):
		return r, malformed("A lifecycle rule must have one Filter, or one Prefix instead.")
	case d.Status != "Enabled" && d.Status != "Disabled":
		return r, malformed("A lifecycle rule must have one Status, Enabled or Disabled.")
	case len(d.Transitions)+len(d.NoncurrentTransitions) > 0:
		return r, fault.New(fault.NotImplemented, "Objects cannot move to another storage class by a lifecycle rule: there is only one.")
	case d.Expiration != nil && d.Expiration.AllVersions:
		return r, fault.New(fault.NotImplemented, "ExpiredObjectAllVersions (--expire-all-object-versions) is not implemented. NoncurrentVersionExpiration deletes old versions by their own age.")
	case d.MarkerExpiration != nil:
		return r, fault.New(fault.NotImplemented, "DelMarkerExpiration is not implemented. NoncurrentVersionExpiration deletes old versions by their own age.")
	}

	r = LifecycleRule{ID: d.ID, Enabled: d.Status == "Enabled"}
	if r.ID == "" {
		r.ID = rand.Text()
	}
	if d.Prefix != nil {
		r.Filter = Filter{Prefix: *d.Prefix, Form: formBare}
	} else if r.Filter, err = d.Filter.filter(); err != nil {
		return r, err
	}
	err = d.actions(&r)
	return r, err
}

func (d *ruleDocument) actions(r *LifecycleRule) (err error) {
	if a := d.Abort; a != nil {
		if a.Days == nil {
			return malformed("AbortIncompleteMultipartUpload requires DaysAfterInitiation.")
		}
		if r.AbortUploadsAfterDays, err = positive(a.Days, "'DaysAfterInitiation' for AbortIncompleteMultipartUpload action"); err != nil {
			return err
		}
	}

	if n := d.Noncurrent; n != nil {
		if n.Days == nil {
			return malformed("NoncurrentVersionExpiration requires NoncurrentDays.")
		}
		if r.NoncurrentDays, err = positive(n.Days, "'NoncurrentDays' for NoncurrentVersionExpiration action"); err != nil {
			return err
		}
		if r.KeepNoncurrent, err = positive(n.Keep, "'NewerNoncurrentVersions' for NoncurrentVersionExpiration action"); err != nil {
			return err
		}
	}

	e := d.Expiration
	if e == nil {
		return nil
	}

	r.ExpireMarkers = e.Markers
	if e.Date != nil {
		r.ExpireAt = e.Date.UTC()
	}
	if countTrue(e.Days != nil, e.Date != nil, e.Markers != nil) != 1 {
		return malformed("Expiration requires one of Days, Date and ExpiredObjectDeleteMarker.")
	}
	r.ExpireAfterDays, err = positive(e.Days, "'Days' for Expiration action")
	return err
}

func countTrue(conditions ...bool) (n int) {
	for _, c := range conditions {
		if c {
			n++
		}
	}
	return n
}

func (d *filterDocument) filter() (f Filter, err error) {
	given := countTrue(d.Prefix != nil, d.Tag != nil, d.LargerThan != nil, d.SmallerThan != nil, d.And != nil)
	if d.Prefix != nil {
		f.Prefix = *d.Prefix
	}
	if d.Tag != nil {
		f.Tags, err = readTags([]tagElement{*d.Tag})
	}

	f.LargerThan, f.SmallerThan = d.LargerThan, d.SmallerThan
	if a := d.And; a != nil {
		f = Filter{Form: formAnd, LargerThan: a.LargerThan, SmallerThan: a.SmallerThan}
		if a.Prefix != nil {
			f.Prefix = *a.Prefix
			if f.Prefix == "" {
				f.Form = formAndEmpty
			}
		}
		f.Tags, err = readTags(a.Tags)
	}

	switch {
	case err != nil:
		return f, err
	case given == 0:
		f.Form = formEmpty
	case given > 1:
		return f, malformed("A Filter must have one condition, or an And of several.")
	}
	return f, nil
}

func writeLifecycle(rules Lifecycle) *lifecycleDocument {
	d := &lifecycleDocument{TransitionSize: transitionSize}
	for i := range rules {
		r := &rules[i]
		d.TransitionSize = cmp.Or(r.TransitionSize, d.TransitionSize)
		out := ruleDocument{ID: r.ID, Status: r.Status()}
		if r.Form == formBare {
			out.Prefix = &r.Prefix
		} else {
			out.Filter = r.document()
		}
		if r.AbortUploadsAfterDays > 0 {
			out.Abort = &abortDocument{&r.AbortUploadsAfterDays}
		}

		if r.NoncurrentDays > 0 {
			out.Noncurrent = &noncurrentDocument{Days: &r.NoncurrentDays}
			if r.KeepNoncurrent > 0 {
				out.Noncurrent.Keep = &r.KeepNoncurrent
			}
		}

		switch {
		case r.ExpireAfterDays > 0:
			out.Expiration = &expirationDocument{Days: &r.ExpireAfterDays}
		case !r.ExpireAt.IsZero():
			out.Expiration = &expirationDocument{Date: &r.ExpireAt}
		case r.ExpireMarkers != nil:
			out.Expiration = &expirationDocument{Markers: r.ExpireMarkers}
		}
		d.Rules = append(d.Rules, out)
	}
	return d
}

func (f *Filter) document() *filterDocument {
	d := &filterDocument{}
	bounds := sizes{f.LargerThan, f.SmallerThan}
	switch {
	case f.Form == formEmpty:
	case f.Form == formAnd, f.Form == formAndEmpty:
		d.And = &andDocument{Tags: writeTags(f.Tags), sizes: bounds}
		if f.Prefix != "" || f.Form == formAndEmpty {
			d.And.Prefix = &f.Prefix
		}
	case len(f.Tags) > 0:
		d.Tag = &writeTags(f.Tags)[0]
	case f.LargerThan != nil || f.SmallerThan != nil:
		d.sizes = bounds
	default:
		d.Prefix = &f.Prefix
	}
	return d
}
