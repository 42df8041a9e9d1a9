package wire

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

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
