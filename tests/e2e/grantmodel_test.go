package e2e

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// grantModel is an independent statement of who may do what in one bucket. It shares no code with the
// server: policies are lists of prefixes, and folders are what their flags promise.
type grantModel struct {
	permissions map[string]adminv2.BucketPerm
	folders     map[string]adminv2.KeyFolder
	// policies holds the statements of key policies by key id, and the bucket policy under "".
	policies map[string][]modelStatement
	// publicWrite is the bucket ACL public-read-write.
	publicWrite                     bool
	website, ignoreACLs, restricted bool
}

type modelStatement struct {
	deny                      bool
	principal, action, prefix string
}

// modelRequest is a request on one object or K2V partition. keyID is empty if it is anonymous.
type modelRequest struct {
	keyID, action, object string
	website               bool
}

var modelWrites = []string{"s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload", "k2v:InsertItem"}

func (s modelStatement) matches(r modelRequest) bool {
	return (s.principal == "*" || s.principal == r.keyID) && strings.HasPrefix(r.action, strings.TrimSuffix(s.action, "*")) && strings.HasPrefix(r.object, s.prefix)
}

// grants returns the sorted mechanisms that allow a request, which is refused if there are none.
func (m *grantModel) grants(r modelRequest) (by []string) {
	isS3, writes := strings.HasPrefix(r.action, "s3:"), slices.Contains(modelWrites, r.action)
	add := func(mechanism string, allows bool) {
		if allows && !slices.Contains(by, mechanism) {
			by = append(by, mechanism)
		}
	}

	p, f := m.permissions[r.keyID], m.folders[r.keyID]
	add("bucket permission", writes && p.Write || !writes && p.Read)
	add("key policy", isS3 && strings.HasPrefix(r.object, f.Prefix) && (writes && f.Write || !writes && f.Read))
	add("bucket ACL", isS3 && writes && m.publicWrite && !m.ignoreACLs && !m.restricted)
	add("website", r.website && !m.restricted)

	for owner, statements := range m.policies {
		for _, s := range statements {
			switch {
			case owner != "" && owner != r.keyID, !s.matches(r):
			case s.deny:
				return nil
			case owner != "":
				add("key policy", true)
			default:
				add("bucket policy", s.principal != "*" || !m.restricted)
			}
		}
	}

	if r.website && !m.website || !isS3 && r.keyID == "" {
		return nil
	}
	slices.Sort(by)
	return by
}
