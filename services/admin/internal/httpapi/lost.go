package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

func listLostObjects(c call) (adminv2.LostObjects, error) {
	return c.s.ops.Objects.ListLost(c.ctx, c.s.ops.Caller, c.Query("after"))
}
