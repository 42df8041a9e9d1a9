package setup

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminapi"
)

// Revocations returns the revocations of configured keys, which a backup must keep: the store that
// restores it usually starts with the same apply file and variables.
func (o *Ops) Revocations() adminapi.Revocations {
	v := o.View()
	withdrawn := slices.Concat(v.Defaults.Revoked, slices.DeleteFunc(slices.Clone(v.Defaults.Keys), func(id string) bool { return v.Key(id) != nil }))
	for _, k := range v.ConfiguredKeys() {
		if !k.Renewed.IsZero() || k.Disabled() || k.Expired(o.Now()) {
			withdrawn = append(withdrawn, k.ID)
		}
	}

	slices.Sort(withdrawn)
	return adminapi.Revocations{Withdrawn: slices.Compact(withdrawn), Revoked: v.Defaults.Revoked}
}

// adoptRevocations keeps this cluster's configuration from creating the keys that the cluster of a
// backup had deleted. The backup's other keys have been imported before.
func (o *Ops) adoptRevocations(ctx context.Context, in adminapi.Revocations) error {
	for _, id := range in.Withdrawn {
		var err error
		if slices.Contains(in.Revoked, id) {
			err = o.Store.SetRevoked(ctx, id, true)
		} else if o.View().Key(id) == nil {
			err = o.Store.NoteDefaults(ctx, id, "")
		}
		if err != nil {
			return err
		}
	}
	return nil
}
