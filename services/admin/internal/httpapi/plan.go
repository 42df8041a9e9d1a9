package httpapi

import (
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/plan"
)

func planCluster(_ call, in adminv2.PlannedCluster) (plan.Summary, error) {
	c := in.Cluster()
	f, err := plan.Make(c)
	if err != nil {
		return plan.Summary{}, err
	}
	return f.Summary(c)
}
