package objects

import (
	"context"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// ListVersions implements Store. A scan yields each object's latest version and its number of older
// versions. Only objects with older versions that fit into the page need a further read.
func (s *lister) ListVersions(ctx context.Context, in ListVersionsInput) (VersionListing, error) {
	if in.Limit <= 0 {
		return VersionListing{}, nil
	}

	in.Limit = min(in.Limit, MaxListed)
	out, err := s.restOfVersions(ctx, in)
	if err != nil || out.More {
		return out, err
	}

	r := metaapi.Range{
		Table: metaapi.Objects, Bucket: in.Bucket, Prefix: in.Prefix, Delimiter: in.Delimiter,
		FromKey: beyond(in.AfterKey, in.Prefix, in.Delimiter), FromExcluded: in.AfterKey != "",
		Limit: max(1, in.Limit-len(out.Versions)),
	}

	page, err := s.rows.Scan(ctx, r)
	if err != nil {
		return out, err
	}
	if len(out.Versions) == in.Limit {
		out.More = len(page.Entries) > 0
		return out, nil
	}
	err = s.addVersions(ctx, in, &out, page)
	return out, err
}

// restOfVersions resumes a listing within one object: it lists the versions of the key marker's
// object that are older than the version id marker.
func (s *lister) restOfVersions(ctx context.Context, in ListVersionsInput) (out VersionListing, err error) {
	if in.AfterKey == "" || in.AfterVersion == "" {
		return out, nil
	}

	after, ok := record.ParseVersionName(in.AfterVersion)
	if !ok {
		return out, invalidVersion(in.AfterVersion)
	}
	if !strings.HasPrefix(in.AfterKey, in.Prefix) || beyond(in.AfterKey, in.Prefix, in.Delimiter) != in.AfterKey {
		return out, nil
	}

	at := Location{Bucket: in.Bucket, Key: in.AfterKey}
	heads, more, err := s.summaries().List(ctx, at.object(), &after, in.Limit)
	first := false
	if err == nil && after.Serial == 0 && len(heads) > 0 { // if the version id marker no longer exists, List starts again at the latest version
		var latest *versions.Found
		latest, err = s.summaries().Latest(ctx, at.object())
		first = latest != nil && latest.Version == heads[0].Version
	}

	s.appendVersions(&out, at, heads, first)
	out.More = more
	return out, err
}

// appendVersions appends versions of one object to a listing. The parameter `first` is true if the
// given versions begin with the object's latest version.
func (s *lister) appendVersions(l *VersionListing, at Location, heads []record.ObjectHead, first bool) {
	for i := range heads {
		at.VersionID = heads[i].Name().String()
		info := s.describer.headInfo(at, heads[i])
		info.Latest, info.DeleteMarker = first && i == 0, heads[i].Marker
		l.Versions = append(l.Versions, info)
		l.NextKey, l.NextVersion = at.Key, at.VersionID
		if heads[i].Given.IsUUID() { // this pagination marker stays valid even if the version is deleted
			l.NextVersion = heads[i].Place().String()
		}
	}
}

// addVersions appends the versions of the objects in a scanned page, until the listing is full.
func (s *lister) addVersions(ctx context.Context, in ListVersionsInput, out *VersionListing, page metaapi.Page) error {
	room := in.Limit - len(out.Versions)
	heads := make([][]record.ObjectHead, len(page.Entries))
	var ask []int
	var asked []versions.Location
	known := 0 // number of entries decoded so far

	for i, sum := 0, 0; i < len(heads) && sum < room; i++ {
		e := &page.Entries[i]
		known = i + 1
		sum++
		if e.Prefix {
			continue
		}

		past, _, err := metaapi.ParsePast(e.Head)
		if err != nil {
			return err
		}

		head, err := record.DecodeObjectHead(e.Head)
		if err != nil {
			return err
		}

		heads[i] = []record.ObjectHead{head}
		if past.Hidden {
			past.Count-- // the count includes the latest version
		}
		if past.Count > 0 {
			sum += int(past.Count)
			ask = append(ask, i)
			asked = append(asked, versions.Location{Bucket: in.Bucket, Key: e.Key})
		}
	}

	histories, err := s.summaries().ListMany(ctx, asked, room+1) // one more shows whether the listing continues
	if err != nil {
		return err
	}
	for n, i := range ask {
		heads[i] = histories[n]
	}

	total := 0
	for _, history := range heads {
		total += len(history)
	}
	out.Versions = slices.Grow(out.Versions, min(total, room))

	for i, e := range page.Entries {
		if room == 0 || i == known {
			out.More = true
			return nil
		}
		if e.Prefix {
			out.Prefixes = append(out.Prefixes, e.Key)
			out.NextKey, out.NextVersion = e.Key, ""
			room--
			continue
		}

		fit := heads[i][:min(room, len(heads[i]))]
		s.appendVersions(out, Location{Bucket: in.Bucket, Key: e.Key}, fit, true)
		if len(fit) == 0 {
			out.NextKey, out.NextVersion = e.Key, "" // deleted since the scan
		}

		room -= len(fit)
		if len(fit) < len(heads[i]) {
			out.More = true
			return nil
		}
	}
	out.More = page.More
	return nil
}
