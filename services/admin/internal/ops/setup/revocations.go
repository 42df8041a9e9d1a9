package setup

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Revocations returns the revocations of configured keys, which a backup must keep: the store that
// restores it usually starts with the same apply file and variables.
func (o *Ops) Revocations() adminapi.Revocations {
	v := o.View()
	d := v.Defaults
	withdrawn := slices.DeleteFunc(slices.Clone(d.Keys), func(id string) bool { return v.Key(id) != nil })
	withdrawn = slices.AppendSeq(append(withdrawn, d.Revoked...), maps.Keys(d.RevokedSecrets))
	for _, k := range v.ConfiguredKeys() {
		if k.Expired(o.Now()) {
			withdrawn = append(withdrawn, k.ID)
		}
	}

	slices.Sort(withdrawn)
	return adminapi.Revocations{Withdrawn: slices.Compact(withdrawn), Revoked: d.Revoked, Secrets: d.RevokedSecrets}
}

// revocation holds what a backup says about one configured key.
type revocation struct {
	id string
	// saved is the backup's key, or nil if it was deleted.
	saved *catalog.Key
	// secrets has the fingerprints of the revoked secrets.
	secrets []string
	// declared means that the key was deleted by hand although an apply file declared it.
	declared bool
}

// repeatRevocations revokes the secrets that the cluster of a backup had revoked, and keeps this
// cluster's configuration from setting them again. It returns the ids of the keys that had such a secret.
func (o *Ops) repeatRevocations(ctx context.Context, in adminapi.Revoke) (affected []string, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return nil, err
	}

	saved := map[string]*catalog.Key{}
	for _, r := range in.Keys {
		k, err := v.DecodeKey(r)
		if err != nil {
			return nil, fault.Wrap(fault.Invalid, err, "record %q", r.Key)
		}
		saved[k.ID] = k
	}

	for _, id := range in.Revocations.Withdrawn {
		r := revocation{id, saved[id], in.Revocations.Secrets[id], slices.Contains(in.Revocations.Revoked, id)}
		found, err := o.repeatRevocation(ctx, v, r, in.DryRun)
		if err != nil {
			return nil, fmt.Errorf("revoking the old secret of the access key %s: %w", id, err)
		}
		if found {
			affected = append(affected, id)
		}
	}
	return affected, nil
}

func (o *Ops) repeatRevocation(ctx context.Context, v *control.View, r revocation, dryRun bool) (affected bool, err error) {
	k := v.Key(r.id)
	if k != nil && k.IsOwner() || r.saved != nil && control.Unopened(r.saved.Secret) {
		return false, nil // each start sets the root user's secret, and the restore reports a missing root key
	}

	revoked := slices.Clone(r.secrets)
	if r.saved != nil && len(revoked) > 0 { // the original may have set a secret again on purpose
		current := control.Fingerprint(r.id, r.saved.Secret)
		revoked = slices.DeleteFunc(revoked, func(f string) bool { return f == current })
	}
	affected = k != nil && len(revoked) > 0 && slices.Contains(revoked, control.Fingerprint(r.id, k.Secret))

	// A disabling is repeated only once, so that a later restore leaves a key that was enabled here.
	if r.saved != nil && r.saved.Expired(o.Now()) {
		if mark := fmt.Sprint("disabled ", r.saved.Generation()); !slices.Contains(v.Defaults.RevokedSecrets[r.id], mark) {
			revoked = append(revoked, mark)
			affected = affected || k != nil && k.Secret == r.saved.Secret && !k.Expired(o.Now())
		}
	}
	if dryRun {
		return affected && !k.Expired(o.Now()), nil
	}

	switch {
	case r.saved == nil && (k == nil || affected):
		err = o.keepDeleted(ctx, r, affected)
	case affected:
		err = o.copyCredentials(ctx, r.saved)
	}
	if err != nil {
		return false, err
	}
	return affected, o.Store.AddRevokedSecrets(ctx, r.id, revoked)
}

// keepDeleted deletes a key if it exists, and keeps the configuration from creating it.
func (o *Ops) keepDeleted(ctx context.Context, r revocation, exists bool) error {
	if exists {
		if _, err := o.IAM.Keys.DeleteKey(ctx, r.id); err != nil {
			return err
		}
	}
	if r.declared {
		return o.Store.SetRevoked(ctx, r.id, true)
	}
	return o.Store.NoteDefaults(ctx, r.id, "")
}

// copyCredentials gives a key the secrets of a backup's key, and disables it if that key is disabled or
// has expired. A new secret counts as a rotation, which the configuration does not undo.
func (o *Ops) copyCredentials(ctx context.Context, saved *catalog.Key) error {
	now := o.Now()
	_, rev, err := o.Store.UpdateKey(ctx, saved.ID, func(k *catalog.Key) error {
		if k.Secret != saved.Secret {
			k.Secret, k.Former, k.Renewed = saved.Secret, saved.FormerAt(now), now.UTC()
		}
		if saved.Expired(now) {
			k.SetExpiration(saved.Expires(now), now)
			k.Disable(saved.Disabled(), now)
		}
		return nil
	})
	_, err = o.Done(ctx, rev, err)
	return err
}
