package s3

import (
	"cmp"
	"errors"
	"maps"
	"net/textproto"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/remote"
)

// metadataParam is MinIO's additional query parameter for listings. If its value is "true", the
// listing's entries have UserMetadata and UserTags.
const metadataParam = "metadata"

// metadataWorkers is the number of objects of one listing that are read concurrently.
const metadataWorkers = 16

// listedMetadata holds the fields that metadataParam adds to a listing entry.
type listedMetadata struct {
	headers map[string]string
	tags    string
	// hasLock says that the headers are the retention and the legal hold.
	hasLock bool
}

// readMetadata fetches the metadata and tags of the listed objects, if the request asks for them.
// The listing index has no metadata, so each object is read separately, unless the request asks only for
// tags and locks.
func (l *listing) readMetadata(listed func() ([]objects.Info, error)) error {
	if l.c.query.get(metadataParam) != "true" {
		return nil
	}
	entries, err := listed()
	if err != nil {
		return err
	}

	l.metadata = make([]listedMetadata, len(entries))
	var g errgroup.Group
	g.SetLimit(metadataWorkers)
	onlyAttributes := l.c.header(remote.HeaderListAttributes) == "true"
	for i := range entries {
		switch {
		case entries[i].DeleteMarker:
		case onlyAttributes && !entries[i].TagsUnreadable:
			l.metadata[i] = l.attributesOf(&entries[i])
		default:
			g.Go(func() (err error) {
				l.metadata[i], err = l.metadataOf(&entries[i])
				return err
			})
		}
	}
	return g.Wait()
}

// attributesOf returns the tags, retention and legal hold of an entry, as far as the caller may read them.
func (l *listing) attributesOf(entry *objects.Info) listedMetadata {
	c := l.c
	may := func(op string) bool {
		s := &policyResource{c: c.caller, at: target{c.at.bucket, entry.Key}}
		if l.versions {
			s.version, s.hasVersion = entry.VersionID, true
		}
		s.setTags(entry.Tags, nil)
		return c.admission.May(s.ask(op, access.Read))
	}

	m := listedMetadata{headers: map[string]string{}, hasLock: true}
	if len(entry.Tags) > 0 && may("GetObjectTagging") {
		m.tags = listedTags(entry.Tags)
	}
	if r := entry.Retention; r.Mode != objects.Unlocked && may("GetObjectRetention") {
		m.headers[hdrLockMode], m.headers[hdrLockUntil] = modeName(r), r.Until.UTC().Format(lockTime)
	}
	if entry.Hold != objects.Unheld && may("GetObjectLegalHold") {
		m.headers[hdrLegalHold] = holdName(entry.Hold)
	}
	return m
}

func listedTags(tags []objects.Tag) string {
	query := url.Values{}
	for _, t := range tags {
		query.Set(t.Key, t.Value)
	}
	return query.Encode()
}

// metadataOf returns the metadata and tags that the caller could get with HeadObject and
// GetObjectTagging.
func (l *listing) metadataOf(entry *objects.Info) (m listedMetadata, err error) {
	c := l.c
	right := c.admission.Part()
	s := &policyResource{c: c.caller, admission: right, at: target{c.at.bucket, entry.Key}}
	if l.versions {
		s.version, s.hasVersion = entry.VersionID, true
	}

	headErr := right.Object(c.ctx, s.act("GetObject", access.Read))
	tagsErr := right.Object(c.ctx, s.act("GetObjectTagging", access.Read))
	for _, err := range []error{headErr, tagsErr} {
		if err != nil && !fault.Is(err, fault.Denied) {
			return m, err
		}
	}
	if fault.Is(headErr, fault.Denied) && fault.Is(tagsErr, fault.Denied) {
		return m, nil
	}

	// Unlike Head, Get decrypts metadata that is encrypted at rest.
	info, _, err := c.storeUnder(right).Get(c.ctx, objects.GetInput{Location: s.location(c.bucket), HeadOnly: true})
	if fault.Is(err, fault.NotFound) && !errors.Is(err, access.ErrNoSuchBucket) {
		return m, nil // deleted since it was listed
	}
	if fault.Is(err, fault.Denied) && s.tagsChanged() {
		return m, nil // replaced by a version that the caller may not read
	}
	if lacksClientKey := fault.Is(err, fault.Invalid) && info.Metadata.Encrypted(); err != nil && !lacksClientKey {
		return m, err
	}

	if headErr == nil {
		m.headers = listedHeaders(&info.Metadata)
	}

	if tagsErr == nil {
		m.tags = listedTags(info.Tags)
	}
	return m, nil
}

// listedHeaders returns an object's metadata under the names that MinIO uses. For an SSE-C object
// only the encryption algorithm is returned, because a listing request carries no SSE-C key.
func listedHeaders(m *objects.Metadata) map[string]string {
	if m.Encrypted() {
		return map[string]string{textproto.CanonicalMIMEHeaderKey(hdrClientKey + "algorithm"): aes256}
	}

	headers := map[string]string{
		"content-type": cmp.Or(m.ContentType, defaultType), "cache-control": m.CacheControl, "content-disposition": m.ContentDisposition,
		"content-encoding": m.ContentEncoding, "content-language": m.ContentLanguage, "expires": m.Expires,
	}
	maps.DeleteFunc(headers, func(_, value string) bool { return value == "" })

	for name, value := range m.User {
		// The metadata name becomes an XML element name, and an invalid element name would make the
		// whole listing unparsable.
		if strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") == "" {
			headers[textproto.CanonicalMIMEHeaderKey(metaPrefix+name)] = value
		}
	}
	return headers
}

func writeListedMetadata(x *s3xml.Writer, m *listedMetadata) {
	if len(m.headers) > 0 {
		x.Start("UserMetadata")
		for _, name := range slices.Sorted(maps.Keys(m.headers)) {
			x.Element(name, m.headers[name])
		}
		x.End("UserMetadata")
	}
	x.Optional("UserTags", m.tags)
	if m.hasLock {
		x.Element("HasLock", "true")
	}
}
