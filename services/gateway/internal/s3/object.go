package s3

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
)

const hdrDecodedLength = "x-amz-decoded-content-length"

// checkLength refuses content of unknown length, and more than may come at once.
func (r *request) checkLength() error {
	empty := r.lenient && r.req.ContentLength == 0 // in HTTP, a request without framing has no body
	if !r.req.HasLength && !empty && r.header(hdrDecodedLength) == "" {
		return fail(missingContentLength, "")
	}
	size := r.req.ContentLength
	if decoded, ok := offset(r.header(hdrDecodedLength)); ok {
		size = decoded
	}
	return fits(size, maxPutBytes)
}

// fits refuses what has more bytes than S3 allows.
func fits(size, most int64) error {
	if size <= most {
		return nil
	}
	return failWith(entityTooLarge, "", "ProposedSize", strconv.FormatInt(size, 10), "MaxSizeAllowed", strconv.FormatInt(most, 10))
}

func (a *API) putObject(c *call) (*httpd.Response, error) {
	if c.header("Content-Range") != "" {
		return nil, fail(notImplemented, "Writing a part of an object is not implemented.")
	}
	if err := c.checkLength(); err != nil {
		return nil, err
	}
	replica, err := c.replica()
	if err != nil {
		return nil, err
	}
	if c.unpacks() && replica == nil {
		return a.unpack(c)
	}
	in := objects.PutInput{Location: c.location(), Secret: c.sseKey, Replica: replica}
	if in.Metadata, err = c.metadata(); err != nil {
		return nil, err
	}
	if in.Attributes, err = a.newObjectAttributes(c); err != nil {
		return nil, err
	}
	if !c.identity.Payload.Proven() && replica == nil { // MinIO sends no checksum over TLS
		if err := c.checkLockChecksum(&in.Attributes); err != nil {
			return nil, err
		}
	}
	if in.If, err = c.writeConditions(); err != nil {
		return nil, err
	}
	if in.Modified, err = c.sourceTime(); err != nil {
		return nil, err
	}
	if in.Body, err = c.body(maxPutBytes); err != nil {
		return nil, err
	}
	info, err := c.store().Put(c.ctx, in)
	if err != nil {
		return nil, err
	}
	c.recordEncryption(info.Sealed, info.Metadata.KeyName)
	resp := c.response(http.StatusOK, 6)
	resp.Set(hdrETag, quote(info.ETag))
	resp.Set(hdrVersion, info.VersionID)
	setSum(resp, info.Checksum, true)
	c.setExpirationHeader(resp, &info)
	return resp, nil
}

func (a *API) getObject(c *call) (*httpd.Response, error) { return a.read(c, false) }

func (a *API) headObject(c *call) (*httpd.Response, error) {
	if c.concernsErasure() {
		return a.exchangeErasure(c)
	}
	return a.read(c, true)
}

// read answers GET and HEAD.
func (a *API) read(c *call, headOnly bool) (*httpd.Response, error) {
	if asked := c.header(hdrEncryption); asked != "" && a.encryptsAtRest() {
		return nil, badArgument(hdrEncryption, asked, hdrEncryption+" header is not supported for this operation.")
	}
	in := objects.GetInput{Location: c.location(), If: c.readConditions(), HeadOnly: headOnly, Secret: c.sseKey, BeforeBlocks: c.req.BeginDownload}
	in.Range = parseRange(c.header("Range"))
	if c.query.has("partNumber") {
		n, err := c.partNumber()
		if err != nil {
			return nil, err
		}
		if in.Range != nil {
			return nil, fail(invalidRequest, "Cannot specify both Range header and partNumber query parameter")
		}
		in.PartNumber = n
	}
	overrides, err := c.overrides()
	if err != nil {
		return nil, err
	}
	if c.key == nil {
		overrides = downloadOverrides(overrides)
	}
	c.admission.OutlastSession()
	if err := a.checkIfRange(c, &in); err != nil {
		return nil, err
	}
	info, reader, err := c.store().Get(c.ctx, in)
	if c.deniedByObjectACL(&info, err) { // whatever else there is to say of it
		if reader != nil {
			err = reader.Close()
		}
		return nil, errors.Join(denied(notInObjectACL), err)
	}
	if errors.Is(err, objects.ErrNoSuchKey) && c.readsVeeamFile() {
		return a.veeamFile(c)
	}
	if err != nil {
		return nil, c.readFailed(err, &info)
	}
	c.recordEncryption(info.Sealed, info.Metadata.KeyName)
	resp := c.response(http.StatusOK, 9+len(info.Metadata.User))
	describeObject(resp, &info)
	c.setExpirationHeader(resp, &info)
	c.setAttributeHeaders(resp, &info)
	c.setReplicaHeaders(resp, &info, headOnly)
	if in.PartNumber > 0 && info.PartCount > 0 {
		resp.Set(hdrPartCount, strconv.Itoa(info.PartCount))
	}
	if (in.Range != nil || in.PartNumber > 0) && info.Length > 0 {
		resp.Status = http.StatusPartialContent
		resp.Set("Content-Range", contentRange(info.Offset, info.Length, info.Size))
	}
	if strings.EqualFold(c.header(hdrSumMode), "ENABLED") {
		switch {
		case info.Part != nil && present(info.Part.Checksum):
			setSum(resp, info.Part.Checksum, false)
			resp.Set(hdrSumType, sumType(info.Checksum)) // of the whole, as in S3
		case info.Part != nil && info.PartCount > 0: // S3 tells none of a part, then
		case info.Length == info.Size:
			setSum(resp, info.Checksum, true)
		}
	}
	for _, o := range overrides {
		replaceField(resp, o)
	}
	resp.Stream, resp.Length = reader, info.Length
	return resp, nil
}

