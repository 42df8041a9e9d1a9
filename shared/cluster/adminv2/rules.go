package adminv2

import (
	"time"
)

// LifecycleRule is a lifecycle rule with the element names of S3's XML document, as in Garage.
//
// The XML element names differ from the JSON names in FirstNames only by case. Go's JSON decoder
// ignores case and keeps the last value, so FirstNames is encoded first. FirstNames encodes some
// fields even if the rule lacks them, and the same fields then follow as null under their XML
// names.
type LifecycleRule struct {
	FirstNames
	ID         string               `json:"ID"`
	Status     string               `json:"Status" jsonschema:"Enabled or Disabled"`
	Filter     *LifecycleFilter     `json:"Filter,omitempty"`
	Expiration *LifecycleExpiration `json:"Expiration,omitempty"`
	Noncurrent *NoncurrentLifecycle `json:"NoncurrentVersionExpiration,omitempty"`
	Abort      *LifecycleAbort      `json:"AbortIncompleteMultipartUpload"`
}

// FirstNames holds a rule's fields under the JSON names of Hangar's first release, which existing
// clients read.
type FirstNames struct {
	ID     string      `json:"id"`
	Status string      `json:"status"`
	Filter FirstFilter `json:"filter"`
	Abort  FirstAbort  `json:"abortIncompleteMultipartUpload"`
}

// FirstFilter is a rule's filter under the JSON names of the first release.
type FirstFilter struct {
	Prefix string `json:"prefix"`
}

// FirstAbort is a LifecycleAbort under the JSON names of the first release.
type FirstAbort struct {
	DaysAfterInitiation int32 `json:"daysAfterInitiation"`
}

// LifecycleFilter selects the objects of a rule by one condition, or by several in And.
type LifecycleFilter struct {
	And    *LifecycleConditions `json:"And,omitempty"`
	Prefix *string              `json:"Prefix"` // shadows LifecycleConditions.Prefix, so that null is encoded
	LifecycleConditions
}

// LifecycleConditions are the conditions that an object must meet.
type LifecycleConditions struct {
	Prefix      *string        `json:"Prefix,omitempty"`
	Tags        []LifecycleTag `json:"Tag,omitempty"`
	LargerThan  *int64         `json:"ObjectSizeGreaterThan,omitempty"`
	SmallerThan *int64         `json:"ObjectSizeLessThan,omitempty"`
}

// LifecycleTag is a tag that an object must have.
type LifecycleTag struct {
	Key   string `json:"Key"`
	Value string `json:"Value"`
}

// LifecycleExpiration sets when the current version of an object expires.
type LifecycleExpiration struct {
	Days    *int32     `json:"Days,omitempty"`
	Date    *time.Time `json:"Date,omitempty"`
	Markers *bool      `json:"ExpiredObjectDeleteMarker,omitempty"`
}

// NoncurrentLifecycle sets when noncurrent versions expire.
type NoncurrentLifecycle struct {
	Days *int32 `json:"NoncurrentDays,omitempty"`
	Keep *int32 `json:"NewerNoncurrentVersions,omitempty"`
}

// LifecycleAbort sets when incomplete multipart uploads are aborted.
type LifecycleAbort struct {
	DaysAfterInitiation int32 `json:"DaysAfterInitiation"`
}

// RoutingRule redirects some requests to a website. It uses the element names of S3's XML document.
type RoutingRule struct {
	Condition *RoutingCondition `json:"Condition"`
	Redirect  RoutingRedirect   `json:"Redirect"`
}

// RoutingCondition selects the requests that a RoutingRule redirects.
type RoutingCondition struct {
	ErrorCode *int    `json:"HttpErrorCodeReturnedEquals,omitempty"`
	Prefix    *string `json:"KeyPrefixEquals,omitempty"`
}

// RoutingRedirect is the destination of a RoutingRule.
type RoutingRedirect struct {
	Host      *string `json:"HostName,omitempty"`
	Code      *int    `json:"HttpRedirectCode,omitempty"`
	Protocol  *string `json:"Protocol,omitempty"`
	KeyPrefix *string `json:"ReplaceKeyPrefixWith,omitempty"`
	Key       *string `json:"ReplaceKeyWith,omitempty"`
}
