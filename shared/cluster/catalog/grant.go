package catalog

import (
	"fmt"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// GrantAccess is the extent of a Grant.
type GrantAccess string

// The extents of a Grant.
const (
	// ReadAccess allows listing and downloading.
	ReadAccess GrantAccess = "read"
	// WriteAccess also allows uploading and deleting.
	WriteAccess GrantAccess = "write"
	// FolderAccess is WriteAccess to the folders in Person.Folders.
	FolderAccess GrantAccess = "folder"
)

// Grant gives the members of a group access to a bucket.
type Grant struct {
	Bucket object.BucketID `json:"bucket"`
	Access GrantAccess     `json:"access"`
}

// Includes reports whether k is a member, by its id or by the groups of its person.
func (g *Group) Includes(k *Key) bool {
	if p := k.Person(); p != nil && g.ProviderGroup != "" && slices.Contains(p.Groups, g.ProviderGroup) {
		return true
	}
	return slices.Contains(g.Members, k.ID)
}

// InEffect reports whether the group contributes to the policies of its members.
func (g *Group) InEffect() bool { return !g.Disabled && len(g.Policies)+len(g.Grants) > 0 }

// GrantPolicies returns the policies that the group's grants stand for, as they apply to the member k.
func (g *Group) GrantPolicies(k *Key) (texts [][]byte) {
	for _, grant := range g.Grants {
		switch {
		case grant.Access == ReadAccess:
			texts = append(texts, fmt.Appendf(nil, readPolicy, grant.Bucket))
		case grant.Access == WriteAccess:
			texts = append(texts, grant.writePolicy(""))
		case grant.Access == FolderAccess && k.Person() != nil:
			for _, name := range k.Person().Folders {
				texts = append(texts, grant.writePolicy(name+"/"))
			}
		}
	}
	return texts
}

// readPolicy is the policy of ReadAccess.
const readPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow",
	"Action":["s3:HeadBucket","s3:GetBucketLocation","s3:ListBucket*","s3:GetObject*"],
	"Resource":["arn:aws:s3:::%[1]s","arn:aws:s3:::%[1]s/*"]}]}`

func (g Grant) writePolicy(prefix string) []byte {
	return policy.Folder{Part: policy.Part{Bucket: g.Bucket.String(), Prefix: prefix}, Read: true, Write: true}.Policy()
}