func contentRange(offset, length, size int64) string {
	return "bytes " + strconv.FormatInt(offset, 10) + "-" + strconv.FormatInt(offset+length-1, 10) +
		"/" + strconv.FormatInt(size, 10)
}

// readFailed adds to a failed read what HTTP wants to know with it.
func (r *request) readFailed(err error, info *objects.Info) error {
	e := describe(err)
	var about httpd.Response
	switch {
	case errors.Is(err, objects.ErrInvalidRange):
		about.Set("Content-Range", "bytes */"+strconv.FormatInt(info.Size, 10))
		e.Extra = append(e.Extra, httpd.Field{Name: "RangeRequested", Value: r.header("Range")})
	case e.Status == http.StatusNotModified:
		// What the client has may be used on: until when is news.
		describeState(&about, info)
		about.Set("Cache-Control", info.Metadata.CacheControl)
		about.Set("Expires", info.Metadata.Expires)
	case e.Status == http.StatusPreconditionFailed:
		describeState(&about, info)
	case info.DeleteMarker:
		about.Set(hdrDeleteMarker, "true")
		about.Set(hdrVersion, info.VersionID)
		if e.Status == http.StatusMethodNotAllowed {
			about.Set("Allow", http.MethodDelete)
			about.Set(hdrLastModified, info.Modified.UTC().Format(http.TimeFormat))
			setReplicaOrigin(&about, info)
		}
	default:
		return err
	}
	e.Header = append(e.Header, about.Header...)
	return e
}

// checkIfRange drops the range when If-Range names another state of the object
// than the present one, and otherwise pins it.
func (a *API) checkIfRange(c *call, in *objects.GetInput) error {
	want := c.header("If-Range")
	if want == "" || in.Range == nil {
		return nil
	}
	info, err := c.store().Head(c.ctx, in.Location)
	if c.deniedByObjectACL(&info, err) {
		return denied(notInObjectACL)
	}
	if err != nil {
		return c.readFailed(err, &info)
	}
	if want != quote(info.ETag) && !httpTime(want).Equal(info.Modified.Truncate(1e9)) {
		in.Range = nil
	} else if in.If.IfMatch == "" {
		in.If.IfMatch = quote(info.ETag)
	}
	return nil
}

// overrides are the response-* parameters: what the answer's headers shall be.
func (r *request) overrides() ([]httpd.Field, error) {
	var fields []httpd.Field
	for _, p := range r.query {
		name, ok := strings.CutPrefix(p.name, "response-")
		if !ok {
			continue
		}
		if !noControl(p.value) {
			return nil, fail(invalidArgument, "The parameter %q holds control characters.", p.name)
		}
		fields = append(fields, httpd.Field{Name: http.CanonicalHeaderKey(name), Value: p.value})
	}
	return fields, nil
}

// downloadOverrides keeps only the overrides that make a browser save the object. With the others,
// an unsigned link could have any public upload run as a page or script of the store's origin.
func downloadOverrides(fields []httpd.Field) (kept []httpd.Field) {
	for _, f := range fields {
		kind, _, _ := strings.Cut(f.Value, ";")
		switch {
		case f.Name == "Content-Disposition" && strings.EqualFold(strings.Trim(kind, " "), "attachment"):
			kept = append(kept, f)
		case f.Name == hdrContentType && slices.Contains([]string{"application/octet-stream", "application/force-download", defaultType}, f.Value):
			kept = append(kept, f, httpd.Field{Name: "X-Content-Type-Options", Value: "nosniff"})
		}
	}
	return kept
}

func replaceField(resp *httpd.Response, f httpd.Field) {
	for i := range resp.Header {
		if resp.Header[i].Name == f.Name {
			resp.Header[i].Value = f.Value
			return
		}
	}
	resp.Header = append(resp.Header, f)
}

