package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

func mergeControlState(c call, in adminv2.ControlMergeOrder) (adminv2.ControlMerge, error) {
	return c.s.ops.ControlMerge.Merge(c.ctx, in)
}
