package backups

import (
	"context"
	"encoding/binary"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// maxVersionsPerPage bounds the versions of one object in a response.
const maxVersionsPerPage = 500

// versionReader returns the version store that exports read from: see Service.SurvivingRows.
func (s *Service) versionReader() versions.Store {
	return versions.Store{Rows: s.SurvivingRows, Now: s.Now}
}

func locationOf(n adminapi.RowName) versions.Location {
	return versions.Location{Bucket: n.Bucket, Key: string(n.Key)}
}

// versioned reports whether the versioning of a bucket is enabled or suspended.
func (s *Service) versioned(id object.BucketID) bool {
	b := s.View().Bucket(id)
	return b != nil && b.Versioning != setting.Unversioned
}

// versionRow converts an object version to the row that represents it in a backup.
func (s *Service) versionRow(at versions.Location, h *record.ObjectHead, content []byte, latest bool) *adminapi.Row {
	v := h.Alone(content)
	row := &adminapi.Row{
		RowName: adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: at.Bucket, Key: []byte(at.Key)},
		Head:    v.Head, Body: v.Body, Count: v.Count, Bytes: v.Bytes,
	}
	if !latest || h.Marker {
		row.Sub = []byte(h.Name().String())
	}
	if h.Named || row.Sub != nil || s.versioned(at.Bucket) {
		row.Version = h.Portable()
	}
	return row
}

// matchedRow returns the backup row for the result of a version lookup, or nil if no version was
// found.
func (s *Service) matchedRow(at versions.Location, m versions.Match) *adminapi.Row {
	if m.Found == nil {
		return nil
	}
	row := s.versionRow(at, &m.Found.ObjectHead, m.Found.Content, m.Found.Latest)
	row.Lost = m.Lost
	return row
}

// exportRow reads one row, and returns nil if it does not exist.
func (s *Service) exportRow(ctx context.Context, name adminapi.RowName) (*adminapi.Row, error) {
	at := locationOf(name)
	switch {
	case metaapi.Table(name.Table) != metaapi.Objects:
		row, err := s.SurvivingRows.Get(ctx, RowKey(name))
		if v := row.Value; err == nil && v != nil {
			return &adminapi.Row{RowName: name, Head: v.Head, Body: v.Body, Count: v.Count, Bytes: v.Bytes}, nil
		}
		return nil, err
	case len(name.Sub) == 0:
		found, err := s.versionReader().Latest(ctx, at)
		if err != nil || found == nil || found.Marker {
			return nil, err
		}
		return s.matchedRow(at, versions.Match{Found: found, Lost: found.Content == nil}), nil
	}

	id, ok := record.ParseVersionName(string(name.Sub))
	if !ok {
		return nil, fault.New(fault.Invalid, "%.64q is not a version id", name.Sub)
	}
	var m versions.Match
	lost, err := s.versionReader().ReadIntact(ctx, at, func(store versions.Store) (err error) {
		m, err = store.Export(ctx, at, id)
		return err
	})
	if err == nil && m.Found == nil && len(lost) > 0 {
		err = fault.New(fault.Corrupt, "version %s of %q may be in a lost part of the version history", id, at.Key)
	}
	return s.matchedRow(at, m), err
}

// objectListing is a page of the versions of one object.
type objectListing struct {
	rows []adminapi.Row
	// resume is the cursor of the last row if the object has more versions, and otherwise nil.
	resume []byte
}

