package httpapi

import (
	"fmt"

	"hangar.example/hangar.git/services/admin/internal/wire"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/object"
)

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
