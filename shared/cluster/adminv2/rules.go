package adminv2

import (
	"time"
)

// LifecycleRule is a rule of a bucket in the spelling of S3's document, as Garage has it.
//
// Programs in Go do not tell its names from the first ones. They take what comes last, so
// FirstNames come first, and what these always have is null where the rule has none.
type LifecycleRule struct {
	FirstNames
	ID         string               `json:"ID"`
	Status     string               `json:"Status" jsonschema:"Enabled or Disabled"`
	Filter     *LifecycleFilter     `json:"Filter,omitempty"`
	Expiration *LifecycleExpiration `json:"Expiration,omitempty"`
	Noncurrent *NoncurrentLifecycle `json:"NoncurrentVersionExpiration,omitempty"`
	Abort      *LifecycleAbort      `json:"AbortIncompleteMultipartUpload"`
}

// FirstNames are those that the first release had for a rule's fields. Programs read them.
type FirstNames struct {
	ID     string      `json:"id"`
	Status string      `json:"status"`
	Filter FirstFilter `json:"filter"`
	Abort  FirstAbort  `json:"abortIncompleteMultipartUpload"`
}

// FirstFilter is the filter of a rule likewise.
type FirstFilter struct {
	Prefix string `json:"prefix"`
}

// FirstAbort is when a rule aborts an upload likewise.
type FirstAbort struct {
	DaysAfterInitiation int32 `json:"daysAfterInitiation"`
}

// LifecycleFilter is what a rule is about: one condition, or several in And.
type LifecycleFilter struct {
	And    *LifecycleConditions `json:"And,omitempty"`
	Prefix *string              `json:"Prefix"` // instead of that of the conditions
	LifecycleConditions
}

// LifecycleConditions are what an object has to be like.
type LifecycleConditions struct {
	Prefix      *string        `json:"Prefix,omitempty"`
	Tags        []LifecycleTag `json:"Tag,omitempty"`
	LargerThan  *int64         `json:"ObjectSizeGreaterThan,omitempty"`
	SmallerThan *int64         `json:"ObjectSizeLessThan,omitempty"`
}

// LifecycleTag is a tag that objects have.
type LifecycleTag struct {
	Key   string `json:"Key"`
	Value string `json:"Value"`
}

// LifecycleExpiration is when the current version of an object goes.
type LifecycleExpiration struct {
	Days    *int32     `json:"Days,omitempty"`
	Date    *time.Time `json:"Date,omitempty"`
	Markers *bool      `json:"ExpiredObjectDeleteMarker,omitempty"`
}

// NoncurrentLifecycle is when other versions go.
type NoncurrentLifecycle struct {
	Days *int32 `json:"NoncurrentDays,omitempty"`
	Keep *int32 `json:"NewerNoncurrentVersions,omitempty"`
}

// LifecycleAbort is when a rule aborts an upload.
type LifecycleAbort struct {
	DaysAfterInitiation int32 `json:"DaysAfterInitiation"`
}

// RoutingRule sends some requests to a site elsewhere; it is spelled likewise.
type RoutingRule struct {
	Condition *RoutingCondition `json:"Condition"`
	Redirect  RoutingRedirect   `json:"Redirect"`
}

// RoutingCondition is what a request must be like.
type RoutingCondition struct {
	ErrorCode *int    `json:"HttpErrorCodeReturnedEquals,omitempty"`
	Prefix    *string `json:"KeyPrefixEquals,omitempty"`
}

// RoutingRedirect is where it goes.
type RoutingRedirect struct {
	Host      *string `json:"HostName,omitempty"`
	Code      *int    `json:"HttpRedirectCode,omitempty"`
	Protocol  *string `json:"Protocol,omitempty"`
	KeyPrefix *string `json:"ReplaceKeyPrefixWith,omitempty"`
	Key       *string `json:"ReplaceKeyWith,omitempty"`
}
