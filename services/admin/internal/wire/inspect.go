package wire

import (
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/inspect"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// DescribeVersion writes a version.
func DescribeVersion(v inspect.Version) adminv2.ObjectVersion {
	v.Encrypted, v.Headers, v.Blocks = v.Metadata.Lock+v.Metadata.Seal != "", headers(v.Metadata), NonNil(v.Blocks)
	return v.ObjectVersion
}

// headers writes metadata as the headers of S3 that it came in.
func headers(m record.Metadata) [][2]string {
	out := [][2]string{}
	for _, h := range [][2]string{
		{"content-type", m.ContentType}, {"cache-control", m.CacheControl}, {"content-disposition", m.ContentDisposition},
		{"content-encoding", m.ContentEncoding}, {"content-language", m.ContentLanguage}, {"expires", m.Expires},
		{"x-amz-website-redirect-location", m.WebsiteRedirect}, {"x-amz-storage-class", m.StorageClass},
	} {
		if h[1] != "" {
			out = append(out, h)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(m.User)) {
		out = append(out, [2]string{"x-amz-meta-" + strings.ToLower(name), m.User[name]})
	}
	return out
}

// DescribeVersions converts a page of object versions to its API form.
func DescribeVersions(all []record.ObjectHead, more bool) adminv2.Versions {
	out := adminv2.Versions{Versions: make([]adminv2.VersionItem, len(all)), More: more}
	for i := range all {
		h := &all[i]
		v := &out.Versions[i]
		*v = adminv2.VersionItem{VersionID: h.Name().String(), Modified: h.Modified, DeleteMarker: h.Marker, Size: h.Size, LegalHold: h.Hold == record.Held}
		if !h.Marker {
			v.ETag = inspect.ETag(*h)
		}
		if h.Retention.Mode != record.Unlocked {
			v.RetainedUntil = &h.Retention.Until
		}
	}
	return out
}

// DescribeBlock counts an owner that is dead as a deleted version whose
// reference is still there: the sweep takes it away.
func DescribeBlock(b nodeapi.BlockInfo) adminv2.BlockInfo {
	out := adminv2.BlockInfo{
		BlockHash: b.Hash.String(), RefCount: int64(len(b.Owners)), Versions: []adminv2.BlockVersion{}, Present: b.Present, StoredBytes: b.StoredBytes,
	}
	for _, o := range b.Owners {
		v := adminv2.BlockVersion{VersionID: o.Version, VersionDeleted: o.Dead, Backlink: &adminv2.Backlink{}}
		if o.Upload == "" {
			v.Backlink.Object = &adminv2.ObjectLink{BucketID: adminv2.Bucket(o.Bucket), Key: o.Key}
		} else {
			v.Backlink.Upload = &adminv2.UploadLink{UploadID: o.Upload, UploadDeleted: o.Dead, UploadGarbageCollected: false, BucketID: adminv2.Bucket(o.Bucket), Key: o.Key}
		}
		out.Versions = append(out.Versions, v)
	}
	return out
}
