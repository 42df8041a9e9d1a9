// Package remotes manages the targets of bucket replication.
package remotes

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/keyring"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Ops holds the dependencies of the use cases. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Rows  metaapi.Rows
	Seals *keyring.Manager
}

// remoteChange creates a replication target, or updates the target with the same URL or name. Empty
// fields stay unchanged.
type remoteChange struct {
	adminv2.ReplicationTargetChange
	// identity is the identity that the target reported to probeRemote.
	identity replication.Identity
	// forbidsPlaintext is set by putRemote if the change withdraws an earlier AcceptPlaintext.
	forbidsPlaintext bool
}

// RemoteSet is the result of SetRemote.
type RemoteSet struct {
	ops.Receipt
	Bucket *catalog.Bucket
	Remote *catalog.Remote
	// Mode is empty if the target was not probed.
	Mode replication.Mode
	// SharedWith names the other buckets that replicate the same object keys to this target.
	// SharedWith is set only for an unversioned target.
	SharedWith []string
	// Limitations describes the features of the bucket that the target does not preserve.
	Limitations []string
}

// SetRemote creates or updates a replication target. New credentials, a new region or new CA
// certificates are tested against the target first. Errors: Invalid, also if the target cannot be
// used; NotFound.
func (o *Ops) SetRemote(ctx context.Context, id object.BucketID, change adminv2.ReplicationTargetChange) (set RemoteSet, err error) {
	in := remoteChange{ReplicationTargetChange: change}
	b, _, err := o.Store.Bucket(ctx, id)
	if err != nil {
		return set, err
	}

	r, err := o.putRemote(b, &in)
	if err != nil {
		return set, err
	}
	if in.SecretAccessKey != "" || in.Region != "" || in.Authority != "" {
		if err := o.probeRemote(ctx, b, r, &in, &set); err != nil {
			return set, err
		}
	}

	set.Bucket, set.Receipt, err = o.UpdateRoutes(ctx, id, func(b *catalog.Bucket) (err error) {
		r, err = o.putRemote(b, &in)
		return err
	})
	if err == nil {
		set.Remote = set.Bucket.Remote(r.ID)
	}
	if err == nil && set.Mode == replication.Latest {
		set.SharedWith = o.bucketsSharingTarget(set.Bucket, set.Remote)
	}
	return set, err
}

// putRemote applies the change to a bucket's record, and returns the target within that record.
func (o *Ops) putRemote(b *catalog.Bucket, in *remoteChange) (*catalog.Remote, error) {
	r, err := o.findOrAddRemote(b, in)
	switch {
	case err != nil:
		return nil, err
	case (in.AccessKeyID == "") != (in.SecretAccessKey == "") || in.SecretAccessKey == "" && r.Secret == "":
		return nil, fault.New(fault.Invalid, "specify an access key of the other store, and its secret")
	case len(in.AccessKeyID) > catalog.MaxRemoteKey || len(in.SecretAccessKey) > catalog.MaxRemoteKey || len(in.Authority) > catalog.MaxAuthority:
		return nil, fault.New(fault.Invalid, "a key and its secret have at most %d bytes each, certificates %d KiB", catalog.MaxRemoteKey, catalog.MaxAuthority>>10)
	case !catalog.ValidRemoteCredential(in.AccessKeyID) || !catalog.ValidRemoteCredential(in.SecretAccessKey):
		return nil, fault.New(fault.Invalid, "a key and its secret are ASCII, without spaces")
	case !catalog.RemoteRegion.MatchString(in.Region):
		return nil, fault.New(fault.Invalid, "%.100q is not a valid region name", in.Region)
	}

	r.Region = cmp.Or(in.Region, r.Region)
	r.Authority = cmp.Or(in.Authority, r.Authority)
	r.KeyID = cmp.Or(in.AccessKeyID, r.KeyID)
	r.Secret = cmp.Or(in.SecretAccessKey, r.Secret)
	r.Identity = cmp.Or(string(in.identity), r.Identity)
	if in.AcceptPlaintext != nil && *in.AcceptPlaintext == r.EncryptedOnly {
		r.EncryptedOnly = !*in.AcceptPlaintext
		in.forbidsPlaintext = r.EncryptedOnly
		r.Compare("") // sends the versions that were held back
	}
	if in.Limit != nil {
		r.Limit = allowance.Line{TimeZone: in.Limit.TimeZone, Send: in.Limit.Send}
		if err := r.Limit.Validate(); err != nil {
			return nil, err
		}
	}

	if in.Rule == nil {
		return r, nil
	}
	c := in.Rule
	return r, putRule(b, r, setting.ReplicationRule{Prefix: c.Prefix, Tags: c.Tags, OnlyNew: c.OnlyNew, Markers: c.Markers, Deletes: c.Deletes, StorageClass: c.StorageClass})
}

