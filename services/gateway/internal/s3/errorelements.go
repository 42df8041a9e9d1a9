package s3

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
)

// conditionHeaders maps each precondition to its request header.
var conditionHeaders = map[objects.Condition]string{
	objects.IfMatch: "If-Match", objects.IfNoneMatch: "If-None-Match",
	objects.IfModifiedSince: "If-Modified-Since", objects.IfUnmodifiedSince: "If-Unmodified-Since",
	objects.IfSize: "x-amz-if-match-size", objects.IfModifiedAt: "x-amz-if-match-last-modified-time",
}

// errorElements returns the additional elements of S3's error document for err, or nil.
func errorElements(err error) (facts []httpd.Field) {
	if told, ok := errors.AsType[*content.DetailedError](err); ok {
		for _, f := range told.Facts {
			facts = append(facts, httpd.Field(f))
		}
	} else if r, ok := errors.AsType[*objects.Refusal](err); ok {
		for pair := range slices.Chunk(refusalElements(r), 2) {
			facts = append(facts, httpd.Field{Name: pair[0], Value: pair[1]})
		}
	}
	return facts
}

// refusalElements returns the additional XML elements of the error response for r, as alternating
// names and values.
func refusalElements(r *objects.Refusal) []string {
	size := strconv.FormatInt(r.Size, 10)
	limit := strconv.FormatInt(r.Limit, 10)
	part := strconv.Itoa(r.Part)
	condition := conditionHeaders[r.Condition]
	if r.OfSource {
		condition = hdrCopySource + "-" + condition
	}

	switch {
	case errors.Is(r, objects.ErrNoSuchKey):
		return []string{"Key", r.Key}
	case errors.Is(r, objects.ErrNoSuchVersion):
		return []string{"Key", r.Key, "VersionId", r.Version}
	case errors.Is(r, objects.ErrInvalidVersion):
		return []string{"ArgumentName", "versionId", "ArgumentValue", r.Version}
	case errors.Is(r, objects.ErrDeleteMarker):
		return []string{"ResourceType", "DeleteMarker"}
	case errors.Is(r, objects.ErrNoSuchUpload), errors.Is(r, objects.ErrInvalidPartOrder):
		return []string{"UploadId", r.Upload}
	case errors.Is(r, objects.ErrInvalidPart):
		return []string{"UploadId", r.Upload, "PartNumber", part, "ETag", r.ETag}
	case errors.Is(r, objects.ErrInvalidPartNum):
		return []string{"PartNumberRequested", part, "ActualPartCount", strconv.Itoa(r.Parts)}
	case errors.Is(r, objects.ErrEntityTooSmall):
		return []string{"ProposedSize", size, "MinSizeAllowed", limit, "PartNumber", part, "ETag", r.ETag}
	case errors.Is(r, objects.ErrEntityTooLarge):
		return []string{"ProposedSize", size, "MaxSizeAllowed", limit}
	case errors.Is(r, objects.ErrInvalidRange):
		return []string{"ActualObjectSize", size}
	case errors.Is(r, objects.ErrCopyRange):
		return []string{"ArgumentName", "x-amz-copy-source-range", "ArgumentValue", fmt.Sprintf("bytes=%d-%d", r.Range.First, r.Range.Last)}
	case errors.Is(r, objects.ErrCondition):
		return []string{"Condition", condition}
	case errors.Is(r, objects.ErrConflict):
		return []string{"Condition", condition, "Key", r.Key}
	}
	return nil
}

// addErrorDetails adds the elements that S3's error documents have besides the message: the
// affected resource, and the expected input of a signature that did not match.
func (r *request) addErrorDetails(e *webapi.Error, err error) {
	switch at := r.at; {
	case e.Name == noSuchUpload.Name:
		addErrorElement(e, "UploadId", r.query.get("uploadId"))
	case e.Name == methodNotAllowed.Name:
		addErrorElement(e, "Method", r.req.Method)
		addErrorElement(e, "ResourceType", [...]string{"SERVICE", "BUCKET", "OBJECT"}[at.scope()])
	// The following errors concern a configuration of the bucket, so S3 adds no bucket name.
	case e.Name == noSuchConfiguration.Name, e.Name == bucketState.Name:
	case e.Name == "NoSuchBucket", e.Name == invalidBucketName.Name,
		at.scope() == onBucket && (e.Status == http.StatusNotFound || e.Status == http.StatusConflict):
		addErrorElement(e, "BucketName", at.bucket)
	}
	if refused, ok := errors.AsType[*sigv4.Refusal](err); ok {
		for _, el := range refused.Elements {
			addErrorElement(e, el.Name, el.Value)
		}
	}
}

// addErrorElement adds an XML element to an error, unless the error already has an element with
// that name.
func addErrorElement(e *webapi.Error, name, text string) {
	if !slices.ContainsFunc(e.Extra, func(f httpd.Field) bool { return f.Name == name }) {
		e.Extra = append(e.Extra, httpd.Field{Name: name, Value: text})
	}
}
