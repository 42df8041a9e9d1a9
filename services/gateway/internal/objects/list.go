package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// lister lists objects, versions and multipart uploads.
type lister struct {
	*storage
	describer *describer
}

// List implements Store.
func (s *lister) List(ctx context.Context, in ListInput) (Listing, error) {
	if in.Limit <= 0 {
		return Listing{}, nil
	}
	r := metaapi.Range{
		Table: metaapi.Objects, Bucket: in.Bucket,
		Prefix: in.Prefix, Delimiter: in.Delimiter,
		FromKey: beyond(in.After, in.Prefix, in.Delimiter), FromExcluded: in.After != "",
		Current: true, Limit: min(in.Limit, MaxListed),
	}
	page, err := s.rows.Scan(ctx, r)
	if err != nil {
		return Listing{}, err
	}
	out := Listing{More: page.More}
	if len(page.Entries) > 0 {
		out.Next = page.Entries[len(page.Entries)-1].Key
	}
	for i := range page.Entries {
		if e := &page.Entries[i]; e.Prefix {
			out.Prefixes = append(out.Prefixes, e.Key)
		}
	}

	objects := slices.DeleteFunc(page.Entries, func(e metaapi.Entry) bool { return e.Prefix })
	out.Count = len(objects)
	out.Object = func(i int) (Info, error) {
		head, err := record.DecodeObjectHead(objects[i].Head)
		if err != nil {
			return Info{}, err
		}
		return s.describer.headInfo(Location{Bucket: in.Bucket, Key: objects[i].Key}, head), nil
	}
	return out, nil
}