func (o *Ops) findOrAddRemote(b *catalog.Bucket, in *remoteChange) (*catalog.Remote, error) {
	if in.URL == "" {
		return findRemote(b, in.Name)
	}

	u, err := url.Parse(in.URL)
	if err != nil || !catalog.ValidRemoteURL(u) {
		return nil, fault.New(fault.Invalid, "a target must be a URL such as https://s3.example.org/bucket, without credentials")
	}

	r := catalog.Remote{Name: in.Name, EncryptedOnly: true, Created: o.Now().UTC(), Endpoint: u.Scheme + "://" + strings.ToLower(u.Host), Bucket: strings.Trim(u.Path, "/")}
	var ids []string
	for i := range b.Remotes {
		if have := &b.Remotes[i]; have.URL() == r.URL() {
			if in.Name != "" && in.Name != have.Name {
				return nil, fault.New(fault.Invalid, "the bucket has this target already, under the name %s", have.Name)
			}
			return have, nil
		}
		ids = append(ids, b.Remotes[i].ID)
	}

	if host := strings.TrimLeft(u.Hostname(), ":"); r.Name == "" {
		r.Name = host
		for n := 2; b.Remote(r.Name) != nil; n++ {
			r.Name = host + "-" + strconv.Itoa(n)
		}
	}

	switch {
	case !catalog.RemoteName.MatchString(r.Name):
		return nil, fault.New(fault.Invalid, "the name of a target has up to 100 letters, digits, dots and hyphens")
	case b.Remote(r.Name) != nil:
		return nil, fault.New(fault.Invalid, "the bucket has a target %s at another address: remove that target first, or choose another name", r.Name)
	case len(b.Remotes) >= catalog.MaxRemotes:
		return nil, fault.New(fault.Invalid, "a bucket has at most %d targets", catalog.MaxRemotes)
	}

	r.ID = replication.NewID(ids)
	b.Remotes = append(b.Remotes, r)
	return &b.Remotes[len(b.Remotes)-1], nil
}

// findRemote returns the bucket's replication target with the given name or id. Errors: NotFound.
func findRemote(b *catalog.Bucket, name string) (*catalog.Remote, error) {
	if r := b.Remote(name); r != nil {
		return r, nil
	}
	return nil, fault.New(fault.NotFound, "the bucket has no target %.100q: see hangar replicate list", name)
}

// putRule adds a replication rule for a target with the highest priority, or replaces the target's
// rule with the same filter.
func putRule(b *catalog.Bucket, r *catalog.Remote, rule setting.ReplicationRule) error {
	rules := slices.Clone(b.Replication)
	rule.Destination = r.ARN()
	same := slices.IndexFunc(rules, func(have setting.ReplicationRule) bool {
		return b.Destination(have.Destination) == r && have.Prefix == rule.Prefix && slices.Equal(have.Tags, rule.Tags)
	})
	if same >= 0 {
		rule.ID, rule.Priority = rules[same].ID, rules[same].Priority
		rules[same] = rule
	} else {
		rule.ID = r.Name
		for n := 2; slices.ContainsFunc(rules, func(have setting.ReplicationRule) bool { return have.ID == rule.ID }); n++ {
			rule.ID = r.Name + "-" + strconv.Itoa(n)
		}
		for _, have := range rules {
			rule.Priority = max(rule.Priority, have.Priority+1)
		}
		rules = append(rules, rule)
	}

	change, err := setting.Of("replication", rules)
	if err != nil {
		return err
	}
	return b.Apply(change)
}

