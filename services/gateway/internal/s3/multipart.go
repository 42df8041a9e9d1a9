package s3

import (
	"context"
	"encoding/xml"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/checksum"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

func (a *API) createUpload(c *call) (*httpd.Response, error) {
	if c.unpacks() {
		return nil, fail(notImplemented, "An archive for auto-extraction must be sent in a single PUT, not as a multipart upload.")
	}
	meta, err := c.metadata()
	if err != nil {
		return nil, err
	}
	with, err := a.newObjectAttributes(c)
	if err != nil {
		return nil, err
	}
	in := objects.CreateUploadInput{Location: c.location(), Metadata: meta, Attributes: with, Initiator: c.identity.KeyID, Secret: c.sseKey}
	if in.Replica, err = c.replica(); err != nil {
		return nil, err
	}
	// MinIO begins a replica with the original's checksum and its type, but names no algorithm.
	if in.Replica == nil || c.header(hdrAlgorithm) != "" {
		if in.Checksum, in.FullObject, err = c.uploadChecksum(); err != nil {
			return nil, err
		}
	}
	if _, err := c.wholeSize(); err != nil {
		return nil, err
	}
	id, err := c.store().CreateUpload(c.ctx, in)
	if err != nil {
		return nil, err
	}
	c.recordEncryption(c.sseKey == nil && a.encryptsAtRest(), c.keyName())
	x := s3xml.NewDocument("InitiateMultipartUploadResult")
	x.Element("Bucket", c.at.bucket)
	x.Echo("Key", c.at.key)
	x.Element("UploadId", id.String())
	resp := c.respondWith(x)
	if in.Checksum != "" {
		resp.Set(hdrAlgorithm, string(in.Checksum))
		resp.Set(hdrSumType, sumType(objects.Checksum{Composite: !in.FullObject}))
	}
	c.setAbortHeaders(resp, a.Now())
	return resp, nil
}

// upload reads the uploadId parameter.
func (r *request) upload() (object.VersionID, error) {
	id, err := object.ParseVersionID(r.query.get("uploadId"))
	if err != nil {
		return id, fail(noSuchUpload, "")
	}
	return id, nil
}

func (a *API) uploadPart(c *call) (*httpd.Response, error) {
	if err := c.checkLength(); err != nil {
		return nil, err
	}
	in := objects.PartInput{Location: c.location(), Secret: c.sseKey}
	var err error
	if in.Upload, err = c.upload(); err != nil {
		return nil, err
	}
	if in.Number, err = c.partNumber(); err != nil {
		return nil, err
	}
	if in.Body, err = c.body(maxPutBytes); err != nil {
		return nil, err
	}
	part, err := c.store().UploadPart(c.ctx, in)
	if err != nil {
		return nil, c.digestAsItCame(err)
	}
	c.recordEncryption(part.Sealed, part.KeyName)
	resp := c.response(http.StatusOK, 3)
	resp.Set(hdrETag, quote(part.ETag))
	setSum(resp, part.Checksum, false)
	return resp, nil
}

// digestAsItCame has a wrong Content-MD5 repeated as S3 does for parts. For objects
// it tells it in hexadecimal.
func (r *request) digestAsItCame(err error) error {
	e := describe(err)
	for i := range e.Extra {
		if e.Extra[i].Name == "ExpectedDigest" {
			e.Extra[i].Value = r.header("Content-MD5")
			return e
		}
	}
	return err
}

func (a *API) uploadPartCopy(c *call) (*httpd.Response, error) {
	in := objects.PartCopyInput{Location: c.location(), SourceIf: c.sourceConditions(), Secret: c.sseKey, SourceSecret: c.sourceSSEKey}
	var err error
	if in.Upload, err = c.upload(); err != nil {
		return nil, err
	}
	if in.Number, err = c.partNumber(); err != nil {
		return nil, err
	}
	if in.Source, err = a.copied(c); err != nil {
		return nil, err
	}
	if text := c.header(hdrCopyRange); text != "" {
		in.Range = parseRange(text)
		if in.Range == nil || in.Range.First < 0 || in.Range.Last < 0 {
			return nil, badArgument(hdrCopyRange, text, "The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy")
		}
	}
	in.Early = new(objects.EarlyIDs)
	return a.serveWithKeepAlive(c, in.Early, func(ctx context.Context) (*httpd.Response, error) {
		part, err := c.store().UploadPartCopy(ctx, in)
		if err != nil {
			return nil, c.sourceHidden(ofMarker(err))
		}
		c.recordEncryption(part.Sealed, part.KeyName)
		x := s3xml.NewDocument("CopyPartResult")
		x.Time("LastModified", part.Modified)
		x.ETag(part.ETag)
		writeChecksum(x, part.Checksum, false)
		resp := c.respondWith(x)
		resp.Set(hdrFromVersion, part.SourceVersionID)
		return resp, nil
	})
}

const hdrCopyRange = "x-amz-copy-source-range"

// completeDocument is the body of CompleteMultipartUpload.
type completeDocument struct {
	XMLName xml.Name
	Parts   []completePart `xml:"Part"`
}

// completeRoots are the names of its root, the second in older SDKs.
var completeRoots = []string{"CompleteMultipartUpload", "MultipartUpload"}

type completePart struct {
	PartNumber                    int
	ETag                          string
	ChecksumCRC32, ChecksumCRC32C string
	ChecksumCRC64NVME             string
	ChecksumSHA1, ChecksumSHA256  string
	ChecksumSHA512, ChecksumMD5   string
	ChecksumXXHASH64              string
	ChecksumXXHASH3               string
	ChecksumXXHASH128             string
}

// checksum is the part's checksum as the client names it.
func (p *completePart) checksum() (objects.Checksum, error) {
	for _, named := range []struct {
		algorithm checksum.Algorithm
		text      string
	}{
		{checksum.CRC32, p.ChecksumCRC32}, {checksum.CRC32C, p.ChecksumCRC32C},
		{checksum.CRC64NVME, p.ChecksumCRC64NVME},
		{checksum.SHA1, p.ChecksumSHA1}, {checksum.SHA256, p.ChecksumSHA256}, {checksum.SHA512, p.ChecksumSHA512},
		{checksum.MD5, p.ChecksumMD5},
		{checksum.XXHASH64, p.ChecksumXXHASH64}, {checksum.XXHASH3, p.ChecksumXXHASH3}, {checksum.XXHASH128, p.ChecksumXXHASH128},
	} {
		if named.text == "" {
			continue
		}
		value, err := checksum.Decode(named.algorithm, strings.TrimSpace(named.text))
		if err != nil {
			return objects.Checksum{}, &webapi.Error{Code: code("InvalidPart", http.StatusBadRequest, "A part's checksum cannot be read."), Cause: err}
		}
		return objects.Checksum{Algorithm: objects.ChecksumAlgorithm(named.algorithm), Value: value}, nil
	}
	return objects.Checksum{}, nil
}

func (a *API) completeUpload(c *call) (*httpd.Response, error) {
	in := objects.CompleteInput{Location: c.location(), Secret: c.sseKey}
	var err error
	if in.Upload, err = c.upload(); err != nil {
		return nil, err
	}
	if in.If, err = c.writeConditions(); err != nil {
		return nil, err
	}
	if err = c.statedSum(&in); err != nil {
		return nil, err
	}
	if in.Size, err = c.wholeSize(); err != nil {
		return nil, err
	}
	if in.Modified, err = c.sourceTime(); err != nil {
		return nil, err
	}
	if in.Replica, err = c.replica(); err != nil {
		return nil, err
	}
	if in.Replica != nil { // MinIO states a type also for an upload without an algorithm
		in.FullObject = nil
	}
	// Checksums in the headers are about the object, not about this body.
	src := c.bodySource(maxLongXMLBytes)
	src.ForeignChecksum = true
	raw, err := readDocument(src)
	if err != nil {
		return nil, err
	}
	if s3xml.Blank(raw) {
		return nil, fail(invalidRequest, "You must specify at least one part")
	}
	var doc completeDocument
	if err := parseXML(raw, &doc); err != nil {
		return nil, err
	}
	if !slices.Contains(completeRoots, doc.XMLName.Local) || len(doc.Parts) == 0 || len(doc.Parts) > maxParts {
		return nil, fail(malformedXML, "")
	}
	in.Parts = make([]objects.CompletePart, len(doc.Parts))
	for i := range doc.Parts {
		p := &doc.Parts[i]
		switch number := strconv.Itoa(p.PartNumber); {
		case p.PartNumber < 1:
			return nil, badArgument("PartNumber", number, "PartNumber must be >= 1")
		case p.PartNumber > maxParts:
			return nil, badArgument("PartNumber", number, "Part number must be an integer between 1 and 10000, inclusive")
		case p.ETag == "":
			return nil, fail(malformedXML, "")
		}
		in.Parts[i] = objects.CompletePart{Number: p.PartNumber, ETag: unquote(p.ETag)}
		if in.Parts[i].Checksum, err = p.checksum(); err != nil {
			return nil, err
		}
	}
	return a.serveCompletion(c, &in)
}

// serveCompletion sends no early header in a versioned bucket, because the commit chooses the version
// id. A completion moves no data, so only faults make it slow, and a client that times out can repeat it.
func (a *API) serveCompletion(c *call, in *objects.CompleteInput) (*httpd.Response, error) {
	complete := func(ctx context.Context) (*httpd.Response, error) {
		info, err := c.store().CompleteUpload(ctx, *in)
		if err != nil {
			return nil, err
		}
		return completed(c, &info), nil
	}

	if c.bucket.Versioning == setting.Enabled {
		return complete(c.ctx)
	}
	return a.serveWithKeepAlive(c, new(objects.EarlyIDs), complete)
}

// wholeSize is what the client says that an object in parts will have; -1 if it
// does not say.
func (r *request) wholeSize() (int64, error) {
	text := r.header("x-amz-mp-object-size")
	if text == "" {
		return -1, nil
	}
	size, ok := offset(text)
	if !ok {
		return 0, fail(invalidRequest, "Value for x-amz-mp-object-size header is invalid.")
	}
	return size, fits(size, objects.MaxObjectBytes)
}

func completed(c *call, info *objects.Info) *httpd.Response {
	c.clientEncrypted.Store(info.Metadata.Encrypted())
	c.recordEncryption(info.Sealed, info.Metadata.KeyName)
	x := s3xml.NewDocument("CompleteMultipartUploadResult")
	x.Element("Location", c.fullURL())
	x.Element("Bucket", c.at.bucket)
	x.Echo("Key", c.at.key)
	x.ETag(info.ETag)
	writeChecksum(x, info.Checksum, true)
	resp := c.respondWith(x)
	resp.Set(hdrVersion, info.VersionID)
	c.setExpirationHeader(resp, info)
	return resp
}

func (a *API) abortUpload(c *call) (*httpd.Response, error) {
	id, err := c.upload()
	if err != nil {
		return nil, err
	}
	if err := c.store().AbortUpload(c.ctx, c.location(), id); err != nil {
		return nil, err
	}
	return c.response(http.StatusNoContent, 0), nil
}

func (a *API) listParts(c *call) (*httpd.Response, error) {
	in := objects.ListPartsInput{Location: c.location(), Secret: c.sseKey}
	var err error
	if in.Upload, err = c.upload(); err != nil {
		return nil, err
	}
	if in.After, err = c.number("part-number-marker", 0, maxParts); err != nil {
		return nil, err
	}
	if in.Limit, err = c.number("max-parts", maxPage, maxPage); err != nil {
		return nil, err
	}
	urlEncode, err := c.urlEncoding()
	if err != nil {
		return nil, err
	}
	page, err := c.store().ListParts(c.ctx, in)
	if err != nil {
		return nil, err
	}
	x := s3xml.NewPooled("ListPartsResult")
	x.Element("Bucket", c.at.bucket)
	if urlEncode {
		x.Key("Key", c.at.key, true)
	} else {
		x.Echo("Key", c.at.key)
	}
	x.Element("UploadId", in.Upload.String())
	x.Int("PartNumberMarker", int64(in.After))
	x.Int("NextPartNumberMarker", int64(page.Next)) // S3 names the last one also where nothing follows
	x.Int("MaxParts", int64(in.Limit))
	x.Bool("IsTruncated", page.More)
	if page.Checksum != "" {
		x.Element("ChecksumAlgorithm", string(page.Checksum))
		x.Element("ChecksumType", sumType(objects.Checksum{Composite: !page.FullObject}))
	}
	writeUser(x, "Initiator", page.Initiator)
	writeUser(x, "Owner", a.Owner)
	x.Element("StorageClass", "STANDARD")
	for i := range page.Parts {
		p := &page.Parts[i]
		x.Start("Part")
		x.Int("PartNumber", int64(p.Number))
		x.Time("LastModified", p.Modified)
		x.ETag(p.ETag)
		x.Int("Size", p.Size)
		writeChecksum(x, p.Checksum, false)
		x.End("Part")
	}
	resp := c.respondWithPooled(x)
	c.setAbortHeaders(resp, page.Started)
	return resp, nil
}
