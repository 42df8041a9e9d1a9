package httpapi

import (
	"fmt"

	"hangar.example/hangar.git/services/admin/internal/ops/setup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

func initCluster(c call, in adminv2.Init) (out adminv2.Initialized, _ error) {
	if err := tooMany(len(in.Nodes)); err != nil {
		return out, err
	}
	if in.AccessKeyID == "" || in.SecretAccessKey == "" {
		return out, invalid("specify accessKeyId and secretAccessKey of the first key")
	}
	first := setup.BootstrapInput{AccessKey: in.AccessKeyID, SecretKey: in.SecretAccessKey, KeyName: "first", Bucket: in.Bucket}
	for _, n := range in.Nodes {
		id, err := object.ParseNodeID(n.ID)
		if err != nil {
			return out, invalid(fmt.Sprintf("%.100q is not a node id", n.ID))
		}
		first.Roles = append(first.Roles, catalog.Role{Node: id, Zone: n.Zone, CapacityBytes: n.Capacity})
	}
	made, receipt, err := c.s.ops.Setup.Init(c.ctx, first, in.FormerSecret)
	if err := c.applied(receipt, err); err != nil {
		return out, err
	}
	return adminv2.Initialized{KeyMade: made.MadeKey, KeyDeleted: made.KeyDeleted}, nil
}
