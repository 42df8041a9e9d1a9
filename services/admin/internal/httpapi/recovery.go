package httpapi

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func planRecovery(c call, in adminv2.RecoveryRequest) (adminv2.RecoveryPlan, error) {
	return c.s.ops.Recovery.Plan(c.ctx, in)
}

func applyRecovery(c call, in adminv2.RecoveryRequest) (adminv2.RecoveryPlan, error) {
	return c.s.ops.Recovery.StartRebuild(c.ctx, in)
}

func mergeRecoverySources(c call, in adminv2.MergeOrder) (adminv2.MergePage, error) {
	return c.s.ops.Recovery.Merge(c.ctx, in)
}
