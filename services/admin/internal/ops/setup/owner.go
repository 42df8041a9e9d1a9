package setup

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Owner describes the root user, whose access key may do everything, as in MinIO. The configuration
// defines the root user at each start.
type Owner struct {
	ID, Secret string
	// Disabled refuses the requests of the key and of its service accounts.
	Disabled bool
	// Former are the ids of the root user's previous access keys, which are deleted.
	Former []string
	// Buckets are created with Settings, unless they exist or were deleted.
	Buckets  []string
	Settings []setting.Change
}

// Own creates or updates the root user's access key, and grants the key all permissions on all
// existing buckets. Own is safe to run at every start. The root user's former access keys are
// deleted last, so that an interrupted start never locks the root user out.
func (o *Ops) Own(ctx context.Context, in Owner) (k *catalog.Key, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return nil, err
	}
	if v.Key(in.ID) == nil {
		root := catalog.Key{ID: in.ID, Secret: in.Secret, Name: "owner", AllowCreateBucket: true, Created: o.Now().UTC(), Account: &catalog.Account{Owner: true}}
		root.Disable(in.Disabled, o.Now())
		k, _, err = o.Store.CreateOwner(ctx, v, root)
	} else {
		k, _, err = o.Store.UpdateKey(ctx, in.ID, func(k *catalog.Key) error {
			if k.Secret != in.Secret && !o.lacksKey(k) {
				k.Secret, k.Former = in.Secret, nil // also revokes the secret from before a rotation
			}
			if k.Account != nil && k.Account.Joined || k.Parent != "" {
				k.Policy = nil // drops the policy from the key's time as an ordinary user
			}
			k.AllowCreateBucket = true
			k.Disable(false, o.Now())
			k.SetExpiration(nil, o.Now())
			k.Parent = ""
			k.Account = &catalog.Account{Owner: true}
			k.Disable(in.Disabled, o.Now())
			return nil
		})
	}

	if err != nil {
		return nil, err
	}
	for _, name := range in.Buckets {
		if err := o.createBucketOnce(ctx, name, in.Settings); err != nil {
			return nil, err
		}
	}

	if v, err = o.Store.Sync(ctx, o.Mirror); err != nil {
		return nil, err
	}
	for _, b := range v.Buckets() {
		if b.Keys[in.ID] == catalog.AllPermissions {
			continue
		}
		if _, err := o.Store.Allow(ctx, b.ID, in.ID, catalog.AllPermissions); err != nil && !fault.Is(err, fault.NotFound) {
			return nil, err
		}
	}

	for _, id := range in.Former {
		if id == in.ID {
			continue
		}
		if _, err := o.Store.DeleteKey(ctx, v, id); err != nil && !errors.Is(err, catalog.ErrNoSuchKey) {
			return nil, err
		}
	}
	_, err = o.Store.Sync(ctx, o.Mirror)
	return k, err
}

// lacksKey reports whether the process lacks the root key, so that it can neither decrypt the
// secret of k nor encrypt a new secret.
func (o *Ops) lacksKey(k *catalog.Key) bool {
	_, err := o.View().Seals().Root()
	return control.Unopened(k.Secret) && err != nil
}

// createBucketOnce creates a bucket unless a bucket with that name exists or has existed.
func (o *Ops) createBucketOnce(ctx context.Context, name string, settings []setting.Change) error {
	if was, err := o.Store.WasBucket(ctx, name); err != nil || was {
		return err
	}
	if err := o.Buckets.NameFits(ctx, "", name); err != nil {
		return err
	}

	in := control.NewBucket{Name: name}
	if err := in.Settings.Apply(settings...); err != nil {
		return err
	}
	if _, _, err := o.Store.CreateBucket(ctx, in); err != nil && !errors.Is(err, catalog.ErrNameTaken) {
		return err
	}
	return o.Store.NoteDefaults(ctx, "", name)
}

// KeepSlashes gives setting.SlashKeep to the selected buckets that have no value yet. A nil
// function selects none.
func (o *Ops) KeepSlashes(ctx context.Context, selected func(*control.View) ([]object.BucketID, error)) error {
	if selected == nil {
		return nil
	}
	ids, err := selected(o.View())
	if err != nil {
		return err
	}

	for _, id := range ids {
		if _, err := o.Buckets.RecordLeadingSlash(ctx, id, setting.SlashKeep); err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	return nil
}
