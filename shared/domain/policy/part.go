package policy

import (
	"encoding/json"
	"slices"
	"strings"
)

// Part is the set of objects with a given prefix in a bucket. An empty prefix means the whole
// bucket.
type Part struct {
	// Bucket is the bucket's name or id, as the policy spells it.
	Bucket string `json:"bucket"`
	Prefix string `json:"prefix,omitempty"`
}

// Parts lists the bucket prefixes in which d, a policy for access keys, allows some action.
// Resources with a wildcard or variable in the bucket name are omitted.
func (d *Document) Parts() (parts []Part) {
	var doc struct{ Statement json.RawMessage }
	if json.Unmarshal([]byte(d.text), &doc) != nil {
		return nil // cannot happen, as the text was parsed before
	}

	const pattern = "*?$"
	for _, one := range asList(doc.Statement) {
		var s struct {
			Effect   string
			Resource json.RawMessage
		}
		if json.Unmarshal(one, &s) != nil || s.Effect != "Allow" || s.Resource == nil {
			continue
		}

		names, _ := parseStrings(s.Resource, false)
		for _, name := range names {
			bucket, prefix, inside := strings.Cut(strings.TrimPrefix(name, resourcePrefix), "/")
			if !inside || bucket == "" || strings.ContainsAny(bucket, pattern) {
				continue
			}
			if end := strings.IndexAny(prefix, pattern); end >= 0 {
				prefix = prefix[:end]
			}
			if p := (Part{bucket, prefix}); !slices.Contains(parts, p) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}

// Bucket returns the name by which a bucket policy refers to its bucket. The name is empty for the
// policy of an access key.
func (d *Document) Bucket() string { return d.bucket }
