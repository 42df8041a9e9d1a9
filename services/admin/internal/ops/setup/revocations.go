package setup

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminapi"
)

// Revocations returns the deletions of configured keys, which a backup must keep: the store that
// restores it usually starts with the same apply file and variables.
func (o *Ops) Revocations() adminapi.Revocations {
	v := o.View()
	d := v.Defaults
	configured := slices.Compact(slices.Sorted(slices.Values(slices.Concat(d.Keys, d.Revoked))))
	absent := slices.DeleteFunc(configured, func(id string) bool { return v.Key(id) != nil })
	return adminapi.Revocations{Revoked: d.Revoked, Absent: absent}
}

// adoptRevocations repeats the revocations of a backup, and returns the ids of the deleted keys. It
// deletes only keys that this cluster's configuration has created. The cluster that made the backup, or
// has replaced it, knows better: it may have created a key again on purpose.
func (o *Ops) adoptRevocations(ctx context.Context, cluster string, in adminapi.Revocations) (deleted []string, err error) {
	if own := o.View().Cluster; len(in.Revoked)+len(in.Absent) == 0 || cluster == own.ID || slices.Contains(own.Replaced, cluster) {
		return nil, nil
	}

	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return nil, err
	}
	for _, id := range in.Revoked {
		if err := o.Store.SetRevoked(ctx, id, true); err != nil {
			return nil, err
		}
	}

	for _, id := range in.Absent {
		k := v.Key(id)
		switch {
		case k == nil && !slices.Contains(in.Revoked, id):
			err = o.Store.NoteDefaults(ctx, id, "")
		case k != nil && (len(k.Applied) > 0 || slices.Contains(v.Defaults.Keys, id)):
			_, err = o.Keys.DeleteKey(ctx, id)
			deleted = append(deleted, id)
		}
		if err != nil {
			return nil, err
		}
	}
	return deleted, nil
}
