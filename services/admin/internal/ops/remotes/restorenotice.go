package remotes

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

// NoteRestore requests a comparison of the restored buckets with their replication targets, because
// restored rows are not queued for replication. After the restore, NoteRestore starts an encryption
// pass, so that the encryption status is accurate when the restore command ends.
func (o *Ops) NoteRestore(ctx context.Context, n adminapi.RestoreNotice) error {
	for _, id := range n.Buckets {
		b := o.View().Bucket(id)
		if b == nil {
			continue
		}

		for _, r := range b.Remotes {
			from := n.BackupBegan
			// A backup that was made while the replication target had newer data than the bucket lacks
			// the same writes as the previously restored backup.
			if r.RestoredRound != 0 && r.RestoredFrom.Before(from) && !o.reconciled(ctx, b, &r) {
				from = r.RestoredFrom
			}
			if _, err := o.CompareRemote(ctx, id, adminv2.ReplicationTargetName{Name: r.Name, RestoredFrom: from}); err != nil {
				return err
			}
		}
	}

	if !n.Ended || !o.View().Seals().Begun() {
		return nil
	}
	rev, err := o.Seals.EncryptImported(ctx)
	_, err = o.Done(ctx, rev, err)
	return err
}

// reconciled reports whether a comparison since the last restore has found that the replication
// target has nothing newer than the bucket. If the replication status cannot be read, the target is
// assumed to have newer data.
func (o *Ops) reconciled(ctx context.Context, b *catalog.Bucket, r *catalog.Remote) bool {
	status, err := o.RemoteStatus(ctx, b, r)
	if err != nil {
		o.Log.WarnContext(ctx, "cannot tell whether a replication target is ahead of its bucket", "target", r.Name, "error", err)
	}
	return err == nil && status.Reconciled == r.RestoredRound
}

// ForgetReconciledRestores clears the record of the last restore for each replication target that
// no longer has newer data than its bucket. A new backup would include the record of the restore,
// but not the result of the comparison with the target.
func (o *Ops) ForgetReconciledRestores(ctx context.Context) error {
	for _, b := range o.View().Replicated() {
		for _, r := range b.Remotes {
			if r.RestoredRound == 0 || !o.reconciled(ctx, b, &r) {
				continue
			}
			_, rev, err := o.Store.UpdateBucket(ctx, b.ID, func(b *catalog.Bucket) error {
				if now := b.Remote(r.ID); now != nil && now.RestoredRound == r.RestoredRound {
					now.RestoredFrom, now.RestoredRound = time.Time{}, 0
				}
				return nil
			})
			if _, err := o.Done(ctx, rev, err); err != nil {
				return err
			}
		}
	}
	return nil
}
