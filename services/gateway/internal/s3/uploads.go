package s3

import (
	"errors"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
)

func (a *API) listUploads(c *call) (*httpd.Response, error) {
	in := objects.ListUploadsInput{
		Bucket: c.bucket.ID, Prefix: c.query.get("prefix"), Delimiter: c.query.get("delimiter"),
		AfterKey: c.query.get("key-marker"),
	}
	if in.AfterKey != "" {
		in.AfterUpload = c.query.get("upload-id-marker")
	}

	urlEncode, err := c.urlEncoding()
	if err != nil {
		return nil, err
	}
	if in.Limit, err = c.number("max-uploads", maxPage, maxPage); err != nil {
		return nil, err
	}

	var page objects.UploadListing
	if in.Limit > 0 {
		page, err = c.store().ListUploads(c.ctx, in)
	}
	if errors.Is(err, objects.ErrUploadMarker) {
		return nil, badArgument("upload-id-marker", in.AfterUpload, "Invalid uploadId marker")
	}
	if err != nil {
		return nil, err
	}

	x := s3xml.NewPooled("ListMultipartUploadsResult")
	x.Element("Bucket", c.at.bucket)
	x.Key("KeyMarker", in.AfterKey, urlEncode)
	x.Element("UploadIdMarker", in.AfterUpload)

	// S3 sends NextKeyMarker and NextUploadIdMarker even on the last page.
	x.Key("NextKeyMarker", page.NextKey, urlEncode)
	x.Element("NextUploadIdMarker", page.NextUpload)
	if in.Delimiter != "" {
		x.Key("Delimiter", in.Delimiter, urlEncode)
	}
	if in.Prefix != "" {
		x.Key("Prefix", in.Prefix, urlEncode)
	}
	if urlEncode {
		x.Element("EncodingType", "url")
	}

	x.Int("MaxUploads", int64(in.Limit))
	x.Bool("IsTruncated", page.More)
	for i := range page.Uploads {
		a.writeUploadEntry(x, &page.Uploads[i], urlEncode)
	}
	writePrefixes(x, page.Prefixes, urlEncode)
	return c.respondWithPooled(x), nil
}

func (a *API) writeUploadEntry(x *s3xml.Writer, u *objects.Upload, urlEncode bool) {
	x.Start("Upload")
	x.Key("Key", u.Key, urlEncode)
	x.Element("UploadId", u.ID.String())
	writeUser(x, "Initiator", u.Initiator)
	writeUser(x, "Owner", a.Owner)
	x.Element("StorageClass", "STANDARD")
	x.Time("Initiated", u.Started)
	if u.Checksum != "" {
		x.Element("ChecksumAlgorithm", string(u.Checksum))
		x.Element("ChecksumType", sumType(objects.Checksum{Composite: !u.FullObject}))
	}
	x.End("Upload")
}
