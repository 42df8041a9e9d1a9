package access

import (
	"fmt"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// allowExcept returns a key policy that allows all actions on a resource, but one on another.
func allowExcept(t *testing.T, allowed, deniedAction, denied string) *policy.Document {
	t.Helper()
	d, err := policy.ForKey(fmt.Appendf(nil, `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::%s"},
		{"Effect": "Deny", "Action": %q, "Resource": "arn:aws:s3:::%s"}]}`, allowed, deniedAction, denied))
	require.NoError(t, err)
	return d
}

func TestNoPolicyOverridesProtectedHistory(t *testing.T) {
	all := allowExcept(t, "*", "s3:*", "other")
	b := &catalog.Bucket{Keys: map[string]catalog.Permission{"owner": catalog.AllPermissions}}
	b.ProtectedHistory = &setting.ProtectedHistory{Days: 30}

	for name, c := range map[string]struct {
		key     catalog.Key
		limit   *policy.Document
		allowed bool
	}{
		"owner":                  {catalog.Key{ID: "owner"}, nil, true},
		"full session":           {catalog.Key{ID: "owner"}, all, true},
		"session without bypass": {catalog.Key{ID: "owner"}, allowExcept(t, "*", bypassGovernance, "*"), false},
		"policy":                 {catalog.Key{ID: "app", Policy: all}, nil, false},
	} {
		for action, want := range map[string]bool{"s3:DeleteObject": true, "s3:DeleteObjectVersion": c.allowed, "s3:PutObjectLegalHold": c.allowed} {
			_, err := Bucket(directory{bucket: b}, &c.key, c.limit, &Ask{Bucket: "photos", Need: Write, Action: action, Key: "k"})
			if (err == nil) != want {
				t.Errorf("%s, %s: got %v, want allowed = %v", name, action, err, want)
			}
		}
	}
}

func TestCloneInheritsDenials(t *testing.T) {
	denial, err := policy.ForBucket([]byte(`{"Version": "2012-10-17", "Statement": [
		{"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::office/payroll/*"}]}`), "office")
	require.NoError(t, err)
	clone := &catalog.Bucket{
		Keys:    map[string]catalog.Permission{"granted": {Read: true}},
		Sources: []catalog.CloneSource{{ID: object.NewBucketID(), Names: []string{"office"}, Policy: denial}},
	}

	for _, c := range []struct {
		key            catalog.Key
		denialsOnly    bool
		menu, contract bool
	}{
		{catalog.Key{ID: "granted"}, false, true, true},
		{catalog.Key{ID: "denied by its policy", Policy: allowExcept(t, "*", "s3:*", "office/legal/*")}, false, true, false},
		{catalog.Key{ID: "matches the name", Policy: allowExcept(t, "test*", "s3:*", "other")}, false, false, false},
		{catalog.Key{ID: "names a new clone", Policy: allowExcept(t, "test*", "s3:*", "other")}, true, true, true},
		{catalog.Key{ID: "names a new clone, and is denied", Policy: allowExcept(t, "test*", "s3:*", "office/legal/*")}, true, true, false},
		{catalog.Key{ID: "unrelated"}, true, false, false},
	} {
		clone.Sources[0].DenialsOnly = c.denialsOnly
		for key, want := range map[string]bool{"menu": c.menu, "legal/contract": c.contract, "payroll/may": false} {
			_, err := Bucket(directory{bucket: clone}, &c.key, nil, &Ask{Bucket: "test", Need: Read, Action: "s3:GetObject", Key: key})
			if (err == nil) != want {
				t.Errorf("key %q reads %s: got %v, want allowed = %v", c.key.ID, key, err, want)
			}
		}
	}
}
