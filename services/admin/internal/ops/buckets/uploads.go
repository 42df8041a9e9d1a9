package buckets

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

const scanRows = 1000

// CleanUploads throws away unfinished uploads of a bucket that began longer ago
// than age, and returns how many. One that somebody is completing right now is
// left alone. Blocks and block lists of what went are collected as those of any
// version that is gone. After an error it may have thrown away some; it can be
// repeated.
func (o *Ops) CleanUploads(ctx context.Context, bucket object.BucketID, age time.Duration) (removed int64, err error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return 0, err
	}
	if _, _, err := o.Store.Bucket(ctx, bucket); err != nil {
		return 0, err
	}
	now, err := o.ConfirmedTime(ctx)
	if err != nil {
		return 0, err
	}
	before, unreadable := now.Add(-age), []error(nil)
	r := metaapi.Range{Table: metaapi.Uploads, Bucket: bucket, Limit: scanRows}
	for {
		page, err := o.dropUploads(ctx, r, func(u upload) (bool, error) { return !u.started.After(before), nil })
		removed, unreadable = removed+page.removed, append(unreadable, page.unreadable...)
		if err == nil && !page.more && age <= idleDays*24*time.Hour {
			o.abandoned.set(bucket, 0)
		}
		if err != nil || !page.more {
			return removed, errors.Join(append(unreadable, err)...)
		}
		r = page.next
	}
}

// droppedPage is what became of a page of unfinished uploads.
type droppedPage struct {
	scanned int
	removed int64
	// unreadable are the errors of rows that are Corrupt; they are left.
	unreadable []error
	// next begins the page behind this one, if there are more.
	next metaapi.Range
	more bool
}

// dropUploads throws away those of a page of unfinished uploads that are old.
// After an error it may have thrown away some.
func (o *Ops) dropUploads(ctx context.Context, r metaapi.Range, old func(upload) (bool, error)) (p droppedPage, err error) {
	page, err := o.Rows.Scan(ctx, r)
	if err != nil {
		return p, err
	}
	p.next = r
	p.scanned = len(page.Entries)
	uploads := versions.Uploads{Rows: o.Rows, Now: o.Now}
	for _, e := range page.Entries {
		done, err := o.dropUpload(ctx, uploads, r.Bucket, e, old)
		switch {
		case fault.Is(err, fault.Corrupt):
			p.unreadable = append(p.unreadable, err)
		case err != nil:
			return p, err
		case done:
			p.removed++
		}
		p.next.FromKey, p.next.FromSub, p.next.FromExcluded = e.Key, e.Sub, true
	}
	p.more = page.More && len(page.Entries) > 0
	return p, nil
}

func (o *Ops) dropUpload(ctx context.Context, uploads versions.Uploads, bucket object.BucketID, e metaapi.Entry, old func(upload) (bool, error)) (done bool, err error) {
	head, err := record.DecodeUploadHead(e.Head)
	if err != nil {
		return false, err
	}
	id, err := record.ParseUploadSub(e.Sub)
	if err != nil {
		return false, err
	}
	if due, err := old(upload{e.Key, id, head.Started}); !due {
		return false, err
	}
	if head.CompletingUntil.After(uploads.Now()) {
		return false, nil
	}
	held, err := uploads.Hold(ctx, bucket, e.Key, id)
	if fault.Is(err, fault.NotFound) {
		return false, nil // it ended meanwhile
	}
	if err != nil {
		return false, err
	}

	err = uploads.Remove(ctx, held)
	if o.Blocks != nil { // without a hint, the block nodes would take the parts for lost rows
		o.Blocks.Release(ctx, blockapi.Released{Bucket: bucket, Key: e.Key, Version: id})
	}
	return true, err
}
