package versions

import (
	"context"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// ContentHeads returns the heads in all content rows of an object. They have no attributes.
func (s Store) ContentHeads(ctx context.Context, at Location) (heads []record.ObjectHead, _ error) {
	rows := metaapi.Range{Table: metaapi.Versions, Bucket: at.Bucket, Key: at.Key, Limit: metaapi.MaxScanLimit}
	for {
		page, err := s.Rows.Scan(ctx, rows)
		if err != nil {
			return nil, err
		}

		for _, e := range page.Entries {
			rows.FromKey, rows.FromSub, rows.FromExcluded = e.Key, e.Sub, true
			if !record.IsContentSub(e.Sub) {
				continue
			}
			_, encoded, err := record.ParseVersionsHead(e.Head)
			if err != nil {
				return nil, err
			}
			head, err := record.DecodeObjectHead(encoded)
			if err != nil {
				return nil, err
			}
			heads = append(heads, head)
		}
		if !page.More {
			return heads, nil
		}
	}
}

// RebuildPages permanently replaces lost pages, and reports whether the object referenced any of them.
// Each of the given ContentHeads that no remaining version uses, and that is not newer than the lost pages,
// becomes a version with a new id. It has the locks that the function returns, and no tags or ACL.
func (c *Change) RebuildPages(lost LostPages, contents []record.ObjectHead, locks func(*record.ObjectHead) record.Attributes) (rebuilt bool, _ error) {
	emptied, err := c.emptyLostPages(lost)
	if err != nil || len(emptied) == 0 {
		return false, err
	}

	unused := map[object.VersionID]record.ObjectHead{}
	for _, head := range contents {
		unused[head.Version] = head
	}
	if err := c.eachContentID(func(id object.VersionID) { delete(unused, id) }); err != nil {
		return false, err
	}

	heads := slices.Collect(maps.Values(unused))
	for _, p := range slices.Backward(emptied) { // oldest first
		var own []record.ObjectHead
		heads = slices.DeleteFunc(heads, func(head record.ObjectHead) bool {
			written := uint64(max(head.Modified.UnixMicro(), 1))
			if written > p.Newest && p.Newest > 0 { // a version from before versioning has no serial
				return false
			}
			head.Attributes = locks(&head)
			head.Serial = max(min(written, p.Newest), p.Oldest, 1)
			head.Named, head.Apart, head.Arrived = true, true, uint64(c.s.Now().UnixMicro())
			own = append(own, head)
			return true
		})
		p.fill(own)
	}
	return true, nil
}

// lostPage is a page of a change, with its height above the pages that hold versions.
type lostPage struct {
	*page
	height int
}

// fill makes the given versions the content of an empty page, or of new descendants.
func (p lostPage) fill(heads []record.ObjectHead) {
	slices.SortFunc(heads, func(a, b record.ObjectHead) int {
		if a.Place().Above(b.Place()) {
			return -1
		}
		return 1
	})
	if p.height == 0 {
		p.versions = heads
		return
	}

	perChild := maxListed
	for range p.height - 1 {
		perChild *= maxListed
	}
	for some := range slices.Chunk(heads, perChild) {
		child := lostPage{&page{loaded: true, changed: true}, p.height - 1}
		child.fill(some)
		p.pages = append(p.pages, child.page)
	}
}
