package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// RevokeFolder removes permissions from the policy of a key, if that policy stands for a
// folder of the bucket. Any other policy stays unchanged.
func (o *Ops) RevokeFolder(ctx context.Context, keyID string, bucket object.BucketID, revoked catalog.Permission) (ops.Receipt, error) {
	_, rev, err := o.Store.UpdateKey(ctx, keyID, func(k *catalog.Key) (err error) {
		if k.Parent != "" { // without its policy, a service account would have more access
			return catalog.ErrUnchanged
		}

		f, isFolder := k.Policy.Folder()
		if b := o.View().Resolve(k, f.Bucket); !isFolder || b == nil || b.ID != bucket {
			return catalog.ErrUnchanged
		}

		k.Policy = nil
		f.Read, f.Write = f.Read && !revoked.Read, f.Write && !revoked.Write
		if f.Read || f.Write {
			k.Policy, err = f.Document()
		}
		return err
	})
	return o.Done(ctx, rev, err)
}

// migratedFolder returns the folder that the policy of k must stand for, if the policy is outdated.
func migratedFolder(v *control.View, k *catalog.Key) (f policy.Folder, outdated bool) {
	if k.Policy == nil {
		return f, false
	}

	f, recorded := k.Policy.Folder()
	if !recorded {
		if f, outdated = k.Policy.RecognizeFolder(); !outdated {
			return f, false
		}
	}
	if b := v.Alias(f.Bucket); b != nil && f.Bucket != b.ID.String() {
		f.Bucket = b.ID.String()
		return f, true
	}
	return f, outdated
}

// FolderCheck finds the keys that MigrateFolders would change. It runs after every change of the control
// state, so it decodes only the keys that can have become outdated. The zero value is ready, and safe
// for concurrent use.
type FolderCheck struct {
	mu      sync.Mutex
	checked *control.View // the last view without an outdated key
	unbound []string      // its keys whose folder names a missing bucket, which may yet be created
}

// Pending reports whether MigrateFolders has a key to change.
func (c *FolderCheck) Pending(v *control.View) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	candidates := v.KeysChangedSince(c.checked)
	for _, id := range c.unbound {
		if k := v.Key(id); k != nil {
			candidates = append(candidates, k)
		}
	}

	var unbound []string
	for _, k := range candidates {
		f, outdated := migratedFolder(v, k)
		if outdated {
			return true
		}
		if _, err := object.ParseBucketID(f.Bucket); f.Bucket != "" && err != nil {
			unbound = append(unbound, k.ID)
		}
	}
	slices.Sort(unbound)
	c.checked, c.unbound = v, slices.Compact(unbound)
	return false
}

// MigrateFolders replaces the policies that earlier releases generated for folders. The new policy
// records its folder, and aborts multipart uploads only with write access. It names the bucket by id,
// because a later bucket may get the same name. Policies that a user wrote or edited are not changed.
// It continues after a failure.
func (o *Ops) MigrateFolders(ctx context.Context) error {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return err
	}

	var failures []error
	var last catalog.Revision
	for _, k := range v.Keys() {
		if _, outdated := migratedFolder(v, k); !outdated {
			continue
		}

		_, rev, err := o.Store.UpdateKey(ctx, k.ID, func(k *catalog.Key) (err error) {
			f, outdated := migratedFolder(v, k)
			if !outdated {
				return catalog.ErrUnchanged
			}
			k.Policy, err = f.Document()
			return err
		})

		switch {
		case errors.Is(err, catalog.ErrNoSuchKey): // deleted concurrently
		case err != nil:
			failures = append(failures, fmt.Errorf("%s: %w", k.ID, err))
		default:
			last = max(last, rev)
			o.Log.InfoContext(ctx, "regenerated the policy of a folder key", "key", k.ID)
		}
	}
	return errors.Join(errors.Join(failures...), o.Mirror.WaitRevision(ctx, last))
}
