package setup

import (
	"bytes"
	"context"
	"encoding/json"
	"reflect"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// PortableRecords returns the records of the control state that belong in a backup.
func (o *Ops) PortableRecords(ctx context.Context) ([]control.Record, error) {
	if err := o.Remotes.ForgetReconciledRestores(ctx); err != nil { // a backup must work while the control state is read-only
		o.Log.WarnContext(ctx, "after a restore of this backup, deleted versions may be reported as newer data of a replication target", "error", err)
	}

	return o.Mirror.Portable()
}

// AdoptRecords imports the control records of a backup: see control.Store.Adopt. Existing buckets
// get the backup's settings only if in.Settings is true, because the backup's lifecycle rules may
// have caused the data loss.
func (o *Ops) AdoptRecords(ctx context.Context, in adminapi.ControlRecords) (out adminapi.ImportedRecords, r ops.Receipt, err error) {
	if in.Revoke != nil {
		if out.Revoked, err = o.repeatRevocations(ctx, in.Cluster, *in.Revoke); err != nil {
			return out, r, err
		}
	}
	if out.Replaced, err = o.reclaimNames(ctx, in); err != nil {
		return out, r, err
	}

	done, err := o.Store.Adopt(ctx, in.Records, in.Revive)
	if err != nil {
		return out, r, err
	}

	out.Written = done.Written
	out.Deleted = append([]string{}, done.Deleted...)
	r.Everywhere = true
	if done.Revision > 0 {
		if r, err = o.Settle(ctx, done.Revision); err != nil {
			return out, r, err
		}
	}

	if done.Written > 0 && slices.ContainsFunc(in.Records, o.isPerson) { // a backup of release 1.2 has no records of names
		if err := o.IAM.RecordExistingNames(ctx, o.View()); err != nil {
			return out, r, err
		}
	}

	saved := map[string]json.RawMessage{}
	for _, record := range in.Records {
		saved[record.Key] = record.Value
	}

	for _, k := range done.Kept {
		left := adminapi.KeptRecord{Key: k.Key, Fields: k.Fields}
		if i := slices.Index(k.Fields, "remotes"); i >= 0 && o.sameTargets(control.Record{Key: k.Key, Value: saved[k.Key]}) {
			left.Fields = slices.Delete(k.Fields, i, i+1)
		}
		if in.Settings && control.IsBucket(k.Key) {
			if left, err = o.adoptSettings(ctx, left, saved[k.Key]); err != nil {
				return out, r, err
			}
		}
		if len(left.Fields) > 0 {
			out.Kept = append(out.Kept, left)
		}
	}
	return out, r, nil
}

func (o *Ops) isPerson(r control.Record) bool {
	id, isKey := r.KeyID()
	return isKey && o.View().Key(id).Person() != nil
}

// sameTargets reports whether a bucket has the same replication targets as its record in a backup.
// sameTargets ignores the state of the comparisons between bucket and target, which every restore
// changes.
func (o *Ops) sameTargets(saved control.Record) bool {
	want, err := control.DecodeBucket(saved)
	if err != nil {
		return false
	}
	have := o.View().Bucket(want.ID)
	return have != nil && slices.EqualFunc(have.Remotes, want.Remotes, func(a, b catalog.Remote) bool {
		return a.ID == b.ID && a.Name == b.Name && a.Endpoint == b.Endpoint && a.Bucket == b.Bucket && a.Region == b.Region &&
			a.KeyID == b.KeyID && a.Authority == b.Authority && reflect.DeepEqual(a.Limit, b.Limit)
	})
}

// adoptSettings applies the settings of a backup's record to an existing bucket, and returns the
// fields that still differ.
func (o *Ops) adoptSettings(ctx context.Context, k adminapi.KeptRecord, saved json.RawMessage) (left adminapi.KeptRecord, err error) {
	left.Key = k.Key
	want, err := control.DecodeBucket(control.Record{Key: k.Key, Value: saved})
	if err != nil {
		return left, err
	}

	have, _, err := o.Store.Bucket(ctx, want.ID)
	if err != nil {
		return left, err
	}

	if want.LeadingSlash == "" { // the backup predates the choice, on which newer objects depend
		want.LeadingSlash = have.LeadingSlash
	}

	for _, kind := range setting.Kinds() {
		name := kind.About().Name
		change, err := setting.Of(name, kind.Value(&want.Settings))
		if err != nil {
			return left, err
		}

		now, err := setting.Of(name, kind.Value(&have.Settings))
		if err != nil {
			return left, err
		}
		if bytes.Equal(now.Value, change.Value) {
			continue
		}

		// Event targets are not checked, because they may be configured later.
		_, err = o.Buckets.Configure(ctx, want.ID, []setting.Change{change}, func(*catalog.Bucket) error { return nil })
		if fault.Is(err, fault.Invalid) || fault.Is(err, fault.NotImplemented) {
			left.Fields = append(left.Fields, name)
			left.Why = err.Error()
			continue
		}
		if err != nil {
			return left, err
		}
	}

	for _, name := range k.Fields { // fields that are not settings, such as permissions, still differ
		if err := (setting.Change{Name: name}).Validate(); err != nil {
			left.Fields = append(left.Fields, name)
		}
	}
	return left, nil
}
