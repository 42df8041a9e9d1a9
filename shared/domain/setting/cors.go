package setting

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Limits of the CORS rules of a bucket.
const (
	maxCORSRules  = 100
	maxCORSRuleID = 255 // characters
	// maxCORSBytes bounds the rules as they are stored, as S3 bounds its document.
	maxCORSBytes = 64 << 10
)

// CORS are the rules by which pages of other origins may use a bucket.
type CORS []CORSRule

// CORSRule lets web pages of other origins use a bucket from a browser. Of the
// rules of a bucket the first that fits a request counts.
type CORSRule struct {
	ID string `json:"id,omitempty" xml:"ID,omitempty"`
	// AllowedMethods are some of corsMethods.
	AllowedMethods []string `json:"allowedMethods" xml:"AllowedMethod"`
	// AllowedOrigins are those of the pages, such as "https://app.example.org". A *
	// in one stands for anything.
	AllowedOrigins []string `json:"allowedOrigins" xml:"AllowedOrigin"`
	// AllowedHeaders are those that a request may have beyond what browsers send for
	// any page. A * in one stands for anything.
	AllowedHeaders []string `json:"allowedHeaders,omitempty" xml:"AllowedHeader"`
	// ExposeHeaders are those of the answer that the page may read.
	ExposeHeaders []string `json:"exposeHeaders,omitempty" xml:"ExposeHeader"`
	// MaxAgeSeconds is how long a browser may remember the rule; nil leaves it to the
	// browser.
	MaxAgeSeconds *int32 `json:"maxAgeSeconds,omitempty" xml:"MaxAgeSeconds"`
}

// corsMethods are what S3 takes, and enough for all that K2V can do.
var corsMethods = []string{"GET", "PUT", "HEAD", "POST", "DELETE"}

type corsDocument struct {
	Rules CORS `xml:"CORSRule"`
}

var cors = &definition[CORS, corsDocument]{
	about: About{Name: "cors", S3: S3{
		Query: "cors", Root: "CORSConfiguration", Get: "GetBucketCors", Put: "PutBucketCors", Delete: "DeleteBucketCors", Status: 200,
	}},
	field:      func(s *Settings) *CORS { return &s.CORS },
	valid:      validCORS,
	checkState: checkNewOrigins,
	read: func(d *corsDocument) (CORS, error) {
		if len(d.Rules) == 0 {
			return nil, malformed("there are no rules")
		}
		for _, r := range d.Rules {
			if len(r.AllowedOrigins) == 0 || len(r.AllowedMethods) == 0 || r.MaxAgeSeconds != nil && *r.MaxAgeSeconds < 0 {
				return nil, malformed("each CORS rule needs an origin and a method, and its maximum age must not be negative")
			}
		}
		return d.Rules, nil
	},
	write: func(rules CORS) *corsDocument { return &corsDocument{rules} },
}

// validCORS checks what a bucket is to have for rules. Errors: Invalid, in the
// words of S3 where it has some.
func validCORS(rules CORS) error {
	if len(rules) > maxCORSRules {
		return fault.New(fault.Invalid, "The number of CORS rules should not exceed allowed limit of %d rules.", maxCORSRules)
	}
	// First, as what follows repeats what is wrong.
	if b, err := json.Marshal(rules); err != nil || len(b) > maxCORSBytes {
		return fault.New(fault.Invalid, "The CORS rules of a bucket are limited to %d bytes in their stored form.", maxCORSBytes)
	}
	for i := range rules {
		if err := rules[i].validate(); err != nil {
			return err
		}
	}
	return nil
}

func (r *CORSRule) validate() error {
	switch {
	case !utf8.ValidString(r.ID) || utf8.RuneCountInString(r.ID) > maxCORSRuleID:
		return fault.New(fault.Invalid, "The ID of a CORS rule has at most %d characters.", maxCORSRuleID)
	case len(r.AllowedOrigins) == 0 || len(r.AllowedMethods) == 0:
		return fault.New(fault.Invalid, "Each CORS rule must identify at least one origin and one method.")
	case r.MaxAgeSeconds != nil && *r.MaxAgeSeconds < 0:
		return fault.New(fault.Invalid, "MaxAgeSeconds must not be negative.")
	}
	for _, m := range r.AllowedMethods {
		if !slices.Contains(corsMethods, m) {
			return fault.New(fault.Invalid, "Found unsupported HTTP method in CORS config. Unsupported method is %s", m)
		}
	}
	for _, h := range r.ExposeHeaders {
		if strings.Contains(h, "*") {
			return fault.New(fault.Invalid, "ExposeHeader %q contains a wildcard, which is not supported there.", h)
		}
		if strings.ContainsFunc(h, notInHeaderName) {
			return fault.New(fault.Invalid, "ExposeHeader %q contains invalid character.", h)
		}
	}
	if err := oneWildcard("AllowedOrigin", r.AllowedOrigins); err != nil {
		return err
	}
	return oneWildcard("AllowedHeader", r.AllowedHeaders)
}

func oneWildcard(element string, patterns []string) error {
	for _, p := range patterns {
		if strings.Count(p, "*") > 1 {
			return fault.New(fault.Invalid, "%s %q can not have more than one wildcard.", element, p)
		}
		if !utf8.ValidString(p) {
			return fault.New(fault.Invalid, "%s %q is not UTF-8.", element, p)
		}
	}
	return nil
}

// notInHeaderName reports whether S3 refuses r in the name of a header.
func notInHeaderName(r rune) bool {
	return r != '-' && (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
}
