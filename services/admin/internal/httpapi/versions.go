package httpapi

import (
	"fmt"

	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
)

func listDeletedObjects(c call) (out adminv2.DeletedObjects, err error) {
	id, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return out, err
	}
	found, next, err := c.s.ops.Objects.ListDeleted(c.ctx, id, c.Query("prefix"), c.Query("after"))
	return adminv2.DeletedObjects{Objects: wire.NonNil(found), Next: next}, err
}

func listObjectVersions(c call) (out adminv2.Versions, err error) {
	id, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return out, err
	}
	all, more, err := c.s.ops.Objects.ListVersions(c.ctx, id, c.Query("key"), c.Query("after"))
	return wire.DescribeVersions(all, more), err
}

// maxUndeleteKeys bounds the objects that one request may undelete.
const maxUndeleteKeys = 1000

func restoreObjects(c call, in adminv2.Restoration) (out adminv2.Restored, err error) {
	if len(in.Keys) == 0 || len(in.Keys) > maxUndeleteKeys {
		return out, invalid(fmt.Sprintf("specify 1 to %d keys", maxUndeleteKeys))
	}
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}
	restored, err := c.s.ops.Objects.Undelete(c.ctx, id, in.Keys)
	return adminv2.Restored{Keys: append([]string{}, restored...)}, err
}

// pointInTime gives an operation the time that a gateway may take for a page of objects.
func pointInTime(o operation) operation {
	o.timeout = pointintime.Timeout + requestTimeout/3
	return auditBody(o)
}

func rewindBucket(c call, in adminv2.Rewind) (out adminv2.PointInTimePage, err error) {
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}

	out, err = c.s.ops.Buckets.Rewind(c.ctx, id, in)
	if b := c.s.ops.View().Bucket(id); err == nil && b != nil && in.DryRun && out.Next == "" {
		since := c.s.ops.Now().Add(-pointintime.ActiveWindow)
		out.ActiveKeys = c.analyzer().ActiveWriters(b, since, c.s.ops.Reports.KeyUse(c.ctx))
	}
	return out, err
}

func listRewinds(c call) ([]adminv2.RewindJob, error) {
	id, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return nil, err
	}
	return c.s.ops.Buckets.Rewinds(c.ctx, id)
}

func cloneBucket(c call, in adminv2.Clone) (out adminv2.PointInTimePage, err error) {
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}

	out, err = c.s.ops.Buckets.Clone(c.ctx, id, in)
	if clone := c.s.ops.View().Alias(in.Name); err == nil && clone != nil && in.Finish {
		a := c.analyzer()
		a.Brief = true
		out.Readers, err = a.Readers(c.ctx, clone)
	}
	return out, err
}

func inspectObject(c call) (out adminv2.InspectedObject, err error) {
	id, err := parseBucket(c.Query("bucketId"))
	if err != nil {
		return out, err
	}

	key := c.Query("key")
	if key == "" || len(key) > object.MaxKeyBytes {
		return out, invalid(fmt.Sprintf("specify a key of at most %d bytes", object.MaxKeyBytes))
	}

	versions, err := c.s.ops.Objects.Inspect(c.ctx, id, key)
	if err != nil {
		return out, err
	}

	out = adminv2.InspectedObject{BucketID: adminv2.Bucket(id), Key: key, Versions: []adminv2.ObjectVersion{}}
	for _, v := range versions {
		out.Versions = append(out.Versions, wire.DescribeVersion(v))
	}
	return out, nil
}
