package setting

import (
	"encoding/json"
	"slices"
)

// ACL is a bucket's access control list. The ACL grants permissions to groups, in addition to the
// permissions of access keys. The ACL applies only if the bucket's Object Ownership setting enables
// ACLs.
type ACL []Grant

// Grant gives a permission to a group.
type Grant struct {
	Group      Group      `json:"group"`
	Permission Permission `json:"permission"`
}

// Group is one of S3's predefined grantee groups.
type Group string

// The groups, named by the last element of their URIs.
const (
	Everybody  Group = "AllUsers"
	KeyHolders Group = "AuthenticatedUsers"
	// LogDelivery is Amazon's writer of access logs. No request comes from this group, so its grants
	// are only stored and reported.
	LogDelivery Group = "LogDelivery"
)

// Permission is an ACL permission.
type Permission string

// The ACL permissions that have an effect in Hangar.
const (
	// ToRead allows listing the bucket.
	ToRead Permission = "READ"
	// ToWrite allows writing and deleting objects.
	ToWrite Permission = "WRITE"
)

// Valid reports whether p is one of S3's ACL permissions.
func (p Permission) Valid() bool {
	return slices.Contains([]Permission{ToRead, ToWrite, "READ_ACP", "WRITE_ACP", "FULL_CONTROL"}, p)
}

// Storable reports whether a bucket's ACL can hold the grant.
func (g Grant) Storable() bool {
	if g.Group == LogDelivery {
		return g.Permission.Valid()
	}
	return (g.Group == Everybody || g.Group == KeyHolders) && (g.Permission == ToRead || g.Permission == ToWrite)
}

// URI returns S3's URI for the group.
func (g Group) URI() string {
	if g == LogDelivery {
		return "http://acs.amazonaws.com/groups/s3/" + string(g)
	}
	return "http://acs.amazonaws.com/groups/global/" + string(g)
}

// Names reports whether the ACL has a grant for a group.
func (l ACL) Names(group Group) bool {
	return slices.ContainsFunc(l, func(g Grant) bool { return g.Group == group })
}

// Gives reports whether the ACL grants the permission p to a caller. The caller is authenticated if
// hasKey is true, and anonymous otherwise.
func (l ACL) Gives(p Permission, hasKey bool) bool {
	return slices.Contains(l, Grant{Everybody, p}) || hasKey && slices.Contains(l, Grant{KeyHolders, p})
}

// acl defines the bucket ACL setting. The definition has no XML document type, because the gateway
// has separate handlers for GetBucketAcl and PutBucketAcl.
var acl = &definition[ACL, struct{}]{
	about: About{Name: "acl"},
	field: func(s *Settings) *ACL { return &s.ACL },
	valid: func(l ACL) error {
		for i, g := range l {
			if !g.Storable() || slices.Contains(l[:i], g) {
				return malformed("an access control list gives %s or %s to %s or %s, or any permission to %s, each once", ToRead, ToWrite, Everybody, KeyHolders, LogDelivery)
			}
		}
		return nil
	},
}

// IgnoredLists returns the settings for a bucket that accepts ACLs but grants no access through
// them, as MinIO does.
func IgnoredLists() []Change {
	block, _ := json.Marshal(PublicAccessBlock{IgnorePublicAcls: true}) // cannot fail for booleans
	return []Change{
		{Name: ownership.about.Name, Value: json.RawMessage(`"` + ObjectWriter + `"`)},
		{Name: publicAccessBlock.about.Name, Value: block},
	}
}
