package s3

import (
	"context"
	"errors"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/object"
)

const hdrTagDirective = "x-amz-tagging-directive"

// copySource reads an x-amz-copy-source header: "[/]bucket/key[?versionId=v]",
// percent-encoded. A '+' is a space: so Go's and Java's encoders write one.
func copySource(header string) (t target, version string, err error) {
	path, query, versioned := strings.Cut(header, "?")
	if versioned {
		v, ok := strings.CutPrefix(query, "versionId=")
		if !ok {
			return t, "", badArgument(hdrCopySource, header, "Copy Source must mention the source bucket and key: sourcebucket/sourcekey")
		}
		if err := validVersion(v); err != nil {
			return t, "", err
		}
		version = v
	}
	if strings.HasPrefix(path, "arn:") {
		return t, "", fail(notImplemented, "Copying from an access point is not implemented.")
	}
	decoded, err := unescape(strings.TrimPrefix(path, "/"), true)
	if err != nil {
		return t, "", badArgument(hdrCopySource, header, "The x-amz-copy-source header must be URL-encoded UTF-8")
	}
	// A client that encodes everything encodes the leading slash as well.
	if !strings.HasPrefix(path, "/") {
		decoded = strings.TrimPrefix(decoded, "/")
	}
	t.bucket, t.key, _ = strings.Cut(decoded, "/")
	if t.bucket == "" || t.key == "" {
		return t, "", badArgument(hdrCopySource, header, "Invalid copy source object key")
	}
	if len(t.key) > object.MaxKeyBytes {
		return t, "", longKey(t.key)
	}
	return t, version, nil
}

// original is the object that the request copies.
func (c *caller) original() *policyResource {
	c.copyFromOnce.Do(func() {
		t, version, err := copySource(c.header(hdrCopySource))
		if c.copyFrom = (&policyResource{c: c, admission: &c.admission, at: t, version: version, hasVersion: version != "", etag: c.headerFact(hdrCopySource + "-if-match")}); err != nil {
			c.copyFrom.at = target{} // which is refused
		}
	})
	return c.copyFrom
}

// copied finds the object to copy from and checks that the key may read it.
func (a *API) copied(c *call) (at objects.Location, err error) {
	t, _, err := copySource(c.header(hdrCopySource))
	if err != nil {
		return at, err
	}
	b, err := c.admission.Bucket(c.ctx, c.original().ask("GetObject", access.Read))
	if errors.Is(err, access.ErrNoSuchBucket) {
		e := describe(err)
		addErrorElement(e, "BucketName", t.bucket)
		return at, e
	}
	if err != nil {
		return at, err
	}
	return c.original().location(b), nil
}

// takesTags reports whether the request copies the tags of an object with it.
func (r *request) takesTags() bool {
	return r.route.op == "CopyObject" && r.header(hdrTagDirective) != "REPLACE"
}

// ofMarker words that what was to be copied is a delete marker.
func ofMarker(err error) error {
	if errors.Is(err, objects.ErrDeleteMarker) {
		return fail(invalidRequest, "The source of a copy request may not specifically refer to a delete marker by version id.")
	}
	return err
}

// sourceHidden says no more of an object that is not there than who could list it may know.
func (c *caller) sourceHidden(err error) error {
	if err != nil && describe(err).Name == noSuchKey.Name && !c.admission.MinIO() && !c.mayLearnMissing(c.original().at) {
		return denied(missingHidden)
	}
	return err
}

func (a *API) copyObject(c *call) (*httpd.Response, error) {
	replica, err := c.replica()
	if err != nil {
		return nil, err
	}
	if replica != nil {
		return a.alterReplica(c, replica)
	}
	in := objects.CopyInput{Target: c.location(), SourceIf: c.sourceConditions(), Secret: c.sseKey, SourceSecret: c.sourceSSEKey}
	if in.Source, err = a.copied(c); err != nil {
		return nil, err
	}
	if in.If, err = c.writeConditions(); err != nil {
		return nil, err
	}
	if in.Checksum, err = algorithm(c.header(hdrAlgorithm)); err != nil {
		return nil, err
	}
	d := c.header(hdrTagDirective)
	if d != "" && d != "COPY" && d != "REPLACE" {
		return nil, badArgument(hdrTagDirective, d, "Unknown tagging directive.")
	}
	in.ReplaceTags = !c.takesTags()
	if c.takesTags() {
		in.Source.Guard = tagSourceGuard{c.original()}
	}
	if err := c.copyMetadata(&in); err != nil {
		return nil, err
	}
	if in.Attributes, err = a.newObjectAttributes(c); err != nil {
		return nil, err
	}
	c.recordEncryption(c.sseKey == nil && a.encryptsAtRest(), c.keyName()) // which an early answer tells too
	in.Early = new(objects.EarlyIDs)
	return a.serveWithKeepAlive(c, in.Early, func(ctx context.Context) (*httpd.Response, error) {
		info, err := c.store().Copy(ctx, in)
		if err != nil {
			return nil, c.sourceHidden(ofMarker(err))
		}
		return copyResult(c, &info), nil
	})
}

func copyResult(c *call, info *objects.Info) *httpd.Response {
	x := s3xml.NewDocument("CopyObjectResult")
	x.Time("LastModified", info.Modified)
	x.ETag(info.ETag)
	writeChecksum(x, info.Checksum, true)
	resp := c.respondWith(x)
	resp.Set(hdrVersion, info.VersionID)
	resp.Set(hdrFromVersion, info.SourceVersionID)
	c.setExpirationHeader(resp, info)
	return resp
}

// copyMetadata settles what is said about the copy: the source's words, or the
// request's with the directive REPLACE.
func (c *call) copyMetadata(in *objects.CopyInput) (err error) {
	switch c.header("x-amz-metadata-directive") {
	case "REPLACE":
		in.ReplaceMetadata = true
	case "", "COPY":
		if in.Source.SameVersion(in.Target) && in.Checksum == "" && c.header(hdrStorageClass) == "" && c.header(hdrRedirect) == "" &&
			c.header(hdrEncryption) == "" && c.sseKey == nil && c.sourceSSEKey == nil {
			return fail(invalidRequest, "This copy request is illegal because it is trying to copy an object to itself without "+
				"changing the object's metadata, storage class, website redirect location or encryption attributes.")
		}
	default:
		return badArgument("x-amz-metadata-directive", c.header("x-amz-metadata-directive"), "Unknown metadata directive.")
	}
	in.Metadata, err = c.metadata()
	return err
}
