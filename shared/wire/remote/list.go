package remote

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// HeaderListAttributes asks a Hangar for a listing whose metadata is only tags and locks. Such a listing
// reads no objects.
const HeaderListAttributes = "X-Hangar-List-Attributes"

// Query selects the entries of a listing.
type Query struct {
	Prefix, Delimiter string
	// After is the key after which the listing begins.
	After string
	// Versions lists all versions instead of the current objects.
	Versions bool
	// Attributes asks MinIO and Hangar to list tags and locks: see Version.Listed.
	Attributes bool
	// FirstPage limits the number of entries on the first page. If FirstPage is 0, the store chooses
	// the limit.
	FirstPage int
}

// Pages reads a listing page by page. It is not safe for concurrent use.
type Pages struct {
	b *Bucket
	q Query
	// position is where the next page begins: a continuation token, or a version id of the key
	// q.After.
	position string
	ended    bool
}

// Pages begins a listing.
func (b *Bucket) Pages(q Query) *Pages { return &Pages{b: b, q: q} }

// More reports whether there is another page.
func (p *Pages) More() bool { return !p.ended }

// Next returns the next page, with the versions of each key together and the newest first. After an
// error, Next can be called again.
// If the store lists versions without their ids, the error satisfies Unsupported.
func (p *Pages) Next(ctx context.Context) ([]Version, error) {
	if p.q.Attributes && (p.b.IsMinIO() || p.b.IsHangar()) {
		query := p.query()
		query.Set("metadata", "true")
		// One unreadable object fails such a page, but not the plain one.
		if page, err := p.fetch(ctx, query, http.Header{HeaderListAttributes: {"true"}}); err == nil {
			return page, nil
		}
	}
	return p.fetch(ctx, p.query(), nil)
}

// fetch requests one page, and advances the position.
func (p *Pages) fetch(ctx context.Context, query url.Values, header http.Header) ([]Version, error) {
	out, err := p.b.call(ctx, &request{method: http.MethodGet, query: query, header: header})
	if err != nil {
		return nil, err
	}

	got, err := parsePage(out.body)
	if err != nil {
		return nil, &Error{Message: err.Error()}
	}

	after, position := p.q.After, got.token
	if p.q.Versions {
		after, position = got.nextKey, got.nextVersion
	}

	switch {
	case p.q.Versions && (got.root == "ListBucketResult" && len(got.versions) == 0 || slices.ContainsFunc(got.versions, func(v Version) bool { return v.ID == "" })):
		return nil, &Error{Status: http.StatusNotImplemented, Code: "NotImplemented", Message: "versions are not listed in the format of S3"}
	case got.more && (after == p.q.After && position == p.position || got.token == "" && got.nextKey == ""):
		return nil, &Error{Message: "the listing does not advance"}
	}

	for i, v := range got.versions {
		if v.Listed != nil && !v.Listed.HasLock && !fromHangar(out.header) { // an older MinIO, which may not list tags
			got.versions[i].Listed = nil
		}
	}

	p.q.After = after
	p.position = position
	p.q.FirstPage = 0
	p.ended = !got.more
	if p.q.Versions && !fromHangar(out.header) {
		orderVersions(got.versions, got.nextKey)
	}
	return got.versions, nil
}

// orderVersions sorts a page that lists its delete markers apart from its versions, or the current
// version of a key after an older one. Any other page keeps its order, which is more exact than the
// timestamps. The key that the next page continues stays last.
func orderVersions(page []Version, continued string) {
	runs, misplaced := 1, false
	for i := 1; i < len(page); i++ {
		if page[i].Marker != page[i-1].Marker {
			runs++
		}
		misplaced = misplaced || page[i].Latest && !page[i-1].Latest && page[i].Key == page[i-1].Key
	}
	if runs != 2 && !misplaced {
		return
	}

	one := map[bool]int{true: 1}
	slices.SortStableFunc(page, func(a, b Version) int {
		return cmp.Or(one[a.Key == continued]-one[b.Key == continued], strings.Compare(a.Key, b.Key), one[b.Latest]-one[a.Latest], b.Modified.Compare(a.Modified))
	})
}

func (p *Pages) query() url.Values {
	query, after, position := url.Values{"list-type": {"2"}}, "start-after", "continuation-token"
	if p.q.Versions {
		query = subresource("versions")
		after = "key-marker"
		position = "version-id-marker"
	}

	for name, value := range map[string]string{"encoding-type": "url", "prefix": p.q.Prefix, "delimiter": p.q.Delimiter, after: p.q.After, position: p.position} {
		if value != "" {
			query.Set(name, value)
		}
	}

	if p.q.FirstPage > 0 {
		query.Set("max-keys", strconv.Itoa(p.q.FirstPage))
	}
	return query
}

