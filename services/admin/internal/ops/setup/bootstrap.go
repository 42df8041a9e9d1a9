// Package setup fills the control state at the first start, from an apply file or from a backup.
package setup

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/services/admin/internal/ops/notifications"
	"hangar.example/hangar.git/services/admin/internal/ops/remotes"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Buckets       *buckets.Ops
	Layouts       *layouts.Ops
	Notifications *notifications.Ops
	Remotes       *remotes.Ops
	IAM           *iam.Manager
}

// BootstrapInput is what a cluster starts with.
type BootstrapInput struct {
	Region            string
	ReplicationFactor int
	// MetaCopies is the replication factor of rows; 0 derives it from ReplicationFactor and the roles.
	MetaCopies int
	// PartitionBits defaults to layout.DefaultBits.
	PartitionBits uint8
	// Consistency of a new cluster; empty means consistent.
	Consistency catalog.Consistency
	// Roles of the nodes there are. None leaves the layout to the operator.
	Roles []catalog.Role
	// AccessKey and SecretKey of the first key. Both empty: one is generated
	// if there never was a key, unless LeaveKeys is set.
	AccessKey, SecretKey string
	LeaveKeys            bool
	// KeyName is the name of the first key; empty means "default".
	KeyName string
	// Keep, unless nil, is told of a generated key before it is made: a secret
	// that nobody kept when the process died could not be had again by looking
	// where it should be. If it fails no key is made.
	Keep func(catalog.Key) error
	// Kept is the id of the key that an earlier start made; may be empty.
	Kept string
	// Bucket to create, with all rights for Bootstrapped.Key; may be empty. Without
	// that key nobody has rights on it.
	Bucket string
}

// Bootstrapped says what there is after Bootstrap, and what it made.
type Bootstrapped struct {
	Cluster catalog.Cluster
	// Key is the key named in the input, the generated one, or the one that was
	// kept, if it is still there; nil when there are others only.
	Key *catalog.Key
	// MadeCluster, MadeLayout, MadeKey and MadeBucket tell what was not there.
	MadeCluster, MadeLayout, MadeKey, MadeBucket bool
	// KeyDeleted and BucketDeleted tell what was asked for and not made, because
	// it had been there and was deleted.
	KeyDeleted, BucketDeleted bool
}

// Bootstrap creates what a new cluster lacks and leaves alone what is there, or
// was and has been deleted, so that it may run at every start, also in several
// processes at once.
func (o *Ops) Bootstrap(ctx context.Context, in BootstrapInput) (out Bootstrapped, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return out, err
	}
	if err := o.bootCluster(ctx, v, in, &out); err != nil {
		return out, err
	}
	if err := o.bootLayout(ctx, in, &out); err != nil {
		return out, err
	}
	if err := o.bootKey(ctx, v, in, &out); err != nil {
		return out, err
	}
	if err := o.bootBucket(ctx, in, &out); err != nil {
		return out, err
	}
	key := in.AccessKey
	if out.Key != nil {
		key = out.Key.ID
	}
	if err := o.Store.NoteDefaults(ctx, key, in.Bucket); err != nil {
		return out, err
	}
	_, err = o.Store.Sync(ctx, o.Mirror)
	return out, err
}

func (o *Ops) bootCluster(ctx context.Context, v *control.View, in BootstrapInput, out *Bootstrapped) (err error) {
	out.MadeCluster = v.Cluster.ID == ""
	c := catalog.Cluster{
		ID: catalog.RandomHex(16), Region: in.Region, ReplicationFactor: in.ReplicationFactor,
		PartitionBits: in.PartitionBits, Created: o.Now().UTC(), Consistency: in.Consistency,
	}
	c.PartitionBits = cmp.Or(c.PartitionBits, layout.DefaultBits)
	var rev catalog.Revision
	if out.Cluster, rev, err = o.Store.CreateCluster(ctx, c); err != nil {
		return err
	}
	return o.Mirror.WaitRevision(ctx, rev)
}

func (o *Ops) bootLayout(ctx context.Context, in BootstrapInput, out *Bootstrapped) error {
	current, _, err := o.Store.Layout(ctx)
	if err != nil || current != nil || len(in.Roles) == 0 {
		return err
	}
	changes := catalog.StagedLayout{MetaCopies: in.MetaCopies}
	for _, r := range in.Roles {
		c := catalog.RoleChange{Node: r.Node, Role: &r}
		if err := o.Layouts.CompleteRole(&catalog.Layout{}, &c); err != nil {
			return err
		}
		changes.Changes = append(changes.Changes, c)
	}
	p, err := o.Layouts.Place(&catalog.Layout{}, &changes)
	if err != nil {
		return err
	}
	_, staged, err := o.Store.Staged(ctx)
	if err != nil {
		return err
	}
	_, err = o.Store.ApplyLayout(ctx, p.Layout, 0, staged)
	if fault.Is(err, fault.Conflict) {
		return nil // another process was faster
	}
	out.MadeLayout = err == nil
	return err
}

