package controlmerge

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/buckets"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Ops holds the dependencies of a merge. It is safe for concurrent use.
type Ops struct {
	*ops.Cluster
	Buckets *buckets.Ops
	IAM     *iam.Manager
	// RetireRoot retires a root key, unless some process has no other.
	RetireRoot func(context.Context, sealkey.ID) error
}

// comparison is a merge of the copies into one state of the store.
type comparison struct {
	adminv2.ControlMerge
	copies  []*formerCopy // only the unmerged ones
	retired []sealkey.ID  // the root keys that they have retired
	ours    records
	sources []source
}

// Merge lists the changes that the store has missed, and with q.Plan makes them. It can be repeated after
// any failure. Errors: Conflict if a digest is not that of the current changes.
func (o *Ops) Merge(ctx context.Context, q adminv2.ControlMergeOrder) (adminv2.ControlMerge, error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return adminv2.ControlMerge{}, err
	}
	copies, unreadable, err := o.findCopies(ctx, v)
	if err != nil {
		return adminv2.ControlMerge{}, err
	}
	c, err := o.compare(ctx, copies, unreadable)
	if err != nil || q.Plan == "" {
		return c.ControlMerge, err
	}
	if q.Plan != c.Plan || q.Consent != "" && q.Consent != c.Consent {
		return c.ControlMerge, fault.New(fault.Conflict, "keys, buckets or their former copies have changed since the preview, and nothing was merged: run hangar recover again")
	}

	kept, err := o.uniteKeyrings(ctx, c)
	if err != nil {
		return c.ControlMerge, err
	}
	if err := o.writeRecords(ctx, c, q.Consent != ""); err != nil {
		return c.ControlMerge, err
	}

	left, err := o.compare(ctx, copies, unreadable)
	if err != nil {
		return c.ControlMerge, err
	}
	for i, change := range left.Changes {
		if reason, failed := kept[change.Record]; failed {
			left.Changes[i].Action = adminv2.ControlManual
			left.Changes[i].Text += " (" + reason + ")"
		}
	}
	if len(left.Changes) > 0 && !q.AcceptLoss {
		return left.ControlMerge, nil
	}
	return left.ControlMerge, o.markMerged(ctx, c.copies)
}

// HasOpenChanges reports whether a former copy has changes that are neither made nor given up.
func (o *Ops) HasOpenChanges(ctx context.Context) (bool, error) {
	preview, err := o.Merge(ctx, adminv2.ControlMergeOrder{})
	return len(preview.Changes) > 0, err
}

// compare previews the merge into the current state.
func (o *Ops) compare(ctx context.Context, copies []*formerCopy, unreadable []adminv2.ControlChange) (c comparison, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return c, err
	}
	c.Changes = slices.Clone(unreadable)
	c.copies = unmerged(copies, v.Lineage())
	if len(c.copies) == 0 {
		return c, nil
	}

	var states []*control.Copy
	var digests [][sha256.Size]byte
	for _, former := range c.copies {
		states = append(states, former.Copy)
		digests = append(digests, former.digest)
	}
	ring, err := v.UnitedSeals(states)
	if err != nil {
		return c, err
	}
	c.compareKeyrings(v.Seals(), ring)
	if err := c.decode(v, copies, ring); err != nil {
		return c, err
	}

	_, changes := merge(c.ours, c.sources, options{now: o.Now(), newSecret: catalog.NewSecret})
	c.Changes = append(c.Changes, changes...)
	c.Plan = digest("plan", digests, c.Changes)
	grants := slices.DeleteFunc(changes, func(change adminv2.ControlChange) bool { return change.Action != adminv2.ControlGrant })
	if len(grants) > 0 {
		c.Consent = digest("consent", digests, grants)
	}
	return c, nil
}

func digest(parts ...any) string { return fmt.Sprintf("%.8x", sha256.Sum256(encode(parts))) }

// decode fills in the records of the store, and those of each copy and its base.
func (c *comparison) decode(v *control.View, all []*formerCopy, ring *sealkey.Ring) error {
	ours, err := v.Snapshot()
	if err != nil {
		return err
	}
	c.ours = ours.Records

	lineage := v.Lineage()
	for _, former := range c.copies {
		var s source
		if s.theirs, err = former.Snapshot(ring); err != nil {
			return fault.Wrap(fault.KindOf(err), err, "%s", former)
		}
		if i := slices.IndexFunc(all, func(base *formerCopy) bool { return base.lineage.IsBaseOf(lineage, former.lineage) }); i >= 0 {
			base, err := all[i].Snapshot(ring)
			if err != nil {
				return fault.Wrap(fault.KindOf(err), err, "%s", all[i])
			}
			s.base = base.Records
		}
		c.sources = append(c.sources, s)
	}
	return nil
}

// writeRecords stores the result of the merge, and waits until it is in effect.
func (o *Ops) writeRecords(ctx context.Context, c comparison, consent bool) error {
	merged, _ := merge(c.ours, c.sources, options{consent: consent, now: o.Now(), newSecret: catalog.NewSecret})
	var deletedKeys []string
	for _, id := range sortedIDs(merged, nil) {
		was, next := c.ours[id], merged[id]
		if same(was, next) {
			continue
		}
		if id.Kind == control.KindKey && next == nil {
			deletedKeys = append(deletedKeys, id.Name)
		} else if err := o.writeRecord(ctx, id, was, next); err != nil {
			return err
		}
	}

	// These come last, because each also changes the records that refer to the key.
	for _, id := range deletedKeys {
		if _, err := o.IAM.Keys.DeleteKey(ctx, id); err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	if err := o.IAM.RecomputeUsers(ctx); err != nil {
		return err
	}

	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return err
	}
	_, err = o.Settle(ctx, v.Revision)
	return err
}

func (o *Ops) writeRecord(ctx context.Context, id control.RecordID, was, next any) error {
	old, _ := was.(*catalog.Bucket)
	bucket, _ := next.(*catalog.Bucket)
	if old != nil && old.Versioning == setting.Unversioned && bucket.Versioning != setting.Unversioned {
		// Gateways must stop their blind writes before a bucket has versions, which Set waits for.
		change := setting.Change{Name: "versioning", Value: encode(bucket.Versioning)}
		if _, err := o.Buckets.Set(ctx, old.ID, []setting.Change{change}); err != nil {
			return err
		}
		now, _, err := o.Store.Bucket(ctx, old.ID)
		if err != nil {
			return err
		}

		expected := clone(old)
		for _, b := range []*catalog.Bucket{expected, bucket} {
			b.Guarded = true
			b.Versioning = now.Versioning
			b.HistoryFrom = now.HistoryFrom
		}
		was = expected
	}

	_, err := o.Store.ReplaceRecord(ctx, id, was, next)
	if fault.Is(err, fault.Conflict) {
		return fault.New(fault.Conflict, "%s %s was changed during the merge: run hangar recover again", id.Kind, id.Name)
	}
	return err
}

func (o *Ops) markMerged(ctx context.Context, copies []*formerCopy) error {
	for _, c := range copies {
		revision, err := o.Store.MarkMerged(ctx, c.lineage)
		if _, err := o.Propagate(ctx, revision, err); err != nil {
			return err
		}
	}
	return nil
}
