package httpapi

import "hangar.example/hangar.git/shared/cluster/adminv2"

func mergeControlState(c call, in adminv2.ControlMergeOrder) (none adminv2.ControlMerge, _ error) {
	if !mayRecover(c) {
		return none, accessDenied
	}
	return c.s.ops.ControlMerge.Merge(c.ctx, in)
}
