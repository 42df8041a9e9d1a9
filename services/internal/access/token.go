package access

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// lookup finds an access key by id. The key of an admin token takes precedence, so that an imported
// key with the same id cannot shadow the token's key.
func lookup(v Directory, id string) *catalog.Key {
	if view, ok := v.(*control.View); ok {
		if k := view.TokenKey(id); k != nil {
			return k
		}
	}
	return v.Key(id)
}

// Incarnation returns catalog.Cluster.Incarnation, or 0 for a directory without a cluster.
func Incarnation(v Directory) int64 {
	if view, ok := v.(*control.View); ok {
		return view.Cluster.Incarnation
	}
	return 0
}

// permits reports whether the access key k has the given permission on the bucket b, without
// evaluating policies.
func permits(v Directory, b *catalog.Bucket, k *catalog.Key, need Need) bool {
	if k.Token == nil {
		return allows(b.Keys[k.ID], need)
	}

	t := k.Token
	switch {
	case need == Own: // administrators configure buckets through the Admin API
		return false
	case need == Lift && t.Allows(catalog.ScopeManageObjectLock),
		allows(catalog.Permission{Read: t.Allows(catalog.ScopeReadObjects), Write: t.Allows(catalog.ScopeWriteObjects)}, need):
		return true
	case !t.Allows(catalog.ScopeKeySecrets):
		return false
	}

	for id, permission := range b.Keys {
		if other := v.Key(id); other != nil && !other.Expired(time.Now()) && allows(permission, need) {
			return true
		}
	}
	return false
}
