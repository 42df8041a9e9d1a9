// Package postpolicy evaluates the POST policies of browser-based uploads. The owner of an access
// key signs a policy, and a web page passes it to users without credentials. The policy restricts
// the form's fields and the file's size, and has an expiry time. The package does no I/O and does
// not verify the signature.
package postpolicy

import (
	"math"
	"strings"
	"time"
)

// Policy is a parsed POST policy.
type Policy struct {
	expires    time.Time
	conditions []condition
}

// Size is the range of file sizes that a policy allows, in bytes.
type Size struct{ Least, Most int64 }

// The operations of conditions.
const (
	equal      = "eq"
	startsWith = "starts-with"
	sizeRange  = "content-length-range"
)

type condition struct {
	op string
	// field is the lower-case name of the form field. A condition with an empty field never holds.
	field, value string
	// size is the range of a sizeRange condition, or nil if its bounds are not numbers.
	size *Size
	// text is the condition in the form in which error messages quote it.
	text string
}

// Error is S3's message for a malformed policy, or for a form that violates its policy.
type Error string

func (e Error) Error() string { return string(e) }

func refused(why string) Error { return Error("Invalid according to Policy: " + why) }

// Check checks a form against the policy. The parameter `fields` maps lower-case field names to
// values with variables expanded, and fields["bucket"] is the bucket that the form was sent to.
// Every condition must hold, and every field must be covered by a condition.
func (p *Policy) Check(fields map[string]string, now time.Time) (Size, error) {
	size := Size{Most: math.MaxInt64}
	if !now.Before(p.expires) {
		return size, refused("Policy expired.")
	}

	judged := make(map[string]bool, len(p.conditions))
	for i := range p.conditions {
		c := &p.conditions[i]
		if !c.holds(fields) {
			return size, refused("Policy Condition failed: " + c.text)
		}
		judged[c.field] = true
		if c.size != nil {
			size.Least, size.Most = max(size.Least, c.size.Least), min(size.Most, c.size.Most)
		}
	}

	extra := ""
	for name := range fields {
		if !judged[name] && !exempt(name) && (extra == "" || name < extra) {
			extra = name
		}
	}
	if extra != "" {
		return size, refused("Extra input fields: " + extra)
	}
	return size, nil
}

func (c *condition) holds(fields map[string]string) bool {
	value, ok := fields[c.field]
	switch {
	case c.op == sizeRange:
		return c.size != nil
	case !ok || c.field == "":
		return false
	case c.op == equal:
		return value == c.value
	case c.field != "content-type":
		return strings.HasPrefix(value, c.value)
	}

	for one := range strings.SplitSeq(value, ",") { // every type in the list must match
		if !strings.HasPrefix(strings.TrimSpace(one), c.value) {
			return false
		}
	}
	return true
}

// exempt reports whether a form field needs no condition in the policy. The exempt fields are the
// signature's fields, x-ignore-* fields, and checksums, which can only make an upload fail.
func exempt(name string) bool {
	switch name {
	case "policy", "x-amz-signature", "signature", "awsaccesskeyid":
		return true
	}
	return strings.HasPrefix(name, "x-ignore-") || strings.HasPrefix(name, "x-amz-checksum-")
}
