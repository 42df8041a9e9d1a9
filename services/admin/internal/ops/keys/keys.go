// Package keys manages access keys and admin tokens.
package keys

import (
	"context"
	"reflect"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct{ *ops.Cluster }

// KeyChange is what an operator changes of a key; nil leaves as it is.
type KeyChange struct {
	Name              *string
	AllowCreateBucket *bool
	Disabled          *bool
	Expiration        *time.Time
	// NeverExpires takes the expiration away.
	NeverExpires bool
	// Policy, if set, replaces what the key may do besides its permissions on buckets;
	// nil inside takes it away.
	Policy **policy.Document
}

func (c KeyChange) apply(k *catalog.Key, now time.Time) error {
	if c.NeverExpires && c.Expiration != nil {
		return fault.New(fault.Invalid, "expiration and neverExpires are mutually exclusive")
	}
	if c.Name != nil {
		k.Name = *c.Name
	}
	if c.AllowCreateBucket != nil {
		k.AllowCreateBucket = *c.AllowCreateBucket
	}
	if c.Expiration != nil || c.NeverExpires {
		k.SetExpiration(c.Expiration, now)
	}

	if c.Disabled != nil {
		if *c.Disabled && k.IsOwner() {
			return fault.New(fault.Invalid, "the root user cannot be disabled, because each start restores it from the configuration: change its password instead, or set MINIO_API_ROOT_ACCESS=off")
		}
		k.Disable(*c.Disabled, now)
		if reflect.DeepEqual(k.Account, &catalog.Account{}) {
			k.Account = nil
		}
	}

	if c.Policy != nil {
		k.Policy = *c.Policy
		if k.Account != nil { // it takes the place of those that were attached
			k.ChangeAccount(func(a *catalog.Account) { a.Policies, a.Joined, a.Administrator = nil, false, false })
		}
	}
	return nil
}

// revokes reports whether the change may end some access that k has now. Imports and hangar apply update
// each key that they create, and should not wait for a survey every time.
func (c KeyChange) revokes(k *catalog.Key, now time.Time) bool {
	disables := c.Disabled != nil && *c.Disabled
	expires := c.Expiration != nil && !c.Expiration.After(now)
	forbidsBuckets := c.AllowCreateBucket != nil && !*c.AllowCreateBucket
	// A first policy adds to the permissions of a plain key, but limits a service account.
	restricts := c.Policy != nil && (k.Policy != nil || k.Account != nil || k.Parent != "" || (*c.Policy).HasDeny())
	return disables || expires || forbidsBuckets || restricts
}

// CreateKey makes a key with a generated id and secret.
func (o *Ops) CreateKey(ctx context.Context, c KeyChange) (*catalog.Key, ops.Receipt, error) {
	k := catalog.Key{Created: o.Now().UTC()}
	if err := c.apply(&k, o.Now()); err != nil {
		return nil, ops.Receipt{}, err
	}
	if err := o.View().NewKeyName("", k.Name); err != nil {
		return nil, ops.Receipt{}, err
	}
	made, rev, err := o.Store.CreateKey(ctx, k)
	receipt, err := o.Propagate(ctx, rev, err)
	return made, receipt, err
}

// ImportKey makes a key with an id and secret from elsewhere. With unlessDeleted a
// key that was deleted counts as there, for who asks out of habit.
func (o *Ops) ImportKey(ctx context.Context, id, secret, name string, unlessDeleted bool) (*catalog.Key, ops.Receipt, error) {
	if unlessDeleted {
		gone, err := o.Store.WasKey(ctx, id)
		if err == nil && gone {
			err = fault.Wrap(fault.AlreadyExists, catalog.ErrKeyExists, "%s was deleted", id)
		}
		if err != nil {
			return nil, ops.Receipt{}, err
		}
	}

	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return nil, ops.Receipt{}, err
	}
	if err := v.NewKeyName(id, name); err != nil {
		return nil, ops.Receipt{}, err
	}

	made, rev, err := o.Store.ImportKey(ctx, v, catalog.Key{ID: id, Secret: secret, Name: name, Created: o.Now().UTC()})
	if err == nil && unlessDeleted {
		err = o.Store.NoteDefaults(ctx, id, "")
	}
	receipt, err := o.Propagate(ctx, rev, err)
	return made, receipt, err
}

// UpdateKey changes a key.
func (o *Ops) UpdateKey(ctx context.Context, id string, c KeyChange) (ops.Receipt, error) {
	if c.Name != nil {
		if err := o.View().NewKeyName(id, *c.Name); err != nil {
			return ops.Receipt{}, err
		}
	}

	revokes := false
	_, rev, err := o.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
		revokes = c.revokes(k, o.Now())
		return c.apply(k, o.Now())
	})
	if revokes {
		return o.Done(ctx, rev, err)
	}
	return o.Propagate(ctx, rev, err)
}

// DeleteKey removes a key and its rights. If an apply file declares the key, that file does not
// create it again, because the file's secret may have leaked.
func (o *Ops) DeleteKey(ctx context.Context, id string) (ops.Receipt, error) {
	return o.deleteKey(ctx, id, true)
}

// PruneKey removes a key that has left its apply file. A file may declare it again.
func (o *Ops) PruneKey(ctx context.Context, id string) (ops.Receipt, error) {
	return o.deleteKey(ctx, id, false)
}

func (o *Ops) deleteKey(ctx context.Context, id string, revoked bool) (ops.Receipt, error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return ops.Receipt{}, err
	}
	k := v.Key(id)
	if revoked {
		if err := o.Store.NoteRevocation(ctx, v, k); err != nil {
			return ops.Receipt{}, err
		}
	}
	if k != nil && len(k.Applied) > 0 {
		if err := o.Store.SetRevoked(ctx, id, revoked); err != nil {
			return ops.Receipt{}, err
		}
	}

	rev, err := o.Store.DeleteKey(ctx, v, id)
	if err == nil && len(v.Children(id)) > 0 { // which went after it
		if v, err = o.Store.Sync(ctx, o.Mirror); err == nil {
			rev = v.Revision
		}
	}
	return o.Done(ctx, rev, err)
}

// RenewKey rotates the secret of an access key, and keeps the old secret valid for the given grace
// period.
func (o *Ops) RenewKey(ctx context.Context, id string, keep time.Duration) (*catalog.Key, ops.Receipt, error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err == nil {
		err = o.Store.NoteRevocation(ctx, v, v.Key(id))
	}
	if err != nil {
		return nil, ops.Receipt{}, err
	}

	renewed, rev, err := o.Store.RenewKey(ctx, id, o.Now(), keep)
	receipt, err := o.Done(ctx, rev, err)
	return renewed, receipt, err
}

// EndOldSecret revokes the secret that an access key had before its last rotation.
func (o *Ops) EndOldSecret(ctx context.Context, id string) (*catalog.Key, ops.Receipt, error) {
	k, rev, err := o.Store.EndFormerSecret(ctx, id)
	receipt, err := o.Done(ctx, rev, err)
	return k, receipt, err
}
