package setup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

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
	secrets := map[string][]string{}
	maps.Copy(secrets, d.RevokedSecrets)
	for id, replaced := range d.ReplacedSecrets {
		secrets[id] = slices.Concat(replaced, secrets[id])
	}

	withdrawn := slices.DeleteFunc(slices.Clone(d.Keys), func(id string) bool { return v.Key(id) != nil })
	withdrawn = slices.AppendSeq(append(withdrawn, d.Revoked...), maps.Keys(secrets))
	for _, k := range v.ConfiguredKeys() {
		if k.Expired(o.Now()) {
			withdrawn = append(withdrawn, k.ID)
		}
	}

	slices.Sort(withdrawn)
	return adminapi.Revocations{Withdrawn: slices.Compact(withdrawn), Revoked: d.Revoked, Secrets: secrets}
}

// revocation is a backup's record of the revocations of one configured key.
type revocation struct {
	id string
	// saved is the backup's key, or nil if it was deleted.
	saved *catalog.Key
	// secrets has the fingerprints of the revoked secrets.
	secrets []string
	// declared means that the key was deleted by hand although an apply file declared it.
	declared bool
	// disabled means that the key was disabled or had expired at the time of the backup.
	disabled bool
}

// revokes reports whether the original had revoked a secret, and has not set it again on purpose.
func (r revocation) revokes(secret string) bool {
	return len(r.secrets) > 0 && (r.saved == nil || r.saved.Secret != secret) && slices.Contains(r.secrets, control.Fingerprint(r.id, secret))
}

// disables reports whether the original had disabled the secret of a usable key. Without the root key,
// any secret may be that one.
func (r revocation) disables(k *catalog.Key, now time.Time) bool {
	return r.disabled && !k.Expired(now) && (k.Secret == r.saved.Secret || control.Unopened(r.saved.Secret))
}

// endsGracePeriod reports whether a key still accepts a previous secret, unlike in the original.
func (r revocation) endsGracePeriod(k *catalog.Key, now time.Time) bool {
	former := k.FormerAt(now)
	if former == nil || r.saved != nil && r.saved.FormerAt(now) != nil && r.saved.Former.Secret == former.Secret {
		return false
	}
	return r.revokes(former.Secret)
}

// repeatRevocations revokes the secrets that the cluster of a backup had revoked, and keeps this
// cluster's configuration from setting them again. It returns the ids of the keys that had such a secret.
func (o *Ops) repeatRevocations(ctx context.Context, origin string, in adminapi.Revoke) (affected []string, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return nil, err
	}
	if origin == v.Cluster.ID || !in.AsOf.After(v.Defaults.RevokedAsOf[origin]) {
		return nil, nil // this cluster's keys are newer, and a revocation may have been undone on purpose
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
		r := revocation{id: id, saved: saved[id], secrets: in.Revocations.Secrets[id], declared: slices.Contains(in.Revocations.Revoked, id)}
		r.disabled = r.saved != nil && r.saved.Expired(in.AsOf)
		found, err := o.repeatRevocation(ctx, v.Key(id), r, in.DryRun)
		if err != nil {
			return nil, fmt.Errorf("revoking the old secret of the access key %s: %w", id, err)
		}
		if found {
			affected = append(affected, id)
		}
	}
	if in.Last && !in.DryRun {
		err = o.Store.SetRevokedAsOf(ctx, origin, catalog.Earlier(in.AsOf, o.Now().UTC())) // a future date would hide later backups
	}
	return affected, err
}

// repeatRevocation applies a revocation to this cluster's key k, which may be nil.
func (o *Ops) repeatRevocation(ctx context.Context, k *catalog.Key, r revocation, dryRun bool) (affected bool, err error) {
	if k != nil && k.IsOwner() { // each start sets its secret
		return false, nil
	}

	now := o.Now()
	current := k != nil && (r.revokes(k.Secret) || r.disables(k, now))
	affected = current || k != nil && r.endsGracePeriod(k, now)
	if dryRun {
		return affected && !k.Expired(now), nil
	}

	switch {
	case r.saved == nil && (k == nil || current):
		err = o.keepDeleted(ctx, r, current)
	case current:
		err = o.copyCredentials(ctx, r)
	case affected:
		_, _, err = o.IAM.Keys.EndOldSecret(ctx, r.id)
	}
	if err != nil {
		return false, err
	}
	return affected, o.Store.AddRevokedSecrets(ctx, r.id, r.secrets...)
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

// copyCredentials gives a key the secrets of a backup's key, and disables it if that key was
// unusable. A new secret counts as a rotation, which the configuration does not undo.
func (o *Ops) copyCredentials(ctx context.Context, r revocation) error {
	saved, now := r.saved, o.Now()
	_, rev, err := o.Store.UpdateKey(ctx, saved.ID, func(k *catalog.Key) error {
		if k.Secret != saved.Secret {
			k.Secret, k.Former, k.Renewed = saved.Secret, saved.FormerAt(now), now.UTC()
		}
		if r.disabled {
			k.SetExpiration(saved.Expires(now), now)
			k.Disable(saved.Disabled(), now)
		}
		return nil
	})
	_, err = o.Done(ctx, rev, err)
	return err
}
