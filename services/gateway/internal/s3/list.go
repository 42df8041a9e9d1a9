package s3

import (
	"cmp"
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxPage is the most entries of one page of any listing.
const maxPage = 1000

// listing is what ListObjects, its second version and ListObjectVersions have in
// common.
type listing struct {
	c         *call
	in        objects.ListInput
	urlEncode bool
	owner     bool
	versions  bool
	x         *s3xml.Writer
	// metadata has an element for each entry of the page; nil unless the request asks for it.
	metadata []listedMetadata
}

func (c *call) listing() (l listing, err error) {
	l = listing{c: c, in: objects.ListInput{
		Bucket: c.bucket.ID, Prefix: c.query.get("prefix"), Delimiter: c.query.get("delimiter"),
	}}
	if l.urlEncode, err = c.urlEncoding(); err != nil {
		return l, err
	}
	l.versions = c.query.has("versions")
	l.in.Limit, err = c.maxKeys(l.versions)
	return l, err
}

// maxKeys reads the size of a page. For one below zero S3 has words of its own, and
// others for versions.
func (r *request) maxKeys(versions bool) (int, error) {
	text := r.query.get("max-keys")
	if n, err := strconv.ParseInt(text, 10, 32); err == nil && n < 0 {
		message := "Argument maxKeys must be an integer between 0 and 2147483647"
		if versions {
			message = "max-keys cannot be negative"
		}
		return 0, badArgument("maxKeys", text, message)
	}
	return r.number("max-keys", maxPage, maxPage)
}

// urlEncoding reads encoding-type.
func (r *request) urlEncoding() (bool, error) {
	switch value, given := r.query.lookup("encoding-type"); {
	case !given:
		return false, nil
	case value == "url":
		return true, nil
	default:
		return false, badArgument("encoding-type", value, "Invalid Encoding Method specified in Request")
	}
}

func (a *API) listObjects(c *call) (*httpd.Response, error) {
	l, err := c.listing()
	if err != nil {
		return nil, err
	}
	l.in.After, l.owner = c.query.get("marker"), true
	page, err := a.page(c, l.in)
	if err != nil {
		return nil, err
	}
	l.begin("ListBucketResult")
	l.x.Key("Marker", l.in.After, l.urlEncode)
	if page.More && l.in.Delimiter != "" {
		l.x.Key("NextMarker", page.Next, l.urlEncode)
	}
	return l.finish(a, &page)
}

func (a *API) listObjectsV2(c *call) (*httpd.Response, error) {
	if t := c.query.get("list-type"); t != "2" {
		return nil, badArgument("list-type", t, "Invalid List Type specified in Request")
	}
	l, err := c.listing()
	if err != nil {
		return nil, err
	}
	start := c.query.get("start-after")
	token, continued := c.query.lookup("continuation-token")
	l.in.After, l.owner = start, c.query.get("fetch-owner") == "true"
	if continued {
		if l.in.After, err = readToken(token); err != nil {
			return nil, err
		}
	}
	page, err := a.page(c, l.in)
	if err != nil {
		return nil, err
	}
	if err := l.readMetadata(page.Objects); err != nil {
		return nil, err
	}
	l.begin("ListBucketResult")
	if continued {
		l.x.Element("ContinuationToken", token)
	} else if start != "" {
		l.x.Key("StartAfter", start, l.urlEncode)
	}
	l.x.Int("KeyCount", int64(page.Count+len(page.Prefixes)))
	if page.More {
		l.x.Element("NextContinuationToken", makeToken(page.Next))
	}
	return l.finish(a, &page)
}

// page asks the store, which is spared a question whose answer is known.
func (a *API) page(c *call, in objects.ListInput) (objects.Listing, error) {
	if in.Limit == 0 {
		return objects.Listing{}, nil
	}
	return c.store().List(c.ctx, in)
}

func (l *listing) begin(root string) {
	l.x = s3xml.NewPooled(root)
	l.x.Element("Name", l.c.at.bucket)
	l.x.Key("Prefix", l.in.Prefix, l.urlEncode)
	if l.in.Delimiter != "" {
		l.x.Key("Delimiter", l.in.Delimiter, l.urlEncode)
	}
	l.x.Int("MaxKeys", int64(l.in.Limit))
	if l.urlEncode {
		l.x.Element("EncodingType", "url")
	}
}

func (l *listing) finish(a *API, page *objects.Listing) (*httpd.Response, error) {
	l.x.Bool("IsTruncated", page.More)
	for i := range page.Count {
		o, err := page.Object(i)
		if err != nil {
			return nil, err
		}
		l.entry(a, "Contents", &o, i)
	}
	writePrefixes(l.x, page.Prefixes, l.urlEncode)
	return l.c.respondWithPooled(l.x), nil
}

// entry writes an object, a version or a delete marker, which has the index i in its page.
func (l *listing) entry(a *API, element string, o *objects.Info, i int) {
	x := l.x
	x.Start(element)
	x.Key("Key", o.Key, l.urlEncode)
	if l.versions {
		x.Element("VersionId", o.VersionID)
		x.Element("IsLatest", strconv.FormatBool(o.Latest))
	}
	x.Time("LastModified", o.Modified)
	if !o.DeleteMarker {
		if o.ETag != "" { // which takes a key where the object is sealed
			x.ETag(o.ETag)
		}
		if o.Checksum.Algorithm != "" {
			x.Element("ChecksumAlgorithm", string(o.Checksum.Algorithm))
			x.Element("ChecksumType", sumType(o.Checksum))
		}
		x.Int("Size", o.Size)
	}
	if l.owner && l.c.key != nil { // strangers do not learn whose bucket they may list
		writeUser(x, "Owner", a.Owner)
	}
	if !o.DeleteMarker {
		x.Element("StorageClass", cmp.Or(o.Metadata.StorageClass, "STANDARD"))
	}
	if l.metadata != nil {
		writeListedMetadata(x, &l.metadata[i])
	}
	x.End(element)
}

// writePrefixes writes common prefixes.
func writePrefixes(x *s3xml.Writer, all []string, urlEncode bool) {
	for _, p := range all {
		x.Start("CommonPrefixes")
		x.Key("Prefix", p, urlEncode)
		x.End("CommonPrefixes")
	}
}

// writeUser writes an owner or initiator. Of these S3 names initiators only.
func writeUser(x *s3xml.Writer, role, id string) {
	x.Start(role)
	x.Element("ID", id)
	if role == "Initiator" {
		x.Element("DisplayName", id)
	}
	x.End(role)
}

// tokenForm is the first byte of a continuation token's content, so that the
// form can change.
const tokenForm = "1"

func makeToken(after string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(tokenForm + after))
}