// VersionHeads lists the versions and delete markers of a bucket, without bodies. The cursor's Sub
// is the position of the last listed version, or empty once all versions of the object are listed. A row
// with Lost stands for the versions in a lost part of a history.
func (s *Service) VersionHeads(ctx context.Context, after adminapi.RowName) (out adminapi.Heads, err error) {
	if metaapi.Table(after.Table) != metaapi.Objects {
		return out, fault.New(fault.Invalid, "only objects have versions")
	}

	page := metaapi.Page{Entries: []metaapi.Entry{{Key: string(after.Key)}}, More: true}
	if len(after.Sub) == 0 {
		if page, err = s.Heads(ctx, RowKey(after)); err != nil {
			return out, err
		}
	}

	listings, err := readBatch(ctx, page.Entries, func(ctx context.Context, e metaapi.Entry) (l objectListing, size int, err error) {
		l, err = s.listObject(ctx, versions.Location{Bucket: after.Bucket, Key: e.Key}, e.Head, after.Sub)
		for i := range l.rows {
			size += rowSize(&l.rows[i])
		}
		if l.resume != nil { // end the response with this object
			size = responseBytes
		}
		return l, size, err
	})

	out = adminapi.Heads{Rows: []adminapi.Row{}, More: page.More || len(listings) < len(page.Entries), Next: &after}
	for i, l := range listings {
		out.Rows = append(out.Rows, l.rows...)
		out.Next.Key = []byte(page.Entries[i].Key)
		out.Next.Sub = l.resume
		if l.resume != nil {
			out.More = true
			break
		}
	}
	return out, err
}

// listObject lists a page of an object's versions. The page starts after the given cursor. If the
// cursor is empty, the page starts at the latest version, which the parameter `head` describes.
func (s *Service) listObject(ctx context.Context, at versions.Location, head, place []byte) (l objectListing, err error) {
	var after *record.VersionName
	var past metaapi.Past
	if len(place) == 0 {
		past, _, err = metaapi.ParsePast(head)
	} else {
		after, err = parseCursor(place)
	}
	if err != nil {
		return l, err
	}

	heads, more := make([]record.ObjectHead, 1), false
	var lost versions.LostPages
	if after == nil && past.Count == 0 {
		heads[0], err = record.DecodeObjectHead(head)
	} else {
		lost, err = s.versionReader().ReadIntact(ctx, at, func(store versions.Store) (err error) {
			heads, more, err = store.List(ctx, at, after, maxVersionsPerPage)
			return err
		})
	}
	if fault.Is(err, fault.Corrupt) {
		return l, fault.New(fault.Conflict, "the versions of %q in bucket %s are missing or corrupt: see hangar object lost", at.Key, s.View().BucketLabel(at.Bucket))
	}
	if err != nil {
		return l, err
	}

	if len(lost) > 0 {
		name := adminapi.RowName{Table: uint8(metaapi.Objects), Bucket: at.Bucket, Key: []byte(at.Key), Sub: []byte("history")}
		l.rows = append(l.rows, adminapi.Row{RowName: name, Lost: true})
	}
	for i := range heads {
		row := s.versionRow(at, &heads[i], nil, i == 0 && after == nil)
		l.rows = append(l.rows, adminapi.Row{RowName: row.RowName, Head: row.Head, Version: row.Version})
	}

	if more {
		last := heads[len(heads)-1].Place()
		l.resume = append(binary.BigEndian.AppendUint64(nil, last.Serial), last.Unique[:]...)
	}
	return l, nil
}

func parseCursor(b []byte) (*record.VersionName, error) {
	var place record.VersionName
	if len(b) != 8+len(place.Unique) {
		return nil, fault.New(fault.Invalid, "continue a listing of versions with the field next of the previous response")
	}
	place.Serial = binary.BigEndian.Uint64(b)
	copy(place.Unique[:], b[8:])
	return &place, nil
}

// RecordsAfter returns the page of sorted control state records that follows a key.
func RecordsAfter(all []control.Record, after string) (page []control.Record, more bool) {
	all = slices.DeleteFunc(all, func(r control.Record) bool { return r.Key <= after })
	n := 0
	for size := 0; n < len(all) && size < 2*responseBytes; n++ {
		size += len(all[n].Key) + len(all[n].Value)
	}
	return all[:n], n < len(all)
}

// Unnamed returns the buckets that have neither a global nor a local alias.
func (s *Service) Unnamed(ids []object.BucketID) []object.BucketID {
	v := s.View()
	return slices.DeleteFunc(slices.Clone(ids), func(id object.BucketID) bool {
		return len(v.GlobalAliases(id)) > 0 || len(v.LocalAliases(id)) > 0
	})
}
