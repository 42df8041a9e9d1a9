package inspect

import (
	"context"
	"encoding/hex"
	"fmt"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// maxBlocks bounds how many blocks an inspection lists.
const maxBlocks = 10_000

// Version is one version of an object, or an upload that may become one.
type Version struct {
	adminv2.ObjectVersion
	// Metadata is the source of Headers and Encrypted, which the caller sets.
	Metadata record.Metadata
}

// Inspect looks into the rows of an object: its version, and uploads under way
// for that key. Errors: NotFound (neither).
func (o *Objects) Inspect(ctx context.Context, bucket object.BucketID, key string) (versions []Version, err error) {
	if err := o.checkBucket(ctx, bucket); err != nil {
		return nil, err
	}
	latest, err := o.latest(ctx, bucket, key)
	if err != nil {
		return nil, err
	}
	budget := int64(maxBlocks)
	if latest != nil {
		v, err := o.inspectObject(ctx, bucket, latest, &budget)
		if err != nil {
			return nil, err
		}
		versions = append(versions, v)
	}
	page, err := o.Rows.Scan(ctx, metaapi.Range{Table: metaapi.Uploads, Bucket: bucket, Key: key, Limit: pageSize})
	if err != nil {
		return nil, err
	}
	for _, e := range page.Entries {
		v, err := o.inspectUpload(ctx, bucket, e, &budget)
		if err != nil {
			return nil, err
		}
		versions = append(versions, v)
	}
	if len(versions) == 0 {
		return nil, fault.Wrap(fault.NotFound, ErrNoSuchObject, "%q", key)
	}
	return versions, nil
}

func (o *Objects) latest(ctx context.Context, bucket object.BucketID, key string) (*versions.Found, error) {
	return versions.Store{Rows: o.Rows, Now: o.Now}.Latest(ctx, versions.Location{Bucket: bucket, Key: key})
}

func (o *Objects) inspectObject(ctx context.Context, bucket object.BucketID, latest *versions.Found, budget *int64) (v Version, err error) {
	head := latest.ObjectHead
	v.UUID, v.Timestamp, v.DeleteMarker = head.Version.String(), head.Modified, head.Marker
	if head.Marker {
		return v, nil
	}
	v.Size, v.ContentLost = &head.Size, latest.Content == nil
	if tag := ETag(head); tag != "" {
		v.ETag = &tag
	}
	if v.ContentLost {
		return v, nil
	}
	body, err := latest.Body()
	if err != nil {
		return v, err
	}
	v.Metadata, v.Inline = body.Metadata, body.Kind == record.Inline
	switch body.Kind {
	case record.Listed:
		v.add(0, body.Manifest, body.Hashes, 0, budget)
	case record.Paged:
		err = o.addManifest(ctx, &v, bucket, 0, body.Manifest, budget)
	case record.InParts:
		for _, p := range body.Parts {
			if err := o.addManifest(ctx, &v, bucket, p.Number, p.Manifest, budget); err != nil {
				return v, err
			}
		}
	}
	return v, err
}

func (o *Objects) inspectUpload(ctx context.Context, bucket object.BucketID, e metaapi.Entry, budget *int64) (v Version, err error) {
	head, err := record.DecodeUploadHead(e.Head)
	if err != nil {
		return v, err
	}
	id, err := record.ParseUploadSub(e.Sub)
	if err != nil {
		return v, err
	}
	v.UUID, v.Timestamp, v.Uploading = id.String(), head.Started, true
	row, err := o.Rows.Get(ctx, record.UploadKey(bucket, e.Key, id))
	if err == nil && row.Value != nil { // else it has ended meanwhile
		v.Metadata, _, err = record.DecodeUploadBody(row.Value.Body)
	}
	if err != nil {
		return v, err
	}
	var failed error
	for number, part := range (versions.Uploads{Rows: o.Rows, Now: o.Now}).Parts(ctx, bucket, e.Key, id, 0, pageSize, &failed) {
		if !part.Blocks {
			continue // its content is in the manifest's row
		}
		if err := o.addManifest(ctx, &v, bucket, number, part.Manifest, budget); err != nil {
			return v, err
		}
	}
	return v, failed
}

// addManifest reads the pages of a manifest as long as there is room. A page
// that is missing belongs to a version that was replaced meanwhile.
func (o *Objects) addManifest(ctx context.Context, v *Version, bucket object.BucketID, part int, m record.Manifest, budget *int64) error {
	for page := range m.Pages() {
		if *budget == 0 {
			v.BlocksOmitted += m.Blocks() - int64(page*m.PageBlocks)
			return nil
		}
		row, err := o.Rows.Get(ctx, record.ManifestKey(bucket, m.ID, page))
		if err != nil {
			return err
		}
		if row.Value == nil {
			return fault.New(fault.Unavailable, "the object changed during the inspection; try again")
		}
		p, err := record.DecodePage(row.Value.Body)
		if err != nil {
			return err
		}
		v.add(part, m, p.Hashes, int64(page*m.PageBlocks), budget)
	}
	return nil
}

// add lists hashes, which are those of m from block first on.
func (v *Version) add(part int, m record.Manifest, hashes record.Hashes, first int64, budget *int64) {
	for i := range hashes.Len() {
		if *budget == 0 {
			v.BlocksOmitted += int64(hashes.Len() - i)
			return
		}
		*budget--
		offset := (first + int64(i)) * m.BlockBytes
		v.Blocks = append(v.Blocks, adminv2.ObjectBlock{PartNumber: part, Offset: offset, Size: min(m.BlockBytes, m.Size-offset), Hash: hashes.At(i).String()})
	}
}

// ETag returns an object's ETag without quotes. It is empty for an encrypted object, because only
// gateways can compute that.
func ETag(h record.ObjectHead) string {
	if h.Seal != (record.SealID{}) {
		return ""
	}
	if h.Parts > 0 {
		return fmt.Sprintf("%s-%d", hex.EncodeToString(h.MD5[:]), h.Parts)
	}
	return hex.EncodeToString(h.MD5[:])
}