// Listing iterates over the objects of a bucket in key order. It is not safe for concurrent use.
type Listing struct {
	// Passed, unless nil, is called for each key that Seek skips.
	Passed func(key string)

	lastPassed string
	pages      *Pages
	page       []Version
	last       string
	found      []Version // the versions of the key in the field `last`
}

const (
	// maxVersionsPerKey is the maximum number of versions that Seek returns for one object.
	maxVersionsPerKey = 10_000
	// smallPage is the size of the first page of a listing for one key.
	smallPage = 100
)

// Objects begins a listing.
func (b *Bucket) Objects(q Query) *Listing { return &Listing{pages: b.Pages(q)} }

// Versions lists the newest versions of one object.
func (b *Bucket) Versions(ctx context.Context, key string) ([]Version, error) {
	return b.Objects(Query{Prefix: key, Versions: true, FirstPage: smallPage}).Seek(ctx, key)
}

// Peek returns the key of the next object that Seek has not returned yet, or "" at the end of the
// listing.
func (l *Listing) Peek(ctx context.Context) (string, error) {
	for len(l.page) > 0 || l.pages.More() {
		if len(l.page) == 0 {
			if err := l.fetch(ctx); err != nil {
				return "", err
			}
		} else if l.page[0].Key == l.last {
			l.page = l.page[1:]
		} else {
			return l.page[0].Key, nil
		}
	}
	return "", nil
}

// Seek returns the newest versions of an object, the latest first. Callers must pass keys in
// ascending order.
func (l *Listing) Seek(ctx context.Context, key string) ([]Version, error) {
	if key == l.last {
		return l.found, nil
	}

	var found []Version
	for len(found) < maxVersionsPerKey && (len(l.page) > 0 || l.pages.More()) {
		if len(l.page) == 0 {
			if err := l.fetch(ctx); err != nil {
				return nil, err
			}
			continue
		}

		v := l.page[0]
		if v.Key > key {
			break
		}

		l.page = l.page[1:]
		if v.Key == key {
			found = append(found, v)
		} else if l.Passed != nil && v.Key != l.lastPassed && v.Key != l.last {
			l.lastPassed = v.Key
			l.Passed(v.Key)
		}
	}
	l.last, l.found = key, found
	return found, nil
}

// fetch reads the next page, and sorts it for stores that do not list keys in byte order.
func (l *Listing) fetch(ctx context.Context) (err error) {
	l.page, err = l.pages.Next(ctx)
	slices.SortStableFunc(l.page, func(a, b Version) int { return strings.Compare(a.Key, b.Key) })
	return err
}

// ListBuckets returns the names of the store's buckets. The Address must have an empty Name.
func (b *Bucket) ListBuckets(ctx context.Context) (names []string, err error) {
	list, err := b.DescribeBuckets(ctx)
	return list.Names, err
}

// BucketList describes the buckets that an access key can see.
type BucketList struct {
	Names []string
	// Created holds the creation times by name. Of two buckets with one name, the later one counts.
	Created map[string]time.Time
	// Garage is set if the store answers as Garage does, where a name may be local to the key.
	Garage bool
	// Hangar and MinIO are set if the store answers as these do.
	Hangar, MinIO bool
}

// DescribeBuckets is like ListBuckets, with more detail.
func (b *Bucket) DescribeBuckets(ctx context.Context) (BucketList, error) {
	list := BucketList{Created: map[string]time.Time{}}
	query := (url.Values{})
	for {
		var got struct {
			Buckets []struct{ Name, CreationDate string } `xml:"Buckets>Bucket"`
			Owner   string                                `xml:"Owner>ID"`
			Token   string                                `xml:"ContinuationToken"`
		}

		h, err := b.read(ctx, &request{method: http.MethodGet, query: query}, "ListAllMyBucketsResult", &got)
		if err != nil {
			return BucketList{}, err
		}

		list.Garage = got.Owner == b.at.KeyID && h.Get(headerRequestID) == "" && strings.HasPrefix(got.Owner, "GK")
		list.Hangar, list.MinIO = b.IsHangar(), b.IsMinIO()
		for _, one := range got.Buckets {
			list.Names = append(list.Names, one.Name)
			list.Created[one.Name], _ = time.Parse(time.RFC3339, one.CreationDate) // zero if the store does not say
		}

		if got.Token == "" || got.Token == query.Get("continuation-token") {
			return list, nil
		}
		query.Set("continuation-token", got.Token)
	}
}
