package httpapi

import (
	"strconv"

	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

func exportControlRecords(c call, _ nothing) (out adminapi.ControlRecords, err error) {
	cluster := c.s.ops.View().Cluster
	out.Cluster, out.Region = cluster.ID, cluster.Region
	out.Records, err = c.s.ops.PortableRecords()
	out.Records = wire.NonNil(out.Records)
	return out, err
}

func importControlRecords(c call, in adminapi.ControlRecords) (out adminapi.ImportedRecords, err error) {
	out, receipt, err := c.s.ops.AdoptRecords(c.ctx, in)
	if err == nil {
		c.applied(receipt)
	}
	return out, err
}

func rowKey(n adminapi.RowName) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Table(n.Table), Bucket: n.Bucket, Key: string(n.Key), Sub: string(n.Sub)}
}

func exportRowHeads(c call, in adminapi.HeadsRequest) (out adminapi.Heads, err error) {
	page, err := c.s.ops.Heads(c.ctx, rowKey(in.After))
	out.Rows, out.More = []adminapi.Row{}, page.More
	for _, e := range page.Entries {
		name := in.After
		name.Key, name.Sub = []byte(e.Key), []byte(e.Sub)
		out.Rows = append(out.Rows, adminapi.Row{RowName: name, Head: e.Head})
	}
	return out, err
}

func exportRows(c call, in adminapi.RowsRequest) (out adminapi.Rows, err error) {
	if err := tooMany(len(in.Names)); err != nil {
		return out, err
	}
	names := make([]metaapi.RowKey, len(in.Names))
	for i, n := range in.Names {
		names[i] = rowKey(n)
	}
	values, err := c.s.ops.Rows(c.ctx, names)
	out.Rows = make([]*adminapi.Row, len(values))
	for i, v := range values {
		if v == nil {
			continue
		}
		out.Rows[i] = &adminapi.Row{RowName: in.Names[i], Head: v.Head, Body: v.Body, Count: v.Count, Bytes: v.Bytes}
		if in.HeadsOnly {
			out.Rows[i].Body = nil
		}
	}
	return out, err
}

func importRows(c call, in adminapi.RowsImport) (out adminapi.ImportedRows, err error) {
	if err := tooMany(len(in.Rows)); err != nil {
		return out, err
	}
	rows := make([]ops.NamedRow, len(in.Rows))
	for i, r := range in.Rows {
		rows[i] = ops.NamedRow{Name: rowKey(r.RowName), Value: metaapi.Value{Head: r.Head, Body: r.Body, Count: r.Count, Bytes: r.Bytes}}
	}
	defer c.s.ops.Seals().Imported()
	out.Outcomes, err = c.s.ops.RestoreRows(c.ctx, rows, in.Overwrite)
	return out, err
}

// The parameters by which a block's owner is told beside its content.
var ownerParams = []openapi.Parameter{
	inBucket, ofKey,
	{Name: "version", Required: true, Summary: "The id of the object's version."},
	{Name: "manifest", Required: true, Summary: "The id of the list that has the block."},
	{Name: "part", Type: "integer", Summary: "The number of the part, of an object in parts."},
}

func blockOwner(o adminapi.BlockOwner) (out blockapi.Owner, err error) {
	out.Bucket, out.Key, out.Part = o.Bucket, o.Key, o.Part
	if out.Version, err = object.ParseVersionID(o.Version); err != nil {
		return out, invalid(err.Error())
	}
	manifest, err := object.ParseVersionID(o.Manifest) // all ids look alike
	if err != nil {
		return out, invalid(err.Error())
	}
	out.Manifest = object.ManifestID(manifest)
	if !object.ValidKey(o.Key) || o.Part < 0 {
		return out, invalid("give the key of an object, and the number of a part")
	}
	return out, nil
}

func exportBlock(c call) (openapi.Octets, error) {
	h, err := object.ParseHash(c.Query("hash"))
	if err != nil {
		return nil, invalid(err.Error())
	}
	return c.s.ops.Block(c.ctx, h)
}

func importBlock(c call, plain openapi.Octets) (nothing, error) {
	part, err := strconv.ParseInt("0"+c.Query("part"), 10, 32)
	if err != nil {
		return nothing{}, invalid("part has to be a number")
	}
	bucket, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return nothing{}, err
	}
	owner, err := blockOwner(adminapi.BlockOwner{
		Bucket: bucket, Key: c.Query("key"), Version: c.Query("version"), Manifest: c.Query("manifest"), Part: int32(part),
	})
	if err != nil {
		return nothing{}, err
	}
	return nothing{}, c.s.ops.RestoreBlock(c.ctx, owner, plain)
}

func referenceBlocks(c call, in adminapi.BlocksReference) (out adminapi.ReferencedBlocks, err error) {
	if err := tooMany(len(in.Hashes)); err != nil {
		return out, err
	}
	owner, err := blockOwner(in.Owner)
	if err != nil {
		return out, err
	}
	out.Complete, out.Missing, err = c.s.ops.ReferenceBlocks(c.ctx, owner, in.Hashes, in.Read)
	return out, err
}
