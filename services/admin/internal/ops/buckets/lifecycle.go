package buckets

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lease"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// lifecycleCursor is how far a run over all buckets has come: it goes on in Bucket
// behind the upload (Key, Sub), or in the bucket behind it when Done.
type lifecycleCursor struct {
	Format int             `json:"format"`
	Bucket object.BucketID `json:"bucket"`
	Done   bool            `json:"done,omitempty"`
	Key    []byte          `json:"key,omitempty"`
	Sub    []byte          `json:"sub,omitempty"`
	// IdleBytes is the size of the abandoned uploads that have been found in Bucket, and stay.
	IdleBytes int64 `json:"idleBytes,omitempty"`
}

const (
	lifecycleFormat = 1
	// lifecycleRows is how many uploads a step looks at: to abort one takes
	// several writes, and a step should take less than a second.
	lifecycleRows = 100
)

// LifecycleStep does a piece of a run over all buckets: it examines lifecycleRows
// uploads or empty buckets, and aborts the uploads that judgeUpload finds due. It goes by
// the rules as they are when it begins, not by what this process last heard of
// them. Rows that cannot be read are left and told to note.
//
// A run begins only on the holder of lease.Lifecycle. Should two be at
// work all the same, they abort the same uploads, which does no harm.
func (o *Ops) LifecycleStep(ctx context.Context, cursor []byte, note func(error)) (work.Step, error) {
	if cursor == nil {
		if holder := lease.Lifecycle().Holder(o.Self, ops.Live(o.Fleet)); holder != o.Self {
			o.abandoned.clear()
			return work.Step{Done: true, Progress: "left to admin node " + holder.String()}, nil
		}
	}
	if err := ops.NeedRows(o.Rows); err != nil {
		return work.Step{}, err
	}
	at := readLifecycleCursor(cursor)
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return work.Step{}, err
	}
	if nextBucket(v, at) == nil {
		return work.Step{Cursor: cursor, Progress: "100 %", Done: true}, nil
	}
	now, err := o.ConfirmedTime(ctx)
	if errors.Is(err, process.ErrClockPaused) {
		return work.Step{Progress: err.Error(), Done: true}, nil
	}
	if err != nil {
		return work.Step{}, err
	}

	for budget := lifecycleRows; budget > 0; {
		b := nextBucket(v, at)
		if b == nil {
			return work.Step{Cursor: cursor, Progress: "100 %", Done: true}, nil
		}
		if b.ID != at.Bucket {
			at = lifecycleCursor{Format: lifecycleFormat, Bucket: b.ID}
		}

		scanned, err := o.expireUploads(ctx, b, &at, budget, now, note)
		if err != nil {
			return work.Step{}, err
		}
		budget -= max(scanned, 1)
	}

	cursor, err = json.Marshal(at)
	return work.Step{Cursor: cursor, Progress: lifecycleProgress(at.Bucket)}, err
}

// expireUploads judges up to limit uploads of a bucket, advances the cursor, and returns their number.
func (o *Ops) expireUploads(ctx context.Context, b *catalog.Bucket, at *lifecycleCursor, limit int, now time.Time, note func(error)) (int, error) {
	r := metaapi.Range{
		Table: metaapi.Uploads, Bucket: b.ID, Limit: limit,
		FromKey: string(at.Key), FromSub: string(at.Sub), FromExcluded: len(at.Sub) > 0,
	}
	page, err := o.dropUploads(ctx, r, func(u upload) (bool, error) {
		due, size, err := o.judgeUpload(ctx, b, u, now)
		at.IdleBytes += size
		return due, err
	})
	o.aborted.Add(page.removed)
	if page.removed > 0 {
		o.Log.InfoContext(ctx, "old uploads aborted by lifecycle rules or HANGAR_UPLOAD_EXPIRY", "bucket", b.ID, "uploads", page.removed)
	}
	for _, err := range page.unreadable {
		note(fault.Wrap(fault.Corrupt, err, "an unfinished upload in bucket %s", b.ID))
	}
	if err != nil {
		return 0, err
	}

	at.Key, at.Sub = []byte(page.next.FromKey), []byte(page.next.FromSub)
	at.Done = !page.more
	if at.Done {
		o.abandoned.set(b.ID, at.IdleBytes)
	}
	return page.scanned, nil
}

// readLifecycleCursor reads where a run goes on: at the beginning if another
// version wrote that.
func readLifecycleCursor(b []byte) (at lifecycleCursor) {
	if json.Unmarshal(b, &at) != nil || at.Format != lifecycleFormat {
		return lifecycleCursor{}
	}
	return at
}

// nextBucket returns the bucket in which a run continues, or nil at its end.
func nextBucket(v *control.View, at lifecycleCursor) *catalog.Bucket {
	for id := range v.BucketIDsFrom(at.Bucket) {
		if id == at.Bucket && at.Done {
			continue
		}
		if b := v.Bucket(id); b != nil {
			return b
		}
	}
	return nil
}

// lifecycleProgress says how far a run is: ids of buckets are random.
func lifecycleProgress(id object.BucketID) string {
	return fmt.Sprintf("%d %%", (int(id[0])*256+int(id[1]))*100/65536)
}

// AbortedUploads counts the uploads that lifecycle rules ended since the start.
func (o *Ops) AbortedUploads() int64 { return o.aborted.Load() }