// probeTimeout bounds all test requests to a replication target. probeTimeout is shorter than the
// timeout of an API request.
const probeTimeout = 25 * time.Second

// probeRemote tests a replication target. It stores the replication mode and the limitations in the
// RemoteSet, and stores the region that the target reports in the remoteChange.
func (o *Ops) probeRemote(ctx context.Context, b *catalog.Bucket, r *catalog.Remote, in *remoteChange, set *RemoteSet) (err error) {
	defer func() {
		if _, ok := errors.AsType[*remote.Error](err); ok {
			err = fault.New(fault.Invalid, "%s cannot be used: %v", r.URL(), err)
		}
	}()

	if err := o.View().CheckSecret(r.Secret); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	target, err := remote.Open(addressOf(r))
	if err != nil {
		return err
	}
	defer target.Close()

	prefix := ""
	guessed := target.Region()
	if rules := b.RulesFor(r.ID); len(rules) > 0 {
		prefix = rules[0].Prefix
	}

	can, err := target.Examine(ctx, prefix, false)
	if err != nil {
		return err
	}
	if target.Region() != guessed {
		in.Region = target.Region()
	}

	set.Mode = replication.ModeOf(b.Versioning != setting.Unversioned, can.Versions, can.Replicas)
	own := replication.IdentityOf(o.View().Cluster.ID, b.ID)
	in.identity = replication.ParseIdentity(can.Identity)
	if in.identity == own {
		return fault.New(fault.Invalid, "%s is this bucket itself", r.URL())
	}
	if can.ReplicatesToBucket(string(own), o.View().GlobalAliases(b.ID)) && set.Mode != replication.Replicas {
		return fault.New(fault.Invalid, "%v", replication.ErrUnsafe)
	}
	if Encrypts(o.View()) && r.EncryptedOnly && !in.forbidsPlaintext { // a refusal would leave the consent in force
		err := target.CheckEncryption(ctx)
		if errors.Is(err, remote.ErrPlaintext) {
			return fault.New(fault.Invalid, "this store encrypts its objects, and %s would store them in plaintext: %s", r.URL(), replication.PlaintextAdvice)
		}
		if err != nil {
			return err
		}
	}
	set.Limitations = limitations(ctx, b, target)
	return nil
}

// Encrypts reports whether the cluster encrypts objects at rest. It checks the keyring too, because the
// cluster record lists a root key only some time after a gateway has begun to use it.
func Encrypts(v *control.View) bool { return v.Seals().Seals() || len(v.Cluster.Seals) > 0 }

// limitations probes which features a target preserves. A failed probe does not reject the target,
// because each replicated object is checked too.
func limitations(ctx context.Context, b *catalog.Bucket, target *remote.Bucket) []string {
	err := target.Probe(ctx)
	traits := maps.Clone(target.Traits())
	if b.ObjectLock == nil {
		delete(traits, remote.Locks)
	}
	found := remote.Limitations(traits)
	if err != nil {
		found = append(found, "Not all features of the target could be tested: "+err.Error())
	}
	return found
}

