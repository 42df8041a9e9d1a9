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

func setPolicy(c call, in adminv2.NamedPolicy) (nothing, error) {
	document, err := usablePolicy(in.Document)
	if err != nil {
		return nothing{}, invalid("policy: " + message(err) + ". Correct or remove that part")
	}
	return nothing{}, c.s.ops.IAM.SetPolicy(c.ctx, in.Name, document)
}

// usablePolicy returns a valid policy unchanged, and a policy for AWS without the actions that only
// AWS has. Every release can parse the result.
func usablePolicy(text []byte) ([]byte, error) {
	if _, err := policy.OfMinIO(text); err == nil {
		return text, nil
	}
	reduced, err := policy.WithoutAWSOnlyActions(text)
	if err != nil {
		return nil, err
	}
	_, err = policy.OfMinIO(reduced)
	return reduced, err
}

func deletePolicy(c call, _ nothing) (nothing, error) {
	return nothing{}, c.s.ops.IAM.DeletePolicy(c.ctx, c.Query("name"))
}
