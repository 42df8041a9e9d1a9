package diskstore

import (
	"encoding/xml"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"hangar.example/hangar.git/services/standalone/internal/importer/miniodisks"
)

// listing is a walk through a bucket that is suspended between pages, because seeking to the
// position again would cost more than reading a page.
type listing struct {
	bucket, prefix, after string
	next                  func() (miniodisks.Object, error, bool)
	stop                  func()
	peeked                []miniodisks.Object // read ahead to find out whether there is another page
}

// maxSuspended limits the number of suspended listings.
const maxSuspended = 4

// resume returns the listing that was suspended after the given key, or starts a new listing after
// that key.
func (s *Store) resume(bucket, prefix, after string) *listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, l := range s.listings {
		if l.bucket == bucket && l.prefix == prefix && l.after == after && after != "" {
			s.listings = slices.Delete(s.listings, i, i+1)
			return l
		}
	}
	l := &listing{bucket: bucket, prefix: prefix, after: after}
	l.next, l.stop = iter.Pull2(s.Walk(bucket, prefix, after))
	return l
}

// suspend saves a listing for the next page, and evicts the oldest listing if too many are saved.
func (s *Store) suspend(l *listing) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listings = append(s.listings, l)
	if len(s.listings) > maxSuspended {
		s.listings[0].stop()
		s.listings = slices.Delete(s.listings, 0, 1)
	}
}

// page reads up to the given number of objects, and reports whether more objects follow.
func (l *listing) page(size int) (all []miniodisks.Object, more bool, err error) {
	all, l.peeked = l.peeked, nil
	for {
		o, err, ok := l.next()
		if err != nil || !ok {
			return all, false, err
		}
		if len(all) >= size {
			l.peeked = []miniodisks.Object{o}
			return all, true, nil
		}
		all = append(all, o)
		l.after = o.Key
	}
}

// result is the XML response for one page of a listing.
type result struct {
	EncodingType          string
	IsTruncated           bool
	NextContinuationToken string `xml:",omitempty"`
	NextKeyMarker         string `xml:",omitempty"`
	Entries               []entry
}

// entry is an object, a version or a delete marker, depending on XMLName.
type entry struct {
	XMLName      xml.Name
	Key          string
	VersionID    string `xml:"VersionId,omitempty"`
	ETag         string `xml:",omitempty"`
	Size         int64
	LastModified string
}

// list answers ListObjectsV2 and ListObjectVersions. Pages hold all versions of an object.
func (s *Store) list(w http.ResponseWriter, q url.Values, bucket string) error {
	const limit = 1000
	size, err := strconv.Atoi(q.Get("max-keys"))
	if err != nil || size < 1 || size > limit {
		size = limit
	}

	versions := q.Has("versions")
	after, err := url.QueryUnescape(q.Get("continuation-token"))
	if err != nil {
		return err
	}
	if versions {
		after = q.Get("key-marker")
	}

	l := s.resume(bucket, q.Get("prefix"), after)
	objects, more, err := l.page(size)
	if !more {
		l.stop()
	}
	if err != nil {
		return err
	}

	page := result{EncodingType: "url", IsTruncated: more}
	if more {
		s.suspend(l)
		if next := url.QueryEscape(l.after); versions {
			page.NextKeyMarker = next
		} else {
			page.NextContinuationToken = next
		}
	}

	for _, o := range objects {
		page.add(o, versions)
	}
	if versions {
		return writeXML(w, "ListVersionsResult", page)
	}
	return writeXML(w, "ListBucketResult", page)
}

// add appends all versions of an object to the page, or only the current version if the parameter
// `versions` is false.
func (p *result) add(o miniodisks.Object, versions bool) {
	const milliseconds = "2006-01-02T15:04:05.000Z" // MinIO's precision
	for _, v := range o.Versions {
		e := entry{Key: url.QueryEscape(o.Key), ETag: quote(&v), Size: v.Size, LastModified: v.Modified.UTC().Format(milliseconds)}
		e.XMLName.Local = "Version"
		switch {
		case !versions && v.Marker:
			return
		case !versions:
			e.XMLName.Local = "Contents"
			p.Entries = append(p.Entries, e)
			return
		case v.Marker:
			e.XMLName.Local, e.ETag = "DeleteMarker", ""
		}
		e.VersionID = v.ID
		p.Entries = append(p.Entries, e)
	}
}
