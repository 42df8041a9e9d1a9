package s3

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/rows/record"
)

// Other stores replicate into a bucket with MinIO's protocol: ordinary requests with a version id
// and the following headers. See docs/adr/0042.
const (
	hdrReplicates     = "x-minio-source-replication-request"
	hdrReplicaCheck   = "x-minio-source-replication-check"
	hdrSourceETag     = "x-minio-source-etag"
	hdrSourceMarker   = "x-minio-source-deletemarker"
	hdrSourceOrder    = "x-hangar-source-order"
	hdrArrived        = "x-hangar-arrived"
	hdrModified       = "x-hangar-modified"
	hdrImport         = "x-hangar-import"
	hdrTagsStamp      = "x-minio-source-replication-tagging-timestamp"
	hdrRetentionStamp = "x-minio-source-replication-retention-timestamp"
	hdrHoldStamp      = "x-minio-source-replication-legalhold-timestamp"
	hdrReplicaStatus  = "x-amz-replication-status"
	// sourceSealedKey is the header, or the suffix of a metadata header, that marks content which
	// MinIO sends still encrypted.
	sourceSealedKey = "x-minio-replication-server-side-encryption-sealed-key"
)

// The policy actions of replication. These actions need ownership of the bucket, or a policy that
// allows them.
const (
	replicateObject = "ReplicateObject"
	replicateTags   = "ReplicateTags"
	replicateDelete = "ReplicateDelete"
)

var (
	replicaConflict = code("ReplicaConflict", http.StatusConflict, "The object has another version with this id.")
	replicaChecked  = code("ReplicationPermissionCheck", http.StatusBadRequest, "The key may replicate. Nothing was written, as the request only asked for a check.")
)

// replicates reports whether the request replicates a change from another store.
func (c *caller) replicates() bool {
	switch c.route.op {
	case putAction, "CopyObject", "CreateMultipartUpload", "CompleteMultipartUpload", "DeleteObject":
		return strings.EqualFold(c.header(hdrReplicates), "true")
	}
	return false
}

// replicatesTags reports whether the request is a replication request that can change tags.
func (c *caller) replicatesTags() bool {
	return c.replicates() && (c.route.op == "CopyObject" || c.header(hdrTagging) != "" || c.header(hdrTagsStamp) != "")
}

// replicatesMarker reports whether the request replicates a delete marker, as opposed to the
// removal of a version.
func (c *caller) replicatesMarker() bool {
	return c.route.op == "DeleteObject" && c.replicates() && strings.EqualFold(c.header(hdrSourceMarker), "true")
}

// replica parses the replication headers. It returns nil if the request is not a replication
// request.
func (c *call) replica() (*objects.Replica, error) {
	id, named := c.query.lookup("versionId")
	switch replicates := c.replicates(); {
	case !replicates && named && c.route.op != "DeleteObject":
		return nil, badArgument("versionId", id, "This operation does not accept a version-id.")
	case !replicates:
		return nil, nil
	case c.identity.Presigned: // anyone with the URL could add the headers
		return nil, fail(accessDenied, "A presigned URL cannot be used for replication.")
	case c.header(hdrReplicaCheck) != "":
		return nil, fail(replicaChecked, "")
	case !named && c.route.op != "CompleteMultipartUpload":
		return nil, badArgument("versionId", id, "A replica needs the id of its version.")
	case c.header(sourceSealedKey) != "" || c.header(metaPrefix+sourceSealedKey) != "" || c.sseKey != nil:
		return nil, fail(notImplemented, "Objects that are encrypted with a customer-provided key (SSE-C) cannot be replicated to Hangar.")
	}

	r := &objects.Replica{ETag: unquote(c.header(hdrSourceETag))}
	r.Imported = c.header(hdrImport) != ""
	// A sender chooses the time of its versions, and must not rewrite a protected history with it.
	r.ByArrival = c.bucket.ProtectedHistory != nil || r.Imported
	if r.Imported && !named {
		id = c.header(hdrImport)
	}

	var known bool
	if r.ID, known = record.ParseVersionName(id); !known && id != "" {
		return nil, objects.CheckVersion(id)
	}
	if err := c.replicaTimes(r); err != nil {
		return nil, err
	}

	var err error
	r.Bypass, err = c.bypass()
	if err != nil {
		return nil, err
	}
	r.Lift, err = c.admission.Optional(c.resource.ask(putHold, access.Lift))
	return r, err
}

