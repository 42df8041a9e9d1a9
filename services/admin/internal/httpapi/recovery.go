package httpapi

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// A recovery needs a token with all permissions: it adds disks, which get a copy of all secrets, and it
// changes objects in every bucket.
func mayRecover(c call) bool { return c.token == nil || c.token.Allows("*") }

func planRecovery(c call, in adminv2.RecoveryRequest) (none adminv2.RecoveryPlan, _ error) {
	if !mayRecover(c) {
		return none, accessDenied
	}
	return c.s.ops.Recovery.Plan(c.ctx, in)
}

func applyRecovery(c call, in adminv2.RecoveryRequest) (none adminv2.RecoveryPlan, _ error) {
	if !mayRecover(c) {
		return none, accessDenied
	}
	return c.s.ops.Recovery.StartRebuild(c.ctx, in)
}

func mergeRecoverySources(c call, in adminv2.MergeOrder) (none adminv2.MergePage, _ error) {
	if !mayRecover(c) {
		return none, accessDenied
	}
	return c.s.ops.Recovery.Merge(c.ctx, in)
}
