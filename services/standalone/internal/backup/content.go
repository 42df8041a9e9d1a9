package backup

import (
	"context"
	"fmt"
	"iter"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// list is one manifest of an object: a list of its blocks.
type list struct {
	owner blockapi.Owner
	// hashes holds the block hashes if the manifest is stored inline in the object's row. For a
	// manifest that is not inline, the field `pages` is the number of separate rows that store the
	// manifest.
	hashes record.Hashes
	pages  int
}

// listsOf returns the manifests of an object's row. Other kinds of rows have no manifests.
func listsOf(r *adminapi.Row) (lists []list, err error) {
	if metaapi.Table(r.Table) != metaapi.Objects {
		return nil, nil
	}

	head, err := record.DecodeObject(&metaapi.Value{Head: r.Head, Body: r.Body})
	if err != nil {
		return nil, fmt.Errorf("%q: %w", r.Key, err)
	}
	if head.Marker {
		return nil, nil
	}

	body, err := head.Body()
	if err != nil {
		return nil, fmt.Errorf("%q: %w", r.Key, err)
	}

	owner := blockapi.Owner{Bucket: r.Bucket, Key: string(r.Key), Version: head.Version, Manifest: body.Manifest.ID}
	switch body.Kind {
	case record.Listed:
		lists = append(lists, list{owner: owner, hashes: body.Hashes})
	case record.Paged:
		lists = append(lists, list{owner: owner, pages: body.Manifest.Pages()})
	case record.InParts:
		for _, p := range body.Parts {
			owner.Manifest, owner.Part = p.Manifest.ID, int32(p.Number)
			lists = append(lists, list{owner: owner, pages: p.Manifest.Pages()})
		}
	}
	return lists, nil
}

// pageName returns the name of the row that stores a page of the manifest.
func (l *list) pageName(page int) adminapi.RowName {
	key := record.ManifestKey(l.owner.Bucket, l.owner.Manifest, page)
	return adminapi.RowName{Table: uint8(key.Table), Bucket: key.Bucket, Key: []byte(key.Key)}
}

// readPage reads the row that stores a page of a manifest.
type readPage func(ctx context.Context, l *list, page int) (*adminapi.Row, error)

// each iterates over the pages of a manifest. An inline manifest has one page.
func (l *list) each(ctx context.Context, read readPage) iter.Seq2[page, error] {
	return func(yield func(page, error) bool) {
		for n := range max(l.pages, 1) {
			if p, err := l.page(ctx, read, n); !yield(p, err) || err != nil {
				return
			}
		}
	}
}

func (l *list) page(ctx context.Context, read readPage, n int) (page, error) {
	if l.pages == 0 {
		return page{hashes: l.hashes}, nil
	}
	row, err := read(ctx, l, n)
	if err != nil {
		return page{}, err
	}
	p, err := record.DecodePage(row.Body)
	return page{n, row, p.Hashes}, err
}

// page is one page of a manifest.
type page struct {
	number int
	row    *adminapi.Row // nil for an inline manifest
	hashes record.Hashes
}

// all returns the hashes of the page's blocks.
func (p page) all() []object.Hash {
	out := make([]object.Hash, p.hashes.Len())
	for i := range out {
		out[i] = p.hashes.At(i)
	}
	return out
}
