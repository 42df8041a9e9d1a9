package setup

import (
	"context"
	"maps"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ApplySnapshot is the cluster state with which `hangar apply` compares a configuration file.
type ApplySnapshot struct {
	// View has every change that was complete before the call.
	View         *control.View
	EventTargets []string
	// HasRootKey reports whether any process can encrypt objects.
	HasRootKey bool
}

// ApplySnapshot reads the current control state. Unlike the list operations, ApplySnapshot fails
// rather than return stale state.
func (o *Ops) ApplySnapshot(ctx context.Context) (s ApplySnapshot, err error) {
	if s.View, err = o.Store.Sync(ctx, o.Mirror); err != nil {
		return s, err
	}
	s.EventTargets = o.Notifications.Targets(ctx)
	s.HasRootKey = s.View.Seals().Seals() || slices.ContainsFunc(o.Fleet.Cached(), func(n ops.Node) bool { return len(n.Seals) > 0 })
	return s, nil
}

// maxAppliedBytes bounds the list of parts that `hangar apply` has created, because every process
// holds all control state records in memory.
const maxAppliedBytes = 256 << 10

// markApplied updates the list of the parts of a bucket or access key that each `hangar apply` file
// has created.
func markApplied(c adminv2.AppliedChange, applied *map[string]string) error {
	next := map[string]string{}
	maps.Copy(next, *applied)
	maps.DeleteFunc(next, func(part, file string) bool { return file == c.File && slices.Contains(c.Remove, part) })
	for _, part := range c.Add {
		next[part] = c.File
	}

	size := 0
	for part, file := range next {
		size += len(part) + len(file)
	}

	switch {
	case size > maxAppliedBytes:
		return fault.New(fault.Invalid, "the list of applied parts of one bucket or key has at most %d KiB", maxAppliedBytes>>10)
	case maps.Equal(next, *applied):
		return catalog.ErrUnchanged
	}
	*applied = next
	return nil
}

// MarkBucket records the parts of a bucket that a `hangar apply` file has created. No request
// depends on this information, so MarkBucket does not wait for other processes to apply the change.
func (o *Ops) MarkBucket(ctx context.Context, id object.BucketID, c adminv2.AppliedChange) error {
	_, _, err := o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error { return markApplied(c, &b.Applied) })
	return err
}

// MarkKey is MarkBucket for an access key.
func (o *Ops) MarkKey(ctx context.Context, id string, c adminv2.AppliedChange) error {
	_, _, err := o.Store.UpdateKey(ctx, id, func(k *catalog.Key) error { return markApplied(c, &k.Applied) })
	return err
}

// CreateChosenKey creates an access key without permissions. It accepts ids and secrets as short
// as mc admin user add does. Errors: AlreadyExists, Invalid.
func (o *Ops) CreateChosenKey(ctx context.Context, id, secret string) (ops.Receipt, error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return ops.Receipt{}, err
	}
	if v.Key(id) != nil {
		return ops.Receipt{}, fault.Wrap(fault.AlreadyExists, catalog.ErrKeyExists, "%s", id)
	}
	_, rev, err := o.IAM.CreateKey(ctx, v, catalog.Key{ID: id, Secret: secret, Name: id, Created: o.Now().UTC()})
	return o.Propagate(ctx, rev, err)
}

// SetSecret replaces the secret of an access key, and revokes the key's earlier secrets at once.
// SetSecret does not change Key.Renewed, so that a configured secret can be distinguished from a
// rotated secret.
func (o *Ops) SetSecret(ctx context.Context, id, secret string) (ops.Receipt, error) {
	v := o.View()
	if k := v.Key(id); k != nil && k.Secret != secret {
		if err := o.Store.NoteReplacement(ctx, v, k); err != nil {
			return ops.Receipt{}, err
		}
	}

	_, rev, err := o.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
		switch {
		case k.IsOwner():
			return iam.CheckUser(k)
		case k.Secret == secret:
			return catalog.ErrUnchanged
		}
		k.Secret, k.Former = secret, nil
		return nil
	})
	return o.Done(ctx, rev, err)
}
