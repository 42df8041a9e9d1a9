// Package synthetic derives objects from numbers, so that benchmarks can fill a metadata node and a
// block node separately with matching data.
package synthetic

import (
	"fmt"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// Object is an object with one tiny block.
type Object struct {
	Owner blockapi.Owner
	Block blockapi.Block
}

// New returns the object with the given number. Keys sort by number.
func New(bucket object.BucketID, number int) Object {
	data := fmt.Appendf(nil, "filled/%010d", number)
	hash := blockcodec.Hash(data)
	ids := blockcodec.Hash(hash[:])
	version := object.VersionID(ids[:16])
	return Object{
		Owner: blockapi.Owner{Bucket: bucket, Key: string(data), Version: version, Manifest: record.CopiedManifestID(version, object.ManifestID(ids[16:]))},
		Block: blockapi.Block{Hash: hash, PlainBytes: int64(len(data)), Data: data},
	}
}

// Row returns the object's row.
func (o Object) Row(modified time.Time) *record.Object {
	size := o.Block.PlainBytes
	body := record.ObjectBody{
		Kind: record.Listed, Hashes: o.Block.Hash[:],
		Manifest: record.Manifest{ID: o.Owner.Manifest, Size: size, BlockBytes: 1 << 20, PageBlocks: record.MaxPageBlocks},
	}
	return &record.Object{
		ObjectHead: record.ObjectHead{Version: o.Owner.Version, Size: size, Modified: modified, Blocks: true},
		Content:    body.Append(nil, record.NoChecksum),
	}
}
