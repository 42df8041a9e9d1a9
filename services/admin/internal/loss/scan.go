package loss

import (
	"context"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// batchSize bounds the rows and versions of one batch, and checkConcurrency its concurrent checks.
	batchSize, checkConcurrency = 128, 8
)

// position is a place in the scan. It visits the unfinished uploads of each bucket before its objects,
// so that an upload that completes meanwhile is not missed. The zero value is the beginning.
type position struct {
	Bucket    object.BucketID `json:"b"`
	InObjects bool            `json:"o,omitempty"`
	// Key and Sub name the last row.
	Key []byte `json:"k,omitempty"`
	Sub []byte `json:"s,omitempty"`
	// Below, unless nil, is the sort key of the last version of an object that has further versions.
	Below *record.VersionName `json:"v,omitempty"`
	Done  bool                `json:"-"`
}

// item is a version, an unfinished upload, or the lost part of a version history.
type item struct {
	// position is where the scan continues after the item.
	position
	head   *record.ObjectHead // nil unless the item is a version
	latest bool
	upload object.VersionID
	// lostPages are the object's lost history pages. Without a head, the item stands for these pages.
	lostPages versions.LostPages
	// err is the result of the check: nil, Corrupt for lost content, or why the check failed.
	err error
}

func (p position) location() versions.Location {
	return versions.Location{Bucket: p.Bucket, Key: string(p.Key)}
}

// checkBatch checks about limit items after a position. A batch may be empty although others follow.
func (c checker) checkBatch(ctx context.Context, from position, limit int) (items []item, next position, err error) {
	items, next, err = c.listBatch(ctx, from, limit)
	if err != nil {
		return nil, from, err
	}

	var g errgroup.Group
	g.SetLimit(checkConcurrency)
	for i := range items {
		it := &items[i]
		g.Go(func() error {
			switch {
			case it.err != nil:
			case it.head == nil:
				it.err = c.checkUpload(ctx, it.location(), it.upload, func(_ blockapi.Owner, lost error) error { return lost })
			case !it.head.Marker:
				it.err = c.skipping(it.location(), it.lostPages).checkVersion(ctx, it.location(), it.head)
			}
			return ctx.Err()
		})
	}
	return items, next, g.Wait()
}

func (c checker) listBatch(ctx context.Context, from position, limit int) (items []item, next position, err error) {
	if c.View().Bucket(from.Bucket) == nil {
		return nil, c.bucketAfter(from.Bucket), nil
	}

	rows := metaapi.Range{
		Table: metaapi.Uploads, Bucket: from.Bucket, Limit: limit,
		FromKey: string(from.Key), FromSub: string(from.Sub), FromExcluded: len(from.Key) > 0 && from.Below == nil,
	}
	if from.InObjects {
		rows.Table = metaapi.Objects
	}
	page, err := c.store.Rows.Scan(ctx, rows)
	if err != nil {
		return nil, from, err
	}

	next = from
	for _, e := range page.Entries {
		next = position{Bucket: from.Bucket, InObjects: from.InObjects, Key: []byte(e.Key), Sub: []byte(e.Sub)}
		var below *record.VersionName
		if e.Key == string(from.Key) {
			below = from.Below
		}

		items = append(items, c.itemsOfRow(ctx, next, e.Head, below, limit)...)
		if len(items) >= limit {
			return items, items[len(items)-1].position, nil
		}
	}

	switch {
	case page.More:
		return items, next, nil
	case from.InObjects:
		return items, c.bucketAfter(from.Bucket), nil
	}
	return items, position{Bucket: from.Bucket, InObjects: true}, nil
}

// itemsOfRow returns the upload in a row, or up to limit of its versions after the sort key below. An
// item for the lost part of the version history precedes them.
func (c checker) itemsOfRow(ctx context.Context, row position, head []byte, below *record.VersionName, limit int) []item {
	if !row.InObjects {
		id, err := record.ParseUploadSub(string(row.Sub))
		return []item{{position: row, upload: id, err: err}}
	}

	latest, err := record.DecodeObjectHead(head)
	heads := []record.ObjectHead{latest}
	more := false
	var lost versions.LostPages
	if err == nil && metaapi.HasPast(head) {
		lost, err = c.store.ReadIntact(ctx, row.location(), func(s versions.Store) (err error) {
			heads, more, err = s.List(ctx, row.location(), below, limit)
			return err
		})
	}
	if err != nil { // only the latest version can be named
		return []item{{position: row, head: &latest, latest: true, err: err}}
	}

	var items []item
	if len(lost) > 0 {
		items = append(items, historyItem(row, lost))
	}
	for i := range heads {
		it := item{position: row, head: &heads[i], latest: i == 0 && below == nil, lostPages: lost}
		if more || i+1 < len(heads) {
			it.Below = new(heads[i].Place())
		}
		items = append(items, it)
	}
	return items
}

func (c checker) bucketAfter(last object.BucketID) position {
	for id := range c.View().BucketIDsFrom(last) {
		if id != last {
			return position{Bucket: id}
		}
	}
	return position{Done: true}
}
