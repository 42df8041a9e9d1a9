package httpapi

import (
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/policy"
)

func listPolicies(c call) (list []adminv2.NamedPolicy, _ error) {
	all := c.s.ops.IAM.NamedPolicies()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		list = append(list, adminv2.NamedPolicy{Name: name, Document: all[name].Text, Builtin: c.s.ops.View().Policy(name) == nil})
	}
	return list, nil
}

func setPolicy(c call, in adminv2.NamedPolicy) (adminv2.SavedPolicy, error) {
	document, dropped, err := policy.AdaptFromAWS(in.Document)
	if err != nil {
		return adminv2.SavedPolicy{}, invalid("policy: " + message(err) + ". Correct or remove that part")
	}
	return adminv2.SavedPolicy{Dropped: dropped}, c.s.ops.IAM.SetPolicy(c.ctx, in.Name, document)
}

func deletePolicy(c call, _ nothing) (nothing, error) {
	return nothing{}, c.s.ops.IAM.DeletePolicy(c.ctx, c.Query("name"))
}
