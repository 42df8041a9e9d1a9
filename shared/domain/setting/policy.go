package setting

import (
	"errors"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// ErrPublic means that the bucket's public access block forbids the change.
var ErrPublic = errors.New("public access is blocked")

// bucketPolicy defines the bucket policy setting. The definition has no XML document type, because
// policies are JSON and the gateway has separate handlers for the policy operations.
var bucketPolicy = &definition[*policy.Document, struct{}]{
	about: About{Name: "policy"},
	field: func(s *Settings) **policy.Document { return &s.Policy },
	checkState: func(d *policy.Document, s *Settings) error {
		if d != nil && s.PublicAccessBlock != nil && s.PublicAccessBlock.BlockPublicPolicy && d.Public() {
			return fault.Wrap(fault.Denied, ErrPublic, "The policy is public, which BlockPublicPolicy in the bucket's public access block forbids.")
		}
		return nil
	},
}

// PublicAccessBlock prevents or overrides public access through a bucket's policy and ACLs. Without
// a public access block, the policy and the ACLs apply in full.
type PublicAccessBlock struct {
	// Removed is set if a client deleted the public access block. That equals having none, except for
	// gateways of release 1.3, which report a block for a bucket that never had one.
	Removed               bool `json:"removed,omitempty" xml:"-"`
	BlockPublicAcls       bool `json:"blockPublicAcls" xml:"BlockPublicAcls"`
	IgnorePublicAcls      bool `json:"ignorePublicAcls" xml:"IgnorePublicAcls"`
	BlockPublicPolicy     bool `json:"blockPublicPolicy" xml:"BlockPublicPolicy"`
	RestrictPublicBuckets bool `json:"restrictPublicBuckets" xml:"RestrictPublicBuckets"`
}

var publicAccessBlock = &definition[*PublicAccessBlock, PublicAccessBlock]{
	about: About{Name: "publicAccessBlock", S3: S3{
		Query: "publicAccessBlock", Root: "PublicAccessBlockConfiguration", Get: "GetPublicAccessBlock", Put: "PutPublicAccessBlock", Status: 200,
	}},
	field: func(s *Settings) **PublicAccessBlock { return &s.PublicAccessBlock },
	read:  func(d *PublicAccessBlock) (*PublicAccessBlock, error) { return d, nil },
	write: func(p *PublicAccessBlock) *PublicAccessBlock {
		if p.Removed {
			return nil
		}
		return p
	},
}

// Ownership is S3's Object Ownership setting, which determines whether ACLs are enabled. If the
// setting is empty, ACLs are disabled.
type Ownership string

// The values of Ownership. In Hangar the bucket's owner owns every object, so OwnerPreferred and
// ObjectWriter are equivalent.
const (
	OwnerEnforced  Ownership = "BucketOwnerEnforced"
	OwnerPreferred Ownership = "BucketOwnerPreferred"
	ObjectWriter   Ownership = "ObjectWriter"
	// OwnerRemoved means that a client deleted the ownership controls, which every new S3 bucket has.
	// Without ownership controls, ACLs are enabled.
	OwnerRemoved Ownership = "Removed"
)

// HasACLs reports whether ACLs are enabled.
func (o Ownership) HasACLs() bool {
	return o == OwnerPreferred || o == ObjectWriter || o == OwnerRemoved
}

type ownershipDocument struct {
	Rules []ownershipRule `xml:"Rule"`
}

type ownershipRule struct {
	ObjectOwnership Ownership `xml:"ObjectOwnership"`
}

var ownership = &definition[Ownership, ownershipDocument]{
	about: About{Name: "ownership", S3: S3{
		Query: "ownershipControls", Root: "OwnershipControls", Get: "GetBucketOwnershipControls", Put: "PutBucketOwnershipControls",
		Status: 200,
	}},
	field: func(s *Settings) *Ownership { return &s.Ownership },
	valid: func(o Ownership) error {
		if o != OwnerEnforced && !o.HasACLs() {
			return malformed("ownership must be %s, %s or %s", OwnerEnforced, OwnerPreferred, ObjectWriter)
		}
		return nil
	},
	read: func(d *ownershipDocument) (Ownership, error) {
		if len(d.Rules) != 1 || d.Rules[0].ObjectOwnership == "" || d.Rules[0].ObjectOwnership == OwnerRemoved {
			return "", malformed("exactly one rule with an ObjectOwnership is required")
		}
		return d.Rules[0].ObjectOwnership, nil
	},
	write: func(o Ownership) *ownershipDocument {
		if o == OwnerRemoved {
			return nil
		}
		return &ownershipDocument{[]ownershipRule{{o}}}
	},
}