func (o *Ops) bootKey(ctx context.Context, v *control.View, in BootstrapInput, out *Bootstrapped) (err error) {
	k := catalog.Key{ID: in.AccessKey, Secret: in.SecretKey, Name: cmp.Or(in.KeyName, catalog.ServerKeyName), AllowCreateBucket: true, Created: o.Now().UTC()}
	switch {
	case (in.AccessKey == "") != (in.SecretKey == ""):
		return fault.New(fault.Invalid, "the default access key and its secret key must be set together")
	case in.AccessKey == "" && (in.LeaveKeys || v.HadKeys):
		out.Key = v.Key(in.Kept)
		return nil
	case in.AccessKey == "":
		k.ID, k.Secret = catalog.NewKeyID(), catalog.NewSecret()
		if in.Keep != nil {
			if err := in.Keep(k); err != nil {
				return err
			}
		}
		out.Key, _, err = o.Store.CreateKey(ctx, k)
		out.MadeKey = err == nil
		return err
	}
	if out.KeyDeleted, err = o.Store.WasKey(ctx, k.ID); err != nil || out.KeyDeleted {
		return err
	}
	out.Key, _, err = o.Store.ImportKey(ctx, v, k)
	if out.MadeKey = err == nil; err == nil || !errors.Is(err, catalog.ErrKeyExists) && !fault.Is(err, fault.AlreadyExists) {
		return err
	}
	if out.Key, err = o.Store.Key(ctx, in.AccessKey); err != nil {
		return err
	}
	if o.lacksKey(out.Key) {
		return nil // the start goes on, and names the key that is missing
	}
	if out.Key.Secret != in.SecretKey && (!out.Key.Renewed.IsZero() || v.Defaults.WasRevoked(in.AccessKey, in.SecretKey)) {
		o.Log.WarnContext(ctx, "the configured secret of the default access key is outdated: the key has been rotated or replaced", "key", in.AccessKey)
	} else if out.Key.Secret != in.SecretKey {
		o.Log.WarnContext(ctx, "the default access key now has the configured secret, and its old secret is revoked", "key", in.AccessKey)
		if err := o.Store.NoteReplacement(ctx, v, out.Key); err != nil {
			return err
		}
		out.Key, _, err = o.Store.UpdateKey(ctx, in.AccessKey, func(k *catalog.Key) error {
			k.Secret = in.SecretKey
			return nil
		})
	}
	return err
}

func (o *Ops) bootBucket(ctx context.Context, in BootstrapInput, out *Bootstrapped) error {
	if in.Bucket == "" {
		return nil
	}
	var err error
	if out.BucketDeleted, err = o.Store.WasBucket(ctx, in.Bucket); err != nil || out.BucketDeleted {
		return err
	}
	if err := o.Buckets.NameFits(ctx, "", in.Bucket); err != nil {
		return err
	}
	rights := map[string]catalog.Permission{}
	if out.Key != nil {
		rights[out.Key.ID] = catalog.AllPermissions
	}
	_, _, err = o.Store.CreateBucket(ctx, control.NewBucket{Name: in.Bucket, Keys: rights, Settings: o.Buckets.DefaultSettings()})
	if errors.Is(err, catalog.ErrNameTaken) {
		return nil
	}
	out.MadeBucket = err == nil
	return err
}

// Init runs Bootstrap at an operator's request, in a cluster of separate processes whose admin
// service is already running. An existing access key gets the new secret only if formerSecret
// matches its current secret. The bucket is created only together with the key.
func (o *Ops) Init(ctx context.Context, in BootstrapInput, formerSecret string) (out Bootstrapped, receipt ops.Receipt, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return out, receipt, err
	}
	if v.Cluster.ID == "" {
		return out, receipt, fault.New(fault.Unavailable, "the admin service is still starting")
	}
	in.Region, in.ReplicationFactor, in.PartitionBits = v.Cluster.Region, v.Cluster.ReplicationFactor, v.Cluster.PartitionBits
	deleted, err := o.Store.WasKey(ctx, in.AccessKey)
	if err != nil {
		return out, receipt, err
	}
	switch k := v.Key(in.AccessKey); {
	case k != nil && subtle.ConstantTimeCompare([]byte(k.Secret), []byte(formerSecret)) == 1:
		in.Bucket = ""
	case k != nil || deleted:
		in.AccessKey, in.SecretKey, in.Bucket, in.LeaveKeys = "", "", "", true
	}
	if out, err = o.Bootstrap(ctx, in); err != nil {
		return out, receipt, err
	}
	out.KeyDeleted = deleted
	v = o.View()
	if out.MadeLayout {
		o.Layouts.RecordHistory(ctx, v.Layout)
	}
	receipt, err = o.Done(ctx, v.Revision, nil)
	return out, receipt, err
}