func readToken(token string) (after string, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	after, ok := strings.CutPrefix(string(b), tokenForm)
	if err != nil || !ok || !utf8.ValidString(after) || len(after) > object.MaxKeyBytes {
		return "", failWith(invalidArgument, "The continuation token provided is incorrect", "ArgumentName", "continuation-token")
	}
	return after, nil
}

// listVersions serves ListObjectVersions. In an unversioned bucket each object is listed with a
// single version, because clients list versions before they empty a bucket.
func (a *API) listVersions(c *call) (*httpd.Response, error) {
	l, err := c.listing()
	if err != nil {
		return nil, err
	}
	l.owner = true
	in := objects.ListVersionsInput{
		Bucket: l.in.Bucket, Prefix: l.in.Prefix, Delimiter: l.in.Delimiter, Limit: l.in.Limit,
		AfterKey: c.query.get("key-marker"), AfterVersion: c.query.get("version-id-marker"),
	}
	if marker := in.AfterVersion; marker != "" {
		if in.AfterKey == "" {
			return nil, badArgument("version-id-marker", marker, "A version-id marker cannot be specified without a key marker.")
		}
		if objects.CheckVersion(marker) != nil {
			return nil, badArgument("version-id-marker", marker, "Invalid version id specified")
		}
	}
	var page objects.VersionListing
	if in.Limit > 0 {
		if page, err = c.store().ListVersions(c.ctx, in); err != nil {
			return nil, err
		}
	}
	if err := l.readMetadata(func() ([]objects.Info, error) { return page.Versions, nil }); err != nil {
		return nil, err
	}
	l.begin("ListVersionsResult")
	x := l.x
	x.Key("KeyMarker", in.AfterKey, l.urlEncode)
	x.Element("VersionIdMarker", in.AfterVersion)
	if page.More {
		x.Key("NextKeyMarker", page.NextKey, l.urlEncode)
		x.Optional("NextVersionIdMarker", page.NextVersion)
	}
	x.Bool("IsTruncated", page.More)
	for i := range page.Versions {
		element := "Version"
		if page.Versions[i].DeleteMarker {
			element = "DeleteMarker"
		}
		l.entry(a, element, &page.Versions[i], i)
	}
	writePrefixes(x, page.Prefixes, l.urlEncode)
	return c.respondWithPooled(x), nil
}