// remove deletes what the request names.
func (a *API) remove(c *call) (done objects.Deleted, err error) {
	cond, err := c.writeConditions()
	if err != nil {
		return done, err
	}
	if cond.IfNoneMatchAny {
		return done, unfitCondition("If-None-Match")
	}
	switch replica, err := c.replica(); {
	case err != nil:
		return done, err
	case replica != nil && !cond.IsZero():
		return done, fail(invalidRequest, "A replicated deletion takes no conditions.")
	case replica != nil && c.forcesDelete():
		return done, fail(invalidRequest, "A replicated deletion cannot be forced. Send it without %s.", hdrForceDelete)
	case replica != nil:
		return a.deleteReplica(c, replica)
	}
	if cond.Bypass, err = c.bypass(); err != nil {
		return done, err
	}
	if c.forcesDelete() {
		return c.store().ForceDelete(c.ctx, c.location(), cond)
	}
	return c.store().Delete(c.ctx, c.location(), cond)
}

func (a *API) deleteObject(c *call) (*httpd.Response, error) {
	done, err := a.remove(c)
	if err != nil {
		return nil, err
	}
	resp := c.response(http.StatusNoContent, 2)
	resp.Set(hdrVersion, done.VersionID)
	if done.Marker {
		resp.Set(hdrDeleteMarker, "true")
	}
	return resp, nil
}

// attributeNames are those of GetObjectAttributes.
var attributeNames = map[string]bool{"ETag": true, "Checksum": true, "ObjectParts": true, "StorageClass": true, "ObjectSize": true}

func (a *API) getAttributes(c *call) (*httpd.Response, error) {
	asked := map[string]bool{}
	for i := range c.headers {
		if !strings.EqualFold(c.headers[i].Name, "x-amz-object-attributes") {
			continue
		}
		for name := range strings.SplitSeq(c.headers[i].Value, ",") {
			if name = strings.TrimSpace(name); !attributeNames[name] {
				return nil, badArgument("x-amz-object-attributes", name, "Invalid attribute name specified.")
			}
			asked[name] = true
		}
	}
	if len(asked) == 0 {
		return nil, fail(invalidRequest, "The x-amz-object-attributes header specifying the attributes to be retrieved is either missing or empty")
	}
	limit, err := c.numberHeader("x-amz-max-parts", maxPage, maxPage)
	if err != nil {
		return nil, err
	}
	after, err := c.numberHeader("x-amz-part-number-marker", 0, maxParts)
	if err != nil {
		return nil, err
	}
	info, _, err := c.store().Get(c.ctx, objects.GetInput{
		Location: c.location(), If: c.readConditions(), HeadOnly: true, AllParts: asked["ObjectParts"], Secret: c.sseKey,
	})
	if err != nil {
		return nil, c.readFailed(err, &info)
	}
	x := s3xml.NewDocument("GetObjectAttributesResponse")
	if asked["ETag"] {
		x.Element("ETag", info.ETag)
	}
	if asked["Checksum"] && present(info.Checksum) {
		x.Start("Checksum")
		writeBareChecksum(x, info.Checksum)
		x.Element("ChecksumType", sumType(info.Checksum))
		x.End("Checksum")
	}
	if asked["ObjectParts"] && info.PartCount > 0 {
		writeObjectParts(x, &info, after, limit)
	}
	if asked["StorageClass"] {
		x.Element("StorageClass", cmp.Or(info.Metadata.StorageClass, "STANDARD"))
	}
	if asked["ObjectSize"] {
		x.Int("ObjectSize", info.Size)
	}
	resp := c.respondWith(x)
	resp.Set(hdrVersion, info.VersionID)
	resp.Set(hdrLastModified, info.Modified.UTC().Format(http.TimeFormat))
	return resp, nil
}

// writeObjectParts writes up to limit of an object's parts, from the one after the
// number after. S3 lists those with checksums only, and else tells their number.
func writeObjectParts(x *s3xml.Writer, info *objects.Info, after, limit int) {
	x.Start("ObjectParts")
	if info.Checksum.Composite {
		first, _ := slices.BinarySearchFunc(info.Parts, after+1, func(p objects.PartInfo, number int) int { return p.Number - number })
		page := info.Parts[first:min(first+limit, len(info.Parts))]
		x.Bool("IsTruncated", first+len(page) < len(info.Parts))
		x.Int("MaxParts", int64(limit))
		next := 0
		if len(page) > 0 {
			next = page[len(page)-1].Number
		}
		x.Int("NextPartNumberMarker", int64(next))
		x.Int("PartNumberMarker", int64(after))
		for _, p := range page {
			x.Start("Part")
			x.Int("PartNumber", int64(p.Number))
			x.Int("Size", p.Size)
			writeChecksum(x, p.Checksum, false)
			x.End("Part")
		}
	}
	x.Int("PartsCount", int64(info.PartCount))
	x.End("ObjectParts")
}