// Objects decodes all objects of the page.
func (l *Listing) Objects() (all []Info, err error) {
	all = make([]Info, l.Count)
	for i := range all {
		if all[i], err = l.Object(i); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// beyond is where a listing goes on after marker: one within a common prefix has
// seen all of it.
func beyond(marker, prefix, delimiter string) string {
	if strings.HasPrefix(marker, prefix) {
		if common, folds := metaapi.CommonPrefix(marker, prefix, delimiter); folds {
			return common
		}
	}
	return marker
}

// ListUploads implements Store. Rows have the uploads of a key in the order of their
// ids, which is chance; clients get them in the order in which they began.
func (s *lister) ListUploads(ctx context.Context, in ListUploadsInput) (UploadListing, error) {
	if in.Limit <= 0 {
		return UploadListing{}, nil
	}
	in.Limit = min(in.Limit, MaxListed)
	out, err := s.restOfKey(ctx, in)
	if err != nil || out.More {
		return out, err
	}
	r := metaapi.Range{
		Table: metaapi.Uploads, Bucket: in.Bucket,
		Prefix: in.Prefix, Delimiter: in.Delimiter,
		Limit: max(1, in.Limit-len(out.Uploads)),
	}
	if in.AfterKey != "" {
		r.FromKey, r.FromSub, r.FromExcluded = beyond(in.AfterKey, in.Prefix, in.Delimiter), afterAllUploads, true
	}
	page, err := s.rows.Scan(ctx, r)
	if err != nil {
		return UploadListing{}, err
	}
	if len(out.Uploads) == in.Limit {
		out.More = len(page.Entries) > 0
		return out, nil
	}
	err = s.addUploads(ctx, in.Bucket, &out, page)
	return out, err
}

// afterAllUploads sorts after the Sub of every upload.
var afterAllUploads = strings.Repeat("\xff", len(object.VersionID{})+1)

// restOfKey lists the uploads of the marker's key that began after the marker.
func (s *lister) restOfKey(ctx context.Context, in ListUploadsInput) (out UploadListing, err error) {
	if in.AfterKey == "" || in.AfterUpload == "" {
		return out, nil
	}
	after, err := s.uploadMarker(ctx, Location{Bucket: in.Bucket, Key: in.AfterKey}, in.AfterUpload)
	if err != nil || !strings.HasPrefix(in.AfterKey, in.Prefix) || beyond(in.AfterKey, in.Prefix, in.Delimiter) != in.AfterKey {
		return out, err
	}
	out.Uploads, err = s.uploadsOf(ctx, in.Bucket, after, in.Limit+1)
	if out.More = len(out.Uploads) > in.Limit; out.More {
		out.Uploads = out.Uploads[:in.Limit]
	}
	out.goOn()
	return out, err
}

// ErrUploadMarker is the error of ListUploads for an upload marker that belongs to
// another key, or to none.
var ErrUploadMarker = errors.New("no upload of this key")

// uploadMarker finds the upload that a listing goes on after. One that has ended
// since has left no time: then the key is listed from its first upload. Who ends
// what is listed misses none, and gets to the end.
func (s *lister) uploadMarker(ctx context.Context, at Location, text string) (after Upload, err error) {
	after.Key = at.Key
	id, err := object.ParseVersionID(text)
	if err != nil {
		return after, fault.Wrap(fault.Invalid, ErrUploadMarker, "upload %q of %q", text, at.Key)
	}
	row, err := s.rows.Get(ctx, record.UploadKey(at.Bucket, at.Key, id))
	switch {
	case err != nil:
		return after, err
	case row.Tag.IsZero():
		return after, fault.Wrap(fault.Invalid, ErrUploadMarker, "upload %s of %q", id, at.Key)
	case row.Value == nil:
		return after, nil
	}
	return newUpload(at.Key, string(id[:]), row.Value.Head)
}

// addUploads adds a page of rows. Of the key that it ends in there may be more, and
// then those that began first need not be on it.
func (s *lister) addUploads(ctx context.Context, bucket object.BucketID, out *UploadListing, page metaapi.Page) error {
	out.More = page.More
	for _, e := range page.Entries {
		if e.Prefix {
			out.Prefixes = append(out.Prefixes, e.Key)
			continue
		}
		u, err := newUpload(e.Key, e.Sub, e.Head)
		if err != nil {
			return err
		}
		out.Uploads = append(out.Uploads, u)
	}
	slices.SortFunc(out.Uploads, byStart)
	n := len(page.Entries)
	if n > 0 && page.Entries[n-1].Prefix {
		out.NextKey, out.NextUpload = page.Entries[n-1].Key, ""
		return nil
	}
	if n > 0 && page.More {
		key := page.Entries[n-1].Key
		begin := slices.IndexFunc(out.Uploads, func(u Upload) bool { return u.Key == key })
		first, err := s.uploadsOf(ctx, bucket, Upload{Key: key}, len(out.Uploads)-begin)
		if err != nil {
			return err
		}
		out.Uploads = append(out.Uploads[:begin], first...)
	}
	out.goOn()
	return nil
}

// goOn has the next page begin after the last upload.
func (l *UploadListing) goOn() {
	if n := len(l.Uploads); n > 0 {
		l.NextKey, l.NextUpload = l.Uploads[n-1].Key, l.Uploads[n-1].ID.String()
	}
}

// uploadsOf returns the first uploads of a key, limit at most, that began after one
// of them.
func (s *lister) uploadsOf(ctx context.Context, bucket object.BucketID, after Upload, limit int) (first []Upload, err error) {
	r := metaapi.Range{Table: metaapi.Uploads, Bucket: bucket, Key: after.Key, FromKey: after.Key, Limit: metaapi.MaxScanLimit}
	for {
		page, err := s.rows.Scan(ctx, r)
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			u, err := newUpload(e.Key, e.Sub, e.Head)
			if err != nil {
				return nil, err
			}
			if byStart(u, after) > 0 {
				first = append(first, u)
			}
			r.FromSub, r.FromExcluded = e.Sub, true
		}
		slices.SortFunc(first, byStart)
		first = first[:min(len(first), limit)]
		if !page.More {
			return first, nil
		}
	}
}

// newUpload reads the row of an upload.
func newUpload(key, sub string, row []byte) (Upload, error) {
	id, err := record.ParseUploadSub(sub)
	if err != nil {
		return Upload{}, err
	}
	head, err := record.DecodeUploadHead(row)
	return Upload{
		Key: key, ID: id, Started: head.Started, Initiator: head.Initiator,
		Checksum: algorithms[head.Checksum], FullObject: head.FullObject,
	}, err
}

// byStart orders uploads by key, and those of one key as they began.
func byStart(a, b Upload) int {
	return cmp.Or(strings.Compare(a.Key, b.Key), a.Started.Compare(b.Started), bytes.Compare(a.ID[:], b.ID[:]))
}
