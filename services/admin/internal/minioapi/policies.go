package minioapi

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

func addPolicy(c *call) (any, error) {
	_, err := policy.OfMinIO(c.in.Body)
	if err == nil {
		err = c.Ops.IAM.SetPolicy(c.ctx, c.arg("name"), c.in.Body)
	}
	return nil, err
}

func listPolicies(c *call) (any, error) {
	all := map[string]json.RawMessage{}
	for name, p := range c.Ops.IAM.NamedPolicies() {
		all[name] = p.Text
	}
	return all, nil
}

func policyInfo(c *call) (any, error) {
	name := c.arg("name")
	p := c.Ops.IAM.NamedPolicies()[name]
	if p == nil {
		return nil, fault.Wrap(fault.NotFound, catalog.ErrNoSuchPolicy, "%q", name)
	}
	if c.arg("v") != "2" {
		return p.Text, nil
	}

	return struct {
		PolicyName string
		Policy     json.RawMessage
		CreateDate time.Time `json:",omitzero"`
		UpdateDate time.Time `json:",omitzero"`
	}{name, p.Text, p.Created, p.Updated}, nil
}

func removePolicy(c *call) (any, error) {
	err := c.Ops.IAM.DeletePolicy(c.ctx, c.arg("name"))
	if errors.Is(err, catalog.ErrNoSuchPolicy) {
		return nil, nil // as in MinIO, removing a missing policy succeeds
	}
	return nil, err
}

// setPolicies changes which policies are attached to a user or a group.
func (c *call) setPolicies(name string, group bool, change func([]string) []string) error {
	known := func(before []string) (after []string) {
		after = change(slices.Clone(before))
		slices.Sort(after)
		return slices.Compact(after)
	}
	if !group {
		return c.Ops.IAM.AttachTo(c.ctx, name, known)
	}
	return c.Ops.IAM.UpdateGroup(c.ctx, name, false, func(g *catalog.Group) error {
		g.Policies = known(g.Policies)
		return nil
	})
}

func setPolicy(c *call) (any, error) {
	names := strings.FieldsFunc(c.arg("policyName"), func(r rune) bool { return r == ',' })
	return nil, c.setPolicies(c.arg("userOrGroup"), c.arg("isGroup") == "true", func([]string) []string { return names })
}

type association struct {
	Policies    []string
	User, Group string
}

// associated is the response to attaching or detaching policies.
type associated struct {
	PoliciesAttached []string  `json:"policiesAttached,omitempty"`
	PoliciesDetached []string  `json:"policiesDetached,omitempty"`
	UpdatedAt        time.Time `json:"updatedAt"`
}

func (c *call) associate(change func(before, named []string) []string) error {
	in, err := body[association](c)
	if err != nil {
		return err
	}
	if (in.User == "") == (in.Group == "") || len(in.Policies) == 0 {
		return fault.New(fault.Invalid, "name policies, and either a user or a group")
	}
	return c.setPolicies(in.User+in.Group, in.Group != "", func(before []string) []string { return change(before, in.Policies) })
}

func attachPolicies(c *call) (any, error) {
	out := associated{UpdatedAt: c.Ops.Now().UTC()}
	err := c.associate(func(before, named []string) []string {
		out.PoliciesAttached = named
		return append(before, named...)
	})
	return out, err
}

func detachPolicies(c *call) (any, error) {
	out := associated{UpdatedAt: c.Ops.Now().UTC()}
	err := c.associate(func(before, named []string) []string {
		out.PoliciesDetached = named
		return slices.DeleteFunc(before, func(name string) bool { return slices.Contains(named, name) })
	})
	return out, err
}

type (
	ofUser struct {
		User             string    `json:"user"`
		Policies         []string  `json:"policies"`
		MemberOfMappings []ofGroup `json:"memberOfMappings,omitempty"`
	}
	ofGroup struct {
		Group    string   `json:"group"`
		Policies []string `json:"policies"`
	}
	ofPolicy struct {
		Policy string   `json:"policy"`
		Users  []string `json:"users"`
		Groups []string `json:"groups"`
	}
)

func policyEntities(c *call) (any, error) {
	out := struct {
		Timestamp      time.Time  `json:"timestamp"`
		UserMappings   []ofUser   `json:"userMappings,omitempty"`
		GroupMappings  []ofGroup  `json:"groupMappings,omitempty"`
		PolicyMappings []ofPolicy `json:"policyMappings,omitempty"`
	}{Timestamp: c.Ops.Now().UTC()}

	users, groups, policies := c.in.Query["user"], c.in.Query["group"], c.in.Query["policy"]
	if len(users)+len(groups)+len(policies) == 0 {
		policies = slices.Sorted(maps.Keys(c.Ops.IAM.NamedPolicies()))
	}

	all := c.view.Groups()
	for _, name := range users {
		k := c.view.Key(name)
		if !isUser(k) {
			continue
		}
		u := ofUser{User: name}
		if k.Account != nil {
			u.Policies = append(u.Policies, k.Account.Policies...)
		}
		for _, group := range c.view.GroupsOf(name) {
			u.MemberOfMappings = append(u.MemberOfMappings, ofGroup{group, all[group].Policies})
		}
		out.UserMappings = append(out.UserMappings, u)
	}

	for _, name := range groups {
		if g := all[name]; g != nil {
			out.GroupMappings = append(out.GroupMappings, ofGroup{name, g.Policies})
		}
	}

	for _, name := range policies {
		if users, groups := iam.Entities(c.view, name); len(users)+len(groups) > 0 {
			out.PolicyMappings = append(out.PolicyMappings, ofPolicy{name, users, groups})
		}
	}
	return out, nil
}