// replicaTimes parses when the source version was written and when its attributes were changed.
func (c *call) replicaTimes(r *objects.Replica) (err error) {
	if r.Modified, err = c.replicaTime(hdrSourceTime); err != nil {
		return err
	}
	if op := c.route.op; r.Modified.IsZero() && (op == putAction || op == "CompleteMultipartUpload" || c.replicatesMarker()) {
		return badArgument(hdrSourceTime, "", "A replica needs the time of its original.")
	}
	if text := c.header(hdrSourceOrder); text != "" {
		if r.Order, err = strconv.ParseUint(text, 10, 64); err != nil || !objects.StorableSerial(r.Order) {
			return badArgument(hdrSourceOrder, text, "The order must be a time before 2100, in microseconds since 1970")
		}
	}

	if !objects.StorableSerial(r.ID.Serial) {
		return badArgument("versionId", r.ID.String(), "Invalid version id specified")
	}
	for header, stamp := range map[string]*uint64{hdrTagsStamp: &r.Changed.Tags, hdrRetentionStamp: &r.Changed.Retention, hdrHoldStamp: &r.Changed.Hold} {
		t, err := c.replicaTime(header)
		if err != nil {
			return err
		}
		if !t.IsZero() {
			*stamp = uint64(t.UnixMicro())
		}
	}
	return nil
}

// replicaTime parses a timestamp of the source store, whose clock may be ahead of the local clock.
// The result is zero if the header is absent.
func (c *call) replicaTime(header string) (time.Time, error) {
	value := c.header(header)
	if value == "" {
		return time.Time{}, nil
	}
	t, err := time.Parse(time.RFC3339Nano, value)
	if err != nil || !t.IsZero() && !objects.StorableTime(t) {
		return t, badArgument(header, value, "The time must be in the ISO 8601 format, after 1970 and before 2100")
	}
	return t, nil
}

// alterReplica handles a copy of a version onto itself, which is how a source store replicates
// changes of tags, retention and legal hold.
func (a *API) alterReplica(c *call, r *objects.Replica) (*httpd.Response, error) {
	from, version, err := copySource(c.header(hdrCopySource))
	if err != nil {
		return nil, err
	}
	if from.bucket != c.at.bucket || from.key != c.at.key || version != r.ID.String() || c.takesTags() {
		return nil, fail(invalidRequest, "Replication copies a version only onto itself, with the tagging directive REPLACE.")
	}

	with, err := a.newObjectAttributes(c)
	if err != nil {
		return nil, err
	}

	info, err := c.store().AlterReplica(c.ctx, c.location(), *r, with)
	if err != nil {
		return nil, ofMarker(err)
	}
	c.recordEncryption(info.Sealed, info.Metadata.KeyName)
	return copyResult(c, &info), nil
}

// deleteReplica adds a replicated delete marker, or removes a version that the source store has
// removed.
func (a *API) deleteReplica(c *call, r *objects.Replica) (objects.Deleted, error) {
	marker := c.replicatesMarker()
	if marker {
		version := &policyResource{c: c.caller, at: c.at, version: r.ID.String(), hasVersion: true}
		version.setTags(nil, nil) // only a delete marker is purged, and it has no tags
		r.MayPurge = c.admission.May(version.ask("DeleteObject", access.Write))
	}
	return c.store().DeleteReplica(c.ctx, c.location(), *r, marker)
}

// setReplicaOrigin adds a replica's exact time and order to the response, so that a restored source
// can fetch the version or delete marker unchanged.
func setReplicaOrigin(resp *httpd.Response, info *objects.Info) {
	if info.Replica {
		resp.Set(hdrModified, info.Modified.UTC().Format(time.RFC3339Nano))
		resp.Set(hdrSourceOrder, strconv.FormatUint(info.Serial, 10))
	}
}

// setReplicaHeaders adds a version's replication status to the response. The version's tags are
// added too if the request asks for them, as source stores do before they replicate a version.
func (c *call) setReplicaHeaders(resp *httpd.Response, info *objects.Info, headOnly bool) {
	if headOnly && info.Arrived != 0 && info.Replica { // a restored source compares it with the time of its backup
		resp.Set(hdrArrived, time.UnixMicro(int64(info.Arrived)).UTC().Format(time.RFC3339Nano))
	}
	if headOnly {
		setReplicaOrigin(resp, info)
	}
	if info.Replica {
		resp.Set(hdrReplicaStatus, "REPLICA")
	} else if headOnly && c.api.Progress != nil { // costs extra reads, so GET omits it
		resp.Set(hdrReplicaStatus, c.api.Progress(c.ctx, c.scope(), c.bucket, info).String())
	}

	if len(info.Tags) > 0 && c.header(hdrTagDirective) == "ACCESS" && c.may("GetObjectTagging") {
		tags := url.Values{}
		for _, t := range info.Tags {
			tags.Set(t.Key, t.Value)
		}
		resp.Set(hdrTagging, tags.Encode())
	}
}