// UpdateRoutes changes a bucket's record, and requests a full comparison of the bucket with each
// replication target whose rules have changed. updateRoutes requests a second comparison once every
// gateway queues writes by the new rules. The first comparison can miss an object that a gateway
// with the old rules writes without queueing it for replication.
func (o *Ops) UpdateRoutes(ctx context.Context, id object.BucketID, change func(*catalog.Bucket) error) (*catalog.Bucket, ops.Receipt, error) {
	var changed []string
	ask := func(b *catalog.Bucket) {
		for _, id := range changed {
			if r := b.Remote(id); r != nil {
				r.Compare("")
			}
		}
	}

	b, rev, err := o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		before := map[string]setting.Replication{}
		for _, r := range b.Remotes {
			before[r.ID] = b.RulesFor(r.ID)
		}

		if err := change(b); err != nil {
			return err
		}
		changed = nil
		for _, r := range b.Remotes {
			if rules := b.RulesFor(r.ID); len(rules) > 0 && !reflect.DeepEqual(rules, before[r.ID]) {
				changed = append(changed, r.ID)
			}
		}
		ask(b)
		return b.ValidDestinations()
	})

	receipt, err := o.Done(ctx, rev, err)
	if err != nil || len(changed) == 0 {
		return b, receipt, err
	}

	b, rev, err = o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error { ask(b); return nil })
	receipt, err = o.Done(ctx, rev, err)
	return b, receipt, err
}

// RemoveRemote stops the replication to a target, and leaves the replicated objects at the target.
// If withRules is true, RemoveRemote also removes the target's rules. If withRules is false,
// RemoveRemote refuses to remove a target that has rules. Errors: NotFound, Conflict.
func (o *Ops) RemoveRemote(ctx context.Context, id object.BucketID, name string, withRules bool) (ops.Receipt, error) {
	_, receipt, err := o.UpdateRoutes(ctx, id, func(b *catalog.Bucket) error {
		r, err := findRemote(b, name)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(b.Replication), func(rule setting.ReplicationRule) bool { return b.Destination(rule.Destination) == r })
		if len(others) < len(b.Replication) && !withRules {
			return fault.New(fault.Conflict, "replication rules of the bucket still name the target")
		}
		gone := r.ID
		b.Replication, b.Remotes = others, slices.DeleteFunc(b.Remotes, func(have catalog.Remote) bool { return have.ID == gone })
		return nil
	})
	return receipt, err
}

// CompareRemote requests a full comparison of a bucket with a target, which also repairs the
// differences. Errors: NotFound, Conflict, Invalid.
func (o *Ops) CompareRemote(ctx context.Context, id object.BucketID, order adminv2.ReplicationTargetName) (ops.Receipt, error) {
	resolve := catalog.Resolution(order.Resolve)
	if resolve != "" && resolve != catalog.Fetch && resolve != catalog.Force {
		return ops.Receipt{}, fault.New(fault.Invalid, "resolve must be %s, %s or absent", catalog.Fetch, catalog.Force)
	}

	if order.RestoredFrom.IsZero() && o.View().Cluster.BucketInStandby(id) {
		return ops.Receipt{}, fault.New(fault.Conflict, "the bucket was restored from another store, and is in standby: if it replaces the original, run hangar promote")
	}

	_, rev, err := o.Store.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		r, err := findRemote(b, order.Name)
		if err != nil {
			return err
		}
		r.Compare(resolve)
		if !order.RestoredFrom.IsZero() { // also for a target without rules, because rules may be added again
			r.RestoredFrom = order.RestoredFrom.UTC()
			r.RestoredRound = r.Round
		} else if len(b.RulesFor(r.ID)) == 0 {
			return fault.New(fault.Conflict, "no rule of the bucket names the target %s: add a rule with hangar replicate add", r.Name)
		}
		return nil
	})
	return o.Done(ctx, rev, err)
}

// Route returns the handle for the rows that hold a target's replication queue and state.
func (o *Ops) Route(b *catalog.Bucket, r *catalog.Remote) (replication.Route, error) {
	return replication.Route{Rows: o.Rows, Bucket: b.ID, Target: r.ID}, ops.NeedRows(o.Rows)
}

// RemoteStatus returns the replication status and lag of a target.
func (o *Ops) RemoteStatus(ctx context.Context, b *catalog.Bucket, r *catalog.Remote) (replication.Status, error) {
	route, err := o.Route(b, r)
	if err != nil {
		return replication.Status{}, err
	}
	return route.Status(ctx, r.Round)
}
